/** Lists recent changes, for `secret activity` and the home page. */

import { botCommand } from '../../core/cards/bot-command.ts';
import { mentionActor, type Text } from '../../core/cards/card.ts';
import { quoted } from '../../core/cards/message.ts';
import { withoutCluster } from '../../core/names/cluster-prefix.ts';
import { describeWrites } from '../../engine/permissions/freeze-scope.ts';
import {
  type DatedRoleRotation,
  type DatedVersion,
  preferredReader,
} from '../../keys/catalog/metadata-cache.ts';
import { describeAction, describeChangeOutcome } from '../../keys/metadata/change-cards.ts';
import { readChanges } from '../../keys/metadata/changes.ts';
import { evidenceOfChange } from '../../keys/state/read-replacements.ts';
import type { FreezeStatus } from '../freeze/state.ts';
import { type FreezeViewer, maySeeFreeze } from '../freeze/visible-freezes.ts';
import { changeWords, type ProposalRecord, proposalSubject } from '../proposals/proposal.ts';

/** Returns the note for a list that leaves out unsigned or unreadable records. */
export function rejectedRecordsNote(amount: number): Text {
  return [
    `This list may be incomplete, because Chatelaine can’t read ${amount} of the records that it keeps in the cluster. For details, run `,
    botCommand('vault doctor'),
    '.',
  ];
}

export interface ActivityEntry {
  /** ISO 8601 */
  readonly at: string;
  /** The actor's ID, or undefined if it wasn't recorded. */
  readonly by: string | undefined;
  /** The system that made the change. Set if it doesn't record who requested the change. */
  readonly system?: string;
  /** The action, such as `wrote v8 of media/jellyfin`. */
  readonly what: string;
}

export interface ActivitySources {
  /** The versions of the secrets that the actor may see. */
  readonly versions: readonly DatedVersion[];
  /** The proposals that the actor may see. */
  readonly proposals: readonly ProposalRecord[];
  readonly frozen: FreezeStatus;
  /** The static roles that the actor may see. */
  readonly roles?: readonly DatedRoleRotation[];
  /** Entries from other sources, already limited to those that the actor may see. */
  readonly others?: readonly ActivityEntry[];
}

/**
 * Lists who did what, newest first. The list comes from data in Vault and the cluster, so it includes changes made
 * outside the bot.
 */
export function listActivity(
  { versions, proposals, frozen, roles = [], others = [] }: ActivitySources,
  viewer: FreezeViewer,
): readonly ActivityEntry[] {
  const maySee = maySeeFreeze(viewer);
  const [freezes, thawed] = frozen.unreadable === true ? [[], []] : [frozen.freezes, frozen.thawed];
  const all: readonly ActivityEntry[] = [
    ...versions.map((each) => ({
      at: each.at,
      by: each.by === '?' ? undefined : each.by,
      what: describeVersion(each),
    })),
    ...roles
      .filter(({ at }) => !Number.isNaN(Date.parse(at)))
      .map((each) => ({
        at: new Date(each.at).toISOString(),
        by: undefined,
        system: 'Vault',
        what: `set a new password for database user ${each.user} in ${nameOf(each)}`,
      })),
    ...others,
    ...proposals.map((record) => ({
      at: record.openedAt,
      by: record.actor.id,
      what: `opened a pull request to ${changeWords[record.progress.change]} ${proposalSubject(record.progress)}`,
    })),
    ...[...freezes, ...thawed.map(({ freeze }) => freeze)].filter(maySee).map((freeze) => ({
      at: freeze.since,
      by: freeze.by.id,
      what: `froze ${describeWrites(freeze.scope)} (reason: ${quoted(freeze.reason)})`,
    })),
    ...thawed
      .filter(({ freeze }) => maySee(freeze))
      .map(({ at, by, freeze }) => ({
        at,
        by: by.id,
        what: `unfroze ${describeWrites(freeze.scope)}`,
      })),
  ];
  return all.toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at));
}

function describeVersion(written: DatedVersion): string {
  const { version, metadata } = written;
  const change = readChanges(metadata).get(version);
  if (change === undefined) return `wrote v${version} of ${nameOf(written)}`;
  return `${describeAction(change, nameOf(written))} (v${version}). ${describeChangeOutcome(change, evidenceOfChange(metadata, version))}`;
}

/**
 * Returns the name of the secret to show for a change. It has no cluster prefix if ExternalSecrets of that name read
 * the value in several clusters.
 */
function nameOf(value: DatedVersion | DatedRoleRotation): string {
  const name = preferredReader(value);
  const namesakes = value.names.filter((each) => withoutCluster(each) === withoutCluster(name));
  return namesakes.length > 1 ? withoutCluster(name) : name;
}

export function activityLine({ at, by, system, what }: ActivityEntry): Text {
  const who = by === undefined ? [system ?? 'someone'] : mentionActor(by);
  return [{ time: at }, ': ', ...who, ` ${what}`];
}
