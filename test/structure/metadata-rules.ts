/** The rules that keep the stored form of a path's history in one directory. */

import { Visitor } from 'oxc-parser';
import type { Rule } from './import-rules.ts';
import { importedPath, type Source } from './read-source.ts';

const codec = 'src/keys/metadata/';

/** The other files that may touch the entries, by the reason why. */
const seeEntries = {
  carryThem: ['src/adapters/clients/vault/', 'src/core/ports/vault.ts'],
  // The worker is a separate program. It keeps its own notes and a receipt, which its adapter checks.
  haveTheirOwn: ['src/worker/', 'src/adapters/worker/issuers.ts'],
  // An ExternalSecret can copy any entry into its Secret.
  predictExternalSecrets: ['src/adapters/external-secrets/effects/vault-outline.ts'],
  // `custom` is the name of an issuer here.
  meanSomethingElse: ['src/core/ports/issuer-types.ts', 'src/core/secret-value.ts'],
};

const allowed = [codec, ...Object.values(seeEntries).flat()];

/** The functions that read or write entries by name. */
const entryFunctions = /\b(?:readList|readEntries|listPatch|entriesPatch|boundedListPatch|withPatch)\b/g;

export const seesNoRawMetadata: Rule = ({ path, code, parsed }) => {
  if (allowed.some((each) => path.startsWith(each))) return [];
  const found: string[] = [...(code.match(entryFunctions) ?? [])];
  if (code.includes('custom'))
    new Visitor({ Identifier: ({ name }) => void (name === 'custom' && found.push(name)) }).visit(
      parsed.program,
    );
  return [...new Set(found)].map((name) => `uses ${name}`);
};

/** `verified-clusters.ts` wraps the port, and passes the change on. */
const writers = ['src/keys/metadata/update.ts', 'src/keys/metadata/verified-clusters.ts'];

export const writesThroughUpdateHistory: Rule = ({ path, code }) =>
  !writers.includes(path) && /vault\s*\.annotate\b/i.test(code) ? ['calls vault.annotate'] : [];

/** The readers of the raw facts about deliveries, logins, leaks and credentials, from which the state of a key follows. */
const factReaders = new Set([
  'awaitsRevocation',
  'currentRecordOf',
  'findFailingKeys',
  'findLastHealthyVersion',
  'findLeakedVersions',
  'findMarkedKeys',
  'findPendingKeys',
  'findReportedVersion',
  'findRestoredOutside',
  'findUnverifiedWrites',
  'hadStaleRead',
  'hasLeaked',
  'isDeletionConfirmed',
  'isIssued',
  'isMarkedAsLeaked',
  'isMarkedAsWhole',
  'isMarkedFor',
  'keysWithEvidence',
  'latestLeakReport',
  'mayBeBack',
  'mayBeRestoredIn',
  'readCredentialRecords',
  'readDeliveredVersion',
  'readEvidence',
  'readLoginTest',
  'readPreviousVerifiedVersion',
  'readSinglyReportedKeys',
  'readValueRecords',
  'readVerifiedVersion',
  'reportedKeys',
  'restorableUntil',
  'stateOfValue',
  'unrevokedCredentials',
  'readFirstVersions',
  'wasRotatedAtIssuer',
  'withOldCredentials',
]);

/** The files that still import some of them. Remove entries, and add none: ask `keyStateOf` or `pathStateOf`. */
export const stillReadFacts: Readonly<Record<string, readonly string[]>> = {
  // These display a fact.
  'commands/secret/history.ts': ['readVerifiedVersion'],
  'commands/secret/status/reads.ts': ['readVerifiedVersion'],
  'commands/secret/status/work.ts': ['readValueRecords'],
  'src/keys/catalog/unfinished-changes.ts': ['findPendingKeys'],
  // These add to the facts, or withdraw a person's report.
  'commands/secret/leaked/reported.ts': ['latestLeakReport', 'reportedKeys'],
  'commands/secret/revoked/revoked.ts': ['withOldCredentials'],
  'src/features/pull-requests/apply/apply.ts': ['readVerifiedVersion'],
  'src/changes/write/record.ts': ['findPendingKeys', 'findUnverifiedWrites'],
  // These work out what is left to deliver.
  'src/changes/operations/set/test-at-issuer.ts': ['readVerifiedVersion'],
  'src/changes/operations/sync/plan.ts': ['findPendingKeys'],
  'src/changes/operations/version/plan.ts': ['findPendingKeys', 'readVerifiedVersion'],
  'src/workflows/rotation/schedule/forecast.ts': ['findFailingKeys'],
  'src/changes/checks/held-restarts.ts': ['findPendingKeys', 'readDeliveredVersion'],
  'src/changes/holders/ambiguous-paths.ts': ['findUnverifiedWrites'],
  'src/changes/holders/first-start.ts': ['findUnverifiedWrites'],
  'src/changes/holders/hashes.ts': ['findUnverifiedWrites'],
  'src/changes/holders/newest-value.ts': [
    'findPendingKeys',
    'findUnverifiedWrites',
    'hadStaleRead',
    'readVerifiedVersion',
  ],
  'src/changes/holders/pending-passwords.ts': ['readVerifiedVersion'],
};

/** Features ask for the state, so that none grows its own rule. An entry that is no longer needed breaks the rule too. */
export const asksForTheStateOfAKey: Rule = ({ path, parsed }) => {
  if ([codec, 'src/keys/state/'].some((each) => path.startsWith(each))) return [];
  const { staticImports, staticExports } = parsed.module;
  const imported = [
    ...staticImports.flatMap(({ moduleRequest, entries }) =>
      entries.map((each) => ({ ...each, moduleRequest })),
    ),
    ...staticExports.flatMap(({ entries }) => entries),
  ]
    .filter(({ moduleRequest }) => moduleRequest && importedPath(path, moduleRequest.value).startsWith(codec))
    .map(({ importName }) => importName.name ?? '*')
    .filter((name) => name === '*' || factReaders.has(name));
  const listed = stillReadFacts[path] ?? [];
  return [
    ...imported.filter((name) => !listed.includes(name)).map((name) => `imports ${name}`),
    ...listed
      .filter((name) => !imported.includes(name))
      .map((name) => `is listed for ${name}, but doesn't import it`),
  ];
};

/** Lists the names in these rules that the source no longer has, and that would therefore check nothing. */
export function findStaleNames(sources: readonly Source[]): readonly string[] {
  const exported = sources
    .filter(({ path }) => path.startsWith(codec))
    .flatMap(({ parsed }) => parsed.module.staticExports.flatMap(({ entries }) => entries))
    .map(({ exportName }) => exportName.name);
  return [...factReaders].filter((name) => !exported.includes(name));
}
