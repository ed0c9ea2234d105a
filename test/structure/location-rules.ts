/** The rule that a command learns how a key gets its value from the key's answer, and not from its stored location. */

import type { Rule } from './import-rules.ts';
import { importedPath } from './read-source.ts';

const codec = 'src/keys/metadata/locations.ts';

/** The functions that read what a person has recorded about a key. */
export const locationReaders = [
  'isConfirmedRotatable',
  'isFullyConfirmed',
  'markedEncryptionKeys',
  'readLocations',
  'secretKeysAmong',
];

/** `keys/state` decides what proves a value, which is the other question about a key. */
const owners = ['src/keys/answer/', 'src/keys/metadata/', 'src/keys/state/'];

/** The other files that still import one, by the reason why. Remove entries, and add none: ask `answersAt`. */
const byReason = {
  saveALocation: [
    'commands/secret/classify/classify.ts',
    'commands/secret/policy/confirmation.ts',
    'src/features/init/cli/key-locations.ts',
    'src/changes/issuers/prepare.ts',
    'src/features/first-values/move-in/cautions.ts',
    'src/features/first-values/write/operation.ts',
    'src/workflows/rotation/kinds/kv.ts',
    'src/keys/values/sources.ts',
  ],
  showIt: ['commands/secret/status/reads.ts'],
  compareItWithARequest: ['src/changes/checks/key-checks.ts'],
  leaveOutSettings: [
    'src/changes/issuers/dependents.ts',
    'src/changes/operations/version/plan.ts',
    'src/features/first-values/move-in/leaked-sources.ts',
    'src/workflows/rotation/batch/plan.ts',
    'src/workflows/rotation/issuer/plan.ts',
    'src/workflows/rotation/leaks/record.ts',
  ],
  keepAnEncryptionKeyFromBeingLost: ['src/features/unread-paths/advice.ts', 'src/keys/selection/removed.ts'],
  judgeAValueThatIsEnteredOrWritten: [
    'src/changes/holders/first-start.ts',
    'src/changes/holders/hashes.ts',
    'src/changes/operations/set/issued-values.ts',
    'src/changes/operations/set/plan.ts',
  ],
};

export const stillReadLocations: readonly string[] = Object.values(byReason).flat();

/** An entry that is no longer needed breaks the rule too. */
export const asksForTheAnswerAboutAKey: Rule = ({ path, parsed }) => {
  if (owners.some((each) => path.startsWith(each))) return [];
  const { staticImports, staticExports } = parsed.module;
  const imported = [
    ...staticImports.flatMap(({ moduleRequest, entries }) =>
      entries.map((each) => ({ ...each, moduleRequest })),
    ),
    ...staticExports.flatMap(({ entries }) => entries),
  ]
    .filter(({ moduleRequest }) => moduleRequest && importedPath(path, moduleRequest.value) === codec)
    .map(({ importName }) => importName.name ?? '*')
    .filter((name) => name === '*' || locationReaders.includes(name));
  if (!stillReadLocations.includes(path)) return imported.map((name) => `imports ${name}`);
  return imported.length === 0 ? ["is listed, but doesn't read a location"] : [];
};
