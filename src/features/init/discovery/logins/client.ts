/** Recognises a password or an API key with which an app logs in to a server. */

import { wholeKeyOf } from '../../../../core/ports/topology.ts';
import { type LoginType, loginPresets } from '../../../../core/presets/presets.ts';
import type { ServerKind } from '../../../../core/products/product.ts';
import { type Address, asName, asPort, parseAddress } from '../address.ts';
import { Neighbours, passwordSuffix, suffix } from '../neighbours.ts';
import type { Endpoint } from '../network.ts';
import {
  asGuess,
  type FoundLogin,
  isDatabase,
  isSwitchedOn,
  type KeyUse,
  type LoginField,
  nameIn,
  schemeOf,
  urlOf,
} from './login.ts';
import { reach, tlsOf } from './server.ts';

interface Protocol {
  readonly type: LoginType;
  /** Matches a variable's name, or in upper case a URL's scheme or a driver's name. */
  readonly name: RegExp;
  readonly port?: number;
}

function word(names: string): RegExp {
  return new RegExp(`(?:^|_)(?:${names})(?:_|$)`);
}

const protocols: readonly Protocol[] = [
  { type: 'postgresql', name: word('POSTGRES(?:QL|DB)?|PG|PG?SQL'), port: 5432 },
  { type: 'mariadb', name: word('MARIADB|MYSQL[I2]?'), port: 3306 },
  { type: 'redis', name: word('REDISS?|VALKEYS?|DRAGONFLY'), port: 6379 },
  { type: 'rabbitmq', name: word('RABBIT(?:MQ)?|AMQPS?') },
  { type: 'sonarr', name: word('SONARR') },
  { type: 'radarr', name: word('RADARR') },
];

const anyDatabase = word('DB|DATABASE|DATASOURCE|JDBC|SQL');

const otherDatabase = word(
  'MONGO(?:DB)?|INFLUX(?:DB)?|CLICKHOUSE|COUCH(?:DB)?|MSSQL|SQLITE3?|NEO4J|ORACLE|VECTOR',
);

const apiKeySuffix = /(?:^|_)(?:API_)?(?:KEY|TOKEN)$/;

const adminStem = /(?:^|_)(?:ROOT|SUPER(?:_?USER)?|ADMIN)$/;

const driverNames = 'TYPE|ENGINE|DRIVER|CONNECTION|CLIENT|VENDOR|DIALECT|ADAPTER';

const suffixes = {
  host: suffix('HOST(?:_?NAME)?|SERVER|ADDR(?:ESS)?|SEEDS', true),
  url: suffix('(?:BASE_|JDBC_)?UR[LI]|ENDPOINT|DSN', true),
  port: suffix('PORT', true),
  user: suffix('USER(?:_?NAME)?|LOGIN'),
  database: suffix('NAME|DB|DATABASE|(?:DB|DATABASE)_NAME'),
  driver: suffix(driverNames, true),
  databaseDriver: suffix(`(?:DB_)?(?:${driverNames})`, true),
  sslMode: suffix('SSL_?MODE', true),
  tls: suffix('(?:USE_)?(?:TLS|SSL)(?:_ENABLED?)?', true),
};

/** Returns the type that a variable's name alone suggests. */
export function typeInName(words: string): LoginType | undefined {
  const isKey = apiKeySuffix.test(words);
  if (!isKey && !passwordSuffix.test(words)) return undefined;
  const named = protocols.find(({ type, name }) => takesApiKey(type) === isKey && name.test(words));
  return named?.type ?? (!isKey && isDatabaseName(words) ? 'postgresql' : undefined);
}

function takesApiKey(type: LoginType): boolean {
  return loginPresets[type].user === 'none';
}

function isDatabaseName(words: string): boolean {
  return anyDatabase.test(words) && !otherDatabase.test(words);
}

function protocolNamed(text: string | undefined): LoginType | undefined {
  return protocols.find(({ name }) => name.test(text?.toUpperCase().replaceAll('.', '_') ?? ''))?.type;
}

/** What a client's settings say. */
interface Connection {
  readonly stem: string;
  readonly near: Neighbours;
  readonly address: Address;
  /** The setting that has the address. */
  readonly source: string | undefined;
  readonly isApiKey: boolean;
  /** The type that the scheme, the driver or the name gives. */
  readonly named: LoginType | undefined;
}

