/** Puts the leaked values on the to-do list, so that they stay there if the batch doesn't replace them. */

import { type OtherHolder, unverifiableHolder } from '../../../changes/delivery/state.ts';
import { attempt, isRecoverableOrFrozen } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { closeSurvey } from '../../../core/evidence.ts';
import { type KeyName, namespaceOf } from '../../../core/names/names.ts';
import { otherVaultName, type ViewName } from '../../../core/ports/fleet.ts';
import { credentialsPath } from '../../../core/ports/vault.ts';
import { listKeys } from '../../../core/text.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { Context } from '../../../engine/operation.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { mountViews } from '../../../engine/views.ts';
import {
  type MountMemory,
  openLeaksIn,
  type PathUpdate,
  rememberLeaks,
  updateLeaks,
} from '../../../keys/leaks/leak-memory.ts';
import {
  hasLeakedPassword,
  isSameLeakedObject,
  type LeakedObjectName,
  LeakedObjects,
  namespaceOfLeak,
} from '../../../keys/leaks/leaked-objects.ts';
import { leakedPathsOf } from '../../../keys/leaks/leaked-paths.ts';
import type { Dated } from '../../../keys/metadata/dates.ts';
import { secretKeysAmong } from '../../../keys/metadata/locations.ts';
import { existingKeys } from '../../../keys/selection/existing.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { isReported } from '../../../keys/state/leaks-in-use.ts';
import { leakPatch } from '../../../keys/state/reported-values.ts';
import { rememberOpenLeaks } from '../../bootstrap/past-leaks.ts';
import {
  type BatchPlan,
  type BatchState,
  isRoleItem,
  type LeakedPath,
  type LeakedRole,
} from '../batch/state.ts';
import { absentKeysOfReaders, findFormerKeys } from './former-keys.ts';

type Outcome = Pick<BatchState, 'unlisted' | 'isRecorded' | 'others'>;

type RecordContext = Context & { readonly records: RecordStore };

export function hasLeakToRecord(context: Context, { state, leakedRoles, leakedObjects }: BatchPlan): boolean {
  return (
    state.rotations.length > 0 ||
    state.manualPaths !== undefined ||
    [...leakedRoles, ...leakedObjects].some((each) => mayReport(context, each))
  );
}

/** An object belongs to no mount, so a grant for any of them counts. */
function mayReport(context: Context, leaked: LeakedRole | LeakedObjectName): boolean {
  const namespace = namespaceOfLeak(leaked);
  return 'kind' in leaked
    ? mountViews(context.fleet).some(({ permissions }) =>
        permissions.allows(context.actor, 'rotate', { namespace, path: leaked.path, isRepair: true }),
      )
    : inView(context, leaked.view).permissions.allows(context.actor, 'rotate', {
        namespace,
        role: leaked.role,
        isRepair: true,
      });
}

function assertMayReport(context: Context, leaked: LeakedRole | LeakedObjectName): void {
  if (!mayReport(context, leaked))
    throw errorBeforeChange({
      code: 'not-permitted',
      activity: `recording the leak in ${leaked.target}`,
      problem: 'that requires the rotate permission',
      next: 'Ask an admin to report it.',
    });
}

/**
 * Safe to repeat. A failure is only returned, because the rotations must go on. `keepsRecords` is false without the bot,
 * where only Vault's metadata lasts.
 */
