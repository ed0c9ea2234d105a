import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { GitAdapter, GitAuth } from './clients/git/connect.ts';
import { connectGit } from './clients/git/connect.ts';
import type { ClusterAccess } from './clients/kubernetes/kubeconfig.ts';
import { createEncrypter } from './clients/sops/write-secret.ts';
import type { VaultAdapter } from './clients/vault/connect.ts';
import { connectVault } from './clients/vault/connect.ts';
import type { LoadedConfiguration } from './config/load.ts';
import type { Configuration, SecretSource } from './config/schema.ts';
import type { Clock } from './core/call.ts';
import { ChatelaineError } from './core/errors.ts';
import type { Log } from './core/log.ts';
import { fillSecretPath } from './core/names.ts';
import type { Signer, SigningKeys } from './engine/record-signature.ts';
import { signers } from './engine/record-signature.ts';
import { RecordStore } from './engine/records.ts';
import type { KubernetesAdapter } from './integrations/connect.ts';
import { connectKubernetes } from './integrations/connect.ts';
import type { Leases } from './ports/leases.ts';
import { deletedPathRecords } from './proposals/deleted-paths.ts';
import { createManifests } from './proposals/manifests/plan.ts';
import { proposalRecords } from './proposals/proposal.ts';
import type { ProposalServices } from './proposals/services.ts';

export interface StartOptions {
  readonly loaded: LoadedConfiguration;
  readonly clock: Clock;
  readonly log: Log;
  readonly version: string;
}

/** Undefined if no Git host is configured. Makes no call yet. Throws config-invalid. */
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
    clock,
    version,
    ...(caFile === undefined ? {} : { ca: readCa(caFile) }),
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

function readCa(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    throw new ChatelaineError({
      code: 'config-invalid',
      doing: `reading ${file}`,
      wrong: 'the file that git.caFile names can’t be read',
      state: 'The Git host was not asked.',
      next: 'Put the authority’s certificate there, or leave git.caFile out.',
    });
  }
}

/** Starts filling the caches. Throws config-invalid. */
export function openKubernetes({ loaded, clock, log, version }: StartOptions): Promise<KubernetesAdapter> {
  const { configuration } = loaded;
  const { namespace } = configuration.vault;
  const { git } = configuration;
  const snapshots = configuration.recovery?.snapshots;
  return connectKubernetes({
    access: clusterAccess(configuration),
    namespace: configuration.kubernetes.namespace,
    version,
    vault: {
      addresses: [configuration.vault.address, ...configuration.vault.knownAs],
      mount: configuration.vault.mount,
      namespace,
    },
    repository: git && {
      name: git.repository,
      branch: git.base,
      url: `${git.address}/${git.repository}`,
      artifacts: git.artifacts,
    },
    ...(snapshots === undefined
      ? {}
      : { snapshots: { namespace: snapshots.namespace, name: snapshots.cronJob } }),
    clock,
    log,
  });
}

function clusterAccess({ kubernetes }: Configuration): ClusterAccess {
  const { kubeconfig, context, server, tokenFile, caFile } = kubernetes;
  if (kubeconfig !== undefined) {
    return { how: 'kubeconfig', file: kubeconfig, context };
  }
  if (server === undefined) return { how: 'in-cluster' };
  return {
    how: 'server',
    server,
    tokenFile,
    caFile,
  };
}

/** For the schema of one kind. */
const schemaTimeoutMs = 15_000;

/** Undefined if no Git host is configured: then nothing can be proposed. */
export function createGitOps(
  { loaded, clock, version }: StartOptions,
  {
    git,
    kubernetes,
    records,
  }: {
    readonly git: GitAdapter | undefined;
    readonly kubernetes: KubernetesAdapter;
    readonly records: RecordStore;
  },
): ProposalServices | undefined {
  const { configuration } = loaded;
  if (git === undefined || configuration.git === undefined) return undefined;
  const { people, approval, labels, expiryDays, graceDays } = configuration.git;
  const { mount } = configuration.vault;
  return {
    manifests: createManifests({ ...configuration.gitops, mount }, (kind) =>
      kubernetes.schemaOf(kind, { signal: AbortSignal.timeout(schemaTimeoutMs), requestId: 'schema' }),
    ),
    encrypter: createEncrypter({ random: randomBytes, clock }),
    proposals: proposalRecords(records),
    deletedPaths: deletedPathRecords(records),
    people: new Map(Object.entries(people)),
    groups: configuration.groups,
    approval,
    labels,
    expiryDays,
    graceDays,
    pathFor: (target) => fillSecretPath(configuration.gitops.secretPath, target),
    generatedBy: `Chatelaine ${version}`,
  };
}

