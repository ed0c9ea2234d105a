import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Call } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Card, Step, Text } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import { say, suggest } from '../core/message.ts';
import { namespaceOf, PropertyName, VaultPath } from '../core/names.ts';
import { poll } from '../core/poll.ts';
import { plural } from '../core/text.ts';
import type { PlanContext } from '../delivery/context.ts';
import { assertNoQuotes, noteSeenSecrets } from '../delivery/databases.ts';
import { prepareDelivery, recordRolloutBaselines } from '../delivery/prepare.ts';
import { restartConsumers } from '../delivery/restart.ts';
import type { RestartMode } from '../delivery/restart-decision.ts';
import { provenMs } from '../delivery/state.ts';
import type { Operation, OperationStatus, Operations, StepContext } from '../engine/operation.ts';
import { defineOperation, lockWithRetry } from '../engine/operation.ts';
import { start } from '../engine/start.ts';
import { parseStored } from '../engine/unknown-fields.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import { secretsVisibleTo, singlePath } from '../permissions/visible-secrets.ts';
import type { SecretMetadata, SecretValues } from '../ports/vault.ts';
import { assertValueArrives, decodingsOf, decodingWarnings } from './decoding.ts';
import { findSuspectedEncryptionKeys } from './encryption-keys.ts';
import { isConfirmedRotatable, readLocations } from './locations.ts';
import { readVersionRecords } from './metadata.ts';
import { chooseKey, findLeaves, KeyChoice } from './nested-keys.ts';
import { nestedPatchCommand } from './nested-patch-command.ts';
import type { VersionContext } from './plan-write.ts';
import { planVersion } from './plan-write.ts';
import type { Protection } from './protection.ts';
import { assertUnprotected, encryptionKey, unreadableLocation } from './protection.ts';
import type { AnsweredRequest, PendingValues, ValueHandler } from './value-request.ts';
import {
  failedWriteResult,
  outcomeOfCard,
  outcomeOfWrite,
  refusedOutcome,
  writingId,
} from './value-request.ts';
import { vaultLock } from './vault-lock.ts';
import { versionCard } from './version-cards.ts';
import {
  describeSubject,
  isWriteFinished,
  recordProvenVersion,
  syncVersion,
  touchedByVersion,
  versionFields,
  writeVersion,
} from './write.ts';

/** Writes values that a person entered, and delivers them through External Secrets. */
export function setOperation(pendingValues: PendingValues): Operation {
  return defineOperation({
    ...setType,
    card: setCard,
    check: checkSet,
    touches: touchedByVersion,
    provenMs,
    isPending: ({ write }) => write.state === 'waiting',
    steps: [
      { name: 'prepare', run: prepareDelivery },
      { name: 'write', run: (context) => write(context, pendingValues) },
      { name: 'sync', run: (context) => syncVersion(context) },
      { name: 'restart', run: restartConsumers },
      { name: 'prove', run: recordProvenVersion },
    ],
  });
}

export interface SetOptions {
  readonly target: string;
  readonly properties: readonly PropertyName[];
  readonly mode: RestartMode;
  readonly reason?: string | undefined;
  readonly regenerate?: boolean | undefined;
  /** The path that the person was shown: no other path may be written. */
  readonly path?: VaultPath;
  /** What the person has entered. */
  readonly values?: SecretValues;
  /** Whether the person has asked to replace a key that is marked as an encryption key. */
  readonly replaceEncryptionKey?: true | undefined;
  /** Whether the person restores an earlier version of the whole path. */
  readonly isRestore?: true;
}

interface SetContext extends VersionContext {
  approved(call: Call): Promise<readonly ApprovedProperties[]>;
}

/** Properties of a merged proposal that still need values from a person. */
export interface ApprovedProperties {
  /** `media/jellyfin` */
  readonly target: string;
  readonly path: VaultPath;
  readonly names: readonly PropertyName[];
  /** Throws value-leaks if the merged files contain one of the values: others know it then. */
  assertNotPublished(values: SecretValues, call: Call): Promise<void>;
}

/** Never contains a value. */
export const SetState = z.strictObject({
  ...versionFields,
  properties: z.array(KeyChoice),
  /** What the person should know about these properties. */
  warnings: z.array(z.string()),
});

export type SetState = z.infer<typeof SetState>;

export const setType = { kind: 'set', state: SetState };

