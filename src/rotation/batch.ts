import pLimit from 'p-limit';
import { z } from 'zod';
import type { Action, Answer, Card, Step, StepState, Text } from '../core/card.ts';
import { capitalise, formatWords, storedMentions } from '../core/card.ts';
import { ChatelaineError, isKnownError, isTransient } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import { commandExample, say, suggest, toMessage } from '../core/message.ts';
import { formatObjectName, namespaceOf, PropertyName, VaultPath } from '../core/names.ts';
import { count, plural, quoteWord } from '../core/text.ts';
import { findProblem } from '../delivery/cards.ts';
import type { PlanContext } from '../delivery/context.ts';
import type {
  Operation,
  OperationEnd,
  OperationStatus,
  RequestContext,
  StepContext,
} from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import { start } from '../engine/start.ts';
import type { FreezeScope } from '../permissions/freeze-scope.ts';
import { compilePattern } from '../permissions/patterns.ts';
import type { Secrets } from '../permissions/visible-secrets.ts';
import { pathsOf, secretsVisibleTo } from '../permissions/visible-secrets.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { KeyTree, SecretMetadata, StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import { isTurnProven, readActiveLogin } from '../secrets/active-login.ts';
import { existingKeys } from '../secrets/existing-keys.ts';
import type { StoredLocation } from '../secrets/locations.ts';
import { readLocations } from '../secrets/locations.ts';
import { changeInVault, findLeaves, hasKey } from '../secrets/nested-keys.ts';
import { hasRead, isBehind, newestPassword } from '../secrets/newest.ts';
import { propertiesNamedByReaders } from '../secrets/select-properties.ts';
import { vaultLock } from '../secrets/vault-lock.ts';
import { readProvenVersion } from '../secrets/version-metadata.ts';
import { touchedByVersion } from '../secrets/version-state.ts';
import { deleteLeakedVersions } from './delete-leaked-versions.ts';
import { DualLoginState, planSwitch, switchDualLogin, touchedBySwitch } from './dual-login.ts';
import { findReplaceable, planRotation, RotateState, rotate } from './kv.ts';
import { planRoleRotation, rotateStaticRole, StaticRoleState, touchedByRole } from './static-role.ts';

/** More than a homelab has; a journal holds them all. */
const maxPaths = 300;

const progress = {
  /** `media/jellyfin` */
  target: z.string(),
  state: z.enum(['waiting', 'rotated', 'unproven', 'failed']),
  why: z.string().optional(),
  /** With the new values, and when that was done. */
  version: z.int().optional(),
  at: z.iso.datetime().optional(),
};

const PathRotation = z.strictObject({ ...progress, path: VaultPath, properties: z.array(PropertyName) });

type PathRotation = z.infer<typeof PathRotation>;

/** Of a password that Vault itself sets in a database. */
const RoleRotation = z.strictObject({ ...progress, role: StaticRoleState.shape.role });

type RoleRotation = z.infer<typeof RoleRotation>;

type Rotation = PathRotation | RoleRotation;

type Result = Pick<PathRotation, 'state' | 'why' | 'version' | 'at'>;

/** A value that one command can't replace, and what a person does about it. */
const ManualStep = z.strictObject({ what: z.string(), next: z.string() });

type ManualStep = z.infer<typeof ManualStep>;

export const BatchState = z.strictObject({
  /** As the person named it: `media/*`. */
  scope: z.string(),
  /** Others know the old values: they are deleted as soon as nothing needs them any more. */
  isLeak: z.boolean(),
  reason: z.string().optional(),
  location: z.enum(['vault-only']).optional(),
  rotations: z.array(z.union([PathRotation, RoleRotation])).max(maxPaths),
  left: z.array(ManualStep),
  /** The one at work. */
  current: z.union([RotateState, StaticRoleState, DualLoginState]).optional(),
  /** Newer values are left alone if they run everywhere: this, or what it goes on with, made them. ISO 8601. */
  since: z.iso.datetime(),
  settings: z.strictObject({
    rotationsPerDay: z.number(),
    pauseSeconds: z.number(),
    syncSeconds: z.number(),
    rolloutSeconds: z.number(),
  }),
});

export type BatchState = z.infer<typeof BatchState>;

export interface ManyRequest extends Pick<BatchState, 'isLeak' | 'reason' | 'location'> {
  readonly scopes: readonly FreezeScope[];
  /** Leaves out what has run everywhere with a newer value than this, ISO 8601. */
  readonly before?: string | undefined;
}

