/** Writes the values of an approved and merged proposal to Vault. */

import { readMetadataIfAny } from '../../../changes/holders/read-path.ts';
import { recordAuthor } from '../../../changes/write/record-version.ts';
import { isWriteFinished, writeValues } from '../../../changes/write/write-step.ts';
import type { Call } from '../../../core/async/call.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { isKnownError } from '../../../core/errors.ts';
import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { SecretValues, Vault } from '../../../core/ports/vault.ts';
import type { Random } from '../../../core/secret-value.ts';
import { plural } from '../../../core/text.ts';
import { lockWithRetry } from '../../../engine/operation.ts';
import {
  createValues,
  generatedSources,
  keyNamesOf,
  type PublicKey,
  userProvidedNames,
  type ValueSource,
  valueSourcesPatch,
} from '../../../keys/values/sources.ts';
import {
  type ApplyContext,
  type ProposalProgress,
  progressStep,
  type StepProgress,
} from '../../../workflows/proposals/proposal.ts';

/** Describes the write that follows the merge, as a step for the card. */
export function plannedWrite(
  sources: readonly ValueSource[],
  where: string,
  addedKeys: readonly KeyName[] = [],
): StepProgress {
  const entered = userProvidedNames(sources).filter((key) => !addedKeys.includes(key));
  const questions = [
    ...(entered.length === 0 ? [] : [`ask you to enter ${entered.join(', ')}`]),
    ...(addedKeys.length === 0 ? [] : [`ask whether to generate or enter ${addedKeys.join(', ')}`]),
  ];
  const askFirst = questions.map((each) => `${each}, then `).join('');
  const text = `${askFirst}write ${keyNamesOf(sources).join(', ')} to ${where}`;
  return progressStep('waiting', text);
}

/** How long to wait for Vault to become available, or for another operation to release the path. */
const writeTimeoutMs = 10 * 60_000;

/**
 * Generates the proposal's values and adds them to the Vault path's existing keys. They are never stored anywhere
 * else. Values that a person enters aren't written here, because they are already in Vault by now.
 */
export async function writeApproved(context: ApplyContext, random: Random): Promise<void> {
  const { path, sources, object, write = { state: 'waiting' } } = context.state;
  if (path === undefined || sources.length === 0 || isWriteFinished(write)) return;
  // Check the permission again, because days may have passed since the request.
  context.permissions.require(context.actor, 'propose', { namespace: object.namespace, path });
  if (write.state === 'waiting') await reportEntered(context, path);
  const generated = generatedSources(sources);
  if (generated.length > 0) await writeGenerated(context, path, generated, random);
}

/**
 * Saves which version contains the entered values. If some are missing, the operation continues and the card lists
 * them.
 */
async function reportEntered(context: ApplyContext, path: VaultPath): Promise<void> {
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
  const text = `${names.join(', ')} ${plural(names.length, 'was', 'were')} entered, and ${progress.where ?? path} is now at v${version}`;
  const written = progressStep('done', text);
  const isAll = generatedSources(sources).length === 0;
  await context.save({
    ...(isAll ? { write: { state: 'written' as const, version } } : {}),
    missing: [],
    progress: { ...progress, version, written },
  });
}

/**
 * Lists the keys that a person still has to enter. Returns undefined if the path was deleted. Throws Vault's other
 * errors.
 */
export async function missingValues(
  vault: Pick<Vault, 'keys'>,
  { path, sources }: { readonly path?: VaultPath | undefined; readonly sources: readonly ValueSource[] },
  call: Call,
): Promise<readonly KeyName[] | undefined> {
  const names = userProvidedNames(sources);
  if (names.length === 0 || path === undefined) return [];
  try {
    const existing = await vault.keys(path, call);
    return names.filter((each) => !existing.includes(each));
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return names;
    if (isKnownError(error, 'vault-deleted')) return undefined;
    throw error;
  }
}

