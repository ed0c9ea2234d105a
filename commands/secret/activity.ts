import { z } from 'zod';
import { count, parseDuration } from '../../src/core/text.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { activityLine, listActivity, rejectedRecordsNote } from '../../src/dispatcher/home.ts';
import { scanProposals } from '../../src/proposals/proposal.ts';
import { parseDays } from '../../src/secrets/metadata.ts';

const dayMs = 24 * 60 * 60_000;

export const activity = defineCommand({
  name: 'secret activity',
  notDone: () => 'What was done can’t be listed',
  summary: 'Show who did what: new versions, open proposals and freezes, newest first',
  details: 'Vault keeps no author: what is not recorded was written by somebody else, without Chatelaine.',
  examples: ['secret activity', 'secret activity --since 12h', 'secret activity --by U024BE7LH --since 30d'],
  may: 'read',
  writes: false,
  args: z.object({
    since: z
      .string()
      .max(20)
      .refine((text) => durationOf(text) > 0, 'is no duration such as 12h or 7d')
      .default('24h')
      .meta({ title: 'Since', description: 'how far back: 12h, 7d' }),
    by: z.string().max(100).optional().meta({ title: 'By', description: 'only what this person did' }),
  }),
  positional: [],
  async handler({ secrets, rotations, gitops, freezes, permissions, actor, clock, call }, { since, by }) {
    const from = clock.now() - durationOf(since);
    const visible = secrets.all();
    const [written, proposals, frozen] = await Promise.all([
      rotations.written(visible, from, call),
      scanProposals(gitops, call),
      freezes.read(),
    ]);
    const person = by === undefined ? undefined : (/[UW][A-Z0-9]{7,20}/.exec(by)?.[0] ?? by);
    const evidence = {
      versions: written.versions,
      proposals: proposals.readable.map(({ record }) => record),
      frozen,
    };
    const shown = listActivity(evidence, permissions, actor)
      .filter(({ at }) => Date.parse(at) >= from)
      .filter((each) => person === undefined || each.by === person);
    const rejected = proposals.rejected.length + (frozen.unreadable === true ? 1 : 0);
    return {
      card: {
        state: written.unreadable + rejected > 0 ? 'warning' : 'info',
        title:
          shown.length === 0
            ? `Nothing changed in the last ${since}`
            : `${count(shown.length, 'change')} in the last ${since}`,
        lines: [
          ...shown.map(activityLine),
          ...(written.unreadable === 0
            ? []
            : [`${count(written.unreadable, 'path')} could not be read, and may have more: ${written.why}.`]),
          ...(rejected === 0 ? [] : [rejectedRecordsNote(rejected)]),
        ],
      },
    };
  },
});

/** `12h`, `30m`, `7d`, `2w` in milliseconds; NaN for anything else. */
function durationOf(text: string): number {
  const days = parseDays(text);
  return days === undefined ? parseDuration(text) : days * dayMs;
}
