/** The doctor check for settings that are valid but probably not intended. */

import type { Call } from '../../core/async/call.ts';
import type { Text } from '../../core/cards/card.ts';
import { isKnownError } from '../../core/errors.ts';
import { type DoctorCheck, type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import type { FleetMount } from '../../core/ports/fleet.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import { isExclusiveTo, reachesEveryPath } from '../../engine/permissions/check-permission.ts';
import { matchesPattern } from '../../engine/permissions/patterns.ts';
import type { PathReaders, ReaderPorts, Scope } from '../../engine/permissions/permissions.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { layoutOf } from './fleet-layout.ts';
import type { Configuration } from './schema/schema.ts';

export interface ConfigurationCheckOptions {
  readonly configuration: Configuration;
  /** The cluster's namespaces; undefined if they can't be read. */
  readonly namespaces: (call: Call) => Promise<readonly string[] | undefined>;
  /**
   * Returns the ports that tell which ExternalSecrets read which Vault paths. Undefined if the cluster's
   * ExternalSecrets aren't known.
   */
  readonly readers: () => SecretReaders | undefined;
}

interface SecretReaders extends ReaderPorts {
  readonly secretSync: PathReaders & Pick<SecretSync, 'externalSecrets'>;
}

const findings = findingsFor('Configuration');

/** Invalid settings aren't reported here, because loading the file already rejects them. */
export function createConfigurationDoctorCheck({
  configuration,
  namespaces,
  readers,
}: ConfigurationCheckOptions): DoctorCheck {
  return {
    area: 'Configuration',
    async inspect(call) {
      const found = [
        ...checkGrants(configuration),
        ...checkNamespaces(configuration, await namespaces(call)),
        ...tryCheckCoverage(configuration, readers()),
        ...checkTransport(configuration),
        ...keyedVaults(configuration).flatMap(checkReplicas),
        ...checkGrantedClusters(configuration),
        ...checkApprovers(configuration),
      ];
      const isHealthy = found.every(({ state }) => state === 'ok' || state === 'unknown');
      return [
        ...(isHealthy ? [findings.ok('the configuration is valid', 'no errors or warnings')] : []),
        ...found,
      ];
    },
  };
}

function checkGrants({ grants, groups }: Configuration): readonly Finding[] {
  if (grants.length === 0) {
    return [
      findings.error(
        'no one has any permissions',
        'the configuration has no grants',
        'Add a grant. For an example, see manifests/flux/app/helmrelease.yaml.',
      ),
    ];
  }
  return [
    ...grants.flatMap((grant, index) => checkGrant(grant, index, groups)),
    ...checkGroups(grants, groups),
  ];
}

const riskyForEverybody = ['rotate', 'set', 'sync', 'policy', 'inspect', 'thaw'] as const;

function checkGrant(
  { to, may, namespaces }: Configuration['grants'][number],
  index: number,
  groups: Configuration['groups'],
): readonly Finding[] {
  const key = `grants[${index}]`;
  const isEmpty = to.every((name) => Object.hasOwn(groups, name) && groups[name]?.length === 0);
  // A group can contain `*`, too.
  const everybody = to.some(
    (name) => name === '*' || (Object.hasOwn(groups, name) && groups[name]?.includes('*')),
  );
  const wide = riskyForEverybody.filter((permission) => may.includes(permission));
  return [
    isEmpty &&
      findings.warning(
        `${key} applies to no one`,
        `its groups are empty: ${to.join(', ')}`,
        'Add Slack user IDs to the group, or remove the grant.',
      ),
    everybody &&
      wide.length > 0 &&
      findings.warning(
        `${key} gives powerful permissions (${wide.join(', ')}) to every full member of the Slack workspace`,
        `granted to [${to.join(', ')}] in the namespaces [${namespaces.join(', ')}]`,
        'Use a group instead. Otherwise, anyone who joins the workspace, or takes over an account in it, gets these permissions.',
      ),
    namespaces.length === 0 &&
      findings.warning(
        `${key} covers no secrets`,
        'it lists no namespaces',
        'Add `namespaces` to the grant. Use `*` for all namespaces.',
      ),
  ].filter((each) => each !== false);
}

function checkGroups(grants: Configuration['grants'], groups: Configuration['groups']): readonly Finding[] {
  const used = new Set(grants.flatMap(({ to }) => to));
  const unused = Object.keys(groups).filter((name) => !used.has(name));
  if (unused.length === 0) return [];
  return [
    findings.warning(
      'some groups aren’t used in any grant',
      unused.map((name) => `groups.${name}`).join(', '),
      'Add the groups to a grant, or remove them.',
    ),
  ];
}

/**
 * Warns about clusters and mounts that no grant covers. This is easy to miss after adding one, because a grant
 * without `clusters` covers only the bot's own cluster and the main mount.
 */
function checkGrantedClusters(configuration: Configuration): readonly Finding[] {
  const layout = layoutOf(configuration);
  const patterns = configuration.grants.flatMap(({ clusters = [] }) => clusters);
  const isGranted = (name: string): boolean => patterns.some((pattern) => matchesPattern(pattern, name));
  const isMountGranted = ({ clusters }: FleetMount): boolean =>
    clusters.length === 0 ? patterns.length > 0 : clusters.some(isGranted);
  const missing = [
    ...layout.clusters
      .filter((name) => name !== layout.home && !isGranted(name))
      .map((name) => `cluster ${name}`),
    ...layout.mounts
      .filter((each) => each !== layout.main && !isMountGranted(each))
      .map(({ vault, mount }) => `mount ${mount} of Vault ${vault}`),
  ];
  if (missing.length === 0) return [];
  return [
    findings.warning(
      'some clusters or mounts aren’t covered by any grant, so no one can manage their secrets',
      listSome(missing, 5),
      [
        'A grant without `clusters` covers only the local cluster and `vault.mount`. To cover everything, add ',
        { code: "clusters: ['*']" },
      ],
    ),
  ];
}

function checkNamespaces(
  { grants }: Configuration,
  namespaces: readonly string[] | undefined,
): readonly Finding[] {
  if (namespaces === undefined) {
    return [
      findings.unknown(
        'whether the namespaces in the grants exist',
        'the cluster’s namespaces couldn’t be listed',
      ),
    ];
  }
  const unmatched = grants.flatMap((grant, index) =>
    grant.namespaces
      .filter((pattern) => !namespaces.some((name) => matchesPattern(pattern, name)))
      .map((pattern) => `grants[${index}]: ${pattern}`),
  );
  if (unmatched.length === 0) return [];
  return [
    findings.warning(
      'grants refer to namespaces that don’t exist',
      listSome(unmatched, 5),
      'Correct the names. Run `kubectl get namespaces` to list them.',
    ),
  ];
}

function tryCheckCoverage(
  configuration: Configuration,
  readers: SecretReaders | undefined,
): readonly Finding[] {
  try {
    return checkCoverage(configuration, readers);
  } catch (error) {
    if (!isKnownError(error, 'cache-not-ready')) throw error;
    return [findings.notRun('which Vault paths the grants cover', error.problem)];
  }
}

/** Finds grants for specific namespaces that cover more or fewer Vault paths than an admin would expect. */
function checkCoverage(
  { grants, clusters }: Configuration,
  readers: SecretReaders | undefined,
): readonly Finding[] {
  if (readers === undefined) return [];
  const home = clusters.find(({ local }) => local)?.name ?? '';
  // Skip grants for other clusters, because `readers` knows only the ExternalSecrets of the bot's own cluster.
  const coversHome = (grant: Configuration['grants'][number]): boolean =>
    grant.clusters?.some((pattern) => matchesPattern(pattern, home)) ?? true;
  return grants.flatMap((grant, index) => {
    if (!coversHome(grant)) return [];
    const { namespaces, paths, may } = grant;
    const isNarrow = !reachesEveryPath({ namespaces }) && namespaces.length > 0;
    if (!isNarrow || !may.some((permission) => writePermissions.includes(permission))) return [];
    const key = `grants[${index}]`;
    if (reachesEveryPath(grant)) {
      return [
        findings.warning(
          `${key} covers every Vault path, so anyone who can create an ExternalSecret in its namespaces can use the grant to change other teams’ secrets`,
          `namespaces: ${namespaces.join(', ')}; paths: ${paths?.join(', ')}`,
          advisePaths(namespaces, readers),
        ),
      ];
    }
    if (paths !== undefined) return [];
    return [
      findings.warning(
        `${key} doesn’t list any Vault paths, so its users can’t change any secret, and their scheduled rotations are skipped`,
        `namespaces: ${namespaces.join(', ')}`,
        advisePaths(namespaces, readers),
      ),
    ];
  });
}

const writePermissions: readonly string[] = ['rotate', 'set', 'policy'];

const maxPasted = 30;

/**
 * Threat: a team points an ExternalSecret at another team's path, and an admin pastes that path into the grant. So the
 * line only has the paths and roles that appear to be the team's own.
 */
function advisePaths(namespaces: readonly string[], readers: SecretReaders): Text {
  const scopes = readers.secretSync
    .externalSecrets()
    .filter(({ namespace }) => namespaces.some((pattern) => matchesPattern(pattern, namespace)))
    .flatMap((secret): readonly (readonly [string, Scope])[] => [
      ...pathsOf(secret).map((path) => [path, { path }] as const),
      ...(secret.staticRoles ?? []).map((role) => [credentialsPath(role), { role }] as const),
    ]);
  const own: string[] = [];
  const others: string[] = [];
  for (const [name, scope] of new Map(scopes.toSorted(([a], [b]) => a.localeCompare(b)))) {
    // There can be thousands of paths, and finding a path's readers is slow.
    if (own.length > maxPasted) break;
    (isExclusiveTo(namespaces, scope, readers) ? own : others).push(name);
  }
  const caution =
    others.length === 0
      ? ''
      : ` The team’s ExternalSecrets read ${listSome(others, 5)}, which may belong to someone else. Only add those that the team should be able to change.`;
  if (own.length === 0) return `List the team’s own Vault paths in the grant’s \`paths\`.${caution}`;
  const more = own.length > maxPasted ? ', …' : '';
  return [
    'Check that these paths are the team’s own, then set ',
    { code: `paths: [${own.slice(0, maxPasted).join(', ')}${more}]` },
    ` in the grant.${caution}`,
  ];
}

/**
 * Checks the connections to Vault and Slack. Threat: values and tokens are sent unencrypted over a network that
 * others can listen to, or to an unintended host.
 */
export function checkTransport(configuration: Configuration): readonly Finding[] {
  return [
    ...keyedVaults(configuration).flatMap(checkVaultTransport),
    ...checkSlackAddress(configuration.slack?.apiUrl),
  ];
}

type KeyedVault = readonly [key: string, vault: Configuration['vault']];

function keyedVaults({ vault, vaults }: Configuration): readonly KeyedVault[] {
  return [['vault', vault], ...vaults.map((each, index) => [`vaults[${index}]`, each] as const)];
}

function checkVaultTransport([section, vault]: KeyedVault): readonly Finding[] {
  const named: readonly (readonly [key: string, address: string])[] = [
    [`${section}.address`, vault.address],
    ...vault.replicas.map(({ address }, index) => [`${section}.replicas[${index}]`, address] as const),
  ];
  const unencrypted = named
    .filter(([, address]) => isUnencrypted(address))
    .map(([key, address]) => `${key}: ${address}`);
  return [
    unencrypted.length > 0 &&
      findings.warning(
        'the connection to Vault outside the cluster is unencrypted, so new values can be intercepted',
        unencrypted.join(', '),
        `Use https:// and ${section}.caFile.`,
      ),
    'tokenFile' in vault.auth &&
      findings.warning(
        'the bot logs in to Vault with a token file, which is meant for development',
        `${section}.auth.tokenFile`,
        `Use ${section}.auth.kubernetes with the role that manifests/vault/setup.sh creates.`,
      ),
  ].filter((each) => each !== false);
}

function isUnencrypted(address: string): boolean {
  const { protocol, hostname } = new URL(address);
  return protocol === 'http:' && !isLoopback(hostname) && !isInCluster(hostname);
}

function isLoopback(hostname: string): boolean {
  return /^(?:127(?:\.\d{1,3}){3}|\[::1\]|localhost)$/.test(hostname);
}

/** Whether the host looks like a Kubernetes Service: `vault`, `vault-0.vault-internal.security.svc.cluster.local`. */
function isInCluster(hostname: string): boolean {
  return (
    /^[a-z0-9-]+$/.test(hostname) || /\.svc(?:\.|$)/.test(hostname) || hostname.endsWith('.cluster.local')
  );
}

function checkSlackAddress(apiUrl: string | undefined): readonly Finding[] {
  if (apiUrl === undefined) return [];
  const { hostname } = new URL(apiUrl);
  if (isLoopback(hostname) || hostname === 'slack.com' || hostname.endsWith('.slack.com')) return [];
  return [
    findings.warning(
      'Slack tokens are sent to a host other than Slack',
      `slack.apiUrl: ${apiUrl}`,
      'Remove slack.apiUrl. It is only for tests.',
    ),
  ];
}

function checkReplicas([section, vault]: KeyedVault): readonly Finding[] {
  if (vault.replicas.length > 0) return [];
  return [
    findings.warning(
      'no Vault nodes are configured, so a sealed node may go unnoticed',
      `${section}.replicas is empty, and a Service URL reaches only one node at a time`,
      [
        `List each node with its own URL in ${section}.replicas. For a single node: `,
        { code: `replicas: [{ name: vault, address: ${vault.address} }]` },
      ],
    ),
  ];
}

/**
 * Reports an error if pull requests need a second person's approval but `git.people` lists fewer than two people. A
 * single admin would wait forever for an approval.
 */
export function checkApprovers({ git }: Configuration): readonly Finding[] {
  if (git === undefined || git.approval === 'anybody') return [];
  const known = Object.keys(git.people).length;
  if (known >= 2) return [];
  return [
    findings.error(
      'no one can approve pull requests',
      `git.approval is second-person, and git.people lists ${known === 0 ? 'no one' : 'only one person'}`,
      'If you are the only admin, set git.approval: anybody, so that merging counts as approval. Otherwise add a second person and their Git account to git.people.',
    ),
  ];
}

/** Converts the errors of an invalid file to findings. Each error names its key. */
export function configurationErrorFindings(faults: readonly string[]): readonly Finding[] {
  const fix = 'Correct the configuration file. See docs/configuration.md for the available settings.';
  return faults.map((fault) => findings.error(fault, 'found while validating the configuration file', fix));
}
