/** Recognises a password that a server itself is given. */

import { literalOf, type Setting, wholeKeyOf } from '../../../../core/ports/topology.ts';
import type { ServerLogin } from '../../../../core/products/product.ts';
import { asIdentifier, parseAddress } from '../address.ts';
import { type NamedSetting, toWords } from '../neighbours.ts';
import type { Network, Server } from '../network.ts';
import {
  asGuess,
  type FoundLogin,
  guessAddress,
  isDatabase,
  isSwitchedOn,
  type KeyUse,
  type LoginField,
  nameIn,
  schemeOf,
  urlOf,
} from './login.ts';

export function findServerLogin(use: KeyUse): FoundLogin | undefined {
  const { app, container, setting, network } = use;
  if (wholeKeyOf(setting.value) === undefined) return undefined;
  // A chart may create the admin in an init container with the server's image.
  const server = network.serversOf(app).find((each) => each.container.image === container.image);
  if (server === undefined) return undefined;
  const login = server.kind.logins?.find(({ password }) => !setting.file && password.test(setting.words));
  const account = login === undefined ? aclUserOf(setting) : accountOf(use, server, login);
  if (account === undefined) return undefined;
  const { type } = server.kind;
  return {
    type,
    ...reach(server, network),
    ...account,
    ...(isDatabase(type) && { tls: { value: tlsOf(server) } }),
    isServers: true,
  };
}

/** Valkey's chart mounts one file for each user, which is named after the user unless the values say otherwise. */
function aclUserOf({ file, name }: NamedSetting): Partial<FoundLogin> | undefined {
  if (!file?.startsWith('/valkey-users-secret/')) return undefined;
  return name === 'default'
    ? {}
    : { user: { suggestion: asIdentifier([name.replace(/[-_]?password$/, '') || 'default']) } };
}

function accountOf(
  { settings, container }: KeyUse,
  { kind }: Server,
  login: ServerLogin,
): Partial<FoundLogin> {
  const find = (name: RegExp | undefined) => settings.findLast(({ words }) => name?.test(words));
  const named = find(login.user);
  const idKey = kind.type === 's3' ? wholeKeyOf(named?.value) : undefined;
  if (idKey !== undefined) return { idKey, isAdmin: true };
  const database = { value: nameIn(find(login.database)).value ?? 'postgres' };
  return {
    user: userOf(login, named, container.hasUnknownSettings),
    ...(kind.type === 'postgresql' && { database }),
    isAdmin: login.isAdmin,
  };
}

function userOf(
  { user, defaultUser }: ServerLogin,
  named: NamedSetting | undefined,
  mayBeHidden: boolean,
): LoginField | undefined {
  if (user === undefined) return defaultUser === undefined ? undefined : { value: defaultUser };
  return named === undefined && !mayBeHidden ? { value: defaultUser } : nameIn(named, defaultUser);
}

/** An init container may be the one that mounts the server's configuration. */
export function settingOf({ app, container }: Server, name: RegExp | undefined): Setting | undefined {
  const settings = [...app.containers.filter(({ isTask }) => isTask), container].flatMap(
    (each) => each.settings,
  );
  return name && settings.findLast((each) => name.test(toWords(each.name)));
}

/** Returns where the worker logs in to a server of the cluster. */
export function reach(
  server: Server,
  network: Network,
): Pick<FoundLogin, 'endpoint' | 'server'> & { url: LoginField } {
  const { type, reachedBy, basePath } = server.kind;
  if (reachedBy === 'public-url') {
    // Threat: a team's Ingress claims a host name that leads to another team's server.
    return {
      server,
      url: guessAddress(network.publicHostsOf(server).map((host) => urlOf('https', { host }))),
    };
  }
  const endpoint = network.endpointOf(server);
  const base = settingOf(server, basePath)?.value ?? [];
  const isEncrypted = reachedBy === 'private-ca' || (!isDatabase(type) && hasTls(server));
  const path = parseAddress(['host/', ...base]).path;
  const url = urlOf(`${schemeOf(type)}${isEncrypted ? 's' : ''}`, endpoint, path);
  return { server, endpoint, url: isEncrypted || literalOf(base) === undefined ? asGuess(url) : url };
}

function hasTls(server: Server): boolean {
  return (
    isSwitchedOn(settingOf(server, /^(?:POSTGRESQL_ENABLE_TLS|(?:REDIS|VALKEY)_TLS_ENABLED|SSL)$/)) ||
    settingOf(server, /^TLS_PORT$/) !== undefined ||
    /^(?:https|h2)$/.test(nameIn(settingOf(server, /^(?:GF_|GITEA_)?SERVER_PROTOCOL$/)).value ?? '')
  );
}

/** A server in the cluster has no certificate that the worker could verify without being given its CA. */
export function tlsOf(server: Server): 'require' | 'disable' {
  return server.app.operator !== undefined || server.kind.hasTls || hasTls(server) ? 'require' : 'disable';
}

/** The admins whose names the server's own settings show. */
export function adminsOf(server: Server): readonly string[] {
  return (server.kind.logins ?? [])
    .filter(({ isAdmin }) => isAdmin)
    .flatMap(({ user, defaultUser }) => nameIn(settingOf(server, user)).value ?? defaultUser ?? []);
}
