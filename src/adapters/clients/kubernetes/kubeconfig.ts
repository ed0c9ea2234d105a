/** Builds the client configuration for each way to reach the API server. */

import { type Cluster, KubeConfig, type User } from '@kubernetes/client-node';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { trimEndSlashes } from '../../../core/text.ts';
import { loadKubeconfigFiles } from './kubeconfig-files.ts';
import { hasLogin, withExecInfo, withoutUnusedPlugin } from './kubeconfig-users.ts';
import { applyPluginPolicy } from './plugin-policy.ts';
import { tokenFileUser } from './token-file.ts';

/** How to reach the API server. */
export type ClusterAccess =
  /** In a pod, with its ServiceAccount. */
  | { readonly how: 'in-cluster' }
  /** Like kubectl, with the current context or the named one. `file` may name several, as KUBECONFIG does: `one:other`. */
  | {
      readonly how: 'kubeconfig';
      readonly file: string;
      readonly context?: string;
      /** Returns the variables that select the `kuberc`. Others may be secrets, and a function can't be logged. */
      readonly env: () => NodeJS.ProcessEnv;
      /** Set if the file and the context come from the user's shell, and not from the configuration. */
      readonly isPersonal?: true;
    }
  /** By URL. Plain HTTP is allowed only on loopback. */
  | {
      readonly how: 'server';
      readonly server: string;
      readonly tokenFile?: string;
      readonly caFile?: string;
    };

/**
 * Throws config-invalid if something can't be read. Sends no request yet. `hasTerminal` tells a credential plugin that
 * it can ask the user for input.
 */
export function loadKubeConfig(access: ClusterAccess, hasTerminal = false): KubeConfig {
  const config = new KubeConfig();
  if (access.how === 'kubeconfig') loadKubeconfigFile(config, access, hasTerminal);
  else if (access.how === 'in-cluster') loadInCluster(config);
  else loadAddress(config, access);
  return config;
}

function loadKubeconfigFile(
  config: KubeConfig,
  { file, context, isPersonal, env }: ClusterAccess & { how: 'kubeconfig' },
  hasTerminal: boolean,
): void {
  const next = isPersonal && 'Check KUBECONFIG, --kubeconfig and --context.';
  loadKubeconfigFiles(config, file, (path, cause) =>
    invalid(`can’t read the kubeconfig ${path}: ${cause}`, next),
  );
  if (context !== undefined) config.setCurrentContext(context);
  const which =
    context === undefined ? 'its current context' : `the ${isPersonal ? 'requested' : 'configured'} context`;
  const cluster = config.getCurrentCluster();
  const user = findUser(config);
  if (!cluster?.server || user === null)
    throw invalid(`the kubeconfig doesn’t define a cluster with a server, and a user, for ${which}`, next);
  if (needsTls(cluster, user))
    throw invalid(
      `the kubeconfig’s server for ${which} must start with https://, except for a loopback address without proxy-url`,
      next,
    );
  // client-node accepts an http:// URL only with `skipTLSVerify`. It uses the first entry with a given name.
  if (isPlain(cluster)) config.clusters.unshift({ ...cluster, skipTLSVerify: true });
  config.users.unshift(withExecInfo(applyPluginPolicy(withoutUnusedPlugin(user), env), cluster, hasTerminal));
  config.contexts = config.contexts.map((each) =>
    each.name === config.currentContext ? { ...each, user: user.name } : each,
  );
}

function isPlain(cluster: Cluster | null): boolean {
  return URL.parse(cluster?.server ?? '')?.protocol === 'http:';
}

/**
 * kubectl sends no credentials to an http:// server. Here they may go to one on this machine, but never across a network.
 * Without credentials, the kubeconfig must still ask for an insecure connection or a proxy.
 */
function needsTls(cluster: Cluster, user: User): boolean {
  if (!isPlain(cluster)) return false;
  const isRemote = isPlaintextOverNetwork(cluster.server);
  if (hasLogin(user)) return isRemote || Boolean(cluster.proxyUrl);
  return isRemote && !cluster.skipTLSVerify && !cluster.proxyUrl;
}

/** `kubectl proxy` logs in for its clients, so its context needs no user. */
function findUser(config: KubeConfig): User | null {
  return config.getCurrentUser() ?? (isPlain(config.getCurrentCluster()) ? { name: 'nobody' } : null);
}

function invalid(
  problem: string,
  next = 'Fix the `kubernetes` section of the configuration.',
): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'loading the Kubernetes connection settings',
    problem,
    next,
  });
}

const serviceAccountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';

function loadInCluster(config: KubeConfig): void {
  config.loadFromCluster();
  const cluster = config.getCurrentCluster();
  if (cluster === null || !URL.canParse(cluster.server) || cluster.server.includes('undefined')) {
    throw invalid('the bot isn’t running in a pod (KUBERNETES_SERVICE_HOST is not set)');
  }
  config.loadFromClusterAndUser(cluster, tokenFileUser(`${serviceAccountFolder}/token`));
}

function loadAddress(
  config: KubeConfig,
  { server, tokenFile, caFile }: ClusterAccess & { how: 'server' },
): void {
  if (!URL.canParse(server)) throw invalid('the API server address is not a valid URL');
  const plain = new URL(server).protocol === 'http:';
  if (isPlaintextOverNetwork(server)) {
    throw invalid('the API server URL must start with https://, except for loopback addresses');
  }
  config.loadFromClusterAndUser(
    {
      name: 'server',
      server: trimEndSlashes(server),
      // client-node accepts an http:// URL only with `skipTLSVerify`. For https://, certificates are still verified.
      skipTLSVerify: plain,
      caFile,
    },
    tokenFile === undefined ? { name: 'nobody' } : tokenFileUser(tokenFile),
  );
}

/** A configuration without a server, for a cluster to which no request will be sent. */
export function emptyKubeConfig(): KubeConfig {
  return new KubeConfig();
}

/**
 * Whether a URL uses plain HTTP to a host other than loopback. Threat: the token is sent over a network in plaintext.
 */
export function isPlaintextOverNetwork(server: string): boolean {
  const { protocol, hostname } = new URL(server);
  return protocol === 'http:' && !/^(?:127(?:\.\d{1,3}){3}|\[::1\]|localhost)$/.test(hostname);
}
