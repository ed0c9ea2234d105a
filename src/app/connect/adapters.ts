/** Creates the adapters for Git, Kubernetes and Vault from the configuration. */

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connectGit, type GitAdapter, type GitAuth } from '../../adapters/clients/git/connect.ts';
import type { Connection } from '../../adapters/clients/kubernetes/connection.ts';
import type { ClusterAccess } from '../../adapters/clients/kubernetes/kubeconfig.ts';
import { createEncrypter } from '../../adapters/clients/sops/write-secret.ts';
import { connectVault, type VaultAdapter, type VaultOptions } from '../../adapters/clients/vault/connect.ts';
import {
  type ClusterOptions,
  connectKubernetes,
  type KubernetesAdapter,
} from '../../adapters/cluster/connect.ts';
import type { VaultIdentity } from '../../adapters/external-secrets/stores/stores.ts';
import type { ValueFiles } from '../../changes/entry/terminal.ts';
import type { OwnLoginRestore } from '../../changes/operations/restore/write.ts';
import type { Clock } from '../../core/clock.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { OwnTopology } from '../../core/ports/topology.ts';
import { restoreCronJob } from '../../core/ports/worker-job.ts';
import { isAppType } from '../../core/presets/changes.ts';
import type { ServiceSource } from '../../features/feature.ts';
import type { LoadedConfiguration } from '../../setup/config/load.ts';
import type { ClusterEntry } from '../../setup/config/schema/clusters.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import type { VaultSection } from '../../setup/config/schema/vault.ts';
import { proxyFor } from './proxy.ts';

export interface StartOptions {
  readonly loaded: LoadedConfiguration;
  readonly clock: Clock;
  readonly log: Log;
  readonly version: string;
  /** Only the CLI has it. */
  readonly ownLogin?: OwnLoginRestore;
  /** Only in the CLI. */
  readonly readValueFile?: ValueFiles['read'];
  /** Only with `--own-login`, and without a configuration file. */
  readonly promptForValues?: ValueFiles['prompt'];
  /** Whether the CLI is stopping because of Ctrl-C. */
  readonly wasCtrlC?: () => boolean;
  /** Only in the CLI without a configuration file. */
  readonly own?: OwnAccess | undefined;
}

/** A person's own credentials, which take the place of the bot's. */
export interface OwnAccess {
  readonly connection: Connection;
  readonly openVault: (section: VaultSection) => VaultAdapter;
  readonly topology: OwnTopology;
  /** Asked before each write. Without `--own-login` it is absent, and the credentials are only used to read. */
  readonly mayWrite?: (() => boolean) | undefined;
}

/**
 * Creates the Git adapter, without contacting the Git host yet. Returns undefined if no Git host is configured.
 * Throws config-invalid.
 */
export function openGit({ loaded, clock, version }: StartOptions): GitAdapter | undefined {
  const { git } = loaded.configuration;
  if (git === undefined) return undefined;
  const { host, address, repository, base, label, caFile } = git;
  return connectGit({
    host,
    address,
    repository,
    base,
    label,
    auth: readGitAuth(git.auth, loaded),
    people: new Map(Object.entries(git.people)),
    approval: git.approval,
    proxy: proxyFor(loaded, 'git'),
    clock,
    version,
    ...(caFile === undefined ? {} : { ca: readCa(caFile, 'git.caFile') }),
  });
}

function readGitAuth(
  auth: NonNullable<Configuration['git']>['auth'],
  { secret }: LoadedConfiguration,
): GitAuth {
  if ('token' in auth) return { kind: 'token', read: secret(auth.token) };
  const { id, installation, privateKey } = auth.app;
  return { kind: 'app', appId: id, installationId: installation, privateKey: secret(privateKey) };
}

export function readCa(file: string, key: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    throw new ChatelaineError({
      code: 'config-invalid',
      activity: `reading ${file}`,
      problem: `the file configured in ${key} can’t be read`,
      state: 'No request was sent to that server.',
      next: `Put the CA certificate in that file, or remove ${key}.`,
    });
  }
}

/** Opens the bot's own cluster for the main mount, and starts filling the caches. Throws config-invalid. */
export function openKubernetes(options: StartOptions): Promise<KubernetesAdapter> {
  const { vault } = options.loaded.configuration;
  return connectKubernetes({ ...clusterOptions(options), vault: identityOf(vault, vault.mount) });
}

/** The options for a remote cluster, or for the bot's own if `remote` is undefined. */
export function clusterOptions(
  { loaded, clock, log, version, own }: StartOptions,
  remote?: ClusterEntry,
): ClusterOptions {
  const { configuration } = loaded;
  const { git } = configuration;
  return {
    access: clusterAccess(remote ?? configuration.kubernetes, loaded),
    personal: own?.connection,
    mayWrite: own?.mayWrite,
    remote,
    namespace: configuration.kubernetes.namespace,
    version,
    repository: git && {
      name: git.repository,
      branch: git.base,
      url: `${git.address}/${git.repository}`,
      artifacts: git.artifacts,
    },
    ...(remote === undefined && cronJobsOf(configuration)),
    clock,
    log,
  };
}

/** The CronJobs that the bot may copy, which only exist in its own cluster. */
function cronJobsOf({
  recovery,
  worker,
}: Configuration): Pick<ClusterOptions, 'snapshots' | 'worker' | 'issuers' | 'hasLoginChecks'> {
  return {
    snapshots: recovery && { namespace: recovery.snapshots.namespace, name: recovery.snapshots.cronJob },
    worker: worker && { namespace: worker.namespace, name: restoreCronJob },
    issuers: worker?.issuers?.map(({ name }) => name),
    hasLoginChecks: (worker?.checks ?? []).length > 0 || worker?.issuers?.some(({ type }) => isAppType(type)),
  };
}

export function identityOf({ address, knownAs, namespace }: VaultSection, mount: string): VaultIdentity {
  return { addresses: [address, ...knownAs], mount, namespace };
}

function clusterAccess(
  kubernetes: Configuration['kubernetes'] | ClusterEntry,
  { env }: LoadedConfiguration,
): ClusterAccess {
  const { kubeconfig, context, server, tokenFile, caFile } = kubernetes;
  if (kubeconfig !== undefined) return { how: 'kubeconfig', file: kubeconfig, context, env };
  return server === undefined ? { how: 'in-cluster' } : { how: 'server', server, tokenFile, caFile };
}

/** Opens an entry of `vaults`, or the main Vault if `other` is undefined. Makes no call yet. Throws config-invalid. */
export function openVault(
  { loaded, clock, log, own }: StartOptions,
  other?: VaultSection,
  hooks: Pick<VaultOptions, 'beforeRequest' | 'lock' | 'clusterTime' | 'pathsInUse'> = {},
): VaultAdapter {
  if (own !== undefined) return own.openVault(loaded.configuration.vault);
  const { address, namespace, mount, caFile, auth, replicas } = other ?? loaded.configuration.vault;
  return connectVault({
    name: other?.name,
    ...hooks,
    proxy: proxyFor(loaded, 'vault'),
    address,
    mount,
    auth:
      'kubernetes' in auth
        ? { kind: 'kubernetes', ...auth.kubernetes }
        : { kind: 'token-file', file: auth.tokenFile },
    replicas,
    clock,
    log,
    namespace,
    caFile,
  });
}

export function serviceSourceOf(
  { loaded, clock, version }: StartOptions,
  parts: Pick<ServiceSource, 'records' | 'clusterOf'>,
): ServiceSource {
  const encrypter = createEncrypter({ random: randomBytes, clock });
  return { ...parts, configuration: loaded.configuration, version, encrypter };
}
