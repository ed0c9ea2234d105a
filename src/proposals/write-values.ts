import type { Call } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import { isKnownError } from '../core/errors.ts';
import type { PropertyName, VaultPath } from '../core/names.ts';
import type { Random } from '../core/secret-value.ts';
import { plural } from '../core/text.ts';
import type { StepContext } from '../engine/operation.ts';
import { lockWithRetry } from '../engine/operation.ts';
import type { SecretValues, Vault } from '../ports/vault.ts';
import type { PublicKey, ValueSource } from '../secrets/sources.ts';
import {
  createValues,
  generatedSources,
  propertyNames,
  userProvidedNames,
  valueSourcesPatch,
} from '../secrets/sources.ts';
import { isWriteFinished, recordAuthor, writeValues } from '../secrets/write.ts';
import type { ApplyState, ProposalProgress, StepProgress } from './proposal.ts';

/** What will be written after the merge. */
export function plannedWrite(sources: readonly ValueSource[], where: string): StepProgress {
  const entered = userProvidedNames(sources);
  const askFirst = entered.length === 0 ? '' : `ask for ${entered.join(', ')}, then `;
  const words = `${askFirst}write ${propertyNames(sources).join(', ')} to ${where}`;
  return { state: 'waiting', words: words.slice(0, 500) };
}

/** How long Vault may be away, and how long other work on the path may take. */
const writeTimeoutMs = 10 * 60_000;

/**
 * Writes the values of what was approved and merged. What only a person has is in Vault by now; the rest is generated here,
 * lives in this function only, and is added beside what is there.
 */
export async function writeApproved(context: StepContext<ApplyState>, random: Random): Promise<void> {
  const { path, sources, object, write = { state: 'waiting' } } = context.state;
  if (path === undefined || sources.length === 0 || isWriteFinished(write)) return;
  // Days may have passed since the proposal.
  context.permissions.require(context.actor, 'propose', { namespace: object.namespace, path });
  if (write.state === 'waiting') await reportEntered(context, path);
  const generated = generatedSources(sources);
  if (generated.length > 0) await writeGenerated(context, { path, generated, random });
}

/** Says which version has what a person entered. If something is missing the work goes on, and shows what comes of that. */
async function reportEntered(context: StepContext<ApplyState>, path: VaultPath): Promise<void> {
  const { progress, sources } = context.state;
  const names = userProvidedNames(sources);
  if (names.length === 0) return;
  const { vault, clock } = context;
  const call = context.within(writeTimeoutMs);
  const missing =
    (await retryWhileUnavailable(clock, call, () => missingValues(vault, { path, sources }, call))) ?? names;
  if (missing.length > 0) {
    const written = withMissing(undefined, missing);
    return context.save({ missing: [...missing], progress: { ...progress, written } });
  }
  const { currentVersion: version } = await retryWhileUnavailable(clock, call, () =>
    vault.metadata(path, call),
  );
  const words = `${names.join(', ')} ${plural(names.length, 'was', 'were')} entered: ${progress.where ?? path} is v${version}`;
  const written = { state: 'done' as const, words: words.slice(0, 500) };
  const isAll = generatedSources(sources).length === 0;
  await context.save({
    ...(isAll ? { write: { state: 'written' as const, version } } : {}),
    missing: [],
    progress: { ...progress, version, written },
  });
}

/** Values that a person still has to enter; undefined if the path was deleted meanwhile. Throws what Vault does. */
export async function missingValues(
  vault: Pick<Vault, 'properties'>,
  { path, sources }: { readonly path?: VaultPath | undefined; readonly sources: readonly ValueSource[] },
  call: Call,
): Promise<readonly PropertyName[] | undefined> {
  const names = userProvidedNames(sources);
  if (names.length === 0 || path === undefined) return [];
  try {
    const existing = await vault.properties(path, call);
    return names.filter((each) => !existing.includes(each));
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return names;
    if (isKnownError(error, 'vault-deleted')) return undefined;
    throw error;
  }
}

