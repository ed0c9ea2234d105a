/** Writes values to Vault as one new KV version. */

import { z } from 'zod';
import { backoff } from '../core/backoff.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { isRecoverableOrFrozen } from '../core/interruption.ts';
import { say, suggest } from '../core/message.ts';
import { VaultPath } from '../core/names.ts';
import { retryDuringElection } from '../core/retry.ts';
import type { StepContext } from '../engine/operation.ts';
import type { KeyTree, SecretValues, Vault } from '../ports/vault.ts';
import { existingKeys } from './existing-keys.ts';
import type { KeyChoice } from './nested-keys.ts';
import { isNestedKey, nestValues } from './nested-keys.ts';

/**
 * intended: a request may have been sent, and may have succeeded. unknown: there is a new version, and we
 * don't know whether it is ours.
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

export interface WriteOptions {
  /** `media/jellyfin`, for people. */
  readonly target: string;
  readonly path: VaultPath;
  /**
   * The version that this change was planned on, 0 for a path without any: after a newer one nothing is
   * written. Absent for new properties: they are added to whatever is there, unless somebody else has written
   * them.
   */
  readonly expected?: number;
  /** Says which of the values are nested. By default all are top-level keys. */
  readonly keys?: readonly KeyChoice[];
  /** How long Vault may be unavailable before anything is sent. By default as long as an election takes. */
  readonly patienceMs?: number;
  /** Further changes of the state, saved together with the outcome. */
  readonly withOutcome?: (outcome: Outcome) => object;
}

/** A step of an operation that has `write` in its state. */
type WriteContext = Pick<
  StepContext<{ readonly write?: WriteProgress | undefined }>,
  'state' | 'save' | 'vault' | 'call' | 'clock'
>;

/**
 * Writes values to Vault as one new version. Uses check-and-set, so that nobody else's write is lost, and
 * PATCH, so that the path's other properties are never read. The values are in no journal: after a crash this
 * runs again with newly generated ones, or with none (undefined) if a person had entered them.
 *
 * A version that appears while an answer is lost, or while a replica dies, may be ours or somebody else's: KV
 * v2 stores no author, and we can't read values to compare them. With `expected`, that version is left as it
 * is, and its author is reported as unknown, never guessed: no request makes two versions. New properties are
 * written once more, so that what goes live is what was approved.
 */
export async function writeValues(
  context: WriteContext,
  values: SecretValues | undefined,
  options: WriteOptions,
): Promise<void> {
  if (isWriteFinished(progressOf(context))) return;
  const started = context.clock.monotonic();
  for (let requests = 0; ; requests += 1) {
    const outcome = await tryToWrite(context, values, options, requests);
    if (outcome === undefined) continue;
    const tookMs = Math.round(context.clock.monotonic() - started);
    await context.save({ write: { ...outcome, tookMs }, ...options.withOutcome?.(outcome) });
    return;
  }
}

function progressOf({ state }: WriteContext): WriteProgress {
  return state.write ?? { state: 'waiting' };
}

/**
 * How many requests to send while their answers are lost. Check-and-set ensures that only one can succeed.
 * The pauses between them double, and add up to the length of an election, or to eight minutes with more
 * patience: standbys may answer every read meanwhile, so that only the writes fail.
 */
function maxRequests({ patienceMs }: WriteOptions): number {
  return patienceMs === undefined ? 5 : 10;
}

const initialPauseMs = 1_000;

interface Outcome {
  readonly state: 'written' | 'unknown';
  readonly version: number;
}

/** Returns undefined if it has to be tried again. */
async function tryToWrite(
  context: WriteContext,
  values: SecretValues | undefined,
  options: WriteOptions,
  requests: number,
): Promise<Outcome | undefined> {
  const { expected } = options;
  const mayBeWritten = progressOf(context).state === 'intended';
  const newest =
    expected === undefined || mayBeWritten ? await readNewest(context, options, mayBeWritten) : expected;
  if (expected !== undefined && newest > expected) return { state: 'unknown', version: newest };
  if (values === undefined) throw await valuesLost(context, options, newest);
  if (expected === undefined && !mayBeWritten) await assertNew(context, options, values);
  if (requests === maxRequests(options)) throw noAnswer(context, options);
  await pauseBefore(context, requests);
  return send(context, values, options, newest);
}