interface BatchPlan {
  readonly state: BatchState;
  /** Whether a key was left out only because nobody has said where else its value lives. */
  readonly hasUnknownLocation: boolean;
}

/** The code is never stored: earlier releases would reject the journal. */
type PlannedManualStep = ManualStep & { readonly code?: 'location-unknown' };

const maxConcurrentPlans = 8;

/** Finds out what happens to each value in the scope. Changes nothing. */
export async function planMany(context: RequestContext, request: ManyRequest): Promise<BatchPlan> {
  const { scopes, isLeak, reason, location, before } = request;
  const meant = secretsIn(context, scopes);
  const targets = targetsByPath(meant);
  const roles = targetsByRole(meant);
  const scope = scopes.join(', ');
  const size = targets.size + roles.length;
  if (size > maxPaths) {
    throw new ChatelaineError({
      code: 'limit-reached',
      doing: `rotating ${scope}`,
      wrong: `it has ${size} paths, and ${maxPaths} can be done at once`,
      state: 'Nothing changed.',
      next: 'Name a smaller part, such as one namespace.',
    });
  }
  const limit = pLimit(maxConcurrentPlans);
  const plans = await Promise.all([
    ...[...targets].map(([path, target]) => limit(() => planPath(context, request, { path, target }))),
    ...roles.map((planned) => limit(() => planRole(context, request, planned))),
  ]);
  const state = {
    scope,
    isLeak,
    reason,
    location,
    rotations: plans.flatMap(({ rotation }) => rotation ?? []),
    left: [
      ...plans.flatMap(({ left }) => left.map(({ what, next }) => ({ what, next }))),
      ...madeByVault(meant),
      ...foundBySearch(meant),
    ],
    since: before ?? new Date(context.clock.now()).toISOString(),
    settings: { ...context.settings },
  };
  const hasUnknownLocation = plans.some(({ left }) => left.some(({ code }) => code === 'location-unknown'));
  return { state, hasUnknownLocation };
}

/** A secret, and those of its paths and roles that are meant. */
interface Selection {
  readonly secret: SyncedSecret;
  readonly paths: readonly VaultPath[];
  readonly roles: readonly StaticRole[];
}

function allOf(secret: SyncedSecret): Selection {
  return { secret, paths: pathsOf(secret), roles: secret.staticRoles ?? [] };
}

/** A scope is a namespace, a secret, a path, a workload, a pattern of these, or a person: all that their grants reach. */
function secretsIn(context: RequestContext, scopes: readonly FreezeScope[]): readonly Selection[] {
  const { secrets, secretSync, workloads, permissions, vault } = context;
  const all = secrets.all();
  return scopes.flatMap((scope) => {
    const person = /^@?([UW][A-Z0-9]{7,20})$/.exec(scope)?.[1];
    if (person !== undefined) {
      const actor = { id: person, name: person, surface: 'slack' } as const;
      const theirs = new Set(
        secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount }).all(),
      );
      return all.filter((each) => theirs.has(each)).map(allOf);
    }
    const isMeant = compilePattern(scope);
    const found = all.flatMap((secret): readonly Selection[] => {
      const users = workloads.workloadsUsing(secret.namespace, secret.targetSecret).map(formatObjectName);
      const names = [secret.namespace, formatObjectName(secret), ...users];
      const everything = allOf(secret);
      if (names.some((name) => isMeant.test(name))) return [everything];
      const paths = everything.paths.filter(
        (path) => isMeant.test(path) || isMeant.test(`${vault.mount}/${path}`),
      );
      const roles = everything.roles.filter((role) => isMeant.test(credentialsPath(role)));
      return paths.length + roles.length === 0 ? [] : [{ secret, paths, roles }];
    });
    if (found.length > 0) return found;
    throw new ChatelaineError({
      code: 'no-such-secret',
      doing: `looking for ${scope}`,
      wrong: `no secret that you can see is in ${scope}`,
      state: 'Nothing changed.',
      next: say`Name a namespace, a secret, a path in Vault or a pattern such as \`media/*\`. See what there is with ${suggest('/secret list')}.`,
    });
  });
}

/** Each path once, by the secret that it is named after, if there is one. */
function targetsByPath(all: readonly Selection[]): ReadonlyMap<VaultPath, string> {
  const targets = new Map<VaultPath, string>();
  for (const { secret, paths } of all) {
    const name = formatObjectName(secret);
    for (const path of paths) if (!targets.has(path) || name === path) targets.set(path, name);
  }
  return targets;
}

