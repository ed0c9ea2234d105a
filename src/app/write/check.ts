/** Checks that a line is run where it was meant to be, and only once. It reads no value. */

import { checkFingerprint, type FingerprintPart, versionsOf } from '../../changes/entry/fingerprint.ts';
import type { WriteLine } from '../../changes/entry/line.ts';
import { type ExternalSecret, type OwnCluster, otherContext } from './cluster.ts';
import { askAgain, logIn, refusal } from './errors.ts';
import { isOtherVault, type OwnVault } from './vault.ts';

export interface CheckedLine {
  /** What neither matched nor differed, because the bot or the person couldn't read it. */
  readonly unchecked: readonly FingerprintPart[];
  readonly externalSecrets: readonly ExternalSecret[];
}

/** Throws if anything differs. `cluster` is only opened for a copy from Secrets. */
export async function checkLine(
  line: WriteLine,
  vault: OwnVault,
  cluster: () => OwnCluster,
): Promise<CheckedLine> {
  const { mount, writes, source } = line;
  // This needs no token, so it comes before the errors that another Vault would give for one.
  if (isOtherVault(line, vault))
    throw refusal(
      `the line doesn’t match the Vault, namespace or mount at ${vault.address}`,
      'Check VAULT_ADDR, VAULT_AGENT_ADDR and VAULT_NAMESPACE, or their BAO_ forms.',
    );
  const paths = versionsOf(line).map(({ path }) => path);
  const stored = new Map(
    await Promise.all(paths.map(async (path) => [String(path), await vault.metadata(path)] as const)),
  );
  if (![...stored.values()].some(Boolean) && (await vault.isLoggedOut()))
    throw refusal(`your Vault login is missing, has expired, or can’t use ${mount}`, logIn, 'vault-login');
  for (const { path, after } of writes) assertNewest(`${mount}/${path}`, after, stored.get(path));
  const externalSecrets = source?.kind === 'secrets' ? await cluster().externalSecrets(source) : [];
  const { different = [], unknown = [] } = checkFingerprint(line, {
    ...vault,
    createdTime: (path, version) =>
      stored.get(path)?.versions.find((each) => each.version === version)?.createdTime,
    uid: (name) => externalSecrets.find(({ metadata }) => metadata.name === name)?.metadata.uid,
  });
  assertNoneDiffers(different, cluster);
  return { unchecked: unknown, externalSecrets };
}

function assertNewest(where: string, after: number, stored?: { readonly currentVersion: number }): void {
  if (stored && stored.currentVersion !== after) throw versionMoved(where, after, stored.currentVersion);
}

function assertNoneDiffers(different: readonly FingerprintPart[], cluster: () => OwnCluster): void {
  if (different.includes('cluster'))
    throw refusal(
      `the ExternalSecret in the context ${cluster().context} isn’t the one that the line is for`,
      otherContext,
    );
  if (different.length > 0)
    throw refusal(
      'the line doesn’t match the paths or versions in Vault. It may have been edited, or a path was restored or created again',
      `Check VAULT_ADDR and VAULT_NAMESPACE. ${askAgain}`,
      'vault-conflict',
    );
}

export function versionMoved(where: string, after: number, current?: number): Error {
  const expected =
    after === 0 ? `${where} to have no version` : `version ${after} to be the newest of ${where}`;
  const found =
    current === undefined ? 'that has changed' : current === 0 ? 'it has none' : `the newest is ${current}`;
  return refusal(
    `the line expects ${expected}, but ${found}`,
    'A line works once. If you haven’t run it yet, look for a new one in Chatelaine’s message, or ask again.',
    'vault-conflict',
  );
}
