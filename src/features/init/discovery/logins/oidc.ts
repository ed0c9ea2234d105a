/** Recognises the secret of an OIDC client, and its provider. */

import { wholeKeyOf } from '../../../../core/ports/topology.ts';
import type { LoginType } from '../../../../core/presets/presets.ts';
import { type Address, asIdentifier, parseAddress } from '../address.ts';
import { type NamedSetting, Neighbours, suffix } from '../neighbours.ts';
import type { Endpoint } from '../network.ts';
import {
  addressesIn,
  asGuess,
  type FoundLogin,
  guessAddress,
  type KeyUse,
  type LoginField,
  urlOf,
  vaultKeyOf,
} from './login.ts';
import { reach } from './server.ts';

const secretSuffix = /(?:^|_)CLIENT_SECRET$|(?<=OIDC|OAUTH2?|OPENID)_SECRET$/;

const singleSignOn =
  /(?:^|_)(?:OIDC|OAUTH2?|OPENID|SSO|AUTHENTIK|KEYCLOAK|AUTHELIA|POCKET_?ID|DEX|ZITADEL)(?:_|$)/;

/** These providers have no login type. */
const vendor =
  /(?:^|_)(?:GOOGLE|GITHUB|GITLAB|AZURE|MICROSOFT|ENTRA|DISCORD|SLACK|SPOTIFY|TWITCH|TRAKT|STRAVA|REDDIT|IGDB|TAILSCALE|TS|GMAIL|APPLE|ACCESS)(?:_|$)/;

const clientId = suffix('CLIENT_ID');

/** In the order of how well they show the provider's own URL. */
const addresses = [
  '(?:OIDC_)?ISSUER(?:_BASE)?(?:_UR[LI])?|AUTHORITY',
  '(?:(?:AUTO_?)?DISCOVERY?|WELL_?KNOWN|CONFIG(?:URATION)?|(?:SERVER_)?METADATA|(?:OPENID_)?PROVIDER)(?:_UR[LI]|_ENDPOINT)?',
  '(?:SETTINGS_)?SERVER_(?:APPLICATION_)?URL',
  '(?:ACCESS_)?TOKEN_(?:UR[LI]|ENDPOINT)',
  '(?:AUTH|AUTHORIZE|AUTHORIZATION)_(?:UR[LI]|ENDPOINT)',
].map((names) => suffix(names, true));

export function isOidcName(words: string): boolean {
  return secretSuffix.test(words) && !vendor.test(words);
}

export function findOidcLogin(use: KeyUse): FoundLogin | undefined {
  const { setting, settings } = use;
  const stem = setting.words.replace(/(?:^|_)(?:CLIENT_)?SECRET$/, '');
  const isBesideId = stem !== setting.words && settings.some(({ words }) => words === `${stem}_CLIENT_ID`);
  const isSecret = isOidcName(setting.words) || (isBesideId && singleSignOn.test(stem) && !vendor.test(stem));
  return isSecret && wholeKeyOf(setting.value) !== undefined ? findProvider(use, stem) : undefined;
}

function findProvider(use: KeyUse, stem: string): FoundLogin | undefined {
  const { settings, app, network } = use;
  const near = new Neighbours(settings, stem, (other) => singleSignOn.test(other) && !vendor.test(other));
  const id = near.find(clientId) ?? near.findExact(suffix('ID'));
  const user = { value: asIdentifier(id?.value), source: id?.name, storedIn: vaultKeyOf(id) };
  const [found] = addresses.flatMap((each) => httpAddressIn(near.find(each)) ?? []);
  if (found === undefined) return singleSignOn.test(stem) ? guessProvider(use, user) : undefined;
  return atProvider(found, network.resolve(app, found.host, found.port), user);
}

interface ProviderAddress extends Address {
  readonly scheme: string;
  readonly host: string;
  readonly source: string;
}

function httpAddressIn(setting: NamedSetting | undefined): ProviderAddress | undefined {
  const { scheme = '', host, ...rest } = parseAddress(setting?.value);
  return setting && host && /^https?$/.test(scheme)
    ? { ...rest, scheme, host, source: setting.name }
    : undefined;
}

function atProvider(
  { scheme, path, source }: ProviderAddress,
  endpoint: Endpoint,
  user: LoginField,
): FoundLogin | undefined {
  const { server } = endpoint;
  const type = typeInPath(path) ?? server?.kind.oidc;
  if (type !== undefined)
    return {
      type,
      url: { ...urlOf(scheme, endpoint, basePathOf(path, type)), source },
      user,
      endpoint,
      server,
    };
  // Any other provider is tested at its token endpoint, which the settings may not have.
  const url = path.at(-1) === 'token' ? asGuess(urlOf(scheme, endpoint, path)) : {};
  return isVendorHost(endpoint) ? undefined : { type: 'oidc', url, user };
}

function isVendorHost({ host }: Endpoint): boolean {
  return /(?:^|\.)(?:google(?:apis)?|github|gitlab|microsoftonline|okta|auth0|cloudflareaccess|amazonaws)\.com$/.test(
    host,
  );
}

function typeInPath(path: readonly string[]): LoginType | undefined {
  if (path.join('/').includes('application/o')) return 'authentik-oidc';
  return path.slice(0, -1).includes('realms') ? 'keycloak-oidc' : undefined;
}

/** Removes what the preset adds. */
function basePathOf(path: readonly string[], type: LoginType | undefined): readonly string[] {
  if (type === 'keycloak-oidc') return path.slice(0, path.indexOf('realms') + 2);
  const end = path.findIndex((each) => /^(?:application|api|oauth|login|token|auth|authorize)$/.test(each));
  return end < 0 ? path : path.slice(0, end);
}

/** Suggests the cluster's provider, if it has only one. */
function guessProvider({ network }: KeyUse, user: FoundLogin['user']): FoundLogin | undefined {
  const { providers } = network;
  const [type, another] = new Set(providers.flatMap(({ kind }) => kind.oidc ?? []));
  if (type === undefined || another !== undefined) return undefined;
  if (type === 'keycloak-oidc') return { type, url: {}, user };
  const urls = providers.slice(0, 5).map((each) => reach(each, network).url);
  // One provider may have several workloads. Another team's counts even if its address is unknown.
  const isOnly = providers.every(({ app }) => app.namespace === providers[0]?.app.namespace);
  if (!isOnly) return { type, url: { candidates: addressesIn(urls) }, user };
  const url = guessAddress(urls);
  return { type, url, user, isServerGuessed: url.suggestion === undefined ? undefined : true };
}