/** Each role once, by the first secret that reads it. */
function targetsByRole(all: readonly Selection[]): readonly PlannedRole[] {
  const targets = new Map<string, PlannedRole>();
  for (const { secret, roles } of all) {
    for (const role of roles) {
      const path = credentialsPath(role);
      if (!targets.has(path)) targets.set(path, { target: formatObjectName(secret), role });
    }
  }
  return [...targets.values()];
}

/** Users that Vault makes: the old ones live on until somebody ends them. */
function madeByVault(all: readonly Selection[]): readonly ManualStep[] {
  const roles = all.flatMap(({ secret }) =>
    (secret.dynamicRoles ?? []).slice(0, 1).map((role) => [formatObjectName(secret), role.name] as const),
  );
  return [...new Map(roles)].map(([name, role]) => ({
    what: `the database user of ${name}`,
    next: `Have Vault make another one: ${commandExample(`/secret rotate ${name} ${role}`)}. The old one lives on; the details of that card say how to end it.`,
  }));
}

/** Such an ExternalSecret names no path, so what it reads is only known to External Secrets. */
function foundBySearch(all: readonly Selection[]): readonly ManualStep[] {
  const names = all
    .filter(({ secret }) => secret.reads.some(({ how }) => how === 'find'))
    .map(({ secret }) => formatObjectName(secret));
  return [...new Set(names)].map((what) => ({
    what,
    next: 'It reads what a search finds. Name the paths of that in Vault.',
  }));
}

/** Whether the newest value was written since and runs everywhere. After a leak nobody may read an older one, either. */
function isReplaced(
  { custom, versions, currentVersion }: SecretMetadata,
  { since, isLeak }: { readonly since: string; readonly isLeak: boolean },
): boolean {
  const writtenAt = versions.find(({ version }) => version === currentVersion)?.createdTime ?? '';
  const isOldLive = versions.some(({ version, state }) => version !== currentVersion && state === 'live');
  return (
    readProvenVersion(custom) === currentVersion &&
    Date.parse(writtenAt) >= Date.parse(since) &&
    !(isLeak && isOldLive)
  );
}

interface OnePlan {
  readonly rotation?: Rotation;
  readonly left: readonly PlannedManualStep[];
}

type PlannedPath = Pick<PathRotation, 'path' | 'target'>;

type PlannedRole = Pick<RoleRotation, 'role' | 'target'>;

async function planRole(
  context: RequestContext,
  { isLeak, reason, before: since }: ManyRequest,
  { role, target }: PlannedRole,
): Promise<OnePlan> {
  try {
    if (since !== undefined && (await isPasswordReplaced(context, role, since))) return { left: [] };
    // Throws what stands against it.
    await planOneRole(context, { role, target, isLeak, reason });
    return { left: [], rotation: { target, role, state: 'waiting' } };
  } catch (error) {
    return { left: [{ what: describePassword(target), next: reasonOf(context, target, error) }] };
  }
}

function describePassword(target: string): string {
  return `the database password of ${target}`;
}

async function planPath(
  context: RequestContext,
  request: ManyRequest,
  { path, target }: PlannedPath,
): Promise<OnePlan> {
  const { vault, call } = context;
  try {
    const [metadata, tree] = await Promise.all([vault.metadata(path, call), existingKeys(vault, path, call)]);
    const { names: existing, unnamed } = findLeaves(tree);
    const { isLeak, before: since } = request;
    const { custom } = metadata;
    const locations = readLocations(custom, existing);
    const locationOf = (name: PropertyName): StoredLocation | undefined =>
      locations.get(name) ?? request.location;
    const found = await findReplaceable(context, {
      ...request,
      target,
      path,
      custom,
      tree,
      properties: existing,
    });
    const properties = [...found.replaceable];
    const left = await Promise.all(
      existing
        .filter((name) => !properties.includes(name))
        .map(async (name): Promise<PlannedManualStep> => {
          const what = `${name} of ${target}`;
          const protection = found.protections.get(name);
          if (protection !== undefined)
            return { what, next: `${capitalise(protection.wrong)}. ${toMessage(protection.next).text}` };
          const location = locationOf(name);
          const refusal = found.lockedOut.includes(name)
            ? await whyRefused(context, { ...request, path, target, properties: [name] })
            : undefined;
          const next =
            refusal ?? nextFor(target, name, location) + whomToAsk(context, { path, target }, location);
          const isUnknown = refusal === undefined && location === undefined;
          return isUnknown ? { what, next, code: 'location-unknown' } : { what, next };
        }),
    );
    if (unnamed > 0) {
      const next = `Chatelaine can’t address a key with unsupported characters, or a nested key with a dot. ${changeInVault(target).text}`;
      left.push({ what: `${count(unnamed, 'unnamed key')} of ${target}`, next });
    }
    if (isLeak) left.push(...droppedKeys(context, { path, target }, { metadata, tree }));
    if (properties.length === 0 || (since !== undefined && isReplaced(metadata, { since, isLeak })))
      return { left };
    const refusal = await whyRefused(context, { ...request, path, target, properties });
    if (refusal !== undefined) return { left: [{ what: target, next: refusal }, ...left] };
    return { left, rotation: { target, path, properties, state: 'waiting' } };
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return { left: [] };
    return { left: [{ what: target, next: reasonOf(context, target, error) }] };
  }
}

