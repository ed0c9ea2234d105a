/** Presents, for `secret status`, the values that don't get from the Secret to the app. */

import { findStalled } from '../../../src/changes/apps/stalled.ts';
import { type AppScope, surveyApps } from '../../../src/changes/apps/survey.ts';
import { findUnmet, type UnmetReference, withOrphans } from '../../../src/changes/apps/unmet.ts';
import { otherHolder } from '../../../src/changes/delivery/inventory.ts';
import { unverifiableHolder } from '../../../src/changes/delivery/state.ts';
import { readOrphans } from '../../../src/changes/orphans/read.ts';
import { lackedKeys } from '../../../src/changes/references/stuck.ts';
import type { Holder, Inventory } from '../../../src/changes/verdict/inventory.ts';
import { reasonsOf } from '../../../src/changes/verdict/inventory-cards.ts';
import { plainText } from '../../../src/core/cards/card.ts';
import { ChatelaineError, isKnownError } from '../../../src/core/errors.ts';
import { locate, noFocus } from '../../../src/core/names/locate.ts';
import { formatObjectName, QualifiedNamespace } from '../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import type { MissingKeyCause } from '../../../src/core/reasons/references.ts';
import { listSomeKeys } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { workSourceOf } from '../../../src/workflows/todo/open-work.ts';
import { readItems } from '../../../src/workflows/todo/read.ts';
import { describeWork } from '../../../src/workflows/todo/wording.ts';

export function unmetHolders(unmet: readonly Pick<UnmetReference, 'workload' | 'reason'>[]): Inventory {
  return unmet.map(({ workload: { kind, namespace, name }, reason }) =>
    otherHolder(unverifiableHolder({ kind, namespace, name, reason })),
  );
}

/**
 * If no secret has the name, a pod may be waiting for a Secret that has it. An ExternalSecret that only searches has no
 * status either, but the lists may know why it fails. Returns any other error unchanged.
 */
export async function withStuckPods(
  context: CommandContext,
  target: string,
  error: unknown,
): Promise<unknown> {
  const namespace = QualifiedNamespace.safeParse(target.split('/')[0]).data;
  if (namespace === undefined || !isKnownError(error, 'no-such-secret')) return error;
  const secrets = context.secrets.all(namespace);
  const includes: AppScope['includes'] = (each) =>
    [each.namespace, locate(noFocus, each).namespace].includes(namespace) &&
    context.permissions.allows(context.actor, 'read', { namespace: each.namespace });
  const survey = await surveyApps(context, { secrets, includes }, 'namespace');
  const { orphans } = await readOrphans(context, context.call);
  const certain = withOrphans(
    findUnmet(context, survey, () => undefined),
    survey,
    orphans,
  );
  const unmet = [...certain, ...findStalled(context, survey, () => undefined, certain)].filter(
    ({ secret, readers, reason }) =>
      target.endsWith(`/${secret}`) ||
      (reason.code === 'secret-orphaned' && reason.target === target) ||
      readers.some((each) => formatObjectName(each) === target),
  );
  const named = secrets.filter((each) => formatObjectName(each) === target);
  const causes = [...(await describeFailures(context, named)), ...reasonsOf(unmetHolders(unmet))];
  if (causes.length === 0) return error;
  const { code, activity, problem, state } = error;
  return new ChatelaineError({
    code,
    activity,
    problem,
    state,
    next: causes.join(' '),
  });
}

async function describeFailures(
  context: CommandContext,
  secrets: readonly SyncedSecret[],
): Promise<readonly string[]> {
  if (secrets.length === 0) return [];
  const { open } = await readItems(workSourceOf(context), { secrets, includes: () => false }, context.call);
  return open
    .filter(({ kind }) => kind === 'sync-failing')
    .map((each) => plainText(describeWork(each, context.clock.now())));
}

/** Puts `unmet` first, in place of the entries that it repeats. */
export function withUnmet(unmet: Inventory, others: Inventory): Inventory {
  const idOf = ({ name, reason }: Holder): string | undefined =>
    reason?.code === 'key-not-delivered' ? `${name} ${reason.target}` : undefined;
  const repeated = new Set(unmet.map(idOf).filter(Boolean));
  return [...unmet, ...others.filter((each) => !repeated.has(idOf(each)))];
}

export function unmetTitle(name: string, [first]: Inventory): string | undefined {
  if (first === undefined) return undefined;
  if (first.reason?.code === 'key-not-delivered' && first.reason.unused !== undefined)
    return `${name}: ${first.name} may be missing ${listSomeKeys(first.reason.unused)}`;
  const keys = lackedKeys(first.reason);
  if (keys.length > 0) return `${name}: ${first.name} doesn’t get ${listSomeKeys(keys)}`;
  if (first.reason?.code === 'secret-orphaned') return `${name}: ${first.name} has lost an ExternalSecret`;
  return first.reason?.code === 'template-ignores-values'
    ? `${name}: no value from Vault reaches its Secret`
    : `${name}: ${first.name} is waiting for a Secret`;
}

export function waitingTitle(name: string, [first]: Inventory): string | undefined {
  return first && `${name}: can’t tell whether ${first.name} can start`;
}

export function causeOf({ reason }: Holder): MissingKeyCause | undefined {
  return reason?.code === 'key-not-delivered' ? reason.cause : undefined;
}
