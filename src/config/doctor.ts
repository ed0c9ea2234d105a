/** The doctor check for settings that are valid but probably not intended. */

import type { Call } from '../core/call.ts';
import { isKnownError } from '../core/errors.ts';
import type { ObjectName, VaultPath } from '../core/names.ts';
import { isExclusivePath, reachesEveryPath } from '../permissions/check-permission.ts';
import { matchesPattern } from '../permissions/patterns.ts';
import { pathsOf } from '../permissions/visible-secrets.ts';
import type { Deployer } from '../ports/deployer.ts';
import type { DoctorCheck, Finding } from '../ports/doctor.ts';
import { findingsFor, listSome } from '../ports/doctor.ts';
import type { SecretSync } from '../ports/secret-sync.ts';
import type { Configuration } from './schema.ts';

export interface ConfigurationCheckOptions {
  readonly configuration: Configuration;
  /** The cluster's namespaces; undefined if they can't be read. */
  readonly namespaces: (call: Call) => Promise<readonly string[] | undefined>;
  /** Returns undefined if the cluster's ExternalSecrets aren't known. */
  readonly readers: () => SecretReaders | undefined;
}

interface SecretReaders {
  readonly secretSync: Pick<SecretSync, 'externalSecrets' | 'readersOf' | 'definingObjects'>;
  readonly deployer: Pick<Deployer, 'reviewedSources'>;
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
        ...checkReplicas(configuration),
        ...checkApprovers(configuration),
      ];
      const well = found.every(({ state }) => state === 'ok' || state === 'unknown');
      return [
        ...(well ? [findings.ok('the configuration holds', 'it has no error and no warning')] : []),
        ...found,
      ];
    },
  };
}

