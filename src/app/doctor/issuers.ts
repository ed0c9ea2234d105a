/** The doctor check for the keys of issuers and login checks in Vault, and for the sources of the admin Secrets. */

import pLimit from 'p-limit';
import type { KubernetesAdapter } from '../../adapters/cluster/connect.ts';
import type { Call } from '../../core/async/call.ts';
import { attempt, fallBackTo } from '../../core/async/interruption.ts';
import { type Clock, systemClock } from '../../core/clock.ts';
import { formatObjectName, type KeyName, type ObjectName, type VaultPath } from '../../core/names/names.ts';
import { type DoctorCheck, type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import type { FleetMount } from '../../core/ports/fleet.ts';
import type { AmbiguousPath, IssuerEntry } from '../../core/ports/issuers.ts';
import type { LoginCheck } from '../../core/ports/login-checks.ts';
import type { Vault } from '../../core/ports/vault.ts';
import { clarifyPath } from '../../core/reasons/other-holders.ts';
import { ambiguousPathsIn } from '../../setup/config/ambiguous-paths.ts';
import { loginChecksIn } from '../../setup/config/checks.ts';
import { layoutOf } from '../../setup/config/fleet-layout.ts';
import { issuerEntriesIn } from '../../setup/config/issuers.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import { type FleetConnections, mountsOfVaults } from '../connect/fleet.ts';
import { checkLastLogins } from './last-logins.ts';

const findings = findingsFor('Vault');

export function issuerChecks(
  configuration: Configuration,
  connections: Pick<FleetConnections, 'vaultOf' | 'clusterOf'> | undefined,
  clock: Clock = systemClock,
): readonly DoctorCheck[] {
  const { worker } = configuration;
  if (worker === undefined || connections === undefined) return [];
  const { namespace, issuers = [], checks = [] } = worker;
  if (issuers.length + checks.length === 0) return [];
  const layout = layoutOf(configuration);
  const mounts = mountsOfVaults(configuration, layout, layout.home).map(({ mount }) =>
    connections.clusterOf(layout.home, mount),
  );
  const inEachMount = async (
    check: (vault: Vault, mount: FleetMount) => Promise<readonly Finding[]>,
  ): Promise<readonly Finding[]> =>
    (await Promise.all(layout.mounts.map((mount) => check(connections.vaultOf(mount).vault, mount)))).flat();
  const inspect = async (call: Call): Promise<readonly Finding[]> => {
    const entries = await inEachMount((vault, mount) =>
      Promise.all(issuerEntriesIn(configuration, mount).map((entry) => checkEntry(vault, entry, call))),
    );
    const policies = await inEachMount((vault, mount) =>
      checkMetadataCas(vault, issuerEntriesIn(configuration, mount), call),
    );
    const logins = await inEachMount((vault, mount) =>
      checkLoginKeys(vault, loginChecksIn(configuration, mount), { call, now: clock.now() }),
    );
    const ambiguous = await inEachMount((vault, mount) =>
      checkAmbiguousPaths(vault, ambiguousPathsIn(configuration, mount), call),
    );
    await Promise.all(mounts.map(({ objects }) => objects.waitForCaches(call)));
    const seesAllMounts = mounts.length === layout.mounts.length;
    return [
      ...entries,
      ...policies,
      ...logins,
      ...ambiguous,
      ...issuers.flatMap(({ secretName: name }) =>
        name === undefined ? [] : checkAdminSecret({ namespace, name }, mounts, seesAllMounts),
      ),
    ];
  };
  return [{ area: 'Vault', inspect }];
}

async function checkEntry(
  vault: Vault,
  { issuer, path, idKey, secretKey }: IssuerEntry,
  call: Call,
): Promise<Finding> {
  const where = `${vault.mount}/${path}`;
  const wanted = idKey === undefined ? [secretKey] : [idKey, secretKey];
  const problem = await findMissingKeys({ vault, call }, path, wanted, (evidence) =>
    findings.error(
      `the issuer ${issuer} has no credential to replace in ${where}`,
      evidence,
      'Store the current credential there, or correct the entry in worker.issuers.',
    ),
  );
  return problem ?? findings.ok(`${where} has the keys that the issuer ${issuer} manages`, wanted.join(', '));
}

/** The bot can't read the worker's policies, so it only knows where they need this permission. */
async function checkMetadataCas(
  vault: Vault,
  entries: readonly IssuerEntry[],
  call: Call,
): Promise<readonly Finding[]> {
  const written = new Set(entries.filter(({ method }) => method !== 'apply').map(({ path }) => path));
  const found = await pLimit(8).map(written, async (path) => {
    // If the path can't be read, the check of its entry says so.
    const mayRequire = await vault.mayRequireMetadataCas(path, call).catch(fallBackTo(false, call));
    return mayRequire ? [`${vault.mount}/${path}`] : [];
  });
  const paths = found.flat();
  if (paths.length === 0) return [];
  return [
    findings.note(
      'an issuer’s Vault policy needs `read` on the metadata of its paths, which the bot can’t check',
      `metadata_cas_required may apply to ${listSome(paths)}`,
      'If the policy lacks it, run `chatelaine init vault` or add-issuer.sh again.',
    ),
  ];
}

/** There may be hundreds of checks, so those without a problem share one finding. */
async function checkLoginKeys(
  vault: Vault,
  checks: readonly LoginCheck[],
  { call, now }: { readonly call: Call; readonly now: number },
): Promise<readonly Finding[]> {
  const found = await pLimit(8).map(checks, ({ path, key, idKey }) =>
    findMissingKeys({ vault, call }, path, idKey === undefined ? [key] : [idKey, key], (evidence) =>
      findings.error(
        `the login check for ${key} in ${vault.mount}/${path} has no value to test`,
        evidence,
        'Store the value there, or correct the item in worker.checks.',
      ),
    ),
  );
  const problems = found.filter((each) => each !== undefined);
  const withKeys = checks.filter((_check, index) => found[index] === undefined);
  const tests = await checkLastLogins(vault, withKeys, { call, now });
  if (problems.length > 0 || checks.length === 0) return [...problems, ...tests];
  const evidence = `${checks.length} configured`;
  return [findings.ok(`every login check in ${vault.mount} has its key`, evidence), ...tests];
}

/** A path only counts as ambiguous if its other meaning exists. */
async function checkAmbiguousPaths(
  vault: Vault,
  paths: readonly AmbiguousPath[],
  call: Call,
): Promise<readonly Finding[]> {
  const found = await pLimit(8).map(paths, async (each) => {
    const { entry, written, readAs, mount, path, key } = each;
    // If Vault is unavailable, the check of the item itself says so.
    const keys = await vault.keys(path, call).catch(fallBackTo<readonly KeyName[]>([], call));
    if (!keys.includes(key)) return [];
    const evidence = `Chatelaine reads it as ${readAs}, but ${mount}/${path} has a key ${key}`;
    return [
      findings.warning(`the path ${written} in ${entry} is ambiguous`, evidence, `${clarifyPath(each)}.`),
    ];
  });
  return found.flat();
}

async function findMissingKeys(
  { vault, call }: { readonly vault: Vault; readonly call: Call },
  path: VaultPath,
  wanted: readonly KeyName[],
  problem: (evidence: string) => Finding,
): Promise<Finding | undefined> {
  return attempt(call, async () => {
    const keys = await vault.keys(path, call);
    const missing = wanted.filter((key) => !keys.includes(key));
    return missing.length > 0 ? problem(`the path has no key ${missing.join(' or ')}`) : undefined;
  }).recover((error) =>
    ['vault-missing', 'vault-deleted'].includes(error.code)
      ? problem(error.problem)
      : findings.fromError('unknown', error),
  );
}

/**
 * Threat: the bot replaces the admin credential, and so points the worker at an attacker's account. `mounts` has the
 * adapter of the bot's own cluster for each mount whose stores it recognises there.
 */
function checkAdminSecret(
  secret: ObjectName,
  mounts: readonly KubernetesAdapter[],
  seesAllMounts: boolean,
): Finding {
  const subject = `the admin Secret ${formatObjectName(secret)}`;
  const question = `whether the bot can overwrite ${subject}`;
  if (!mounts.every(({ cluster }) => cluster.health().ready))
    return findings.notRun(question, 'the bot can’t list the ExternalSecrets');
  const fix = 'Keep the admin credential in a mount that the bot doesn’t manage, or in a SOPS file.';
  const reader = mounts
    .flatMap(({ secretSync }) => secretSync.externalSecrets())
    .find(
      ({ namespace, targetSecret, reads }) =>
        namespace === secret.namespace && targetSecret === secret.name && reads.length > 0,
    );
  if (reader !== undefined)
    return findings.error(
      `${subject} is synced from a mount that the bot can write`,
      `the ExternalSecret ${formatObjectName(reader)} reads it`,
      fix,
    );
  const isSynced = mounts[0]?.secretSync
    .secretOwners(secret.namespace)
    .some((each) => each.secret === secret.name);
  return isSynced === true && !seesAllMounts
    ? findings.unknown(question, 'its ExternalSecret may read the Vault of another cluster', fix)
    : findings.ok(
        `${subject} isn’t synced from the bot’s mounts`,
        'based on the ExternalSecrets in its namespace',
      );
}