export async function recordLeak(
  context: RecordContext,
  plan: BatchPlan,
  keepsRecords = true,
): Promise<Outcome> {
  const { actor, call, records } = context;
  const { since, scope, keys } = plan.state;
  const report = { reportedAt: since, scopes: scope.split(', '), by: actor };
  const objects = new LeakedObjects(records);
  const patiently = outlastingStalls(context);
  const recordRole = async (leaked: LeakedRole): Promise<void> => {
    assertMayReport(context, leaked);
    const lastRotation = await readLastRotation(context, leaked);
    // A batch that continues an earlier one must not mark the replacement as leaked.
    if (Date.parse(lastRotation ?? '') > Date.parse(since)) return;
    await patiently(() => objects.add({ ...roleName(context, leaked), lastRotation, ...report }, call));
  };
  const recordObject = async (leaked: LeakedObjectName): Promise<void> => {
    assertMayReport(context, leaked);
    await patiently(() => objects.add({ ...leaked, keys, ...report }, call));
  };
  const keysByPath = new Map(plan.leakedKeys?.map((each) => [idOfPath(each), each.keys]));
  const reported: { readonly view: ViewName | undefined; readonly update: PathUpdate }[] = [];
  const memories = new Map<string, Promise<MountMemory>>();
  const recordAndTrack = async (leaked: LeakedPath, addGap: AddGap): Promise<void> => {
    const { path, target, view } = leaked;
    const own = inView(context, view);
    const only = plan.leakedKeys && (keysByPath.get(idOfPath(leaked)) ?? []);
    const paths = leakedPathsOf(own, records);
    if (!memories.has(own.vault.identity)) memories.set(own.vault.identity, paths.readMemory(call));
    const memory = await memories.get(own.vault.identity);
    const updates = await recordPath(own, leaked, since, { only, memory, addGap }).catch(
      async (error: unknown) => {
        if (!keepsRecords || !isKnownError(error, 'limit-reached')) throw error;
        await recordObject({ kind: 'unrecorded-keys', target, role: path, path });
        return [];
      },
    );
    for (const update of updates) reported.push({ view, update });
    reported.push({
      view,
      update: await patiently(() => paths.track({ path, target, by: actor }, memory, own)),
    });
  };
  const outcome = await recordAll(context, plan.state, [
    ...unrecordedPaths(plan.state).map((each) => ({
      target: each.target,
      write: (addGap: AddGap) => recordAndTrack(each, addGap),
    })),
    ...plan.leakedRoles.map((each) => ({ target: each.target, write: () => recordRole(each) })),
    ...plan.leakedObjects.map((each) => ({ target: each.target, write: () => recordObject(each) })),
  ]);
  for (const same of Map.groupBy(reported, ({ view }) => view?.vault).values())
    await rememberLeaks(
      { ...context, ...inView(context, same[0]?.view) },
      same.map(({ update }) => update),
    );
  const permitted = plan.leakedObjects.filter((each) => mayReport(context, each));
  await attempt(call, () => rememberOpenLeaks(records, permitted, context.clock.now(), call)).recover(
    () => undefined,
  );
  return { ...outcome, isRecorded: true };
}

/** A Lease is the only record of a leaked role or certificate. */
const stallTimeoutMs = 60_000;

/** Returns a function that repeats a write while the API server doesn't answer. All writes share one limit. */
function outlastingStalls({ clock, call }: Context): <T>(write: () => Promise<T>) => Promise<T> {
  const until = clock.monotonic() + stallTimeoutMs;
  return (write) =>
    retryWhileUnavailable(clock, call, write, {
      only: 'kubernetes-unreachable',
      timeoutMs: until - clock.monotonic(),
    });
}

/** Only does something if the command that started the batch didn't record the leak. */
export function recordLeakedPaths(context: Context, state: BatchState): Promise<Outcome> {
  const writes = (state.isRecorded ? [] : unrecordedPaths(state)).map((each) => ({
    target: each.target,
    write: (addGap: AddGap) => recordPath(inView(context, each.view), each, state.since, { addGap }),
  }));
  return recordAll(context, state, writes);
}

/** Removes the records that the batch has made obsolete. One that stays is harmless, so a failure is ignored. */
export async function forgetClosedLeaks(context: RecordContext, plan: BatchPlan): Promise<void> {
  const { actor: by, records } = context;
  const paths = plan.state.rotations.flatMap((each) => (isRoleItem(each) ? [] : each));
  for (const same of Map.groupBy(uniqueBy(paths, idOfPath), ({ view }) => JSON.stringify(view)).values()) {
    const own = inView(context, same[0]?.view);
    await leakedPathsOf(own, records).tidy(
      same.map(({ path, target }) => ({ path, target, by })),
      own,
    );
  }
  await forgetRotatedRoles(context, plan);
}

async function forgetRotatedRoles(context: RecordContext, { leakedRoles }: BatchPlan): Promise<void> {
  if (leakedRoles.length === 0) return;
  const { call, records } = context;
  const objects = new LeakedObjects(records);
  try {
    const { leaks } = await objects.list(call);
    for (const each of leakedRoles) {
      const leak = leaks.find((other) => isSameLeakedObject(other, roleName(context, each)));
      const lastRotation = (await readLastRotation(context, each)) ?? '';
      if (leak === undefined) continue;
      const found = hasLeakedPassword(leak, { lastRotation }) ? [leak] : [];
      const closed = closeSurvey({ found, checked: [lastRotation], gaps: [] });
      if (closed) await objects.remove(leak, closed, call);
    }
  } catch (error) {
    if (!isKnownError(error)) throw error;
  }
}

