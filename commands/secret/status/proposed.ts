/** The answer of `secret status` about a secret that only a waiting pull request has. */

import type { CommandReply } from '../../../src/core/cards/card.ts';
import { isKnownError } from '../../../src/core/errors.ts';
import { locateName, noFocus } from '../../../src/core/names/locate.ts';
import { listInProse, plural } from '../../../src/core/text.ts';
import { everySpelling, matchName } from '../../../src/engine/permissions/secret-names.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { ProposalRecord } from '../../../src/workflows/proposals/proposal.ts';
import {
  findWaitingPullRequests,
  pullRequestFacts,
  pullRequestSection,
} from '../../../src/workflows/proposals/waiting.ts';

/** Rethrows `error`, which the search for a secret has thrown, if no pull request matches. Otherwise it keeps its code. */
export async function proposedStatus(
  context: CommandContext,
  typed: string,
  error: unknown,
): Promise<CommandReply> {
  if (!isKnownError(error, 'no-such-secret', 'bad-argument', 'not-permitted')) throw error;
  const waiting = await findWaitingPullRequests(context, (record) => wouldCreate(record, typed));
  if (waiting.found.length === 0) throw error;
  const targets = [...new Set(waiting.found.map(({ target }) => target))];
  const title = `${listInProse(targets)} ${plural(targets.length, 'hasn’t', 'haven’t')} been created yet`;
  return {
    card: { state: 'waiting', title, ...pullRequestSection(waiting) },
    facts: () => ({ error: { code: error.code, mayHaveChanged: false }, ...pullRequestFacts(waiting) }),
  };
}

function wouldCreate({ progress, object, path }: ProposalRecord, typed: string): boolean {
  const { change, target, secret, where } = progress;
  const [asked, own] = [locateName(noFocus, typed), locateName(noFocus, target)];
  if (change !== 'new' || (asked.cluster ?? own.cluster) !== own.cluster) return false;
  const nameable = {
    secret: { ...object, targetSecret: secret ?? object.name },
    mount: where?.slice(0, -`/${path}`.length) ?? '',
    paths: () => (path ? [path] : []),
    workloads: () => [],
  };
  return matchName([nameable], asked.name, everySpelling).length > 0;
}
