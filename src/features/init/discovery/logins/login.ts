/** What one use of a key shows about the login that it belongs to. */

import {
  type App,
  type AppContainer,
  type Setting,
  type StoredKey,
  wholeKeyOf,
} from '../../../../core/ports/topology.ts';
import type { LoginType } from '../../../../core/presets/presets.ts';
import { asName } from '../address.ts';
import type { OpenField } from '../finding.ts';
import type { NamedSetting } from '../neighbours.ts';
import type { Endpoint, Network, Server } from '../network.ts';

/** A setting of a container that has the key's value in it. */
export interface KeyUse {
  readonly key: StoredKey;
  readonly setting: NamedSetting;
  readonly app: App;
  readonly container: AppContainer;
  /** All the settings of that container. */
  readonly settings: readonly NamedSetting[];
  readonly network: Network;
}

/** A field without a value has to be asked for. */
export interface LoginField extends Pick<OpenField, 'suggestion' | 'choices' | 'candidates' | 'storedIn'> {
  readonly value?: string | undefined;
  /** The setting that has the value. */
  readonly source?: string | undefined;
}

/** The fields that its type doesn't need are absent. */
export interface FoundLogin
  extends Partial<Record<Exclude<OpenField['field'], 'type' | 'path'>, LoginField>> {
  readonly type: LoginType;
  /** Set if `type` is only the likeliest of these. */
  readonly possibleTypes?: readonly LoginType[] | undefined;
  readonly idKey?: StoredKey | undefined;
  readonly endpoint?: Endpoint | undefined;
  readonly server?: Server | undefined;
  /** Set if the setting gives the server its password, and isn't a client's. */
  readonly isServers?: true | undefined;
  readonly isAdmin?: boolean | undefined;
  /** Set if none of the key's workloads names the server, or is it. */
  readonly isServerGuessed?: true | undefined;
  /** Set if another namespace reads the key too, and doesn't show that it uses this server. */
  readonly isContested?: boolean | undefined;
  /** What sets this password at the server whenever the app starts. */
  readonly setBy?: string | undefined;
}

export function nameIn(setting: Setting | undefined, suggestion?: string): LoginField {
  const value = asName(setting?.value);
  return value === undefined
    ? { suggestion, storedIn: vaultKeyOf(setting) }
    : { value, source: setting?.name };
}

/** Threat: a team names another's key as its user, so that the admin reads it and commits it to Git. */
export function vaultKeyOf(setting: Setting | undefined): OpenField['storedIn'] {
  const stored = wholeKeyOf(setting?.value);
  if (!stored?.isProven || stored.possiblePaths !== undefined) return undefined;
  const { mount, path, key } = stored;
  return /SECRET|PASS|TOKEN$/i.test(key) ? undefined : { mount, path, key };
}

export function urlOf(
  scheme: string,
  endpoint: Endpoint | undefined,
  path: readonly string[] = [],
): LoginField {
  if (!endpoint?.host) return {};
  const { host, port, isDoubtful } = endpoint;
  const isDefault = port === undefined || port === (scheme === 'https' ? 443 : undefined);
  const url = [`${scheme}://${host}${isDefault ? '' : `:${port}`}`, ...path].join('/');
  return isDoubtful ? { suggestion: url } : { value: url };
}

export function asGuess({ value, suggestion, choices, candidates, storedIn }: LoginField): LoginField {
  return { suggestion: value ?? suggestion, choices, candidates, storedIn };
}

export function addressesIn(fields: readonly LoginField[]): readonly string[] {
  return [
    ...new Set(fields.flatMap(({ value, suggestion, candidates = [] }) => value ?? suggestion ?? candidates)),
  ];
}

/** Suggests an address only if it is the only one. Threat: pressing Enter sends the key to another team's server. */
export function guessAddress(fields: readonly LoginField[]): LoginField {
  const candidates = addressesIn(fields);
  const isUnclear = candidates.length > 1 || fields.some((each) => each.candidates !== undefined);
  return isUnclear ? { candidates } : { suggestion: candidates[0] };
}

export function schemeOf(type: LoginType): string {
  if (type === 'redis' || type === 'valkey') return 'redis';
  return isDatabase(type) ? type : 'http';
}

export function isDatabase(type: string): type is 'postgresql' | 'mariadb' {
  return type === 'postgresql' || type === 'mariadb';
}

export function isSwitchedOn(setting: Setting | undefined): boolean {
  return /^(?:yes|true|on|1)$/i.test(asName(setting?.value) ?? '');
}