/** A lost answer may mean that an election is under way. */
async function pauseBefore(context: WriteContext, requests: number): Promise<void> {
  if (requests === 0 || progressOf(context).state !== 'intended') return;
  await context.clock.sleep(backoff({ initialMs: initialPauseMs }, requests - 1), context.call.signal);
}

/** Returns undefined if no answer came, or if somebody else wrote something besides what we add. */
async function send(
  context: WriteContext,
  values: SecretValues,
  { path, expected, patienceMs, keys = [] }: WriteOptions,
  newest: number,
): Promise<Outcome | undefined> {
  const { vault, call } = context;
  const mayBeWritten = progressOf(context).state === 'intended';
  // The intent is saved before the write. Once it is saved, we know that no other replica has taken over.
  await context.save({ write: { state: 'intended' } });
  const write = (): Promise<{ readonly version: number }> =>
    newest === 0
      ? vault.create(path, values, call)
      : vault.patch(path, nestValues(values, keys), newest, call);
  try {
    const { version } = await retryDuringElection(context, 'write', write, patienceMs);
    return { state: 'written', version };
  } catch (error) {
    // A freeze is a refusal too: nothing was sent, so the saved intent is withdrawn below.
    if (!isRecoverableOrFrozen(error, call)) throw error;
    if (isKnownError(error, 'vault-no-answer')) return undefined;
    // The only request was refused, so nothing was written.
    if (!mayBeWritten) await context.save({ write: { state: 'waiting' } });
    // The conflict may be with our own earlier request.
    if (isKnownError(error, 'vault-conflict') && (mayBeWritten || expected === undefined)) return undefined;
    throw error;
  }
}

/** Without an answer, people would have to find out by themselves whether there is a new version. */
const unsurePatienceMs = 10 * 60_000;

/** The newest version; 0 for a path that has none. */
async function readNewest(
  context: WriteContext,
  { path, patienceMs }: WriteOptions,
  mayBeWritten: boolean,
): Promise<number> {
  const { vault, call } = context;
  const read = (): ReturnType<Vault['metadata']> => vault.metadata(path, call);
  try {
    const timeoutMs = mayBeWritten ? unsurePatienceMs : patienceMs;
    return (await retryDuringElection(context, 'read', read, timeoutMs)).currentVersion;
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return 0;
    throw error;
  }
}

/** Throws vault-conflict if somebody else has written one of these properties. */
async function assertNew(
  context: WriteContext,
  { path, patienceMs, target }: WriteOptions,
  values: SecretValues,
): Promise<void> {
  const { vault, call } = context;
  const read = (): Promise<KeyTree> => existingKeys(vault, path, call);
  const tree = await retryDuringElection(context, 'read', read, patienceMs);
  // A new top-level `smtp.password` would hide the one inside an object `smtp`.
  const taken = [...values.keys()]
    .filter((name) => tree.has(name) || isNestedKey(tree, name))
    .toSorted()
    .join(', ');
  if (taken === '') return;
  throw new ChatelaineError({
    code: 'vault-conflict',
    doing: `writing ${vault.mount}/${path}`,
    wrong: `somebody else wrote ${taken} in the meantime`,
    state: `${taken} stays as it is.`,
    next: say`${suggest(`/secret history ${target}`)} shows who wrote it.`,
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
    doing: `writing ${vault.mount}/${path}`,
    wrong: 'the replica that had the value stopped before Vault got it',
    state: `${newest === 0 ? 'Vault has nothing there' : `Vault still has v${newest}`}. The value wasn’t kept anywhere.`,
    next: say`Enter it again: ${suggest(`/secret set ${target}`)}`,
  });
}

function noAnswer({ vault }: WriteContext, options: WriteOptions): ChatelaineError {
  const { path, target } = options;
  return new ChatelaineError({
    code: 'vault-no-answer',
    doing: `writing ${vault.mount}/${path}`,
    wrong: `Vault answered none of ${maxRequests(options)} requests`,
    state: 'A new version may have been written or not.',
    next: say`Before you ask again, check the version: ${suggest(`/secret status ${target}`)}`,
  });
}