const planWords = { verb: 'set', doing: 'setting', done: 'changed', newFlags: ' --kind typed' } as const;

/**
 * Finds everything that a new value will touch, or throws the reason for refusing; checks the actor's right.
 * Changes nothing. Runs when a value is requested and again when it has been entered: readers and version may
 * have changed in between.
 */
export async function planSet(context: SetContext, options: SetOptions): Promise<SetState> {
  const { target, properties: named } = options;
  const secret = context.secrets.find(target, 'set', named);
  const approved = (await context.approved(context.call)).filter((each) => each.target === secret.name);
  const path = resolvePath(context, { secret, approved, properties: named });
  if (options.path !== undefined && options.path !== path) throw pathChanged(secret.name, options.path, path);
  const { state, properties, existing, custom, databases, tree } = await planVersion(context, {
    ...options,
    secret,
    path,
    approved: approved.flatMap((each) => (each.path === path ? each.names : [])),
    words: planWords,
  });
  if (options.values !== undefined) assertNoQuotes(secret.name, databases, options.values);
  const readers = context.secretSync.readersOf(path);
  for (const [key, value] of options.values ?? [])
    assertValueArrives(value, decodingsOf(readers, path, key, tree), `setting ${secret.name}`);
  const replaced = properties.filter((each) => existing.includes(each));
  if (options.isRestore !== true) assertReplaceable(custom, replaced, { ...options, target: secret.name });
  // A restore also replaces the keys inside objects.
  const changed = options.isRestore ? [...new Set([...replaced, ...findLeaves(tree).names])] : replaced;
  const suspected = findSuspectedEncryptionKeys(context, path, changed);
  return {
    ...state,
    properties: properties.map((name) => chooseKey(tree, name)),
    warnings: [
      ...encryptionWarnings(custom, changed, suspected),
      ...warningsFor(custom, secret.name, replaced),
      ...decodingWarnings(properties.flatMap((key) => decodingsOf(readers, path, key, tree))),
    ],
  };
}

/** Throws not-rotatable for an encryption key, and for a key whose location can't be read, since it may be one. */
function assertReplaceable(
  custom: SecretMetadata['custom'],
  names: readonly PropertyName[],
  { target, replaceEncryptionKey }: SetOptions,
): void {
  const locations = readLocations(custom, names);
  const protections = new Map<PropertyName, Protection>();
  for (const name of names) {
    const location = locations.get(name);
    if (location === 'unreadable') protections.set(name, unreadableLocation(target, name));
    if (location === 'encryption-key' && replaceEncryptionKey !== true)
      protections.set(name, encryptionKey(target, name));
  }
  assertUnprotected(`setting ${target}`, protections);
}

function encryptionWarnings(
  custom: SecretMetadata['custom'],
  names: readonly PropertyName[],
  suspected: readonly PropertyName[],
): string[] {
  const locations = readLocations(custom, names);
  return names.flatMap((name) => {
    const isMarked = locations.get(name) === 'encryption-key';
    if (!isMarked && (!suspected.includes(name) || isConfirmedRotatable(custom, name))) return [];
    return `${name} ${isMarked ? 'is' : 'looks like'} an encryption key. If its value changes, the app can’t read data that was encrypted with the current one.`;
  });
}

/** Threat: whoever may write the ExternalSecret points it elsewhere while a person types the value. */
function pathChanged(target: string, shown: VaultPath, path: VaultPath): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: `setting ${target}`,
    wrong: `${target} now reads ${path}, but the value was entered for ${shown}`,
    state: 'Nothing was written.',
    next: say`Check who changed the ExternalSecret, then ask again: ${suggest(`/secret set ${target}`)}`,
  });
}

/** Approved properties have a path of their own: the cluster may not read it yet. */
function resolvePath(
  { vault, actor, permissions }: PlanContext,
  {
    secret,
    approved,
    properties,
  }: {
    readonly secret: Secret;
    readonly approved: readonly ApprovedProperties[];
    readonly properties: readonly PropertyName[];
  },
): VaultPath {
  const match = approved.find(({ names }) => properties.some((each) => names.includes(each)));
  if (match === undefined) return singlePath(secret, vault.mount);
  permissions.require(actor, 'set', { namespace: secret.target.namespace, path: match.path });
  return match.path;
}

