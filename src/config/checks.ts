/** Works out from the configuration which keys have a login check. */

import type { LoginCheck } from '../ports/login-checks.ts';
import { loginPresets } from '../ports/logins/presets.ts';
import { type EntryLocation, isEntryIn } from './issuers.ts';
import type { Configuration } from './schema/schema.ts';

export function loginChecksIn(configuration: Configuration, wanted: EntryLocation): readonly LoginCheck[] {
  return (configuration.worker?.checks ?? [])
    .filter((check) => isEntryIn(configuration, check, wanted))
    .map(({ path, key, idKey, type, url, user, external }) => ({
      path,
      key,
      idKey,
      type,
      url: url ?? loginPresets[type].url ?? '',
      user,
      isExternal: external ?? (loginPresets[type].url !== undefined || idKey !== undefined),
    }));
}
