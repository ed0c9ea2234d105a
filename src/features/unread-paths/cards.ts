/** The wording about paths that nothing reads. It never calls them unused, because the bot can't see every reader. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { formatObjectName, type KeyName } from '../../core/names/names.ts';
import type { Permit } from '../../core/permit.ts';
import { listSome } from '../../core/ports/doctor.ts';
import { undeleteCommand } from '../../core/ports/vault.ts';
import { nameOrCount } from '../../core/text.ts';
import { walkLimits } from '../../keys/catalog/walk-mount.ts';
import { maxInspected, type UnreadGap, type UnreadPath } from './find.ts';

export const unseenReaders =
  'Terraform, a script or another cluster may still read these values. Chatelaine can’t see that.';

const gapTexts: Readonly<Record<UnreadGap, string>> = {
  'list-denied': 'Left out the folders for which Vault denies the “list” capability.',
  'too-large': `Left out everything beyond ${walkLimits.folders} folders, ${walkLimits.depth} levels or ${walkLimits.names} names.`,
  'too-many': `Only checked the first ${maxInspected} paths. To see others, add a part of their name.`,
  'path-denied': 'Left out the paths whose metadata or key names Vault doesn’t allow reading.',
  vault: 'Paths may be missing, because a request to Vault failed or took too long.',
  cluster: 'Can’t tell what is read, because a cluster isn’t loaded or up to date.',
  'other-readers':
    'Can’t tell whether a PushSecret or another operator uses a path, because some objects couldn’t be read.',
  records:
    'Can’t tell what last synced a path, or whether a pull request uses it, because some of the bot’s records couldn’t be read.',
};

export function describeGaps(gaps: readonly UnreadGap[]): readonly string[] {
  return [...new Set(gaps)].map((gap) => gapTexts[gap]);
}

const reasonsToKeep = {
  keys: 'one of its keys is unknown, or may protect a database, volume or backup',
  leak: 'it has an open leak',
  'in-use': 'a pod or another object may still use its old Secret',
  awaited: 'a failing ExternalSecret with a similar name may need its values',
  managed: 'another tool has marked it as its own',
  written: 'something has written to it since it lost its last reader',
  held: 'changes to it are frozen, or Vault may have lost data',
  unchecked: 'Chatelaine couldn’t check everything that may need it',
};

export type ReasonToKeep = keyof typeof reasonsToKeep;

export interface AdvisedPath extends UnreadPath {
  readonly vendorKeys: readonly KeyName[];
  readonly deletion: Permit | ReasonToKeep;
}

export function unreadReminderCard(
  mount: string,
  all: readonly AdvisedPath[],
  gaps: readonly UnreadGap[],
): Card {
  const names = all.map(({ path }) => `${mount}/${path}`);
  return {
    state: 'info',
    title: `No ExternalSecret has read ${nameOrCount(names, 'path')} for over a week`,
    lines: [unseenReaders, ...describeGaps(gaps), ...all.flatMap((each) => adviceLines(mount, each))],
    actions: [{ label: 'List unread paths', command: botCommand('secret list', { unread: true }) }],
    details: ['Each path is only announced once. Its values stay in Vault until you delete them.'],
  };
}

/** The command names the version that was checked, so that it can't delete a later one. */
function adviceLines(
  mount: string,
  { path, readers, metadata, vendorKeys, deletion }: AdvisedPath,
): readonly Text[] {
  const [where, version] = [`${mount}/${path}`, metadata.currentVersion];
  const vendors = ` It has keys from a vendor: ${listSome(vendorKeys)}. Chatelaine can’t tell whether a copy is in use, so check their last use at the vendor.`;
  return [
    `• ${where} was last synced by ${listSome(readers.map(formatObjectName))}.${vendorKeys.length > 0 ? vendors : ''}`,
    typeof deletion === 'string'
      ? `Keep it for now, because ${reasonsToKeep[deletion]}.`
      : [
          'If it is still on the list of unread paths and nothing else needs it, soft-delete its newest version with ',
          shell`bao kv delete -versions=${version} ${where}`,
          '. To undo that, run ',
          undeleteCommand(where, version),
        ],
  ];
}
