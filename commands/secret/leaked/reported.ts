/** Finds the reported leaks in a scope that the user may close. */

import { readMetadataIfAny } from '../../../src/changes/holders/read-path.ts';
import { mapConcurrently } from '../../../src/core/async/map-concurrently.ts';
import { fallBackOn } from '../../../src/core/errors.ts';
import { closeByPerson } from '../../../src/core/evidence.ts';
import { isNameOf } from '../../../src/core/names/locate.ts';
import { formatObjectName, type KeyName, namespaceOf } from '../../../src/core/names/names.ts';
import type { PlanStep } from '../../../src/core/plan.ts';
import { otherVaultName, shownVaultName } from '../../../src/core/ports/fleet.ts';
import { credentialsPath } from '../../../src/core/ports/vault.ts';
import { listKeys } from '../../../src/core/text.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import type { RequestContext } from '../../../src/engine/operation.ts';
import { mountViews } from '../../../src/engine/views.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import {
  type MountMemory,
  openLeaksIn,
  rememberLeaks,
  updateLeaks,
} from '../../../src/keys/leaks/leak-memory.ts';
import {
  isSameLeakedObject,
  type LeakedObject,
  LeakedObjects,
  type LeakedPathRecord,
  namespaceOfLeak,
} from '../../../src/keys/leaks/leaked-objects.ts';
import { leakedPathsOf, type OrphanedPath } from '../../../src/keys/leaks/leaked-paths.ts';
import { findLeftoverReport } from '../../../src/keys/leaks/path-record.ts';
import { previewHistory } from '../../../src/keys/metadata/update.ts';
import {
  latestLeakReport,
  reportedKeys,
  withdrawnLeakPatch,
} from '../../../src/keys/metadata/values/leak-reports.ts';
import { openLeaksPatch } from '../../../src/keys/metadata/values/past-leaks.ts';
import { hasNamesake, nameKeyIn } from '../../../src/keys/selection/sources.ts';
import { mountsToSearch } from '../../../src/workflows/rotation/batch/mounts.ts';
import {
  selectSecrets,
  targetsByPath,
  targetsByRole,
} from '../../../src/workflows/rotation/batch/selection.ts';
import { type LeakScope, listKeysOf, resolveLeakedKeys } from '../../../src/workflows/rotation/leaks/keys.ts';
import { findOrphanedRoles } from '../../../src/workflows/rotation/leaks/orphaned-roles.ts';
import { isObjectInScope } from '../../../src/workflows/rotation/leaks/scope.ts';
import { nameLeakedObject } from '../../../src/workflows/todo/leaked-objects.ts';
import { namesOfObject, namesOfOrphan, namesOfPath } from './freeze.ts';

export interface ReportedLeak {
  readonly what: string;
  readonly reportedAt: string;
  /** The names that a freeze may cover. */
  readonly touched: readonly string[];
  readonly step: PlanStep;
  /** Set unless the leak is stored in Vault. */
  readonly object?: LeakedObject;
  close(): Promise<void>;
}

/** The leaks that close when a person confirms the replacement. */
export async function findUnconfirmedLeaks(
  context: CommandContext,
  { scopes, keys }: LeakScope,
): Promise<readonly ReportedLeak[]> {
  const { leaks } = await new LeakedObjects(context.records).list(context.call);
  const inScope = leaks.filter((leak) => scopes.some((scope) => isObjectInScope(leak, scope)));
  const roles = await findOrphanedRoles(context.fleet, inScope, context.call);
  return inScope
    .filter((leak) => leak.kind !== 'static-role' || roles.includes(leak))
    .filter(({ role, keys: reported }) => isAmong(keys, role) || reported?.every((key) => isAmong(keys, key)))
    .filter((leak) =>
      mountViews(context.fleet).some(({ permissions }) =>
        permissions.allows(context.actor, 'rotate', { namespace: namespaceOfLeak(leak), path: leak.path }),
      ),
    )
    .map((leak) => objectLeak(context, leak, namesOfObject(leak)));
}

/** Leaves out the earlier reports, so that withdrawing a mistake can't erase a real leak. */
export async function findLatestReport(
  context: CommandContext,
  scope: LeakScope,
): Promise<readonly ReportedLeak[]> {
  const inMounts = mountsToSearch(context, scope.scopes).contexts.map((each) =>
    findInMount(context, each, scope),
  );
  const all = (await Promise.all([findUnconfirmedLeaks(context, scope), ...inMounts])).flat();
  const latest = all
    .map(({ reportedAt }) => reportedAt)
    .toSorted()
    .at(-1);
  return all.filter(({ reportedAt }) => reportedAt === latest);
}

const maxConcurrentReads = 8;