/** Leaked values that can't be rotated because the newest version no longer has their keys. */
function droppedKeys(
  { secretSync, vault }: Pick<RequestContext, 'secretSync' | 'vault'>,
  { path, target }: PlannedPath,
  { metadata, tree }: { readonly metadata: SecretMetadata; readonly tree: KeyTree },
): readonly ManualStep[] {
  const existing = findLeaves(tree).names;
  const where = `${vault.mount}/${path}`;
  const inUse = secretSync.readersOf(path).flatMap((reader) => {
    // A reader that has never synced is waiting for a first value, so it has no leaked one.
    if (reader.refreshTime === undefined) return [];
    const name = formatObjectName(reader);
    return [...new Set(propertiesNamedByReaders([reader], path, existing))]
      .filter((key) => !hasKey(tree, key))
      .map((key) => ({
        what: `${key} of ${name}`,
        next: `The newest version of ${where} lacks this key, so the Secret may still have the leaked value. Enter a new one: ${commandExample(`/secret set ${name} ${key}`)}.`,
      }));
  });
  if (inUse.length > 0 || tree.size > 0 || metadata.currentVersion === 0) return inUse;
  const next = `The newest version of ${where} has no key that Chatelaine can rotate. Replace its values and delete its old versions in Vault.`;
  return [{ what: target, next }];
}

/** What `rotate` says to it: the answer depends on what sets the password. */
async function whyRefused(context: RequestContext, request: OneRequest): Promise<string | undefined> {
  try {
    await planOne(context, request);
    return undefined;
  } catch (error) {
    return reasonOf(context, request.target, error);
  }
}

/** Why one secret can't be rotated. Throws what stops all of them. */
function reasonOf({ call }: Pick<RequestContext, 'call'>, target: string, error: unknown): string {
  const isOutage: boolean = isTransient(error);
  if (isOutage || !isRecoverable(error, call)) throw error;
  const { wrong, next } = error;
  const isNamed = wrong.startsWith(`${target} `);
  return `${isNamed ? `It${wrong.slice(target.length)}` : capitalise(wrong)}. ${next}`;
}

function nextFor(target: string, name: PropertyName, location: StoredLocation | undefined): string {
  switch (location) {
    case 'shared':
      return `Change it in the database or API first, then enter it: ${commandExample(`/secret set ${target} ${name}`)}.`;
    case 'external':
      return `Get a new one from whoever issued it, then enter it: ${commandExample(`/secret set ${target} ${name}`)}.`;
    case 'vault-only':
      return 'It is half of a key pair: make a new pair under another name, and have both sides use it.';
    default:
      return `Say whether only apps have it: ${commandExample(`/secret policy ${target} ${name} --location vault-only`)}.`;
  }
}

/** For who may not do it themselves. */
function whomToAsk(
  { permissions, actor }: Pick<RequestContext, 'permissions' | 'actor'>,
  { path, target }: PlannedPath,
  location: StoredLocation | undefined,
): string {
  const namespace = namespaceOf(target);
  try {
    permissions.require(actor, location === undefined ? 'policy' : 'set', { namespace, path });
    return '';
  } catch (error) {
    if (!isKnownError(error, 'not-permitted')) throw error;
    return ` ${error.next}`;
  }
}

type OneRequest = Pick<PathRotation, 'path' | 'target' | 'properties'> &
  Pick<ManyRequest, 'isLeak' | 'reason' | 'location'>;

