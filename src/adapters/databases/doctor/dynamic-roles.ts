/** Checks that each dynamic database user stays valid until External Secrets fetches its replacement. */

import pLimit from 'p-limit';
import type { Text } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { type Finding, listSome } from '../../../core/ports/doctor.ts';
import { type DatabasesCheckOptions, findings, type Inspection, maxRoles, withFallback } from './context.ts';
import { type Credential, describeCredentials, refreshMs } from './credentials.ts';

/**
 * Finds dynamic credentials that are read through a store, and so stop working at once. After each such read,
 * External Secrets revokes its Vault token, and Vault drops the database user that the token created. The
 * ExternalSecret still reports Ready.
 */
export function checkRevokedOnRead(logins: readonly Credential[]): readonly Finding[] {
  const ended = logins.filter(({ kind, through }) => kind === 'dynamic' && !through.isGenerator);
  const [first] = ended;
  if (first === undefined) return [];
  return [
    findings.error(
      'dynamic database users are dropped immediately, because the store revokes its token after each read',
      describeCredentials(ended),
      [
        'Create a static role and read ',
        { code: `static-creds/${first.role.name}` },
        ' instead, or replace the store with a VaultDynamicSecret generator',
      ],
    ),
  ];
}

export function generatedLogins(logins: readonly Credential[]): readonly Credential[] {
  return logins.filter(({ kind, through }) => kind === 'dynamic' && through.isGenerator);
}

/** A dynamic user that expires before External Secrets reads the next one. */
interface ShortLived {
  readonly login: Credential;
  readonly longestMs: number;
}

export async function findShortLived(
  { dynamicRole }: DatabasesCheckOptions,
  logins: readonly Credential[],
  call: Inspection,
): Promise<readonly ShortLived[]> {
  const found = await pLimit(6).map(generatedLogins(logins).slice(0, maxRoles), async (login) => {
    const { longestMs } = (await withFallback(dynamicRole(login.role, call), undefined, call)) ?? {};
    const nextMs = refreshMs(login.reader);
    const isShort = longestMs !== undefined && nextMs !== undefined && longestMs <= nextMs;
    return isShort ? { login, longestMs } : undefined;
  });
  return found.filter((each) => each !== undefined);
}

export function checkLifetimes(shortLived: readonly ShortLived[]): readonly Finding[] {
  const [first] = shortLived;
  if (first === undefined) return [];
  const evidence = shortLived.map(
    ({ login: { reader, role }, longestMs }) =>
      `${formatObjectName(reader.name)} refreshes every ${reader.refreshInterval}, but ${role.mount}/roles/${role.name} has default_ttl ${longestMs / 1000}s`,
  );
  return [
    findings.error(
      'dynamic database users expire before the next refresh',
      listSome([...new Set(evidence)]),
      [
        'Shorten the refresh interval of each ExternalSecret: ',
        { code: `refreshInterval: ${Math.max(1, Math.floor(first.longestMs / 120_000))}m` },
      ],
    ),
  ];
}

/**
 * Reports dynamic database users that may expire while in use. Such a user expires with the Vault token that created
 * it. That is an error if its ExternalSecret never refreshes. Otherwise the result is 'unknown', because the bot
 * can't see the token's lifetime.
 */
export function checkTokens(logins: readonly Credential[]): readonly Finding[] {
  const made = generatedLogins(logins);
  const once = made.filter(({ reader }) => refreshMs(reader) === undefined);
  const again = made.filter(({ reader }) => refreshMs(reader) !== undefined);
  return [
    ...(once.length === 0
      ? []
      : [
          findings.error(
            'dynamic database users expire, and External Secrets never refreshes them',
            describeCredentials(once),
            [
              'Set ',
              { code: 'refreshPolicy: Periodic' },
              ' and a ',
              { code: 'refreshInterval' },
              ' shorter than the token_ttl of the generator’s role',
            ],
          ),
        ]),
    ...(again.length === 0 ? [] : [unknownTokenLifetime(again)]),
  ];
}

function unknownTokenLifetime(logins: readonly Credential[]): Finding {
  const longestFirst = logins.toSorted((a, b) => (refreshMs(b.reader) ?? 0) - (refreshMs(a.reader) ?? 0));
  const evidence = longestFirst.map(({ reader, through }) => {
    const by = through.auth === undefined ? through.what : `the Vault role ${through.auth.role}`;
    return `${formatObjectName(reader.name)} refreshes every ${reader.refreshInterval}, using ${by}`;
  });
  return findings.unknown(
    'whether dynamic database users stay valid until the next refresh',
    listSome([...new Set(evidence)]),
    fixTokenLifetime(longestFirst),
  );
}

function fixTokenLifetime(logins: readonly Credential[]): Text {
  const first = logins.find(({ through }) => through.auth !== undefined);
  const { auth } = first?.through ?? {};
  if (auth === undefined)
    return 'Each generator’s token must stay valid for longer than the refresh interval plus the time needed to restart the workloads.';
  const hours = Math.ceil((2 * (refreshMs(first?.reader) ?? 0)) / 3_600_000);
  return [
    'Ask a Vault admin to run ',
    shell`bao read auth/${auth.mountPath}/role/${auth.role}`,
    '. Its token_ttl should cover the refresh interval plus a restart, or be 0 (32 days). To change it: ',
    shell`bao write auth/${auth.mountPath}/role/${auth.role} token_ttl=${hours}h`,
  ];
}
