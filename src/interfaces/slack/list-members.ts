/** Lists the full members of a workspace, so that `chatelaine init` can offer them as admins. */

import { z } from 'zod';
import type { Log } from '../../core/log.ts';
import { createSlackCall, type Fetch } from './api/client.ts';
import { createBoltLogger } from './receive/bolt-logger.ts';

/** A full member of the workspace, who could use the bot. */
export interface Member {
  readonly id: string;
  /** The full name: `Ada Lovelace`. */
  readonly name: string;
  /** The name used in mentions: `ada`. */
  readonly handle: string;
}

const Page = z.object({
  members: z.array(
    z.object({
      id: z.string().regex(/^[UW][A-Z0-9]{2,20}$/),
      name: z.string().max(200).catch(''),
      deleted: z.boolean().catch(false),
      is_bot: z.boolean().catch(false),
      is_restricted: z.boolean().catch(false),
      is_stranger: z.boolean().catch(false),
      profile: z
        .object({ real_name: z.string().max(200).catch(''), display_name: z.string().max(200).catch('') })
        .catch({ real_name: '', display_name: '' }),
    }),
  ),
  response_metadata: z.object({ next_cursor: z.string().catch('') }).catch({ next_cursor: '' }),
});

/** The maximum number of pages to fetch. In a workspace with thousands of members, the list is therefore incomplete. */
const maxPages = 10;

/** Slack's own account, which isn't flagged as a bot. */
const slackbot = 'USLACKBOT';

/** Returns the workspace's full members, sorted by name. Throws SlackError. */
export async function listMembers(options: {
  readonly token: string;
  readonly apiUrl?: string | undefined;
  readonly fetch?: Fetch;
  readonly log: Log;
}): Promise<readonly Member[]> {
  const call = createSlackCall({ ...options, logger: createBoltLogger(options.log), timeoutMs: 10_000 });
  const found: Member[] = [];
  let cursor = '';
  for (let page = 0; page < maxPages; page += 1) {
    const answer = Page.parse(await call('users.list', { limit: 200, ...(cursor === '' ? {} : { cursor }) }));
    const people = answer.members.filter(
      ({ id, deleted, is_bot, is_restricted, is_stranger }) =>
        id !== slackbot && !deleted && !is_bot && !is_restricted && !is_stranger,
    );
    found.push(
      ...people.map(({ id, name, profile }) => ({
        id,
        name: profile.real_name || profile.display_name || name || id,
        handle: profile.display_name || name,
      })),
    );
    cursor = answer.response_metadata.next_cursor;
    if (cursor === '') break;
  }
  return found.toSorted((one, other) => one.name.localeCompare(other.name, 'en'));
}