/** What was written is no success while something is missing beside it. */
function withMissing(
  written: StepProgress | undefined,
  missing: readonly PropertyName[] | undefined,
): StepProgress | undefined {
  if (missing === undefined || missing.length === 0) return written;
  const first = written === undefined ? '' : `${written.words}; `;
  return { state: 'failed', words: `${first}nobody entered ${missing.join(', ')}`.slice(0, 500) };
}

interface GeneratedValues {
  readonly path: VaultPath;
  readonly generated: readonly ValueSource[];
  readonly random: Random;
}

async function writeGenerated(
  context: StepContext<ApplyState>,
  { path, generated, random }: GeneratedValues,
): Promise<void> {
  const { target, where = path, change } = context.state.progress;
  // Whoever rotates a sibling comes first.
  const what = `writing what was approved for ${target}`;
  await lockWithRetry(context, { key: `${context.vault.identity}/${path}`, what }, writeTimeoutMs);
  // A path that this proposal makes has one first version, whoever wrote it: no request makes two.
  const isFirst = change === 'new' && generated.length === context.state.sources.length;
  const values =
    isFirst && (await mayHaveWritten(context, path))
      ? undefined
      : await generateValues(context, generated, random);
  await writeValues(context, values, {
    target,
    path,
    expected: isFirst ? 0 : undefined,
    patienceMs: writeTimeoutMs,
    withOutcome: ({ state, version }) => {
      const { progress, missing } = context.state;
      const written =
        state === 'written'
          ? { state: 'done' as const, words: `Vault wrote v${version} of ${where}` }
          : { state: 'unsure' as const, words: `${where} is v${version}: perhaps somebody else’s` };
      return { progress: { ...progress, version, written: withMissing(written, missing) } };
    },
  });
}

async function generateValues(
  context: StepContext<ApplyState>,
  generated: readonly ValueSource[],
  random: Random,
): Promise<SecretValues> {
  const { values, publicKeys } = await createValues(generated, random);
  const { where = '' } = context.state.progress;
  const written = { state: 'working' as const, words: `writing ${where}` };
  const progress = { ...withKeys(context.state.progress, publicKeys), written };
  // Whoever takes over can't read the pair in Vault, and has to show the public half that belongs to it.
  if (publicKeys.length === 0) context.show({ progress });
  else await context.save({ progress });
  return values;
}

/** Whether a replica died, or lost an answer, over a write that was executed. */
async function mayHaveWritten(context: StepContext<ApplyState>, path: VaultPath): Promise<boolean> {
  if (context.state.write?.state !== 'intended') return false;
  const call = context.within(writeTimeoutMs);
  try {
    const { currentVersion } = await retryWhileUnavailable(context.clock, call, () =>
      context.vault.metadata(path, call),
    );
    return currentVersion > 0;
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return false;
    throw error;
  }
}

/** With the public keys that were generated, in the place of those of an earlier attempt. */
export function withKeys(progress: ProposalProgress, keys: readonly PublicKey[]): ProposalProgress {
  return { ...progress, keys: keys.length === 0 ? undefined : keys.map((each) => ({ ...each })) };
}

/** Records who had the values written, and how they were generated. If it fails the work goes on, and a note says so. */
export async function recordApproved(context: StepContext<ApplyState>): Promise<void> {
  const { path, write, sources, progress } = context.state;
  const generated = generatedSources(sources);
  // A value from a person was recorded with its author when they entered it.
  if (path === undefined || write === undefined || generated.length === 0) return;
  const reason = await recordAuthor(context, {
    path,
    write,
    properties: propertyNames(generated),
    more: (custom) => valueSourcesPatch(custom, generated),
  });
  if (reason === undefined) return;
  const note = `Who asked for this could not be recorded in Vault: ${reason}.`;
  const notes = [...progress.notes.filter((each) => each !== note), note].slice(-10);
  context.show({ progress: { ...progress, notes } });
}
