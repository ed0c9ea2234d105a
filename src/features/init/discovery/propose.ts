/** Turns a login into a proposed check, and an issuer if its type has one. */

import type { IssuerType } from '../../../core/ports/issuer-types.ts';
import type { StoredKey } from '../../../core/ports/topology.ts';
import { changePresets, isAppType } from '../../../core/presets/changes.ts';
import type { LoginType } from '../../../core/presets/presets.ts';
import { type EntryProposal, type OpenField, tlsModes } from './finding.ts';
import { loginFields } from './logins/choose.ts';
import { asGuess, type FoundLogin, isDatabase, type LoginField, urlOf } from './logins/login.ts';
import { type Network, replicaName } from './network.ts';
import { reservedUsersOf } from './reserved-users.ts';

export function proposeCheck(key: StoredKey, login: FoundLogin, network: Network): EntryProposal<LoginType> {
  const { type, possibleTypes, server, idKey, isServers } = login;
  const id = (field: string): string => `${key.mount}/${key.path}/${key.key} ${field}`;
  const choice = (field: OpenField['field'], suggestion: string, choices?: readonly string[]): OpenField[] =>
    choices === undefined ? [] : [{ id: id(field), field, suggestion, choices }];
  const open = loginFields.flatMap((field): OpenField[] => {
    const { value, suggestion, candidates, storedIn } = login[field] ?? { value: '' };
    const choices = field === 'tls' ? tlsModes : undefined;
    return value === undefined ? [{ id: id(field), field, suggestion, candidates, storedIn, choices }] : [];
  });
  return {
    type,
    ...Object.fromEntries(loginFields.map((field) => [field, login[field]?.value])),
    idKey: idKey?.key,
    isServers,
    ...reservedUsersOf(login, network),
    operator: server?.app.operator,
    missing: [
      ...choice('path', key.path, key.possiblePaths),
      ...choice('type', type, possibleTypes),
      ...open,
    ],
    confirm: [
      ...(key.isProven ? [] : ['unproven-reader' as const]),
      ...(login.isServerGuessed ? ['guessed-server' as const] : []),
      ...(login.isContested ? ['shared-key' as const] : []),
    ],
  };
}

type IssuerFields = Partial<Record<'url' | 'user', LoginField>>;

export function proposeIssuer(
  key: StoredKey,
  login: FoundLogin,
  network: Network,
): EntryProposal<IssuerType> | undefined {
  const { type, isServers } = login;
  const check = proposeCheck(key, login, network);
  /** Replaces fields that mean something else to the issuer than to the check. */
  const withOwn = (issuer: IssuerType, own: IssuerFields): EntryProposal<IssuerType> => {
    const fields = proposeCheck(key, { type, ...own }, network);
    const asked = fields.missing
      .filter(({ field }) => field in own)
      .map((each) => ({ ...each, id: `${each.id} of issuer` }));
    return {
      ...check,
      ...Object.fromEntries(Object.entries(own).map(([name, { value }]) => [name, value])),
      type: issuer,
      database: undefined,
      needsAdmin: true,
      missing: [...check.missing.filter(({ field }) => !(field in own) && field !== 'database'), ...asked],
    };
  };
  if (isDatabase(type)) return withOwn(type, primaryOf(login, network));
  if (type === 'cloudflare') return withOwn(type, { user: {} });
  if (type === 's3') return keyIssuer(key, login, network, withOwn);
  if (!isAppType(type)) return undefined;
  const { admin } = changePresets[type];
  return { ...check, type, needsAdmin: admin === 'required' || (admin === 'optional' && !isServers) };
}

/** All the logins at a server get the same address, which must not be a replica's or a pooler's. */
function primaryOf({ type, server, endpoint, url }: FoundLogin, network: Network): { url?: LoginField } {
  if (url?.value === undefined) return {};
  const primary = (server && network.endpointOf(server)) ?? endpoint;
  const found = urlOf(type, primary);
  return { url: replicaName.test(primary?.host.split('.')[0] ?? '') ? asGuess(found) : found };
}

const garageAdminPort = 3903;

function keyIssuer(
  { path }: StoredKey,
  { server, endpoint, idKey, url }: FoundLogin,
  network: Network,
  withOwn: (issuer: IssuerType, own: IssuerFields) => EntryProposal<IssuerType>,
): EntryProposal<IssuerType> | undefined {
  if (idKey === undefined) return undefined;
  const user = { suggestion: path.slice(path.lastIndexOf('/') + 1) };
  if (server?.kind.isGarage) {
    const admin = urlOf('http', network.endpointOf(server, garageAdminPort));
    return {
      ...withOwn('garage', { url: admin, user }),
      s3Url: urlOf('http', network.endpointOf(server)).value ?? url?.value,
    };
  }
  if (!endpoint?.host.endsWith('.amazonaws.com')) return undefined;
  // IAM has one address, whatever the bucket's region.
  const iam = withOwn('aws-iam', { user });
  const missing = iam.missing.filter(({ field }) => field !== 'url' && field !== 'region');
  return { ...iam, url: undefined, region: undefined, missing };
}
