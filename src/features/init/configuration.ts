/** Builds the bot's configuration from what `init` has discovered and asked. */

import { join } from 'node:path/posix';
import { RepositoryName } from '../../core/names/git.ts';
import { PathTemplate } from '../../core/names/path-templates.ts';
import { isGithubCloud, webHostname } from '../../core/names/repository-url.ts';
import type { GitHostKind } from '../../core/ports/git-host.ts';
import type { ClusterSurvey, VaultPod, VaultStore } from '../../core/ports/survey.ts';
import { trimEndSlashes, trimSlashes } from '../../core/text.ts';
import { isRecord, type PlainMap } from '../../repository/yaml.ts';
import { Configuration } from '../../setup/config/schema/schema.ts';
import { findOtherMounts, sharesVault } from '../../setup/store-mounts.ts';
import { initError } from './errors.ts';
import { inferKeyFormat } from './stores/conventions.ts';

/** A repository on a Git host, as inferred from a remote URL. */
export interface GitRemote {
  readonly host: GitHostKind;
  readonly address: string;
  readonly repository: RepositoryName;
}

export type GitBase = GitRemote & { readonly base: string };

export interface GitApp {
  readonly id: string;
  readonly installation: string;
}

/**
 * Parses a remote URL. Returns undefined if its path isn't `owner/name`, or if the bot can't open pull requests on
 * that host.
 */
export function parseGitRemote(remote: string): GitRemote | undefined {
  const short = /^(?:[^@/\s]+@)?([^:/\s]+):(?!\/\/)(\S+)$/.exec(remote);
  const url = short === null ? remote : `ssh://${short[1]}/${short[2]}`;
  if (!URL.canParse(url)) return undefined;
  const { protocol, hostname, host, pathname } = new URL(url);
  const repository = RepositoryName.safeParse(trimSlashes(pathname).replace(/\.git$/, ''));
  if (!repository.success || /(?:^|\.)(?:gitlab\.com|bitbucket\.org)$/.test(hostname)) return undefined;
  // Drop the port of an SSH URL, because the web server uses a different one.
  const address =
    protocol === 'http:'
      ? `http://${host}`
      : `https://${webHostname(protocol === 'https:' ? host : hostname)}`;
  return {
    host: isGithubCloud(hostname) ? 'github' : 'gitea',
    address,
    repository: repository.data,
  };
}

/** The facts discovered in the cluster, together with the user's answers. */
export interface Facts {
  readonly survey: ClusterSurvey;
  readonly store?: VaultStore | undefined;
  /** Whether the answers file names the store. */
  readonly isStoreChosen?: boolean;
  /** The Vault URL, from the secret store or else from the user. */
  readonly vaultAddress: string;
  readonly caFile?: string | undefined;
  readonly replicas: readonly VaultPod[];
  /** The directory pattern for an app's manifests, if it could be inferred. */
  readonly appDirectory?: string | undefined;
  /** The usual name of a file with an ExternalSecret. It may contain `{app}`. */
  readonly secretFile: string;
  /** The template for new Vault paths, unless the bot should learn them. */
  readonly secretPath?: string | undefined;
  /** The usual refresh interval of ExternalSecrets, unless that is the default. */
  readonly refreshInterval?: string | undefined;
  /** The configuration that the repository already has. Absent for a new installation. */
  readonly existing?: PlainMap | undefined;
  /** By Slack user ID. Without Slack, these are the approvers of pull requests, by their Git usernames. */
  readonly administrators: readonly { readonly id: string; readonly logins: readonly string[] }[];
  readonly alerts?: string | undefined;
  /** The URL of each of Alertmanager's replicas. */
  readonly alertmanager?: readonly string[];
  readonly hasNoSlack?: true;
  /** The worker's `checks` and `issuers`, if this run enables it or adds to them. */
  readonly workerLists?: PlainMap | undefined;
  readonly git?: (GitBase & { readonly app?: GitApp | undefined }) | undefined;
}

export const adminGroup = 'platform-admins';

/** Returns only the settings that differ from the chart's defaults. */
export function buildConfiguration(facts: Facts): PlainMap {
  const { administrators, survey, replicas } = facts;
  const admins = adminNames(facts);
  const isShamir = replicas.some(
    ({ unsealKey, state }) => unsealKey === undefined && state !== 'unreachable',
  );
  const sections = withoutEmpty({
    vault: vaultSection(facts),
    groups: admins.includes(adminGroup) ? { [adminGroup]: administrators.map(({ id }) => id) } : undefined,
    grants: grantsSection(facts),
    git: gitSection(facts),
    gitops: gitopsSection(facts),
    alerts: alertsSection(facts),
    recovery:
      survey.snapshots === undefined
        ? undefined
        : {
            snapshots: { namespace: survey.snapshots.namespace, cronJob: survey.snapshots.name },
            ...(isShamir && withoutEmpty({ shareHolders: admins })),
          },
    ...(facts.existing === undefined && (facts.hasNoSlack ? { slack: null } : { welcome: true })),
  });
  return facts.workerLists === undefined ? sections : { worker: facts.workerLists, ...sections };
}

