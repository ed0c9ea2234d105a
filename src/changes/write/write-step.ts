/** Writes values to Vault as one new KV version. */

import { z } from 'zod';
import { backoff } from '../../core/async/backoff.ts';
import { deciding } from '../../core/async/decision.ts';
import { isRecoverableOrFrozen } from '../../core/async/interruption.ts';
import { retryDuringElection } from '../../core/async/retry.ts';
import { say, suggest } from '../../core/cards/message.ts';
import { adviceOf, ChatelaineError, isKnownError } from '../../core/errors.ts';
import { VaultPath } from '../../core/names/names.ts';
import { type Permit, permitted } from '../../core/permit.ts';
import type { KeyTree, SecretValues } from '../../core/ports/vault.ts';
import type { PlannedWrite } from '../../engine/gate.ts';
import type { StepContext } from '../../engine/operation.ts';
import { existingKeys } from '../../keys/selection/existing.ts';
import { isNestedKey, type KeyChoice, nestValues } from '../../keys/selection/nested.ts';
import { readMetadataIfAny } from '../holders/read-path.ts';

/**
 * The progress of a write. intended: a request may have been sent, and may have succeeded. unknown: a new version
 * exists, but someone else may have written it.
 */
export const WriteProgress = z.strictObject({
  state: z.enum(['waiting', 'intended', 'written', 'unknown']),
  version: z.int().optional(),
  tookMs: z.number().optional(),
});

export type WriteProgress = z.infer<typeof WriteProgress>;

/** Whether there is a new version, no matter who wrote it. */
export function isWriteFinished({ state }: WriteProgress): boolean {
  return state === 'written' || state === 'unknown';
}

export function gatedProgress(write: WriteProgress): Pick<PlannedWrite, 'isDone' | 'version'> {
  return { isDone: isWriteFinished(write), version: write.state === 'written' ? write.version : undefined };
}

export interface WriteOptions {
  /** The secret's name in messages, such as `media/jellyfin`. */
  readonly target: string;
  readonly path: VaultPath;
  /**
   * The version on which this change was planned, or 0 for a new path. Nothing is written if a newer version exists.
   * Absent when adding new keys: they are added to the current version, unless someone else has already written them.
   */
  readonly expected?: number;
  /** Identifies the nested keys among the values. By default all keys are top-level. */
  readonly keys?: readonly KeyChoice[];
  /** How long Vault may be unavailable before anything is sent. Default: the duration of a Vault leader election. */
  readonly timeoutMs?: number;
  /** Returns additional state changes, which are saved together with the outcome. */
  readonly withOutcome?: (outcome: Outcome) => object;
}

/** A step of an operation that has `write` in its state. */
type WriteContext = Pick<
  StepContext<{ readonly write?: WriteProgress | undefined }>,
  'state' | 'save' | 'vault' | 'call' | 'clock' | 'passGate'
>;

/**
 * Writes values to Vault as one new version. Uses check-and-set, so that no one else's write is lost, and PATCH, so
 * that the path's other keys are never read. Journals never contain values. After a crash, this function runs again
 * with newly generated values, or with undefined if a person had entered them.
 *
 * If a response is lost or a bot pod dies, a version that appears may be the bot's or someone else's: KV v2 stores no
 * author, and the bot can't read values to compare them. With `expected`, that version is left as it is and its
 * author is reported as unknown, never guessed, so one user request never creates two versions. Without `expected`,
 * the new keys are written again, so that the values that go live are the approved ones.
 */
export async function writeValues(
  context: WriteContext,
  values: SecretValues | undefined,
  options: WriteOptions,
): Promise<void> {
  if (isWriteFinished(progressOf(context))) return;
  const started = context.clock.monotonic();
  const failures: ChatelaineError[] = [];
  for (;;) {
    const outcome = await tryToWrite(context, values, options, failures);
    if (outcome instanceof ChatelaineError) {
      failures.push(outcome);
      continue;
    }
    const tookMs = Math.round(context.clock.monotonic() - started);
    await context.save({ write: { ...outcome, tookMs }, ...options.withOutcome?.(outcome) });
    return;
  }
}

function progressOf({ state }: WriteContext): WriteProgress {
  return state.write ?? { state: 'waiting' };
}

/**
 * The most write requests to send if their responses keep getting lost. Check-and-set ensures that only one can
 * succeed.
 *
 * The pauses between requests double. In total they last as long as a Vault leader election, or eight minutes if
 * `timeoutMs` is set. They must span the outage themselves, because standby nodes may keep answering reads while only
 * the writes fail.
 */
function maxRequests({ timeoutMs }: WriteOptions): number {
  return timeoutMs === undefined ? 5 : 10;
}

const initialPauseMs = 1_000;

interface Outcome {
  readonly state: 'written' | 'unknown';
  readonly version: number;
}

/** Makes one attempt. Returns the error if the write must be retried. */
async function tryToWrite(
  context: WriteContext,
  values: SecretValues | undefined,
  options: WriteOptions,
  failures: readonly ChatelaineError[],
): Promise<Outcome | ChatelaineError> {
  const { expected } = options;
  const mayBeWritten = progressOf(context).state === 'intended';
  const newest =
    expected === undefined || mayBeWritten ? await readNewest(context, options, mayBeWritten) : expected;
  if (expected !== undefined && newest > expected) return { state: 'unknown', version: newest };
  if (values === undefined) throw await valuesLost(context, options, newest);
  if (expected === undefined && !mayBeWritten) await assertKeysAreNew(context, options, values);
  if (failures.length === maxRequests(options)) throw noAnswer(context, options, failures.at(-1));
  await pauseBefore(context, failures.length);
  return send(context, values, options, newest);
}

