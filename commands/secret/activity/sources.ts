/** Reads the new versions, role rotations, certificate renewals and secret removals for `secret activity`. */

import pLimit from 'p-limit';
import { attempt } from '../../../src/core/async/interruption.ts';
import { isKnownError } from '../../../src/core/errors.ts';
import { formatObjectName, namespaceOf } from '../../../src/core/names/names.ts';
import type { Certificate } from '../../../src/core/ports/certificates.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { DatedRoleRotation, DatedVersion } from '../../../src/keys/catalog/metadata-cache.ts';
import type { Coverage } from '../../../src/keys/catalog/read-cache.ts';
import { mayReadRecord, qualifiedTarget } from '../../../src/workflows/proposals/views.ts';
import type { ActivityEntry } from '../../../src/workflows/review/activity.ts';
import type { MountSecrets } from '../list/sources.ts';

type Unreadable = Pick<Coverage, 'unreadable' | 'why'>;

function sumUnreadable(results: readonly Unreadable[]): Unreadable {
  return {
    unreadable: results.reduce((sum, { unreadable }) => sum + unreadable, 0),
    why: results.find(({ why }) => why !== undefined)?.why,
  };
}

export async function writtenVersions(
  mounts: readonly MountSecrets[],
  from: number,
): Promise<Unreadable & Pick<Coverage, 'ageMs'> & { readonly versions: readonly DatedVersion[] }> {
  const all = await Promise.all(
    mounts.map(({ context, secrets }) => context.rotations.written(secrets, from, context.call)),
  );
  const ageMs = Math.max(0, ...all.map((each) => each.ageMs));
  return { ...sumUnreadable(all), ageMs, versions: all.flatMap(({ versions }) => versions) };
}

/**
 * Lists the last rotation of each static role. Several KV mounts of one Vault can find the same role, so duplicates
 * are removed.
 */
export async function roleRotations(
  mounts: readonly MountSecrets[],
): Promise<Unreadable & { readonly found: readonly DatedRoleRotation[] }> {
  const all = await Promise.all(
    mounts.map(({ context, secrets }) => context.rotations.lastRoleRotations(secrets, context.call)),
  );
  const entries = all.flatMap(({ found }, at) =>
    found.map((each) => [`${mounts[at]?.context.view.vault} ${each.path}`, each] as const),
  );
  return { ...sumUnreadable(all), found: [...new Map(entries).values()] };
}

export interface CertificateActivity {
  readonly entries: readonly ActivityEntry[];
  /** Says why the certificates could not be read. */
  readonly note?: string | undefined;
  /**
   * False if reading the certificates failed. It stays true if Kubernetes denied access, because the bot's permission
   * to read certificates is optional.
   */
  readonly isComplete: boolean;
}

/** Issuers backdate a certificate's `notBefore`. Let's Encrypt does so by an hour. */
const maxBackdatingMs = 2 * 3_600_000;

const maxConcurrentReads = 4;

/** Lists the latest issuance of each readable certificate that may have been issued since `from`. */
export async function issuedCertificates(
  mounts: readonly MountSecrets[],
  from: number,
): Promise<CertificateActivity> {
  const all = await Promise.all(mounts.map(({ context }) => issuedInView(context, from)));
  // Remove duplicates: a cluster that uses several Vault mounts reports its certificates once per mount.
  const entries = new Map(all.flatMap((each) => each.entries.map((entry) => [entry.what, entry])));
  return {
    entries: [...entries.values()],
    note: all.find(({ note }) => note !== undefined)?.note,
    isComplete: all.every(({ isComplete }) => isComplete),
  };
}

async function issuedInView(context: CommandContext, from: number): Promise<CertificateActivity> {
  const { certificates, permissions, actor, call } = context;
  return attempt(call, async () => {
    const list = await certificates.list(call);
    const recent = (list.state === 'installed' ? list.certificates : [])
      .filter(({ namespace }) => permissions.allows(actor, 'read', { namespace }))
      .filter(({ notBefore = '' }) => Date.parse(notBefore) >= from - maxBackdatingMs);
    const entries = await pLimit(maxConcurrentReads).map(recent, async (each) => ({
      at: await issuedAt(context, each),
      by: undefined,
      system: 'cert-manager',
      what: `issued the certificate ${formatObjectName(each)}`,
    }));
    return { entries, isComplete: true };
  }).recover((error) => {
    const note = `Couldn’t check certificates: ${error.problem}.`;
    return { entries: [], note, isComplete: isKnownError(error, 'kubernetes-denied') };
  });
}

/**
 * Returns when the current certificate was requested. Falls back to its `notBefore` if the last request may not be
 * the one that produced it.
 */
async function issuedAt({ certificates, call }: CommandContext, certificate: Certificate): Promise<string> {
  const { notBefore = '', issuing, lastFailure } = certificate;
  if (issuing.now || lastFailure !== undefined) return notBefore;
  const { requestedAt = notBefore } = (await certificates.lastRequest(certificate, call)) ?? {};
  const isSameIssuance = Math.abs(Date.parse(requestedAt) - Date.parse(notBefore)) <= maxBackdatingMs;
  return isSameIssuance ? requestedAt : notBefore;
}

/** Lists the removed secrets whose paths are still in their grace period. `rejected` counts unreadable records. */
export async function removedSecrets(
  context: CommandContext,
): Promise<{ readonly entries: readonly ActivityEntry[]; readonly rejected: number }> {
  const { gitops, noSigningKey, actor, call } = context;
  if (gitops === undefined || noSigningKey !== undefined) return { entries: [], rejected: 0 };
  const { readable, rejected } = await gitops.deletedPaths.scan(call);
  const entries = readable
    .map(({ record }) => record)
    .filter((each) => mayReadRecord(context, actor, { ...each, namespace: namespaceOf(each.target) }))
    .map((each) => ({
      at: each.at,
      by: each.actor.id,
      what: `removed ${qualifiedTarget(context, each, each.target)}`,
    }));
  return { entries, rejected: rejected.length };
}