function checkGrants({ grants, groups }: Configuration): readonly Finding[] {
  if (grants.length === 0) {
    return [
      findings.error(
        'nobody may do anything',
        'the configuration has no grants',
        'Add one, as manifests/flux/app/helmrelease.yaml has it.',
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
    ...(isEmpty
      ? [
          findings.warning(
            `${key} names nobody`,
            `its groups are empty: ${to.join(', ')}`,
            'Put Slack user ids into the group, or leave the grant out.',
          ),
        ]
      : []),
    ...(everybody && wide.length > 0
      ? [
          findings.warning(
            `${key} lets every full member of the workspace ${wide.join(', ')}`,
            `to: ${to.join(', ')}; namespaces: ${namespaces.join(', ') || 'none'}`,
            'Name a group instead: whoever joins the workspace, or takes over any account of it, has this right.',
          ),
        ]
      : []),
    ...(namespaces.length === 0
      ? [
          findings.warning(
            `${key} gives no right on any secret`,
            'it names no namespaces',
            'Add namespaces to it; `*` is all of them.',
          ),
        ]
      : []),
  ];
}

function checkGroups(grants: Configuration['grants'], groups: Configuration['groups']): readonly Finding[] {
  const used = new Set(grants.flatMap(({ to }) => to));
  const unused = Object.keys(groups).filter((name) => !used.has(name));
  if (unused.length === 0) return [];
  return [
    findings.warning(
      'groups are in no grant',
      unused.map((name) => `groups.${name}`).join(', '),
      'Name them in a grant, or leave them out.',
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
        'the cluster did not say which there are',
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
      'grants name namespaces that do not exist',
      listSome(unmatched, 5),
      'Correct the names; `kubectl get namespaces` has them.',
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
    return [findings.unknown('which paths the grants reach', error.wrong)];
  }
}

/** Finds grants for specific namespaces that cover more or fewer Vault paths than an admin would expect. */
function checkCoverage({ grants }: Configuration, readers: SecretReaders | undefined): readonly Finding[] {
  return grants.flatMap((grant, index) => {
    const { namespaces, paths, may } = grant;
    const isNarrow = !reachesEveryPath({ namespaces }) && namespaces.length > 0;
    if (
      readers === undefined ||
      !isNarrow ||
      !may.some((permission) => writePermissions.includes(permission))
    )
      return [];
    const { secretSync, deployer } = readers;
    const read = secretSync
      .externalSecrets()
      .filter(({ namespace }) => namespaces.some((pattern) => matchesPattern(pattern, namespace)))
      .flatMap(pathsOf);
    // There can be thousands of paths, so count only the ExternalSecrets that are known to read each one. Those whose
    // store may be the same Vault under another address are slower to find, and are checked only before a write.
    const direct = {
      possibleReadersOf: (path: VaultPath) => secretSync.readersOf(path),
      readersOfRole: () => [],
      definingObjects: (secret: ObjectName) => secretSync.definingObjects(secret),
    };
    const all = [...new Set(read)].toSorted();
    const own = new Set(
      all.filter((path) => isExclusivePath(namespaces, path, { secretSync: direct, deployer })),
    );
    const foreign = all.filter((path) => !own.has(path));
    const key = `grants[${index}]`;
    if (reachesEveryPath(grant)) {
      return [
        findings.warning(
          `${key} reaches every path of Vault: whoever may write an ExternalSecret in its namespaces chooses which`,
          `namespaces: ${namespaces.join(', ')}; paths: ${paths?.join(', ')}`,
          ['Name the paths that are theirs: ', { code: pathsToPaste([...own]) }],
        ),
      ];
    }
    if (paths !== undefined || foreign.length === 0) return [];
    return [
      findings.warning(
        `${key} names no paths, and does not let people write to all that its namespaces read`,
        `${listSome(foreign, 5)}: read in other namespaces, too, or not as Flux applies it from Git`,
        [
          'If they are to change these for everybody, name all of them: ',
          { code: pathsToPaste([...own, ...foreign]) },
        ],
      ),
    ];
  });
}

const writePermissions: readonly string[] = ['rotate', 'set', 'policy'];

const maxPasted = 30;

function pathsToPaste(paths: readonly VaultPath[]): string {
  const more = paths.length > maxPasted ? ', …' : '';
  return `paths: [${paths.slice(0, maxPasted).join(', ')}${more}]`;
}

/**
 * Checks the connections to Vault and Slack. Threat: values and tokens are sent unencrypted over a network that
 * others can listen to, or to an unintended host.
 */
export function checkTransport({ vault, slack }: Configuration): readonly Finding[] {
  const named: readonly (readonly [key: string, address: string])[] = [
    ['vault.address', vault.address],
    ...vault.replicas.map(({ address }, index) => [`vault.replicas[${index}]`, address] as const),
  ];
  const unencrypted = named
    .filter(([, address]) => isUnencrypted(address))
    .map(([key, address]) => `${key}: ${address}`);
  return [
    ...(unencrypted.length === 0
      ? []
      : [
          findings.warning(
            'Vault is spoken to in clear, outside of the cluster: new values can be listened to',
            unencrypted.join(', '),
            'Use https:// and vault.caFile.',
          ),
        ]),
    ...('tokenFile' in vault.auth
      ? [
          findings.warning(
            'the bot logs in to Vault with a token out of a file, which is meant for development',
            'vault.auth.tokenFile',
            'Use vault.auth.kubernetes, with the role that manifests/vault/setup.sh makes.',
          ),
        ]
      : []),
    ...checkSlackAddress(slack?.apiUrl),
  ];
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
      'Slack’s tokens are sent to another host than Slack',
      `slack.apiUrl: ${apiUrl}`,
      'Leave slack.apiUrl out: it is for tests.',
    ),
  ];
}

function checkReplicas({ vault }: Configuration): readonly Finding[] {
  if (vault.replicas.length > 0) return [];
  return [
    findings.warning(
      'Vault’s replicas are not named: a sealed one is not seen',
      'vault.replicas is empty, and a service hides the sealed ones',
      [
        'Name each by its own address in vault.replicas. For a single Vault: ',
        { code: `replicas: [{ name: vault, address: ${vault.address} }]` },
      ],
    ),
  ];
}

/** With the second-person rule, a single admin would wait forever for an approval. */
function checkApprovers({ git }: Configuration): readonly Finding[] {
  if (git === undefined || git.approval === 'anybody') return [];
  const known = Object.keys(git.people).length;
  if (known >= 2) return [];
  return [
    findings.error(
      'nobody could approve what is proposed',
      `git.approval is second-person, and git.people names ${known === 0 ? 'nobody' : 'one person'}`,
      'If you are alone, set git.approval: anybody, and your merge is the approval. Otherwise name a second person in git.people, with an account of their own on the Git host.',
    ),
  ];
}

/** Converts the errors of an invalid file to findings. Each error names its key. */
export function configurationErrorFindings(faults: readonly string[]): readonly Finding[] {
  const fix = 'Fix the key that is named; docs/configuration.md describes each.';
  return faults.map((fault) => findings.error(fault, 'the configuration file', fix));
}
