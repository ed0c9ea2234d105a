/** The journal state of an operation's work at issuers. */

import { z } from 'zod';
import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import { WorkerFailure } from '../../core/ports/worker.ts';
import type { ResultEntry, ResultFacts } from '../../core/result/schema.ts';
import type { StepContext } from '../../engine/operation.ts';
import type { TargetedDelivery } from '../delivery/state.ts';
import type { VersionState } from '../write/state.ts';

const CredentialProgress = z.strictObject({
  issuer: z.string(),
  method: z.enum(['issue', 'apply', 'replace']),
  secretKey: KeyName,
  idKey: KeyName.optional(),
  /** Absent if the old credential is deleted at once. */
  deleteAfterMs: z.number().optional(),
  /** The versions with the credentials that are replaced. Absent until that has been recorded in Vault. */
  replaced: z.array(z.int()).optional(),
  /** The versions whose credentials the plan expects to revoke, if there are several. */
  planned: z.array(z.int()).optional(),
  /** The versions whose credentials were revoked, if several were due. */
  revoked: z.array(z.int()).optional(),
  /** The version that the worker logs in with if the app refuses the newest one. By default, the one before it. */
  fallback: z.int().optional(),
  /** The progress of the revocation, or of setting the password. While it is `intended`, it may have happened. */
  state: z.enum(['waiting', 'intended', 'done', 'failed', 'unchanged']),
  /** A reason from a later release is left out. */
  reason: WorkerFailure.optional().catch(undefined),
  /** The version with the credential that `reason` is about. */
  failedVersion: z.int().optional(),
  deleteAt: z.iso.datetime().optional(),
  /** The earliest time at which the database rejected the apps' password, in milliseconds since 1970. */
  appliedAt: z.number().optional(),
  gapMs: z.number().optional(),
});

export type CredentialProgress = z.infer<typeof CredentialProgress>;

export const credentialFields = {
  credentials: z.array(CredentialProgress).optional(),
  /** Whether a person has agreed to revoke a credential that the worker didn't issue. */
  isConfirmed: z.boolean().optional(),
  /** Whether a person has chosen to revoke before the delivery, and so without a verdict. */
  revokesFirst: z.boolean().optional(),
  /** A time at which all Secrets had the new credential. Pods that were created later have it too. */
  syncedAt: z.number().optional(),
};

export interface CredentialState
  extends TargetedDelivery,
    Readonly<z.infer<z.ZodObject<typeof credentialFields>>> {
  readonly path: VaultPath;
  readonly restores?: number | undefined;
}

export type CredentialContext = StepContext<CredentialState>;
export type CredentialWriteContext = StepContext<CredentialState & VersionState>;

/** A leaked credential is never kept, so that nobody can enable it again. */
export function plannedCredential(
  { issuer, method, secretKey, idKey, deleteAfterMs }: IssuerEntry,
  isLeak = false,
): CredentialProgress {
  return {
    issuer,
    method,
    secretKey,
    idKey,
    deleteAfterMs: isLeak ? undefined : deleteAfterMs,
    state: 'waiting',
  };
}

export function isCredentialOpen({ state }: CredentialProgress): boolean {
  return state !== 'done' && state !== 'unchanged';
}

export function openCredentials(
  { credentials = [] }: Pick<CredentialState, 'credentials'>,
  method: IssuerEntry['method'],
): readonly CredentialProgress[] {
  return credentials.filter((each) => each.method === method && isCredentialOpen(each));
}

/** The passwords that their servers may not have yet. */
export function openPasswords(state: Pick<CredentialState, 'credentials'>): readonly CredentialProgress[] {
  return [...openCredentials(state, 'apply'), ...openCredentials(state, 'replace')];
}

export function saveCredential(
  context: CredentialContext,
  { secretKey }: CredentialProgress,
  change: Partial<CredentialProgress>,
): Promise<void> {
  const { credentials = [] } = context.state;
  return context.save({
    credentials: credentials.map((each) => (each.secretKey === secretKey ? { ...each, ...change } : each)),
  });
}

export function credentialFacts({
  path,
  credentials,
  expiries,
}: Pick<CredentialState, 'path' | 'credentials'> & Pick<VersionState, 'expiries'>): ResultFacts {
  if (credentials === undefined) return {};
  return {
    credentials: credentials.map((each) => {
      const { issuer, secretKey: key, reason, deleteAt, gapMs } = each;
      return {
        issuer,
        path,
        key,
        state: resultOf(each),
        reason,
        deleteAt,
        revokedVersions: each.revoked,
        gapMs,
        expires: expiries?.[0]?.date,
      };
    }),
  };
}

function resultOf({ method, state, deleteAt }: CredentialProgress): ResultEntry<'credentials'>['state'] {
  if (state === 'unchanged') return state;
  if (state === 'intended') return 'unconfirmed';
  if (method !== 'issue') return state === 'done' ? 'applied' : 'not-applied';
  if (state !== 'done') return 'not-revoked';
  return deleteAt === undefined ? 'deleted' : 'disabled';
}
