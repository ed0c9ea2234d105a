/** Describes a bootstrap secret in the same words for every view, and for JSON output. */

import { formatWorkload } from '../../changes/delivery/state.ts';
import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { withFullStop } from '../../core/cards/card.ts';
import { keysOf } from '../../core/formats/sops/summary.ts';
import { formatFullName } from '../../core/names/locate.ts';
import { describeReason } from '../../core/reasons/reason.ts';
import type { ResultEntry } from '../../core/result/schema.ts';
import { listInProse, listUpTo } from '../../core/text.ts';
import type { Fleet } from '../../engine/operation.ts';
import { appliersOf, type BootstrapSecret, workloadsOfFile } from '../../workflows/bootstrap/secret.ts';

/** Follows "applied by". */
export function describeApplier(secret: BootstrapSecret): string {
  const appliers = appliersOf(secret);
  if (appliers === undefined) return 'unknown';
  if (appliers.length === 0) return secret.secrets.length > 0 ? 'hand' : 'no known deployer';
  const names = appliers.length > 2 ? listUpTo(appliers, 2) : listInProse(appliers);
  return secret.secrets.some(({ isGuess }) => isGuess) ? `${names} (probably)` : names;
}

/** One line with everything but its name, its date and its workloads. */
export function summariseFile(secret: BootstrapSecret): string {
  const { name, path, file, problem, isAgeKey } = secret;
  if (problem !== undefined) return `can’t read this SOPS file, because ${problem}`;
  return [
    ...(isAgeKey ? ['age key'] : []),
    ...(path !== undefined && name.endsWith(path) ? [] : [path ?? 'file unknown']),
    ...(file ? [`keys: ${listUpTo(keysOf(file), 3) || 'none'}`] : []),
    `applied by ${describeApplier(secret)}`,
  ].join('; ');
}

export function bootstrapFacts(fleet: Fleet, secret: BootstrapSecret): ResultEntry<'bootstrapSecrets'> {
  const { name, path, file, problem, isAgeKey, secrets, view } = secret;
  return {
    name,
    path,
    problem,
    ageKey: isAgeKey,
    keys: file && keysOf(file),
    lastEncryptedAt: file?.lastEncrypted,
    recipients: file?.recipients,
    secrets: secrets.map((each) => formatFullName(view, each)),
    appliedBy: appliersOf(secret),
    workloads: workloadsOfFile(fleet, secret)?.map(formatWorkload),
  };
}

/** Names the well-known resources that read the file's Secrets through the API, such as a ClusterIssuer. */
export async function describeOtherReaders(
  fleet: Fleet,
  secret: BootstrapSecret,
  call: Call,
): Promise<readonly string[]> {
  if (workloadsOfFile(fleet, secret)?.length !== 0) return [];
  const { workloads } = fleet.viewOf(secret.view);
  const secrets = secret.secrets.map(({ namespace, name }) => ({ namespace, name, keys: undefined }));
  const found = await workloads.explainUnusedSecrets(secrets, call).catch(fallBackTo([], call));
  return found
    .filter(({ reason }) => reason.code === 'read-by-resource' || reason.code === 'read-on-demand')
    .map(({ name, reason }) => withFullStop(`Secret ${name}: ${describeReason(reason)}`));
}
