/** Reads the chart values outside `config` that Vault's roles depend on. */

import { type PlainMap, valueAt } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import { isFeatureEnabled } from '../site/installations.ts';
import type { ChartSettings } from './settings.ts';

/** The chart's default for the snapshot Job's namespace, ServiceAccount and role. It is also the policy's name. */
export const snapshotsName = 'vault-snapshots';

const plainName = /^\w[\w.-]{0,252}$/;

const plainPath = /^\w[\w.-]{0,99}(?:\/\w[\w.-]{0,99}){0,4}$/;

const plainAudience = /^\w[\w.:/@-]{0,252}$/;

/** Threat: the values end up in API paths and in commands that an admin pastes, so only plain names are used. */
export function readChartSettings(values: PlainMap, isMainVault: boolean): ChartSettings {
  const unreadValues: string[] = [];
  const read = (key: string, fallback: string, pattern = plainName): string | undefined => {
    const value = valueAt(values, ...key.split('.')) || fallback;
    if (typeof value === 'string' && pattern.test(value)) return value;
    unreadValues.push(key);
    return undefined;
  };
  const common = {
    audience: read('vaultAudience', 'vault', plainAudience),
    // The chart shortens the name in the same way.
    account: read('fullnameOverride', releaseName)?.slice(0, 40).replace(/-$/, ''),
    unreadValues,
  };
  if (!isMainVault) return common;
  if (typeof valueAt(values, 'snapshots', 'enabled') === 'string') read('snapshots.enabled', 'no');
  if (!isFeatureEnabled(values['snapshots'])) return common;
  const name = read('snapshots.role', snapshotsName);
  const account = read('config.recovery.snapshots.cronJob', snapshotsName);
  const namespace = read('config.recovery.snapshots.namespace', snapshotsName);
  const login = read('snapshots.authMount', 'kubernetes', plainPath);
  return name && account && namespace && login
    ? { ...common, snapshots: { login, name, account, namespace } }
    : common;
}