/** Backs off before a retry, because a lost response may mean that a leader election is in progress. */
async function pauseBefore(context: WriteContext, requests: number): Promise<void> {
  if (requests === 0 || progressOf(context).state !== 'intended') return;
  await context.clock.sleep(backoff({ initialMs: initialPauseMs }, requests - 1), context.call.signal);
}

/**
 * Sends the write. Returns the error if the response was lost, or after a version conflict that the next attempt can
 * resolve.
 */
async function send(
  context: WriteContext,
  values: SecretValues,
  { path, expected, timeoutMs, keys = [] }: WriteOptions,
  newest: number,
): Promise<Outcome | ChatelaineError> {
  const { vault, call } = context;
  const mayBeWritten = progressOf(context).state === 'intended';
  const passing = retryDuringElection(context, 'read', () => context.passGate(), timeoutMs);
  // The guards read while the intent is saved. Their refusal is handled below.
  passing.catch(() => undefined);
  // Save the intent before writing. A successful save also confirms that no other bot pod has taken over.
  await context.save({ write: { state: 'intended' } });
  const write = (permit: Permit): Promise<{ readonly version: number }> =>
    newest === 0
      ? vault.create(path, values, permitted(permit, call))
      : vault.patch(path, nestValues(values, keys), newest, permitted(permit, call));
  try {
    const permit = await passing;
    const { version } = await retryDuringElection(context, 'write', () => write(permit), timeoutMs);
    return { state: 'written', version };
  } catch (error) {
    // Treat a freeze like a refusal by Vault: nothing was sent, so the saved intent is withdrawn below.
    if (!isRecoverableOrFrozen(error, call)) throw error;
    if (isKnownError(error, 'vault-no-answer')) return error;
    // The only request was refused, so nothing was written.
    if (!mayBeWritten) await context.save({ write: { state: 'waiting' } });
    // Try again after a version conflict if our own earlier request may have caused it, or if new keys may be added
    // to any version.
    if (isKnownError(error, 'vault-conflict') && (mayBeWritten || expected === undefined)) return error;
    throw error;
  }
}

/**
 * How long to wait for Vault after a write with an unknown outcome. It is long because giving up leaves people to
 * check for a new version themselves.
 */
const unknownOutcomeTimeoutMs = 10 * 60_000;

/** The newest version; 0 for a path that has none. */
async function readNewest(
  context: WriteContext,
  { path, timeoutMs }: WriteOptions,
  mayBeWritten: boolean,
): Promise<number> {
  const { vault, call } = context;
  const read = () => readMetadataIfAny(vault, path, deciding(call));
  const readTimeoutMs = mayBeWritten ? unknownOutcomeTimeoutMs : timeoutMs;
  return (await retryDuringElection(context, 'read', read, readTimeoutMs))?.currentVersion ?? 0;
}

/** Throws vault-conflict if someone else has already written one of these keys. */
async function assertKeysAreNew(
  context: WriteContext,
  { path, timeoutMs, target }: WriteOptions,
  values: SecretValues,
): Promise<void> {
  const { vault, call } = context;
  const read = (): Promise<KeyTree> => existingKeys(vault, path, call);
  const tree = await retryDuringElection(context, 'read', read, timeoutMs);
  // A new top-level `smtp.password` would hide the one inside an object `smtp`.
  const conflicts = [...values.keys()]
    .filter((name) => tree.has(name) || isNestedKey(tree, name))
    .toSorted()
    .join(', ');
  if (conflicts === '') return;
  throw new ChatelaineError({
    code: 'vault-conflict',
    activity: `writing ${vault.mount}/${path}`,
    problem: `someone else has already written a value for ${conflicts}`,
    state: `Their value was not overwritten.`,
    next: say`To see who wrote it, run ${suggest('secret history', { target })}.`,
  });
}

async function valuesLost(
  { vault, save }: WriteContext,
  { path, target }: WriteOptions,
  newest: number,
): Promise<ChatelaineError> {
  await save({ write: { state: 'waiting' } });
  return new ChatelaineError({
    code: 'vault-no-answer',
    activity: `writing ${vault.mount}/${path}`,
    problem: 'the bot pod stopped before it could write the value to Vault',
    state: `${newest === 0 ? 'The path is still empty in Vault' : `Vault still has v${newest}`}. The value you entered wasn’t saved anywhere.`,
    next: say`To enter it again, run ${suggest('secret set', { target })}`,
  });
}

/** A response, such as a standby's redirect, may leave the outcome just as unknown as silence does. */
function noAnswer(
  { vault }: WriteContext,
  options: WriteOptions,
  last: ChatelaineError | undefined,
): ChatelaineError {
  const { path, target } = options;
  const check = say`Before you try again, check the current version with ${suggest('secret status', { target })}`;
  const wasAnswered = last?.status !== undefined;
  return new ChatelaineError({
    code: 'vault-no-answer',
    activity: `writing ${vault.mount}/${path}`,
    problem: wasAnswered ? last.problem : `Vault did not respond to any of ${maxRequests(options)} requests`,
    state: 'A new version may or may not have been written.',
    next: wasAnswered ? say`${adviceOf(last)} ${check}` : check,
  });
}
