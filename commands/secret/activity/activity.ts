/** `secret activity`: lists recent changes with their authors. */

import { z } from 'zod';
import type { Text } from '../../../src/core/cards/card.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { staleCacheLines } from '../../../src/core/ports/cluster.ts';
import { count } from '../../../src/core/text.ts';
import { describeDuration } from '../../../src/core/time.ts';
import { isTypedDuration, resolveTypedTime, withoutAgo } from '../../../src/core/typed-time.ts';
import { timeArgument } from '../../../src/interfaces/dispatcher/arguments/time.ts';
import { commandPart, defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { uncheckedSources } from '../../../src/interfaces/dispatcher/facts/queries.ts';
import { uncheckedLines } from '../../../src/interfaces/dispatcher/signed-state.ts';
import { nothingFrozen } from '../../../src/workflows/freeze/state.ts';
import { scanProposals } from '../../../src/workflows/proposals/stored-proposals.ts';
import { visibleProposals } from '../../../src/workflows/proposals/views.ts';
import {
  type ActivityEntry,
  activityLine,
  listActivity,
  rejectedRecordsNote,
} from '../../../src/workflows/review/activity.ts';
import { listSources } from '../list/sources.ts';
import { issuedCertificates, removedSecrets, roleRotations, writtenVersions } from './sources.ts';

const notListed =
  'Not shown: syncs, restarts, temporary credentials, switches between database users, and closed or merged pull requests. Each secret goes back as far as Vault keeps its versions (10 by default). Removed secrets are listed for a limited time (30 days by default).';

const coverageNote = `${notListed} For database passwords and certificates, only the latest rotation is shown.`;

const coverageNoteForPerson = `${notListed} Rotations of database passwords and certificates can’t be filtered by user, so they are also left out.`;

const schema = z.object({
  since: timeArgument().default('24h').meta({
    title: 'Since',
    description:
      'How far back to look (default: 24h). Specify a duration such as 7d, or a UTC date such as 2026-12-01',
  }),
  by: z
    .string()
    .max(100)
    .optional()
    .meta({ title: 'User', description: 'Only list changes made by this user' }),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret activity': z.input<typeof schema>;
  }
}

declare module '../../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    /** `rejected` counts unreadable records. */
    incidentActivity(
      context: CommandContext,
    ): Promise<{ readonly entries: readonly ActivityEntry[]; readonly rejected: number }>;
  }
}

export const activity = defineCommand({
  name: 'secret activity',
  notDone: () => 'Couldn’t list recent activity',
  summary: 'List recent changes and incidents',
  details: [
    'Lists new secret versions, removals, open pull requests, freezes and alerts. It includes versions that were written directly in Vault.',
    'This list is not a complete audit log. For example, it doesn’t include syncs or restarts.',
  ],
  guide: 'history.md',
  examples: ['secret activity', 'secret activity --since 12h', 'secret activity --by U024BE7LH --since 30d'],
  permission: 'read',
  writes: false,
  args: schema,
  positional: [],
  spansMounts: true,
  async handler(context, { since, by }) {
    const { gitops, freezes, clock, call } = context;
    const hasKey = context.noSigningKey === undefined;
    const unchecked = hasKey ? [] : (['freezes', 'proposals'] as const);
    const { from, period } = parsePeriod(since, clock.now());
    const { mounts, cluster } = listSources(context, undefined);
    const [written, roles, issued, removed, incidents, proposals, frozen] = await Promise.all([
      writtenVersions(mounts, from),
      roleRotations(mounts),
      issuedCertificates(mounts, from),
      removedSecrets(context),
      commandPart(context, 'incidentActivity')(context),
      scanProposals(hasKey ? gitops : undefined, call),
      hasKey ? freezes.read() : nothingFrozen,
    ]);
    const person = parseUserId(by);
    const evidence = {
      versions: written.versions,
      proposals: visibleProposals(context, context.actor, proposals.readable),
      frozen,
      roles: roles.found,
      others: [...issued.entries, ...removed.entries, ...incidents.entries],
    };
    const shown = listActivity(evidence, context)
      .filter(({ at }) => Date.parse(at) >= from)
      .filter((each) => person === undefined || each.by === person);
    const unreadable = written.unreadable + roles.unreadable;
    const rejected =
      proposals.rejected.length +
      removed.rejected +
      incidents.rejected +
      (frozen.unreadable === true ? 1 : 0);
    return {
      card: {
        state: unreadable + rejected + unchecked.length > 0 || !issued.isComplete ? 'warning' : 'info',
        title: `${shown.length === 0 ? 'No changes found' : count(shown.length, 'change')} ${period}`,
        lines: [
          ...shown.map(activityLine),
          ...uncheckedLines(unchecked),
          ...(hasKey ? [] : ['Incidents aren’t shown, because reading them requires a signing key.']),
          ...unreadableLines(unreadable, written.why ?? roles.why),
          ...cacheLines(written.ageMs),
          ...staleCacheLines(cluster),
          ...coverageLines(issued.note, rejected, person !== undefined),
        ],
      },
      facts: () => ({
        unchecked: uncheckedSources(cluster, {
          ...(issued.isComplete ? {} : { cluster: true }),
          vault: unreadable > 0,
          freezes: !hasKey || frozen.unreadable === true,
          proposals: !hasKey || proposals.rejected.length + removed.rejected > 0,
        }),
      }),
    };
  },
});

/** Extracts the user ID from a mention. Any other text is returned unchanged. */
function parseUserId(text: string | undefined): string | undefined {
  return text === undefined ? undefined : (/[UW][A-Z0-9]{7,20}/.exec(text)?.[0] ?? text);
}

/** Throws bad-argument for a future date, which would always give an empty list. */
function parsePeriod(since: string, now: number): { readonly from: number; readonly period: string } {
  const from = resolveTypedTime(since, now);
  if (from > now) {
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: 'listing recent changes',
      problem: 'the --since date is in the future',
      next: 'Use an earlier date, or a duration such as 7d. Dates are interpreted as UTC.',
      argument: 'since',
    });
  }
  const date = new Date(from).toISOString().slice(0, 16).replace('T', ' ');
  return { from, period: isTypedDuration(since) ? `in the last ${withoutAgo(since)}` : `since ${date} UTC` };
}

function unreadableLines(paths: number, why: string | undefined): readonly string[] {
  return paths === 0
    ? []
    : [`Chatelaine couldn’t read ${count(paths, 'Vault path')} (${why}), so some changes may be missing.`];
}

function cacheLines(ageMs: number): readonly string[] {
  const period = describeDuration(Math.max(ageMs, 1_000));
  return ageMs === 0
    ? []
    : [`A version that was written directly in Vault in the last ${period} is only listed if it has synced.`];
}

function coverageLines(
  certificateNote: Text | undefined,
  rejected: number,
  isForPerson: boolean,
): readonly Text[] {
  return [
    ...(certificateNote === undefined ? [] : [certificateNote]),
    ...(rejected === 0 ? [] : [rejectedRecordsNote(rejected)]),
    isForPerson ? coverageNoteForPerson : coverageNote,
  ];
}
