/** Has the worker revoke the replaced credentials. The caller decides whether that is safe. */

import type { MetadataPatch } from '../../core/ports/vault.ts';
import { credentialRecordsPatch } from '../../keys/metadata/credentials.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { keyStateOf } from '../../keys/state/read.ts';
import { askIssuer, type IssuerJobResult } from './jobs.ts';
import { annotateIfPossible, annotatePath } from './prepare.ts';
import { type CredentialContext, type CredentialProgress, openCredentials, saveCredential } from './state.ts';

/** `current` is the version that the apps have. Safe to repeat. A failure of the worker ends up in the state. */
export async function revokeReplaced(
  context: CredentialContext,
  current: number,
  attempt = '',
): Promise<void> {
  for (const credential of openCredentials(context.state, 'issue'))
    await revoke(context, credential, current, attempt);
}

async function revoke(
  context: CredentialContext,
  credential: CredentialProgress,
  current: number,
  attempt: string,
): Promise<void> {
  const { secretKey, replaced = [], deleteAfterMs, state } = credential;
  const { isConfirmed = false } = context.state;
  const action = deleteAfterMs === undefined ? 'delete' : 'disable';
  await annotatePath(
    context,
    (metadata) => surplusRecordsPatch(metadata, credential),
    credentialRecordsPatch(secretKey, replaced, { state: 'unknown' }),
  );
  await saveCredential(context, credential, { state: 'intended', reason: undefined });
  const deleteAt =
    deleteAfterMs === undefined ? undefined : new Date(context.clock.now() + deleteAfterMs).toISOString();
  const results: VersionResult[] = [];
  for (const version of replaced) {
    const result = await askIssuer(
      context,
      credential,
      { action, version, isConfirmed, current },
      {
        attempt: `${attempt} ${version}`,
        onRefused: () => saveCredential(context, credential, { state }),
      },
    );
    // After a restore, an earlier version has the credential that is in use again.
    const mayBeCurrent = context.state.restores !== undefined || version !== replaced.at(-1);
    if (await recordResult(context, { secretKey, version, deleteAt, mayBeCurrent }, result))
      results.push({ ...result, version });
  }
  const revoked = results.filter(isRevoked).map(({ version }) => version);
  await saveCredential(context, credential, {
    ...summarise(results, deleteAt),
    ...(results.length > 1 && { revoked }),
  });
}

type VersionResult = IssuerJobResult & { readonly version: number };

interface Revoked extends Pick<CredentialProgress, 'secretKey' | 'deleteAt'> {
  readonly version: number;
  readonly mayBeCurrent: boolean;
}

/** Returns false if the version turned out to have nothing to revoke. */
async function recordResult(
  context: CredentialContext,
  { secretKey, version, deleteAt, mayBeCurrent }: Revoked,
  result: IssuerJobResult,
): Promise<boolean> {
  const isCurrent = mayBeCurrent && result.state === 'failed' && result.reason === 'still-in-use';
  const record = isCurrent || deleteAt === undefined ? undefined : ({ state: 'disabled', deleteAt } as const);
  if (isCurrent || isRevoked(result))
    await annotateIfPossible(context, credentialRecordsPatch(secretKey, [version], record));
  return !isCurrent;
}

function summarise(
  results: readonly VersionResult[],
  deleteAt: string | undefined,
): Partial<CredentialProgress> {
  const others = results.filter((each) => each.state !== 'done');
  const failure = others.findLast((each) => !isRevoked(each));
  if (failure !== undefined)
    return {
      state: failure.state === 'failed' ? 'failed' : 'intended',
      reason: failure.reason,
      failedVersion: failure.version,
    };
  return results.length === 0
    ? { state: 'unchanged' }
    : { state: 'done', deleteAt, reason: others[0]?.reason };
}

function isRevoked(result: IssuerJobResult): boolean {
  return result.state === 'done' || result.reason === 'kept-disabled';
}

const maxDisabledRecords = 6;

/** Limits the metadata of a key that is rotated often. A later record's deletion includes the earlier credentials. */
function surplusRecordsPatch(metadata: Dated, { secretKey }: CredentialProgress): MetadataPatch {
  const { disabled } = keyStateOf({}, metadata, secretKey).oldCredentials;
  return credentialRecordsPatch(secretKey, disabled.slice(maxDisabledRecords));
}