export function findClientLogin(use: KeyUse): FoundLogin | undefined {
  const connection = wholeKeyOf(use.setting.value) ? readVariables(use) : readUrl(use);
  if (connection === undefined) return undefined;
  const { host, port = asPort(connection.near.find(suffixes.port)?.value) } = connection.address;
  const endpoint = host === undefined ? undefined : use.network.resolve(use.app, host, port);
  const types = typesOf(connection, endpoint).filter(
    (each) => schemeOf(each) === 'http' || !isAppsAdmin(connection),
  );
  const [type] = types;
  if (type === undefined) return undefined;
  const reached = endpoint === undefined ? { url: {} } : addressFields(use, connection, type, endpoint);
  return {
    type,
    possibleTypes: types.length > 1 ? types : undefined,
    ...reached,
    ...userFields(use, connection, type),
    ...databaseFields(connection, type, reached),
    // This init container sets the user's password at every start.
    setBy: connection.stem === 'INIT_POSTGRES' ? 'an init container' : undefined,
  };
}

function namesServer(stem: string): boolean {
  return typeInName(`${stem}_PASSWORD`) !== undefined;
}

/** `WIKI_ADMIN_PASSWORD` isn't a login at the database in `WIKI_DSN`, although their names start alike. */
function isAppsAdmin({ stem, near }: Connection): boolean {
  const hasOwnServer = [suffixes.host, suffixes.url].some((each) => near.findExact(each) !== undefined);
  return adminStem.test(stem) && !namesServer(stem) && !hasOwnServer;
}

function readUrl({ setting, key }: KeyUse): Connection | undefined {
  const address = parseAddress(setting.value);
  if (address.scheme === undefined || address.password !== key) return undefined;
  const named = protocolNamed(address.scheme);
  if (named === undefined && !address.scheme.startsWith('http')) return undefined;
  const near = new Neighbours([], '', () => false);
  return { stem: '', near, address, source: setting.name, isApiKey: false, named };
}

function readVariables({ setting: { words }, settings }: KeyUse): Connection | undefined {
  const ending = [apiKeySuffix, passwordSuffix].find((each) => each.test(words));
  if (ending === undefined) return undefined;
  const stem = words.replace(ending, '');
  const isApiKey = ending === apiKeySuffix;
  const near = new Neighbours(settings, stem, (other) => !isApiKey && isRelated(stem, other));
  const source = near.findFirst([suffixes.host, suffixes.url]);
  const address = parseAddress(source?.value);
  // `WIKI_DB_TYPE` says nothing about the app's other passwords.
  const driver = asName(near.find(namesServer(stem) ? suffixes.databaseDriver : suffixes.driver)?.value);
  if (otherDatabase.test(`${stem}_${driver}_${address.scheme}`.toUpperCase())) return undefined;
  const named = [address.scheme, stem, driver].map(protocolNamed).find(Boolean);
  return { stem, near, address, source: source?.name, isApiKey, named };
}

/** Whether `other` ends with a word for the same kind of server. */
function isRelated(stem: string, other: string): boolean {
  const [own, whole, last] = [stem, other, other.slice(other.lastIndexOf('_') + 1)].map((each) =>
    typeInName(`${each}_PASSWORD`),
  );
  if (own === undefined || whole === undefined || last === undefined) return false;
  return isDatabase(own) ? isDatabase(whole) : whole === own;
}

/** Returns the possible types, the likeliest first. */
function typesOf(connection: Connection, endpoint: Endpoint | undefined): readonly LoginType[] {
  const { stem, named, isApiKey } = connection;
  const { server, port: given } = endpoint ?? {};
  if (server !== undefined && fits(server.kind, connection)) return [server.kind.type];
  if (named !== undefined) return takesApiKey(named) === isApiKey ? [named] : [];
  if (isApiKey || !isDatabaseName(stem)) return [];
  const byPort = protocols.find(({ port }) => port !== undefined && port === given);
  return byPort === undefined ? ['postgresql', 'mariadb'] : [byPort.type];
}

function fits({ type, logins }: ServerKind, { named, stem, isApiKey }: Connection): boolean {
  if (logins === undefined || type === 's3' || takesApiKey(type) !== isApiKey) return false;
  if (named !== undefined) return type === named || (type === 'valkey' && named === 'redis');
  return isDatabase(type) || !isDatabaseName(stem);
}

type Reached = Pick<FoundLogin, 'url' | 'endpoint' | 'server'>;