/** Makes no call yet. Throws config-invalid. */
export function openVault({ loaded, clock, log }: StartOptions): VaultAdapter {
  const { address, namespace, mount, caFile, auth, replicas } = loaded.configuration.vault;
  return connectVault({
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

/** So that it can't be guessed: `openssl rand -hex 32` gives 64 characters. */
const minKeyLength = 32;

/** What records in Leases are signed with. Throws config-invalid if a key is missing or short. */
export function readSigningKeys({ configuration, secret }: LoadedConfiguration, reader: Signer): SigningKeys {
  const { signing } = configuration;
  const read = (signer: Signer): readonly string[] => {
    const name = keyNames[signer];
    const source: SecretSource | undefined = signing[name];
    const isMoreTrusted = signers.indexOf(signer) < signers.indexOf(reader);
    if (isMoreTrusted || (source === undefined && signer !== reader)) return [];
    const lines = source === undefined ? [] : readLines(secret(source));
    if (lines.length > 0 && lines.every(({ length }) => length >= minKeyLength)) return lines;
    throw new ChatelaineError({
      code: 'config-invalid',
      doing: `reading signing.${name}`,
      wrong: source === undefined ? 'the configuration names none' : 'there is none, or one is too short',
      state: 'Chatelaine did not start.',
      next: 'Each line is one key, as `openssl rand -hex 32` makes it; docs/guide.md says where they go.',
    });
  };
  const keys = { bot: read('bot'), terminal: read('terminal'), agent: read('agent') };
  assertNotShared(keys, 'terminal', 'bot');
  assertNotShared(keys, 'agent', 'bot');
  assertNotShared(keys, 'agent', 'terminal');
  return keys;
}

/**
 * The error with which a terminal refuses writes if it has no signing key: none is configured, or its file or variable is
 * missing or empty. Undefined if it has one, even an invalid one, and for the bot and agents, which don't start without a key.
 */
export function findMissingTerminalKey(
  { configuration, secret }: LoadedConfiguration,
  signer: Signer,
): ChatelaineError | undefined {
  if (signer !== 'terminal') return undefined;
  const source = configuration.signing.terminalKeys;
  if (source !== undefined && readLines(secret(source)).length > 0) return undefined;
  return new ChatelaineError({
    code: 'config-invalid',
    doing: 'reading signing.terminalKeys',
    wrong: 'this terminal has no signing key',
    state: 'Only read-only commands work without one. Nothing was changed.',
    next: 'Set `signing.terminalKeys` to a key that the bot also has. Generate one with `openssl rand -hex 32`.',
  });
}

/**
 * The record store of a process without keys. Every access throws `refusal`: a store that rejected each signature instead
 * would return empty lists, which look like "there are none".
 */
export function keylessRecordStore(
  refusal: ChatelaineError,
  options: Pick<StartOptions, 'clock' | 'log'>,
): RecordStore {
  const refuse = (): Promise<never> => Promise.reject(refusal);
  const leases: Leases = { create: refuse, replace: refuse, get: refuse, list: refuse, remove: refuse };
  return new RecordStore({ ...options, leases, keys: { bot: [], terminal: [], agent: [] } });
}

/** In the section `signing` of the configuration. */
const keyNames = { bot: 'keys', terminal: 'terminalKeys', agent: 'agentKeys' } as const;

function assertNotShared(keys: SigningKeys, one: Signer, moreTrusted: Signer): void {
  if (!keys[one].some((key) => keys[moreTrusted].includes(key))) return;
  const name = moreTrusted === 'bot' ? 'anybody’s name' : 'the name of the terminal';
  throw new ChatelaineError({
    code: 'config-invalid',
    doing: `reading signing.${keyNames[one]}`,
    wrong: `a key there is one of signing.${keyNames[moreTrusted]}, too: whoever has it could have the bot do anything, in ${name}`,
    state: 'Chatelaine did not start.',
    next: 'Make another key with `openssl rand -hex 32`.',
  });
}

/** Empty if it can't be read. */
function readLines(read: () => string): readonly string[] {
  try {
    return read().split(/\s+/).filter(Boolean);
  } catch {
    return [];
  }
}