/** Refers to the admins by their group, unless an existing configuration organises them in another way. */
function adminNames({ administrators, existing, hasNoSlack }: Facts): readonly string[] {
  if (hasNoSlack) return [];
  const { groups = { [adminGroup]: [] }, grants } = existing ?? {};
  const hasGroup =
    Object.hasOwn(groups ?? {}, adminGroup) && (grants === undefined || existing?.['groups'] !== undefined);
  return hasGroup && administrators.length > 0 ? [adminGroup] : administrators.map(({ id }) => id);
}

function grantsSection(facts: Facts) {
  // A grant without `paths` covers every path, but one without `clusters` covers only the main mount.
  const scope = () => ({ namespaces: ['*'], ...(otherMountsOf(facts).length > 0 && { clusters: ['*'] }) });
  // The CLI's grant gives nothing away: anyone who can run it in a bot pod can also read the bot's own keys there.
  const admins = adminNames(facts);
  if (admins.length === 0 && !facts.hasNoSlack) return [];
  return [admins, ['terminal']]
    .filter(({ length }) => length > 0)
    .map((to) => ({ to, may: ['admin'], ...scope() }));
}

function alertsSection(facts: Facts) {
  const { alerts: channel, alertmanager: urls = [] } = facts;
  return withoutEmpty({
    channel,
    mention: channel && adminNames(facts),
    alertmanager: urls.length === 0 ? undefined : { url: urls.length === 1 ? urls[0] : urls },
  });
}

function otherMountsOf({ store, survey }: Facts): readonly string[] {
  return store === undefined ? [] : findOtherMounts(store, survey.stores);
}

/** Adds the section that the chart adds for `worker.enabled`. */
export function withWorker(configuration: PlainMap, isEnabled: boolean): PlainMap {
  return isEnabled ? { worker: {}, ...configuration } : configuration;
}

function withoutEmpty(sections: PlainMap): PlainMap {
  return Object.fromEntries(
    Object.entries(sections).filter(
      ([, value]) =>
        value !== undefined &&
        !(typeof value === 'object' && value !== null && Object.keys(value).length === 0),
    ),
  );
}

/** The defaults in the shipped manifests. Settings that match them are omitted from the configuration. */
const defaultStore = {
  kind: 'ClusterSecretStore',
  name: 'vault',
  mount: 'kv',
  vaultNamespace: '',
  login: { mountPath: 'kubernetes' },
  reads: [],
} as const;

function storeOf({ store }: Facts) {
  if (store === undefined) return defaultStore;
  return { ...store, mount: store.mount ?? defaultStore.mount, login: store.login ?? defaultStore.login };
}

function vaultSection(facts: Facts) {
  const { survey, vaultAddress, replicas } = facts;
  const store = storeOf(facts);
  const login = trimSlashes(store.login.mountPath);
  const knownAs = survey.stores
    .map(({ server }) => trimEndSlashes(server))
    .filter(
      (server) =>
        server !== vaultAddress && normaliseServiceUrl(server) === normaliseServiceUrl(vaultAddress),
    );
  return withoutEmpty({
    address: vaultAddress,
    caFile: facts.caFile,
    knownAs: [...new Set(knownAs)],
    namespace: unlessDefault(store.vaultNamespace, ''),
    mount: unlessDefault(trimSlashes(store.mount), defaultStore.mount),
    otherMounts: otherMountsOf(facts),
    auth: login === defaultStore.login.mountPath ? undefined : { kubernetes: { mount: login } },
    replicas:
      replicas.length === 0
        ? [{ name: 'vault', address: vaultAddress }]
        : replicas.map(({ name, address }) => ({ name, address })),
  });
}

function unlessDefault(value: string | undefined, usual: string): string | undefined {
  return value === usual ? undefined : value;
}

/** Normalises a Service URL: `x.ns`, `x.ns.svc` and `x.ns.svc.cluster.local` are equivalent. */
function normaliseServiceUrl(address: string): string {
  const { protocol, hostname, port } = new URL(address);
  return `${protocol}//${hostname.replace(/^([^.]+\.[^.]+)(?:\.svc(?:\.cluster\.local)?)?$/, '$1')}:${port}`;
}