function addressFields(
  { network }: KeyUse,
  connection: Connection,
  type: LoginType,
  endpoint: Endpoint,
): Reached {
  const { server, service } = endpoint;
  const { source } = connection;
  // Threat: a team's Ingress claims a host name that another team's client uses. So only a Service leads to a server.
  if (server === undefined || service === undefined)
    return { endpoint, url: { ...clientUrl(connection, type, endpoint), source } };
  if (server.kind.type !== type) return { url: {} };
  const reached = reach(server, network);
  if (!isDatabase(type)) return withClientTls(reached, connection);
  // A database's client may use a pooler or a replica, where the check belongs too.
  const own = { ...endpoint, port: endpoint.port ?? reached.endpoint?.port };
  return { server, endpoint: own, url: { ...urlOf(type, own), source } };
}

/** The worker may need a CA for the server that the client trusts. */
function withClientTls(reached: Reached, { address: { scheme = '' }, near }: Connection): Reached {
  if (!/^(?:https|rediss|valkeys)$/.test(scheme) && !isSwitchedOn(near.find(suffixes.tls))) return reached;
  const suggestion = asGuess(reached.url ?? {}).suggestion?.replace(/^(http|redis):/, '$1s:');
  return { ...reached, url: { suggestion, candidates: reached.url?.candidates } };
}

function redisScheme(hasTls: boolean): string {
  return hasTls ? 'rediss' : 'redis';
}

function clientUrl(
  { address: { scheme, path }, near }: Connection,
  type: LoginType,
  endpoint: Endpoint,
): LoginField {
  if (type === 'rabbitmq') return asGuess(urlOf('http', { ...endpoint, port: 15_672 }));
  if (schemeOf(type) === 'http')
    return scheme ? urlOf(scheme, endpoint, path) : asGuess(urlOf('http', endpoint));
  const hasTls = scheme?.endsWith('ss') === true || isSwitchedOn(near.find(suffixes.tls));
  const url = urlOf(isDatabase(type) ? type : redisScheme(hasTls), endpoint);
  const isPortHidden = endpoint.port === undefined && near.find(suffixes.port) !== undefined;
  return isPortHidden ? asGuess(url) : url;
}

const superusers: Partial<Record<LoginType, string>> = { postgresql: 'postgres', mariadb: 'root' };

function userFields({ container }: KeyUse, connection: Connection, type: LoginType): Partial<FoundLogin> {
  if (takesApiKey(type)) return {};
  const { stem, near, address, source = '' } = connection;
  if (adminStem.test(stem))
    return { user: adminOf(connection, type, container.hasUnknownSettings), isAdmin: true };
  const given = near.find(suffixes.user) ?? (address.user && { name: source, value: address.user });
  return given === undefined && loginPresets[type].user === 'optional' ? {} : { user: nameIn(given) };
}

function adminOf({ stem, near }: Connection, type: LoginType, mayBeHidden: boolean): LoginField {
  const named = near.findExact(suffixes.user);
  const isDefault = named === undefined && stem === 'INIT_POSTGRES_SUPER' && !mayBeHidden;
  return isDefault ? { value: 'postgres' } : nameIn(named, superusers[type]);
}

function databaseFields(connection: Connection, type: LoginType, { server }: Reached): Partial<FoundLogin> {
  if (!isDatabase(type)) return {};
  const { near, address } = connection;
  const mode = address.sslMode ?? asName(near.find(suffixes.sslMode)?.value) ?? '';
  return {
    tls: tlsField(mode.toLowerCase(), server && tlsOf(server)),
    ...(type === 'postgresql' && { database: databaseField(connection, server !== undefined) }),
  };
}

function databaseField({ stem, near, address }: Connection, isInCluster: boolean): LoginField {
  if (adminStem.test(stem)) return { value: 'postgres' };
  const named = nameIn(near.find(suffixes.database));
  // By default, every role may connect to `postgres`. A hosted server may have other rules.
  const [inUrl = isInCluster ? 'postgres' : undefined] = address.path;
  return named.value === undefined ? { value: inUrl, suggestion: 'postgres' } : named;
}

/** Never proposes less than the client or the server uses. */
function tlsField(client: string, server: 'require' | 'disable' | undefined): LoginField {
  if (client.startsWith('verify'))
    return server === undefined ? { value: 'verify-full' } : { suggestion: 'verify-full' };
  if (client === 'require') return { value: client };
  return { value: server ?? (client === 'disable' ? client : undefined), suggestion: 'require' };
}
