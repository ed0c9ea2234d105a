/**
 * Lists the objects of one kind to find those that may have a secret value. If the bot can't list the kind, it
 * reports that instead.
 */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt, isRecoverable } from '../../core/async/interruption.ts';
import { reuseRead } from '../../core/async/shared-reads.ts';
import type { ChatelaineError } from '../../core/errors.ts';
import { Namespace, type QualifiedNamespace } from '../../core/names/names.ts';
import type { UnverifiableHolder } from '../../core/ports/other-holders.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { type KubernetesApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { listPages } from '../clients/kubernetes/list.ts';
import { describeResource, type ResourceKind, resources } from '../clients/kubernetes/resources.ts';

export interface HolderSource<Item = unknown> {
  readonly kind: ResourceKind;
  /** Default: every namespace. */
  readonly namespace?: QualifiedNamespace;
  readonly fieldSelector?: string;
  /**
   * Reduces an object to what any search needs from it, including its `metadata.namespace` and `metadata.name`. The
   * searches that share their reads then keep only that, and parse each object once.
   */
  readonly summarise?: (object: unknown) => Item;
  /**
   * Returns how the object gets the value, or undefined if it doesn't. `kind` and `name` replace the object's own.
   * Throws a ZodError for an object that it can't parse.
   */
  inspect(
    this: void,
    object: Item,
  ): (Pick<UnverifiableHolder, 'reason'> & Partial<UnverifiableHolder>) | undefined;
}

/**
 * Returns the objects that may have the value, or undefined if the kind isn't installed. It inspects one page at a
 * time and keeps only the matches.
 */
export async function listHolders(
  api: KubernetesApi,
  source: HolderSource,
  call: Call,
): Promise<readonly UnverifiableHolder[] | undefined> {
  const { kind, namespace, summarise } = source;
  const holders: UnverifiableHolder[] = [];
  try {
    const pages =
      summarise === undefined
        ? readPages(api, source, call)
        : await reuseRead(call, [api, `summaries of ${kind} ${namespace}`], (own) =>
            readAllPages(api, source, own),
          );
    for await (const items of pages)
      holders.push(...items.flatMap((object) => holderIn(source, object) ?? []));
    return holders;
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    const unlisted = await unlistedKind(api, kind, error, call);
    return unlisted && [...holders, unlisted];
  }
}

async function* readPages(
  api: KubernetesApi,
  { kind, namespace, fieldSelector, summarise }: HolderSource,
  call: Call,
): AsyncGenerator<readonly unknown[]> {
  const where = { kind, namespace };
  const activity = `listing ${describeResource(where)}`;
  const fetch = (query: Readonly<Record<string, string>>) =>
    api.get(where, activity, call, { ...query, ...(fieldSelector !== undefined && { fieldSelector }) });
  for await (const { items } of listPages({ verb: 'list', where, activity }, fetch))
    yield (items ?? []).map((object) => summarise?.(object) ?? object);
}

async function readAllPages(...read: Parameters<typeof readPages>): Promise<readonly (readonly unknown[])[]> {
  const pages: (readonly unknown[])[] = [];
  for await (const page of readPages(...read)) pages.push(page);
  return pages;
}

/** Returns the entry that stands for a kind that couldn't be listed, or undefined if the kind isn't installed. */
export async function unlistedKind(
  api: KubernetesApi,
  kind: ResourceKind,
  error: ChatelaineError,
  call: Call,
): Promise<UnverifiableHolder | undefined> {
  const isDenied = error.code === 'kubernetes-denied';
  if (error.code === 'kubernetes-missing' || (isDenied && (await isNotInstalled(api, kind, call))))
    return undefined;
  const deniedResource = isDenied ? resources[kind].plural : undefined;
  const reason: Reason = { code: 'kind-unlisted', error: error.problem, deniedResource };
  return { kind: '', name: `${kind} objects`, reason };
}

const Named = z.object({ metadata: z.object({ namespace: Namespace, name: z.string().max(253) }) });

function holderIn({ kind, inspect }: HolderSource, object: unknown): UnverifiableHolder | undefined {
  const name = () => Named.safeParse(object).data?.metadata ?? { name: 'with an invalid name' };
  try {
    const found = inspect(object);
    return found && { kind, ...name(), ...found };
  } catch (error) {
    if (!(error instanceof z.ZodError)) throw error;
    return {
      kind,
      ...name(),
      reason: { code: 'resource-unparsable' },
    };
  }
}

const ResourceList = z.object({ resources: z.array(z.object({ name: z.string() })) });

/**
 * Uses API discovery to tell whether a kind isn't installed. A denied request doesn't show that: the API server
 * checks permissions first, so it also denies requests for a kind that doesn't exist.
 */
async function isNotInstalled(api: KubernetesApi, kind: ResourceKind, call: Call): Promise<boolean> {
  const { base, plural } = resources[kind];
  if (!base.startsWith('/apis/')) return false;
  return attempt(call, async () => {
    const served = await undefinedIfMissing(api.discover(base.slice('/apis/'.length), call));
    if (served === undefined) return true;
    return ResourceList.safeParse(served).data?.resources.every(({ name }) => name !== plural) ?? false;
  }).recover(() => false);
}