/** Marks the write step as failed if any value is missing. */
function withMissing(
  written: StepProgress | undefined,
  missing: readonly KeyName[] | undefined,
): StepProgress | undefined {
  if (missing === undefined || missing.length === 0) return written;
  const first = written === undefined ? '' : `${written.text}; `;
  return progressStep('failed', `${first}no value was entered for ${missing.join(', ')}`);
}

async function writeGenerated(
  context: ApplyContext,
  path: VaultPath,
  generated: readonly ValueSource[],
  random: Random,
): Promise<void> {
  const { target, where = path, change } = context.state.progress;
  // Wait for any operation on another key of this path.
  const what = `writing the approved values for ${target}`;
  await lockWithRetry(context, { key: `${context.vault.identity}/${path}`, what }, writeTimeoutMs);
  // A path that this proposal creates must end up with a single version. So if an earlier attempt may already have
  // written it, no new values are generated.
  const { sources, progress } = context.state;
  const keepsValues = progress.reusesPath === true || progress.properties.length > keyNamesOf(sources).length;
  const isFirst = change === 'new' && generated.length === sources.length && !keepsValues;
  const values =
    isFirst && (await mayHaveWritten(context, path))
      ? undefined
      : await generateValues(context, generated, random);
  await writeValues(context, values, {
    target,
    path,
    expected: isFirst ? 0 : undefined,
    timeoutMs: writeTimeoutMs,
    withOutcome: ({ state, version }) => {
      const { missing } = context.state;
      const written =
        state === 'written'
          ? { state: 'done' as const, text: `wrote v${version} of ${where} to Vault` }
          : {
              state: 'unverifiable' as const,
              text: `${where} is at v${version}, but someone else may have written it`,
            };
      return { progress: { ...context.state.progress, version, written: withMissing(written, missing) } };
    },
  });
}

async function generateValues(
  context: ApplyContext,
  generated: readonly ValueSource[],
  random: Random,
): Promise<SecretValues> {
  const { values, publicKeys } = await createValues(generated, random);
  const { where = '' } = context.state.progress;
  const written = { state: 'working' as const, text: `writing ${where}` };
  const progress = { ...withKeys(context.state.progress, publicKeys), written };
  // Save public keys before the write. A bot pod that takes over can't read them from Vault, but must show them.
  if (publicKeys.length === 0) context.update({ progress });
  else await context.save({ progress });
  return values;
}

/** Whether an earlier attempt may have written the values before its bot pod died or the response was lost. */
async function mayHaveWritten(context: ApplyContext, path: VaultPath): Promise<boolean> {
  if (context.state.write?.state !== 'intended') return false;
  const call = context.within(writeTimeoutMs);
  const metadata = await retryWhileUnavailable(context.clock, call, () =>
    readMetadataIfAny(context.vault, path, call),
  );
  return metadata !== undefined && metadata.currentVersion > 0;
}

/** Sets the generated public keys, replacing those of an earlier attempt. */
export function withKeys(progress: ProposalProgress, keys: readonly PublicKey[]): ProposalProgress {
  return { ...progress, keys: keys.length === 0 ? undefined : keys.map((each) => ({ ...each })) };
}

/**
 * Records the requester and the recipes in Vault's metadata. A failure adds a note to the card, and doesn't stop the
 * operation.
 */
export async function recordApproved(context: ApplyContext): Promise<void> {
  const { path, write, sources, progress } = context.state;
  const generated = generatedSources(sources);
  // Only record generated values. The author of an entered value was already recorded when they entered it.
  if (path === undefined || write === undefined || generated.length === 0) return;
  const reason = await recordAuthor(context, {
    action: 'create',
    reason: progress.reason,
    path,
    write,
    keys: keyNamesOf(generated),
    moreMetadata: (metadata) => valueSourcesPatch(metadata, generated),
  });
  if (reason === undefined) return;
  const note = `Couldn’t record the requester in Vault: ${reason}.`;
  const notes = [...progress.notes.filter((each) => each !== note), note].slice(-10);
  context.update({ progress: { ...progress, notes } });
}
