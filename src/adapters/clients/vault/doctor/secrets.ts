/** Doctor checks for the secrets that ExternalSecrets read from Vault. */

import type { Call } from '../../../../core/async/call.ts';
import { shell } from '../../../../core/cards/shell-command.ts';
import { isKnownError } from '../../../../core/errors.ts';
import { beyondLimit, causedBy, type Finding, findingsFor, listSome } from '../../../../core/ports/doctor.ts';
import { isExpiringSoon, type SecretMetadata, undeleteCommand } from '../../../../core/ports/vault.ts';
import { count } from '../../../../core/text.ts';
import { getMetadata, type Kv } from '../read.ts';
import type { VaultReads } from './policy.ts';

const findings = findingsFor('Vault');

/**
 * The most paths whose metadata is read. Each takes its own request, so this is lower than `maxPathsToInspect`, whose
 * paths share one request.
 */
const maxPathsToRead = 50;

/** Checks that the secrets exist and that their versions are protected, without reading any value. */
export async function inspectPaths(
  kv: Kv,
  { paths, awaited = [], metadataOnly = [] }: VaultReads,
  call: Call,
): Promise<readonly Finding[]> {
  const errors: unknown[] = [];
  const read = await Promise.all(
    paths.slice(0, maxPathsToRead).map(async (path) => {
      const metadata = await getMetadata(kv, path, call).catch((error: unknown) => {
        if (isKnownError(error, 'vault-missing')) return undefined;
        if (!isKnownError(error)) throw error;
        errors.push(error);
        return 'unseen' as const;
      });
      return { path, where: `${kv.mount}/${path}`, metadata };
    }),
  );
  // A path can have metadata before its first value is written.
  const isMissing = ({ metadata }: (typeof read)[number]): boolean =>
    metadata === undefined || (metadata !== 'unseen' && metadata.currentVersion === 0);
  const existing = read.flatMap((each) =>
    typeof each.metadata === 'object' && !isMissing(each)
      ? [{ where: each.where, metadata: each.metadata }]
      : [],
  );
  const missing = read
    .filter((each) => isMissing(each) && !awaited.includes(each.path))
    .filter(({ path, metadata }) => metadata === undefined || !metadataOnly.includes(path))
    .map(({ where }) => where);
  const unseen = read.filter(({ metadata }) => metadata === 'unseen').map(({ where }) => where);
  return [
    ...(unseen.length === 0
      ? []
      : [
          causedBy(
            errors,
            findings.notRun(
              'whether every path has a value',
              `couldn’t read the metadata of ${listSome(unseen)}`,
            ),
          ),
        ]),
    ...beyondLimit('Vault', 'paths in the check for missing values', paths.length, maxPathsToRead),
    ...checkMissing(missing),
    ...checkVersions(existing),
    ...checkOwnLimits(kv, existing),
    ...checkExpiry(kv, existing),
    checkCas(kv, existing),
  ];
}

function checkMissing(missing: readonly string[]): readonly Finding[] {
  if (missing.length === 0) return [];
  const fix = 'Write a value to the path, or fix the key in the ExternalSecret.';
  return [
    findings.warning(
      `Vault has no value for ${count(missing.length, 'path')} that ExternalSecrets refer to`,
      listSome(missing),
      fix,
    ),
  ];
}

type ReadSecrets = readonly { readonly where: string; readonly metadata: SecretMetadata }[];

/** With fewer versions than this, one day's rotations can push out the last version that was verified to work. */
const minSafeVersions = 4;

function checkVersions(existing: ReadSecrets): readonly Finding[] {
  const gone = existing.filter(({ metadata }) => metadata.versions.at(-1)?.state !== 'live');
  const [firstGone] = gone;
  const few = existing.filter(
    ({ metadata }) => metadata.maxVersions < minSafeVersions && metadata.maxVersionsIs === 'exact',
  );
  const [firstFew] = few;
  return [
    ...(firstGone === undefined
      ? []
      : [
          findings.warning(
            'some ExternalSecrets read paths whose latest version has been deleted',
            listSome(gone.map(({ where }) => where)),
            [
              undeleteCommand(firstGone.where, firstGone.metadata.currentVersion),
              ', or write a new value if the old one has leaked',
            ],
          ),
        ]),
    ...(firstFew === undefined
      ? []
      : [
          findings.warning(
            'max_versions is so low that rotations will soon discard the last delivered version',
            listSome(few.map(({ where, metadata }) => `${where}: ${metadata.maxVersions}`)),
            ['For each path, run: ', shell`bao kv metadata patch -max-versions=500 ${firstFew.where}`],
          ),
        ]),
  ];
}

/** A path can have more versions than its own limit if the mount's limit has applied so far. */
function checkOwnLimits({ hasMetadataCas }: Kv, existing: ReadSecrets): readonly Finding[] {
  const over = existing.filter(
    ({ metadata }) => metadata.versions.length > (metadata.ownMaxVersions ?? Infinity),
  );
  const [first] = over;
  // Only OpenBao has check-and-set for metadata.
  if (first === undefined || hasMetadataCas !== true) return [];
  return [
    findings.note(
      'on OpenBao 2.7.3 or later, the next write drops the versions beyond a path’s own max_versions',
      listSome(
        over.map(
          ({ where, metadata }) => `${where}: ${metadata.ownMaxVersions} of ${metadata.versions.length}`,
        ),
      ),
      [
        'To keep them, run this for each path: ',
        shell`bao kv metadata patch -max-versions=500 ${first.where}`,
      ],
    ),
  ];
}

function checkExpiry({ clock }: Kv, existing: ReadSecrets): readonly Finding[] {
  const expiring = existing.filter(({ metadata }) => isExpiringSoon(metadata, clock.now()));
  if (expiring.length === 0) return [];
  return [
    findings.warning(
      'Vault will soon delete the newest version of a secret that is in use',
      listSome(expiring.map(({ where }) => where)),
      [
        'Rotate each secret. To stop new versions from expiring, first turn off ',
        { code: 'delete_version_after' },
        ' on the path and the mount.',
      ],
    ),
  ];
}

/**
 * Reports whether Vault requires check-and-set for writes. Either the path or the mount can require it, but this
 * check reads only the path's setting. So the result is unknown unless every path requires it.
 */
function checkCas({ mount }: Kv, existing: ReadSecrets): Finding {
  if (existing.length > 0 && existing.every(({ metadata }) => metadata.casRequired)) {
    return findings.ok(
      'check-and-set is required for each secret',
      `cas_required in the metadata of ${count(existing.length, 'path')}`,
    );
  }
  return findings.unknown(
    `whether ${mount} requires check-and-set, and how many versions it keeps`,
    'the path metadata doesn’t include these settings',
    [
      'Ask a Vault admin to run ',
      shell`bao read ${mount}/config`,
      '. It should show cas_required true and max_versions of at least 500. To raise the limit: ',
      shell`bao write ${mount}/config max_versions=500`,
    ],
  );
}
