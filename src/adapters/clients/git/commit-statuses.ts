/** Sets commit statuses, skipping those that the bot has already set. */

import type { Call } from '../../../core/async/call.ts';
import { CommitId } from '../../../core/names/names.ts';
import type { GitHost, NewStatus } from '../../../core/ports/git-host.ts';
import { truncate } from '../../../core/text.ts';
import type { Dialect } from './dialect.ts';
import { listPages } from './pagination.ts';
import type { HostClient, Request } from './request.ts';
import { Status } from './schemas.ts';

const states: Readonly<Record<string, NewStatus['state']>> = { pending: 'pending', success: 'success' };

const permission = 'Commit statuses: write';

/**
 * Implements `setStatus`, which does nothing if the bot has already set the same status. Git hosts keep every status
 * ever set on a commit, by anyone, so it compares only with the latest status of the same context.
 */
export function createStatuses(
  host: HostClient,
  { pageSize }: Dialect,
  isBot: (login: string, call: Call) => Promise<boolean>,
): Pick<GitHost, 'setStatus'> {
  const newest = async (commit: CommitId, context: string, call: Call): Promise<Status | undefined> => {
    const request: Request = {
      path: `/commits/${commit}/statuses`,
      activity: `reading the status of ${commit.slice(0, 8)}`,
      permission: 'Commit statuses: read',
    };
    const all = await listPages(host, Status, { request, size: pageSize }, call);
    return all.filter((each) => each.context === context).toSorted((a, b) => b.id - a.id)[0];
  };
  return {
    async setStatus(commit, requested, call) {
      const status = { ...requested, description: truncate(requested.description, maxDescriptionLength) };
      const current = await newest(commit, status.context, call);
      const author = current?.creator?.login ?? 'ghost';
      if (current !== undefined && isSameStatus(current, status) && (await isBot(author, call))) return;
      const { context, state, description, url } = status;
      const body = { context, state, description, target_url: url };
      const activity = `setting ${context} on ${commit.slice(0, 8)}`;
      await host.send({ method: 'POST', path: `/statuses/${commit}`, body, activity, permission }, call);
    },
  };
}

const maxDescriptionLength = 140;

function isSameStatus(current: Status, { state, description, url }: NewStatus): boolean {
  const currentState = states[current.state ?? current.status ?? ''] ?? 'failure';
  const currentUrl = current.target_url || undefined;
  return currentState === state && (current.description ?? '') === description && currentUrl === url;
}