function gitSection({ git, administrators, hasNoSlack }: Facts) {
  if (git === undefined) return undefined;
  const { host, address, repository, base, app } = git;
  const people = administrators
    .filter(({ logins }) => logins.length > 0)
    .map(({ id, logins }) => [id, logins]);
  return withoutEmpty({
    host,
    address,
    repository,
    base,
    auth:
      app === undefined
        ? { token: { file: '/var/run/secrets/git/token' } }
        : { app: { ...app, privateKey: { file: '/var/run/secrets/git/app.pem' } } },
    people: Object.fromEntries(people),
    // A sole admin has no one else to approve their changes, so merging counts as approval.
    approval:
      administrators.length === 1 || (hasNoSlack && administrators.length === 0) ? 'anybody' : undefined,
  });
}

function gitopsSection(facts: Facts) {
  const { appDirectory, secretFile, survey } = facts;
  const paths = appDirectory === undefined ? undefined : newFilePaths(appDirectory, secretFile);
  const issuer = productionIssuer(survey.issuers);
  return withoutEmpty({
    paths: paths?.application === defaultFiles.application ? undefined : paths,
    secretPath: facts.secretPath,
    store: storeSetting(facts),
    key: unlessDefault(facts.store && inferKeyFormat(facts.store), 'mount/data/path'),
    refreshInterval: facts.refreshInterval,
    issuer: issuer && { name: issuer },
  });
}

/** If several ClusterSecretStores read the mount, the bot chooses one for each secret, unless the user named one. */
function storeSetting(facts: Facts): { readonly kind: string; readonly name: string } | undefined {
  const { store: main, survey, isStoreChosen } = facts;
  const { kind, name } = storeOf(facts);
  const alike = survey.stores.filter(
    (each) =>
      each.kind === 'ClusterSecretStore' &&
      main?.kind === each.kind &&
      each.mount === main.mount &&
      sharesVault(each, main),
  );
  if (alike.length > 1) return isStoreChosen === true ? { kind, name } : undefined;
  return name === defaultStore.name && kind === defaultStore.kind ? undefined : { kind, name };
}

const defaultFiles = { application: 'kubernetes/apps/{namespace}/{app}/app/externalsecret.yaml' };

/** Returns the path templates for new ExternalSecrets, encrypted Secrets and Certificates. */
function newFilePaths(folder: string, secretFile: string) {
  const pathFor = (name: string): string =>
    join(folder, join(folder, name).includes('{app}') ? name : `{app}-${name}`);
  const externalSecret = pathFor(secretFile);
  // A directory name can have characters that a path template doesn't allow.
  if (!PathTemplate.safeParse(externalSecret).success) return undefined;
  return {
    bootstrap: pathFor('secret.sops.yaml'),
    infrastructure: externalSecret,
    application: externalSecret,
    certificate: pathFor('certificate.yaml'),
  };
}

/** Picks the production issuer. Clusters often have a second issuer for testing, such as Let's Encrypt staging. */
function productionIssuer(issuers: readonly string[]): string | undefined {
  const candidates = issuers.filter((name) => !/staging|test|selfsigned|self-signed/.test(name));
  return candidates.length === 1 ? candidates[0] : candidates.find((name) => /prod/.test(name));
}

/** The chart's defaults under `config`. The configuration is incomplete without them. */
export const chartDefaults = {
  slack: {
    botToken: { file: '/var/run/secrets/slack/bot-token' },
    appToken: { file: '/var/run/secrets/slack/app-token' },
  },
  vault: { address: 'http://vault.security.svc:8200', auth: { kubernetes: { role: 'chatelaine' } } },
  groups: {},
  grants: [],
  signing: { terminalKeys: { file: '/var/run/secrets/signing/terminal' } },
  web: { port: 8080 },
};

/** Merges as Helm does: maps recursively, and everything else by replacement. A null removes the key. */
function mergeValues(defaults: unknown, values: unknown): unknown {
  if (!isRecord(values)) return values;
  const base = isRecord(defaults) ? defaults : {};
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  const merged = {
    ...base,
    ...Object.fromEntries(given.map(([key, value]) => [key, mergeValues(base[key], value)])),
  };
  return Object.fromEntries(Object.entries(merged).filter(([, value]) => value !== null));
}

export function parseConfiguration(configuration: PlainMap) {
  return Configuration.safeParse(mergeValues(chartDefaults, configuration));
}

/**
 * Merges in the chart's defaults, giving the configuration that the bot will run with. Throws config-invalid if it is
 * invalid, so that the user finds out now and not when the pod starts.
 */
export function completeConfiguration(configuration: PlainMap): Configuration {
  const checked = parseConfiguration(configuration);
  if (checked.success) return checked.data;
  const keys = checked.error.issues.map(({ path, message }) => `${path.join('.')} ${message}`);
  throw initError(
    'building the bot’s configuration',
    keys.join('; '),
    'Fix these keys in the chart’s values or in your answers. See docs/configuration.md for all keys.',
  );
}