async function findInMount(
  context: CommandContext,
  mount: RequestContext,
  { scopes, keys }: LeakScope,
): Promise<readonly ReportedLeak[]> {
  const { permissions, actor, fleet, view, call, secretSync } = mount;
  const selected = scopes.flatMap((scope) => selectSecrets(mount, scope));
  const { leaks, paths: records } = await new LeakedObjects(context.records).list(call);
  const inScope = records.filter((each) => scopes.some((scope) => isObjectInScope(each, scope)));
  const leakedPaths = leakedPathsOf(mount, context.records);
  const memory = await leakedPaths.readMemory(call);
  const orphaned = await leakedPaths.findOrphaned(inScope, secretSync, call);
  const paths = [
    ...[...targetsByPath(selected)].map(([path, target]) => ({
      path,
      target,
      touched: namesOfPath(mount, path, secretSync.readersOf(path)),
    })),
    ...orphaned.map(({ record }) => ({
      path: record.path,
      target: record.target,
      touched: namesOfOrphan(mount, record),
    })),
  ].filter(({ path, target }) =>
    permissions.allows(actor, 'rotate', { namespace: namespaceOf(target), path }),
  );
  const inPaths = await mapConcurrently(
    uniqueBy(paths, ({ path }) => path),
    maxConcurrentReads,
    (each) => findInPath({ ...mount, records: context.records }, each, keys, { memory, orphaned }),
  );
  const ofRoles = targetsByRole(selected)
    .filter(({ role }) => isAmong(keys, role.name))
    .flatMap(({ role, target }) => {
      const path = credentialsPath(role);
      const name = { kind: 'static-role', target, role: path, vault: otherVaultName(fleet, view) } as const;
      const leak = leaks.find((each) => isSameLeakedObject(each, name));
      return leak !== undefined &&
        permissions.allows(actor, 'rotate', { namespace: namespaceOf(target), role })
        ? objectLeak(context, leak, namesOfPath(mount, path, secretSync.readersOfRole(role)))
        : [];
    });
  return [...inPaths.flat(), ...ofRoles];
}

function isAmong(keys: LeakScope['keys'], name: string | undefined): boolean {
  return keys?.some((key) => key === name) ?? true;
}

async function findInPath(
  mount: RequestContext & Pick<CommandContext, 'records'>,
  { path, target, touched }: Pick<LeakedPathRecord, 'path' | 'target'> & Pick<ReportedLeak, 'touched'>,
  keys: LeakScope['keys'],
  { memory, orphaned }: { readonly memory: MountMemory; readonly orphaned: readonly OrphanedPath[] },
): Promise<readonly ReportedLeak[]> {
  const { vault, secretSync, fleet, view, records, actor } = mount;
  const stored = await readMetadataIfAny(vault, path, mount.call);
  if (stored === undefined) return [];
  const open = openLeaksIn(memory, path);
  const current = previewHistory(stored, openLeaksPatch(stored, open));
  const readers = secretSync.readersOf(path).filter((each) => isNameOf(target, formatObjectName(each)));
  const namedAmong = await keysNamedBy(mount, { path, readers }, keys);
  const only = namedAmong(reportedKeys(current));
  const record = orphaned.find((each) => each.record.path === path)?.record;
  const leftover = record && findLeftoverReport(record, current);
  const latest = latestLeakReport(current, only);
  const isLatest = leftover?.keys.every(
    (key) => isAmong(namedAmong(leftover.keys), key) && leftover.at >= (latest?.at ?? ''),
  );
  const report = isLatest ? leftover : latest;
  if (report === undefined) return [];
  const isUnclear = report.keys.some((key) => hasNamesake(secretSync.readersOf(path), path, key));
  return [
    {
      what: nameKeyIn(
        target,
        report.keys.length === 0 ? 'every key' : listKeys(report.keys),
        isUnclear ? path : undefined,
      ),
      reportedAt: report.at,
      touched,
      step: {
        action: 'save-metadata',
        name: `${vault.mount}/${path}`,
        vault: shownVaultName(fleet, view.vault),
      },
      async close() {
        const updates = await updateLeaks(mount, { path, target, open }, (metadata) =>
          report === leftover ? {} : withdrawnLeakPatch(metadata, report.at, only),
        );
        await rememberLeaks(mount, updates, { isWithdrawal: true, isRequired: true });
        await leakedPathsOf(mount, records).tidy(
          [{ path, target, by: actor, withdrawn: report.keys }],
          mount,
          fallBackOn(['record-rejected'], undefined),
        );
      },
    },
  ];
}

/** A name means the key that it would mean in a report, even if that key hasn't been reported. */
async function keysNamedBy(
  mount: RequestContext,
  place: Parameters<typeof resolveLeakedKeys>[1],
  names: LeakScope['keys'],
): Promise<(among: readonly KeyName[]) => LeakScope['keys']> {
  if (names === undefined) return () => undefined;
  const existing = (await listKeysOf(mount, place.path)) ?? [];
  return (among) =>
    resolveLeakedKeys(mount, place, names, [...new Set([...among, ...existing])]).filter((key) =>
      among.includes(key),
    );
}

function objectLeak(
  { records, call, actor }: CommandContext,
  leak: LeakedObject,
  touched: readonly string[],
): ReportedLeak {
  const what = nameLeakedObject(leak);
  return {
    what,
    reportedAt: leak.reportedAt,
    touched,
    object: leak,
    step: { action: 'save-record', name: what },
    close: () => new LeakedObjects(records).remove(leak, closeByPerson(actor), call),
  };
}