/** Its values exist, so none of them is the first one of something that waits for an approval. */
function planOne(
  context: PlanContext,
  { path, target, properties, isLeak, reason, location }: OneRequest,
): Promise<RotateState> {
  const secret = { ...context.secrets.find(target, 'rotate', properties), paths: [path] };
  const assertApproved = async (): Promise<void> => {
    throw new ChatelaineError({
      code: 'no-such-property',
      doing: `rotating ${target}`,
      wrong: `Vault no longer has all of ${properties.join(', ')}`,
      state: 'Nothing changed.',
      next: say`See what it has with ${suggest(`/secret status ${target}`)}.`,
    });
  };
  return planRotation(
    { ...context, assertApproved },
    // What mounts a value may have read the old one at its start.
    { secret, properties, recipeOptions: {}, mode: isLeak ? 'all' : 'needed', reason, location },
  );
}

/** If apps have it and another user can take its turn, they go over to that one first. */
async function planOneRole(
  context: PlanContext,
  { role, target, isLeak, reason }: PlannedRole & Pick<ManyRequest, 'isLeak' | 'reason'>,
): Promise<StaticRoleState | DualLoginState> {
  // The right to rotate is that to the role, whatever else the secret has.
  const secret = context.secrets.find(target, 'read');
  const request = { secret, mode: isLeak ? 'all' : 'needed', reason } as const;
  const turn = await readActiveLogin(context, secret.target);
  return turn !== undefined && credentialsPath(turn.active.role) === credentialsPath(role)
    ? planSwitch(context, { ...request, isUndo: false })
    : planRoleRotation(context, { ...request, role });
}

/**
 * Rotates many secrets as `rotate` does, one after the other: each is proven before the next begins, so that a fault stops
 * at one app. Another replica goes on where this one stopped.
 */
export const rotateBatch = defineOperation({
  kind: 'rotate-many',
  state: BatchState,
  card: rotateManyCard,
  check(context) {
    const { permissions, actor, state } = context;
    permissions.require(actor, 'rotate', {});
    if (state.current === undefined) return;
    if ('turn' in state.current) switchDualLogin.check(contextOfCurrent(context, DualLoginState, 0));
    else if ('role' in state.current) rotateStaticRole.check(contextOfCurrent(context, StaticRoleState, 0));
    else rotate.check(contextOfCurrent(context, RotateState, 0));
  },
  touches({ current, rotations }) {
    if (current !== undefined && 'turn' in current) return touchedBySwitch(current);
    if (current !== undefined) return 'role' in current ? touchedByRole(current) : touchedByVersion(current);
    const next = rotations.find(({ state }) => state === 'waiting');
    return next === undefined ? [] : [next.target, namespaceOf(next.target), vaultPathOf(next)];
  },
  isPending: ({ current, rotations }) =>
    current === undefined && rotations.every(({ state }) => state === 'waiting'),
  repliesAtEnd: (state, end) => (state.isLeak ? reportCards(state, end) : []),
  steps: [{ name: 'rotate', run: rotateAll }],
});

async function rotateAll(context: StepContext<BatchState>): Promise<void> {
  for (;;) {
    const { rotations } = context.state;
    const index = rotations.findIndex(({ state }) => state === 'waiting');
    const rotation = rotations[index];
    if (rotation === undefined) return;
    const rotating =
      'role' in rotation ? rotateNextRole(context, rotation, index) : rotateNext(context, rotation, index);
    const result = await rotating.catch((error: unknown) => {
      return { state: 'failed' as const, why: reasonOf(context, rotation.target, error) };
    });
    await context.save({ current: undefined, rotations: rotations.with(index, { ...rotation, ...result }) });
  }
}

/** Where Vault has it. */
function vaultPathOf(rotation: Rotation): string {
  return 'role' in rotation ? credentialsPath(rotation.role) : rotation.path;
}

/** The database refuses the old password, so nothing is to be deleted. */
async function rotateNextRole(
  context: StepContext<BatchState>,
  rotation: RoleRotation,
  index: number,
): Promise<Result> {
  const { isLeak, reason, settings, current, since } = context.state;
  const { role, target } = rotation;
  const planning = { ...context, settings, secrets: secretsOfActor(context) };
  if (current === undefined) {
    if (await isPasswordReplaced(planning, role, since)) return { state: 'rotated' };
    await context.save({ current: await planOneRole(planning, { role, target, isLeak, reason }) });
  }
  const planned = context.state.current;
  const isSwitch = planned !== undefined && 'turn' in planned;
  const place = credentialsPath(role);
  const one = isSwitch
    ? await runSteps(context, switchDualLogin, contextOfCurrent(context, DualLoginState, index), [
        place,
        credentialsPath(planned.role),
      ])
    : await runSteps(context, rotateStaticRole, contextOfCurrent(context, StaticRoleState, index), [place]);
  const problem = findProblem(one, 'password');
  if (problem !== undefined) return unproven(problem);
  if (!isSwitch) return { state: 'rotated', at: isoTime(context.clock.now()) };
  // No app has it any more, so that its old password can end.
  await context.save({ current: undefined });
  return rotateNextRole(context, rotation, index);
}