function warningsFor(
  custom: SecretMetadata['custom'],
  target: string,
  names: readonly PropertyName[],
): string[] {
  const locations = readLocations(custom, names);
  const shared = names.filter((name) => locations.get(name) === 'shared');
  const unknown = names.filter((name) => !locations.has(name));
  return [
    ...(shared.length === 0
      ? []
      : [
          `A database or an API has ${shared.join(', ')}, too. Change it there first, or the app is locked out.`,
        ]),
    ...(unknown.length === 0
      ? []
      : [
          `Where else ${unknown.join(', ')} lives isn’t known: if a database or an API uses it too, change it there first. /secret policy ${target} remembers it.`,
        ]),
  ];
}

export interface SetValuesOptions extends Omit<SetContext, 'actor' | 'call' | 'secrets'> {
  readonly pendingValues: PendingValues;
  readonly operations: Operations;
}

/** What `secret set` stores until the value is entered. Threat: whoever has a signing key can forge one. */
export const SetRequest = z.strictObject({
  target: z.string(),
  properties: z.array(PropertyName),
  mode: z.enum(['needed', 'all', 'none']),
  reason: z.string().optional(),
  regenerate: z.literal(true).optional(),
  path: VaultPath,
  /** Absent unless it was given: older releases reject a request with this field. */
  replaceEncryptionKey: z.literal(true).optional(),
});

export type SetRequest = z.infer<typeof SetRequest>;

/**
 * Handles the values that a person entered for `secret set`: plans again, based on the current version,
 * starts the operation that writes and delivers them, and answers as soon as the write has finished. Checks
 * the right again.
 */
export function handleSetValues(options: SetValuesOptions): ValueHandler {
  const { pendingValues, operations, secretSync, workloads, permissions, vault } = options;
  return async ({ request, values }, call) => {
    const { actor, requestId, replyTo } = request;
    const id = writingId(request);
    const setOptions = parseStored(SetRequest, request.state);
    const secrets = secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount });
    const state = await planSet({ ...options, actor, call, secrets }, { ...setOptions, values });
    for (const approved of await options.approved(call)) {
      if (approved.target === state.target) await approved.assertNotPublished(values, call);
    }
    const answered: AnsweredRequest = { subject: describeSubject(state), target: state.target, request };
    const writeOutcome = pendingValues.add(id, values).then((result) => outcomeOfWrite(result, answered));
    const lock = vaultLock(vault, state.path, `setting ${state.target}`);
    const operationOutcome = start(
      { operations, actor, requestId, replyTo, operationId: id },
      setType,
      state,
      [lock],
    )
      .then((card) => outcomeOfCard(card, answered), refusedOutcome)
      .finally(() => pendingValues.drop(id));
    return Promise.race([writeOutcome, operationOutcome]);
  };
}

export const cardWords = { doing: 'Setting', done: 'set', retryVerb: 'set' };

export function setCard(state: SetState, status: OperationStatus): Card {
  return versionCard(state, status, {
    ...cardWords,
    value: 'entered by the person who asked',
    lines: state.warnings,
  });
}

/** One grant has to cover both the secret's namespace and the path. */
export function checkSet({
  state,
  permissions,
  actor,
}: Pick<StepContext<SetState>, 'state' | 'permissions' | 'actor'>): void {
  const namespace = namespaceOf(state.target);
  permissions.require(actor, 'set', { namespace, path: state.path });
}

async function write(context: StepContext<SetState>, pendingValues: PendingValues): Promise<void> {
  try {
    await writeVersion(context, pendingValues.get(context.id));
  } catch (error) {
    pendingValues.finish(context.id, failedWriteResult(context.state.write, error));
    throw error;
  }
  const { state, version } = context.state.write;
  pendingValues.finish(
    context.id,
    state === 'written' && version !== undefined ? { state, version } : { state: 'unknown' },
  );
}

/** Milliseconds between two reads of the path's metadata. */
const pollMs = 5_000;

/** The state of `set` while a person writes the value with Vault's own program. */
export const SetByHandState = z.strictObject({
  ...SetState.shape,
  /** The command that the person has to type. */
  command: z.string(),
  /** ISO 8601 */
  until: z.iso.datetime(),
  /** Key of the lock, which is taken once there is something to do. */
  lock: z.string(),
  /** The version that the command brings back, if it undoes later ones. */
  restores: z.int().optional(),
});