function roleName({ fleet, view: own }: Context, { target, role, view = own }: LeakedRole): LeakedObjectName {
  return { kind: 'static-role', target, role: credentialsPath(role), vault: otherVaultName(fleet, view) };
}

async function readLastRotation(context: Context, { role, view }: LeakedRole): Promise<string | undefined> {
  const { vault, call } = inView(context, view);
  return attempt(call, async () => {
    const { lastRotation } = await vault.staticRole(role, call);
    return Number.isNaN(Date.parse(lastRotation)) ? undefined : lastRotation;
  }).recover(() => undefined);
}

function inView(context: Context, view: ViewName | undefined): Context {
  return view === undefined ? context : { ...context, ...context.fleet.viewOf(view) };
}

type AddGap = (unchecked: OtherHolder) => void;

interface LeakWrite {
  readonly target: string;
  readonly write: (addGap: AddGap) => Promise<unknown>;
}

/** There are none once a rotation has begun, because its new values haven't leaked. */
export function unrecordedPaths({
  isLeak,
  current,
  rotations,
  manualPaths = [],
}: BatchState): readonly LeakedPath[] {
  if (!isLeak || current !== undefined || rotations.some(({ state }) => state !== 'waiting')) return [];
  return uniqueBy([...manualPaths, ...rotations.flatMap((each) => (isRoleItem(each) ? [] : each))], idOfPath);
}

export function idOfPath({ view, path }: LeakedPath): string {
  return JSON.stringify([view, path]);
}

const maxConcurrentWrites = 8;

async function recordAll(
  { call }: Context,
  state: BatchState,
  writes: readonly LeakWrite[],
): Promise<Outcome> {
  const others = [...(state.others ?? [])];
  const failures: { readonly target: string; readonly error: string }[] = [];
  await mapConcurrently(writes, maxConcurrentWrites, ({ target, write }) =>
    write((gap) => others.push(gap)).catch((error: unknown) => {
      if (!isRecoverableOrFrozen(error, call)) throw error;
      failures.push({ target, error: error.problem });
    }),
  );
  const [first] = failures;
  return {
    ...(others.length > 0 && { others }),
    ...(first && { unlisted: { ...first, count: failures.length } }),
  };
}

interface PathReport {
  /** Set if the report names keys. */
  readonly only?: readonly KeyName[] | undefined;
  readonly memory?: MountMemory;
  readonly addGap: AddGap;
}

/** Throws unless the metadata has the leak afterwards, so that no message calls it recorded otherwise. */
async function recordPath(
  context: Context,
  { path, target }: LeakedPath,
  since: string,
  { only, memory, addGap }: PathReport,
): Promise<readonly PathUpdate[]> {
  const { vault, call, permissions, actor } = context;
  permissions.require(actor, 'rotate', { namespace: namespaceOf(target), path, isRepair: true });
  const { names } = findLeaves(await existingKeys(vault, path, call));
  const former = only?.every((key) => names.includes(key))
    ? []
    : await formerKeysOrGap(context, { path, target }, { only, addGap });
  const all = new Set([...names, ...absentKeysOfReaders(context, path, names), ...former]);
  const leaked = [...all].filter((name) => only?.includes(name) ?? true);
  const open = openLeaksIn(memory, path);
  const updates = await updateLeaks({ vault, call }, { path, target, open }, (metadata) =>
    leakPatch(metadata, leaked, since, only),
  );
  for (const { metadata } of updates) if (metadata) assertRecorded(metadata, only ?? leaked, target);
  return updates;
}

function assertRecorded(metadata: Dated, names: readonly KeyName[], target: string): void {
  const keys = secretKeysAmong(metadata, names);
  if (keys.length === 0 || keys.some((key) => isReported(metadata, key))) return;
  throw errorBeforeChange({
    code: 'no-such-property',
    activity: `recording the leak in ${target}`,
    problem: `the leaked value of ${listKeys(keys)} is no longer in the newest version`,
    next: 'Revoke it where it was issued.',
  });
}

/** A failure mustn't keep the other keys off the list. */
async function formerKeysOrGap(
  context: Context,
  { path, target }: LeakedPath,
  { only, addGap }: Pick<PathReport, 'only' | 'addGap'>,
): Promise<readonly KeyName[]> {
  return attempt(context.call, () => findFormerKeys(context, path, only !== undefined)).recover((error) => {
    const reason = { code: 'sources-unchecked', error: error.problem } as const;
    if (error.code !== 'vault-missing')
      addGap(unverifiableHolder({ kind: '', name: `Keys that were removed from ${target}`, reason }));
    return [];
  });
}