/** Whether Vault has set one since, and everything runs with that. */
async function isPasswordReplaced(
  { vault, secretSync, secrets, call }: Pick<PlanContext, 'vault' | 'secretSync' | 'secrets' | 'call'>,
  role: StaticRole,
  since: string,
): Promise<boolean> {
  const { lastRotation } = await vault.staticRole(role, call);
  if (Date.parse(lastRotation) < Date.parse(since)) return false;
  const readers = secretSync.readersOfRole(role);
  const inTurn = readers.find(({ dualLogin }) => dualLogin !== undefined);
  const turn = inTurn && (await readActiveLogin({ vault, call }, inTurn));
  if (turn !== undefined && !isTurnProven(turn)) return false;
  if (turn !== undefined && credentialsPath(turn.idle.role) === credentialsPath(role)) return true;
  const newest = newestPassword(role, lastRotation, turn);
  return (
    readers.every((reader) => hasRead(reader, newest)) &&
    secrets
      .consumersOf(readers)
      .every((each) => !isBehind(each, newest, 'no') && !isBehind(each, newest, 'unknown'))
  );
}

function secretsOfActor({
  actor,
  secretSync,
  workloads,
  permissions,
  vault,
}: StepContext<BatchState>): Secrets {
  return secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount });
}

/** Runs the steps that one secret has by itself, with these places of Vault locked. Answers how it stands then. */
async function runSteps<State extends RotateState | StaticRoleState | DualLoginState>(
  context: StepContext<BatchState>,
  { steps }: Pick<Operation, 'steps'>,
  one: StepContext<State>,
  places: readonly string[],
): Promise<State> {
  const what = `rotating ${one.state.target}`;
  await context.lock(places.map((place) => vaultLock(context.vault, place, what)));
  for (const step of steps) await step.run(one);
  return one.state;
}

function unproven({ title, why }: { readonly title: string; readonly why: string }): Result {
  return { state: 'unproven', why: `${title}. ${why}`.trim() };
}

async function rotateNext(
  context: StepContext<BatchState>,
  rotation: PathRotation,
  index: number,
): Promise<Result> {
  const { vault, clock } = context;
  const { isLeak, reason, location, settings, current, since } = context.state;
  if (current === undefined) {
    const metadata = await vault.metadata(rotation.path, context.call);
    if (isReplaced(metadata, { since, isLeak }))
      return { state: 'rotated', version: metadata.currentVersion, at: isoTime(metadata.updatedTime) };
    const planning = { ...context, secrets: secretsOfActor(context), settings };
    await context.save({ current: await planOne(planning, { ...rotation, isLeak, reason, location }) });
  }
  const one = await runSteps(context, rotate, contextOfCurrent(context, RotateState, index), [rotation.path]);
  const { readers, write } = one;
  const problem = findProblem(one, 'value');
  if (problem !== undefined) return unproven(problem);
  if (write.state !== 'written' || write.version === undefined)
    return { state: 'unproven', why: 'the new value may be somebody else’s' };
  const { path, properties: rotated } = rotation;
  const why = isLeak
    ? await deleteLeakedVersions(context, { path, rotated, written: write.version, verified: readers })
    : undefined;
  const result: Result = why === undefined ? { state: 'rotated' } : { state: 'unproven', why };
  return { ...result, version: write.version, at: isoTime(clock.now()) };
}

function isoTime(at: string | number): string {
  return new Date(at).toISOString();
}

/** The work on one secret, as its own operation sees it. Marks and records need an id for each. */
function contextOfCurrent<State extends RotateState | StaticRoleState | DualLoginState>(
  context: StepContext<BatchState>,
  schema: z.ZodType<State>,
  index: number,
): StepContext<State> {
  const currentState = (): State => schema.parse(context.state.current);
  return {
    ...context,
    id: `${context.id}-${index + 1}`,
    get state() {
      return currentState();
    },
    save: (change) => context.save({ current: { ...currentState(), ...change } }),
    show: (change) => context.show({ current: { ...currentState(), ...change } }),
  };
}