export type SetByHandState = z.infer<typeof SetByHandState>;

/** How long other work on the same path may take. */
const lockTimeoutMs = 15 * 60_000;

/**
 * Waits, without a lock, for a version that somebody writes with Vault's own program. Once there is one,
 * takes the lock, delivers the version and proves it.
 */
export const setByHand = defineOperation({
  kind: 'set-by-hand',
  state: SetByHandState,
  card: setByHandCard,
  check: checkSet,
  touches: touchedByVersion,
  provenMs,
  steps: [
    { name: 'prepare', run: prepareDelivery },
    { name: 'wait', run: wait },
    { name: 'sync', run: (work) => syncVersion(work) },
    { name: 'restart', run: restartConsumers },
    { name: 'prove', run: recordProvenVersion },
  ],
});

/** The card of `set` while the person writes the value themselves: the command to type, and what was seen. */
export function setByHandCard(state: SetByHandState, standing: OperationStatus): Card {
  const { mount, path, before, write, restores } = state;
  const where = `${mount}/${path}`;
  const waiting = write.version === undefined;
  const step: Step = waiting
    ? {
        state: 'working',
        text: `waiting for somebody to write ${where}${before === 0 ? '' : `, now v${before}`}`,
      }
    : {
        state: 'done',
        text: `somebody wrote v${write.version} while this waited${before === 0 ? '' : `, was v${before}`}`,
      };
  return versionCard(state, standing, {
    ...(restores === undefined ? cardWords : restoreWords),
    value: restores === undefined ? 'written by a person, with Vault’s own program' : `that of v${restores}`,
    write: step,
    isWriterKnown: true,
    lines: waiting
      ? [
          ['Type this where you are logged in to Vault: ', { code: state.command }],
          restores === undefined
            ? typingLine(state.properties)
            : `It brings back all of ${where} as it was in v${restores}.`,
          ['This waits until ', { time: state.until }, '; nothing is locked meanwhile.'],
          ...state.warnings,
        ]
      : ['Who wrote it can’t be seen from here: Vault’s audit log knows.', ...state.warnings],
  });
}

/** What a person should know about the command. */
function typingLine(properties: readonly KeyChoice[]): Text {
  return [
    `In Bash or Zsh: it asks for ${plural(properties.length, 'the value without showing it, and puts it', 'each value without showing it, and puts them')} in no list of processes. With HashiCorp’s program it is `,
    { code: 'vault' },
    ' instead of ',
    { code: 'bao' },
    properties.some(({ isNested }) => isNested) ? '. It requires jq.' : '.',
  ];
}

/**
 * Ignores versions that other operations of the bot write meanwhile, such as a rotation of a sibling. Those
 * record their versions before they release the lock. The command is updated to follow them, since Vault
 * would refuse it otherwise.
 */
async function wait(context: StepContext<SetByHandState>): Promise<void> {
  if (isWriteFinished(context.state.write)) return;
  for (;;) {
    await retryWhileUnavailable(context.clock, context.call, () => context.lock([]));
    const { before, path, lock: key, target, properties } = context.state;
    if (!(await awaitVersion(context))) throw nobodyWrote(context.state);
    await lockWithRetry(context, { key, what: `delivering what was written of ${target}` }, lockTimeoutMs);
    const { currentVersion: version, custom } = await retryWhileUnavailable(context.clock, context.call, () =>
      context.vault.metadata(path, context.call),
    );
    const recorded = new Set(readVersionRecords(custom).map((record) => record.version));
    const written = Array.from({ length: version - before }, (_, index) => before + 1 + index);
    if (!written.every((each) => recorded.has(each)))
      return context.save({ write: { state: 'unknown', version } });
    if (context.state.restores !== undefined) throw changedMeanwhile(context.state, version);
    const names = properties.map(({ name }) => name);
    const command = commandByHand({ ...context.state, before: version }, names);
    await context.save({ before: version, command });
  }
}

const restoreWords = { doing: 'Restoring', done: 'restored', retryVerb: 'restore' };

/** Whoever went back now would take back what was rotated since. */
function changedMeanwhile({ mount, path, target }: SetByHandState, version: number): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-conflict',
    doing: `restoring ${target}`,
    wrong: `${mount}/${path} got v${version} meanwhile, which going back would undo as well`,
    state: 'Nothing was restored.',
    next: say`Look at what was changed with ${suggest(`/secret history ${target}`)}, then ask again: ${suggest(`/secret undo ${target}`)}.`,
  });
}

