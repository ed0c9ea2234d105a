/** Works out from the configuration which keys have a login check. */

import type { LoginCheck } from '../../core/ports/login-checks.ts';
import { isAppType } from '../../core/presets/changes.ts';
import { loginPresets } from '../../core/presets/presets.ts';
import type { CheckSettings } from '../../core/presets/settings.ts';
import { type EntryLocation, isEntryIn, locateIssuerEntry, pathInMount } from './issuers.ts';
import type { Configuration } from './schema/schema.ts';

/** An issuer that changes a value in an app also checks it, unless the key has a check of its own. The chart does the same. */
export function allChecks(configuration: Configuration): readonly CheckSettings[] {
  const { checks = [], issuers = [] } = configuration.worker ?? {};
  const implied = issuers.flatMap(({ type, url, caCertificates, request, accepted, refused, entries }) =>
    isAppType(type)
      ? entries.map(({ path, secretKey: key, identity: user, vault, mount }) => ({
          path: pathInMount(configuration, { path, secretKey: key, vault, mount }),
          key,
          type,
          url,
          user,
          vault,
          mount,
          caCertificates,
          request,
          accepted,
          refused,
        }))
      : [],
  );
  const listed = checks.map((check) => ({ ...check, path: pathInMount(configuration, check) }));
  const isListed = (check: CheckSettings): boolean =>
    listed.some(
      (each) =>
        each.path === check.path &&
        each.key === check.key &&
        isEntryIn(configuration, each, locateIssuerEntry(configuration, check)),
    );
  return [...listed, ...implied.filter((check) => !isListed(check))];
}

export function loginChecksIn(configuration: Configuration, wanted: EntryLocation): readonly LoginCheck[] {
  return allChecks(configuration)
    .filter((check) => isEntryIn(configuration, check, wanted))
    .map(({ path, key, idKey, type, url, user, external, options, ...test }) => ({
      path,
      key,
      idKey,
      type,
      url: url ?? loginPresets[type].url ?? '',
      user,
      isExternal: external ?? (loginPresets[type].url !== undefined || idKey !== undefined),
      details: JSON.stringify([test.request, test.accepted, test.refused, test.caCertificates]),
      options,
    }));
}