/** What its policy has rotated at night, with the rights of whoever said so. */
export function stateOfDue(
  due: readonly ((PlannedPath & { readonly property: PropertyName }) | PlannedRole)[],
  { since, settings }: Pick<BatchState, 'since' | 'settings'>,
): BatchState {
  const roles = due.flatMap((each) => ('role' in each ? [each] : []));
  const byPath = Map.groupBy(
    due.flatMap((each) => ('role' in each ? [] : [each])),
    ({ path }) => path,
  );
  const rotations: readonly Rotation[] = [
    ...[...byPath].map(([path, all]) => ({
      path,
      target: all[0]?.target ?? path,
      properties: all.map(({ property }) => property),
      state: 'waiting' as const,
    })),
    ...roles.map(({ role, target }) => ({ role, target, state: 'waiting' as const })),
  ];
  return {
    scope: 'what is due',
    isLeak: false,
    reason: 'due by its policy',
    rotations: rotations.slice(0, maxPaths),
    left: [],
    since,
    settings: { ...settings },
  };
}

/** Shows the plan, or carries it out once it is confirmed. */
export async function answerMany(
  context: RequestContext,
  { confirm = false, ...request }: ManyRequest & { readonly confirm?: boolean | undefined },
): Promise<Answer> {
  const { state, hasUnknownLocation } = await planMany(context, request);
  if (!confirm || state.rotations.length === 0) {
    const card = previewCard({ state, hasUnknownLocation });
    // The user asked for a rotation that didn't happen, so a script must not see success.
    const isRefused = confirm && state.left.length > 0;
    return {
      card: isRefused ? { ...card, state: 'warning' } : card,
      planned: { kind: rotateBatch.kind, state },
    };
  }
  return { operationCard: await start(context, rotateBatch, state) };
}

/** `more`: further flags. */
function commandFor({ scope, isLeak, location, reason }: BatchState, ...more: readonly string[]): string {
  const scopes = scope.split(', ');
  const flags = location === undefined ? more : ['--location', location, ...more];
  const words = [...(isLeak ? scopes : [scopes.join(',')]), ...flags];
  const why = reason === undefined ? [] : ['--reason', reason];
  return [isLeak ? 'secret leaked' : 'secret rotate', ...[...words, ...why].map(quoteWord)].join(' ');
}

function previewCard({ state, hasUnknownLocation }: BatchPlan): Card {
  const { scope, isLeak, rotations, left } = state;
  const confirmUnknown: Action[] = hasUnknownLocation
    ? [{ label: 'Only Vault has the others', command: commandFor({ ...state, location: 'vault-only' }) }]
    : [];
  const values = valuesIn(rotations);
  const names = rotations.map(describe);
  if (values === 0) {
    return {
      state: 'info',
      title: `No value in ${scope} can be replaced by one command`,
      lines: left.length === 0 ? ['Vault has none there.'] : leftLines(left),
      actions: confirmUnknown,
    };
  }
  return {
    state: 'info',
    title: `Rotate ${count(values, 'value')} in ${scope}? Nothing has changed yet`,
    lines: [
      `${listSome(names)}, one after the other; apps restart where they have to.${isLeak ? ' Each old value is deleted once nothing needs it.' : ''}`,
      ...leftLines(left),
    ],
    details: names,
    actions: [
      {
        label: `Rotate ${count(values, 'value')}`,
        command: commandFor(state, '--confirm'),
        style: 'danger',
      },
      ...confirmUnknown,
    ],
  };
}

/** The details have all of them. */
function listSome(names: readonly string[]): string {
  const more = names.length - maxNamed;
  return `${names.slice(0, maxNamed).join('; ')}${more > 0 ? ` and ${more} more` : ''}`;
}

const maxNamed = 6;

function valuesIn(rotations: readonly Rotation[]): number {
  return rotations.reduce((sum, each) => sum + ('role' in each ? 1 : each.properties.length), 0);
}

function describe(rotation: Rotation): string {
  const { target } = rotation;
  return 'role' in rotation ? describePassword(target) : `${rotation.properties.join(', ')} of ${target}`;
}

const maxLeftLines = 8;

function leftLines(left: readonly ManualStep[]): readonly Text[] {
  if (left.length === 0) return [];
  const more = left.length - maxLeftLines;
  return [
    `${left.length === 1 ? 'One needs' : `${left.length} others need`} a person first:`,
    ...left
      .slice(0, maxLeftLines)
      .map(({ what, next }) => formatWords(`• ${what}: ${next}`, storedMentions(next))),
    ...(more > 0 ? [`… and ${more} more.`] : []),
  ];
}

