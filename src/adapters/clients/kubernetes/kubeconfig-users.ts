/** Applies the settings of a kubeconfig's users that kubectl knows and client-node doesn't. */

import { existsSync, readFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import type { Cluster, User } from '@kubernetes/client-node';
import { z } from 'zod';
import { hasTokenFile, tokenFileUser } from './token-file.ts';

const Settings = z.object({
  tokenFile: z.string().nullish(),
  'as-uid': z.string().nullish(),
  'as-groups': z.array(z.string()).nullish(),
  'as-user-extra': z.record(z.string(), z.array(z.string())).nullish(),
});

const Users = z.object({ users: z.array(z.object({ name: z.unknown(), user: z.unknown().optional() })) });

const Plugin = z.looseObject({
  command: z.string(),
  apiVersion: z.string().nullish(),
  env: z.array(z.unknown()).nullish(),
  interactiveMode: z.string().nullish(),
  provideClusterInfo: z.boolean().nullish(),
});

export interface KubeconfigUser extends User {
  /** The headers that go with `Impersonate-User`. Each value is sent as a header of its own. */
  readonly impersonation?: Readonly<Record<string, string[]>>;
}

/** Adds what client-node left out when it read `kubeconfig`. Relative paths start at `directory`. */
export function completeUser(user: User, kubeconfig: unknown, directory: string): KubeconfigUser {
  const entry = Users.safeParse(kubeconfig).data?.users.find(({ name }) => name === user.name);
  const settings = Settings.safeParse(entry?.user).data ?? {};
  const plugin = Plugin.safeParse(user.exec).data;
  return {
    ...user,
    ...(plugin && { exec: { ...plugin, command: findPlugin(plugin.command, directory) } }),
    ...(user.impersonateUser && { impersonation: impersonationHeaders(settings) }),
    // As in kubectl, `tokenFile` takes precedence over `token`.
    ...(settings.tokenFile && { ...tokenFileUser(resolve(directory, settings.tokenFile)), token: undefined }),
    name: user.name,
  };
}

/** Whether requests as this user have an Authorization header. */
export function hasLogin({ token, username, exec, authProvider }: User): boolean {
  return Boolean(token || username || exec || authProvider);
}

/** kubectl starts no credential plugin for a user who has a token, a password or a client certificate. */
export function withoutUnusedPlugin(user: User): User {
  const hasCertificate = (user.certData || user.certFile) && (user.keyData || user.keyFile);
  const hasOwn = user.token || hasTokenFile(user) || user.username || hasCertificate;
  return hasOwn ? { ...user, exec: undefined } : user;
}

/** A bare name is looked up on the PATH. */
function findPlugin(command: string, directory: string): string {
  const file = resolve(directory, command);
  return basename(command) !== command && existsSync(file) ? file : command;
}

function impersonationHeaders(settings: z.infer<typeof Settings>): Record<string, string[]> {
  const extras = Object.entries(settings['as-user-extra'] ?? {});
  return {
    'impersonate-group': settings['as-groups'] ?? [],
    'impersonate-uid': settings['as-uid'] ? [settings['as-uid']] : [],
    ...Object.fromEntries(
      extras.map(([key, values]) => [`impersonate-extra-${encodeURIComponent(key)}`, values]),
    ),
  };
}

/** Gives the user's credential plugin the variable `KUBERNETES_EXEC_INFO`, which some plugins require. */
export function withExecInfo(user: User, cluster: Cluster, hasTerminal: boolean): User {
  const plugin = Plugin.safeParse(user.exec).data;
  if (!plugin?.apiVersion) return user;
  const spec = {
    interactive: hasTerminal && plugin.interactiveMode !== 'Never',
    ...(plugin.provideClusterInfo === true && { cluster: describeCluster(cluster) }),
  };
  const value = JSON.stringify({ apiVersion: plugin.apiVersion, kind: 'ExecCredential', spec });
  return {
    ...user,
    exec: { ...plugin, env: [...(plugin.env ?? []), { name: 'KUBERNETES_EXEC_INFO', value }] },
  };
}

function describeCluster({
  server,
  tlsServerName,
  skipTLSVerify,
  caData,
  caFile,
  proxyUrl,
}: Cluster): object {
  return {
    server,
    'tls-server-name': tlsServerName,
    'insecure-skip-tls-verify': skipTLSVerify,
    // A missing file is reported when the connection opens.
    'certificate-authority-data': caFile && existsSync(caFile) ? readFileSync(caFile, 'base64') : caData,
    'proxy-url': proxyUrl,
  };
}