function nobodyWrote({ mount, path, before, target, ...state }: SetByHandState): ChatelaineError {
  return new ChatelaineError({
    code: 'deadline-passed',
    doing: `waiting for a new version of ${mount}/${path}`,
    wrong: `nobody wrote ${describeSubject({ ...state, target })}`,
    state: `${before === 0 ? '' : `Vault had v${before} when last seen. `}Nothing changed.`,
    next: say`Ask again when you have the value: ${suggest(`/secret set ${target}`)}`,
  });
}

/**
 * Waits for a version newer than `before`, even while Vault is unavailable. Returns false once `until` has
 * passed. Safe to repeat.
 *
 * External Secrets may take the version before we see it, and Reloader restart what uses it. So the rollout
 * that counts is the first one after Vault was last seen without the version. The same goes for what databases have seen.
 */
async function awaitVersion(context: StepContext<SetByHandState>): Promise<boolean> {
  const { path, before, until } = context.state;
  const timeLeftMs = (): number => Date.parse(until) - context.clock.now();
  return poll(context, { intervalMs: () => Math.max(0, Math.min(pollMs, timeLeftMs())) }, async () => {
    const noted = {
      consumers: await recordRolloutBaselines(context),
      databaseUsers: await noteSeenSecrets(context, 'anew').catch(keepUnlessAborted(context)),
    };
    const version = await currentVersion(context, path);
    if (version !== undefined && version > before) return true;
    const { consumers, databaseUsers } = context.state;
    if (version !== undefined && !isDeepStrictEqual(noted, { consumers, databaseUsers })) context.show(noted);
    return timeLeftMs() <= 0 ? false : undefined;
  });
}

function keepUnlessAborted({ call, state }: StepContext<SetByHandState>) {
  return (error: unknown): SetByHandState['databaseUsers'] => {
    if (!isRecoverable(error, call)) throw error;
    return state.databaseUsers;
  };
}

async function currentVersion(
  work: Pick<StepContext<never>, 'vault' | 'call' | 'within'>,
  path: VaultPath,
): Promise<number | undefined> {
  try {
    return (await work.vault.metadata(path, work.within(10_000))).currentVersion;
  } catch (error) {
    if (!isRecoverable(error, work.call)) throw error;
    return undefined;
  }
}

/**
 * The command that changes some properties and leaves their siblings alone, or creates the path if `before`
 * is 0. It names the version that it follows, since the mount requires that for every write, and changes
 * nothing if somebody else has written since. It asks for the values without showing them, and passes them
 * through pipes: arguments could be read in the list of processes and in the shell's history. All values make
 * one version. Names contain no character that is special in a shell, except `~`, which matters only at a
 * word's beginning.
 */
export function commandByHand(
  {
    mount,
    path,
    before,
    properties: keys = [],
  }: Pick<SetState, 'mount' | 'path' | 'before'> & Partial<Pick<SetState, 'properties'>>,
  properties: readonly PropertyName[],
): string {
  if (keys.some(({ isNested }) => isNested))
    return nestedPatchCommand(`-cas=${before} -mount=${mount} ${path}`, keys);
  return typed(`${before === 0 ? 'put' : 'patch'} -cas=${before} -mount=${mount} ${path}`, properties);
}

/** The command that makes a new version with what an earlier one had. */
export function restoreCommand({ mount, path }: Pick<SetState, 'mount' | 'path'>, version: number): string {
  return `bao kv rollback -mount=${mount} -version=${version} ${path}`;
}

/** One value goes through standard input. Several have to be told apart, so each has a pipe of its own. */
function typed(command: string, properties: readonly PropertyName[]): string {
  const [only, ...more] = properties;
  if (more.length === 0) return `(IFS= read -rs V && printf %s "$V" | bao kv ${command} ${only}=-)`;
  const asks = properties.map((name, at) => `printf '${name}: ' && IFS= read -rs V${at} && echo`);
  const pipes = properties.map((name, at) => `${name}=@<(printf %s "$V${at}")`);
  return `(${asks.join(' && ')} && bao kv ${command} ${pipes.join(' ')})`;
}
