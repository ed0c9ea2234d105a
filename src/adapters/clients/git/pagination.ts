/** Reads paginated lists from the Git host. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { gitHostError } from './errors.ts';
import { HostClient, type Request } from './request.ts';

/** The host's query parameter for the page size, and its maximum value. */
export interface PageSize {
  readonly parameter: 'per_page' | 'limit';
  readonly max: number;
}

export interface PageQuery {
  readonly request: Request;
  readonly size: PageSize;
  /** Stops after this many entries, even if there are more. */
  readonly enough?: number;
  /** Set if a later entry can overrule an earlier one, so that part of the list would give a wrong answer. */
  readonly mustBeComplete?: boolean;
}

/** Enough for any realistic number of open pull requests. The limits stop an endless list from blocking the bot. */
const maxFullPages = 20;

const maxRequests = 100;

/** Reads all pages of a list, up to the limits. Throws forge-unexpected if a list that must be complete exceeds them. */
export async function listPages<Shape extends z.ZodType>(
  host: HostClient,
  shape: Shape,
  { request, size, enough = Number.POSITIVE_INFINITY, mustBeComplete = false }: PageQuery,
  call: Call,
): Promise<readonly z.infer<Shape>[]> {
  const all: z.infer<Shape>[] = [];
  let longest = 1;
  for (let page = 1; page <= maxRequests && all.length < maxFullPages * size.max; page += 1) {
    const paged = withQuery(request, `${size.parameter}=${size.max}&page=${page}`);
    const response = await host.send(paged, call);
    const found = host.parse(z.array(shape), paged, response);
    all.push(...found);
    longest = Math.max(longest, found.length);
    const total = totalOf(response.header('x-total-count'));
    // Without a total, a page with more entries than requested means that the host doesn't paginate this list.
    const isLast = total === undefined ? found.length !== size.max : page * longest >= total;
    if (isLast || all.length >= enough) return all;
  }
  if (!mustBeComplete) return all;
  throw gitHostError(request, {
    code: 'forge-unexpected',
    problem: `the Git host returned a list of ${all.length} or more items for this pull request, which is more than the bot can check`,
    next: 'Close the pull request and request the change again. If it is already merged, ask an admin to review it.',
  });
}

function withQuery(request: Request, query: string): Request {
  return { ...request, path: `${request.path}${request.path.includes('?') ? '&' : '?'}${query}` };
}

/**
 * Reads Gitea's count of all entries. There, a short page need not be the last: an admin can lower the page size, and
 * entries that the bot may not see are removed after paging.
 */
function totalOf(header: string | undefined): number | undefined {
  return /^\d+$/.test(header ?? '') ? Number(header) : undefined;
}