function titleOf(scope: string, isLeak: boolean, good: number, all: number): string {
  const values = `${isLeak ? 'old ' : ''}${plural(all, 'value', 'values')} in ${scope}`;
  const done = isLeak ? 'worthless' : 'rotated';
  if (good === 0) return `No ${isLeak ? 'old ' : ''}value in ${scope} is ${done} yet`;
  if (good < all) return `${good} of ${all} ${values} ${plural(good, 'is', 'are')} ${done}`;
  return all === 1 ? `The ${values} is ${done}` : `All ${all} ${values} are ${done}`;
}

const stepStates: Record<Rotation['state'], StepState> = {
  waiting: 'waiting',
  rotated: 'done',
  unproven: 'unsure',
  failed: 'failed',
};

function rotateManyCard(state: BatchState, { phase, fault }: OperationStatus): Card {
  const { scope, isLeak, rotations, current } = state;
  const next = rotations.find((each) => each.state === 'waiting');
  const steps = rotations.map((each): Step => {
    const isCurrent = phase === 'working' && current !== undefined && each === next;
    const text =
      each.why === undefined
        ? describe(each)
        : formatWords(`${describe(each)}: ${each.why}`, storedMentions(each.why));
    return { text, state: isCurrent ? 'working' : stepStates[each.state] };
  });
  const done = rotations.filter((each) => each.state === 'rotated');
  if (phase === 'working') {
    const title = `Rotating ${scope}: ${done.length} of ${count(rotations.length, 'secret')} done`;
    return { state: 'working', title, steps };
  }
  const waiting = rotations.filter((each) => each.state === 'waiting').length;
  const [good, all] = [valuesIn(done), valuesIn(rotations) + state.left.length];
  const isAll = good === all;
  return {
    state: isAll ? 'success' : good === 0 ? 'failure' : 'warning',
    title: titleOf(scope, isLeak, good, all),
    lines: [
      ...(fault === undefined
        ? []
        : [
            formatWords(
              `${capitalise(fault.wrong)}: ${count(waiting, 'secret')} not begun. ${fault.next}`,
              storedMentions(fault.next),
            ),
          ]),
      ...leftLines(stillOpen(state)),
    ],
    steps,
    actions:
      waiting === 0
        ? []
        : [{ label: 'Go on', command: commandFor(state, '--before', state.since, '--confirm') }],
  };
}

function stillOpen({ rotations, left }: BatchState): readonly ManualStep[] {
  const unfinished = rotations.filter(({ state }) => state === 'unproven' || state === 'failed');
  return [...unfinished.map(({ target, why }) => ({ what: target, next: why ?? 'not proven' })), ...left];
}

/** What every surface shows of one card in full. */
const maxReportLength = 8_000;

/**
 * The whole of it, to be copied into the incident's file: names, versions, times, and who has to do what; never a value. No
 * upload, since that would take another scope of Slack.
 */
function reportCards(state: BatchState, { actor, requestId }: OperationEnd): readonly Card[] {
  const { scope, rotations, since, reason } = state;
  const waiting = rotations.filter((each) => each.state === 'waiting');
  const open = [...stillOpen(state), ...waiting.map((each) => ({ what: describe(each), next: 'not begun' }))];
  const lines = [
    `Begun ${utc(since)}, request ${requestId}.${reason === undefined ? '' : ` Reason: ${reason}`}`,
    ...rotations
      .filter((each) => each.state === 'rotated')
      .map((each) => {
        const replaced = 'role' in each ? 'replaced' : `replaced by v${each.version}`;
        return `• ${describe(each)}: ${replaced}, the old ones worthless since ${utc(each.at ?? since)}`;
      }),
    open.length === 0 ? 'Nothing is left to do.' : 'Left to do:',
    ...open.map(({ what, next }) => `• ${what}: ${next.replaceAll('`', '')}`),
  ];
  const parts: string[][] = [[]];
  let length = 0;
  for (const line of lines) {
    length += line.length + 1;
    if (length > maxReportLength) {
      parts.push([]);
      length = line.length + 1;
    }
    parts.at(-1)?.push(line);
  }
  return parts.map((part, index) => ({
    state: 'info',
    title: [
      `Report of the leak in ${scope}${parts.length === 1 ? '' : `, part ${index + 1} of ${parts.length}`}, for `,
      { person: actor },
    ],
    lines: part,
  }));
}

/** For a file that people in several time zones read. */
function utc(time: string): string {
  return `${time.slice(0, 16).replace('T', ' ')} UTC`;
}
