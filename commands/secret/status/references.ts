/** Finds, for `secret status`, the values that don't get from the Secret to the app. */

import { otherHolder } from '../../../src/changes/delivery/inventory.ts';
import { unverifiableHolder } from '../../../src/changes/delivery/state.ts';
import { findMissingReferences } from '../../../src/changes/references/compare.ts';
import { missingKeyReason } from '../../../src/changes/references/holders.ts';
import { findStuckReferences } from '../../../src/changes/references/stuck.ts';
import type { Holder, Inventory } from '../../../src/changes/verdict/inventory.ts';
import { isRecoverable } from '../../../src/core/async/interruption.ts';
import { formatPlainName } from '../../../src/core/names/locate.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import type { UnverifiableHolder } from '../../../src/core/ports/other-holders.ts';
import type { KeysAt, SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import type { MissingKeyCause } from '../../../src/core/reasons/references.ts';
import { listKeys } from '../../../src/core/text.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { PathStatus } from './reads.ts';

/** Limits the lists of pods. */
const maxUnready = 20;

/** Only covers the named ExternalSecret in each cluster. One that fails has a cause of its own. */
export async function findUnmetReferences(
  context: CommandContext,
  { target, readers }: Secret,
  paths: readonly PathStatus[],
): Promise<Inventory> {
  const keysAt: KeysAt = (path) => paths.find(({ facts }) => 'path' in facts && facts.path === path)?.topKeys;
  const own = readers.filter(
    (each) => formatPlainName(each) === formatPlainName(target) && each.ready.status === 'True',
  );
  const fromSpec = own.flatMap((reader): readonly UnverifiableHolder[] => {
    const { namespace, name } = reader;
    const missing = findMissingReferences(context, reader, keysAt).map(({ workload, ...found }) => ({
      kind: workload.kind,
      namespace,
      name: workload.name,
      reason: missingKeyReason(found),
    }));
    return context.secretSync.secretContents(reader, keysAt).ignoresValues
      ? [...missing, { kind: 'ExternalSecret', namespace, name, reason: { code: 'template-ignores-values' } }]
      : missing;
  });
  const all = [...fromSpec, ...(await findStuck(context, own, keysAt))];
  return uniqueBy(all, (each) => JSON.stringify([each.kind, each.namespace, each.name, each.reason]))
    .map(unverifiableHolder)
    .map(otherHolder);
}

/** A failed request changes nothing here, because the rest of the status reports it. */
async function findStuck(
  context: CommandContext,
  readers: readonly SyncedSecret[],
  keysAt: KeysAt,
): Promise<readonly UnverifiableHolder[]> {
  const names = readers.map(formatObjectName);
  const unready = context.workloads
    .unreadyWorkloads()
    .filter(({ namespace }) => readers.some((each) => each.namespace === namespace));
  const found = unready.slice(0, maxUnready).map(async ({ kind, namespace, name, requires }) => {
    const pods = await context.workloads
      .pods({ kind, namespace, name }, context.call)
      .catch((error: unknown) => {
        if (!isRecoverable(error, context.call)) throw error;
        return [];
      });
    return findStuckReferences(context, { kind, namespace, name, requires }, pods, keysAt)
      .filter(({ reader }) => reader && names.includes(formatObjectName(reader)))
      .map(({ reason }) => ({ kind, namespace, name, reason }));
  });
  return (await Promise.all(found)).flat();
}

/** Puts `unmet` first, in place of the entries that it repeats. */
export function withUnmet(unmet: Inventory, others: Inventory): Inventory {
  const idOf = ({ name, reason }: Holder): string | undefined =>
    reason?.code === 'key-not-delivered' ? `${name} ${reason.target}` : undefined;
  const repeated = new Set(unmet.map(idOf).filter(Boolean));
  return [...unmet, ...others.filter((each) => !repeated.has(idOf(each)))];
}

export function unmetTitle(name: string, [first]: Inventory): string | undefined {
  const reason = first?.reason;
  if (reason?.code === 'key-not-delivered')
    return `${name}: ${first?.name} doesn’t get ${listKeys(reason.keys)}`;
  if (reason?.code === 'secret-misnamed') return `${name}: ${first?.name} is waiting for another Secret`;
  if (reason?.code === 'secret-awaited') return `${name}: ${first?.name} is waiting for its Secret`;
  return first && `${name}: no value from Vault reaches its Secret`;
}

export function causeOf({ reason }: Holder): MissingKeyCause | undefined {
  return reason?.code === 'key-not-delivered' ? reason.cause : undefined;
}
