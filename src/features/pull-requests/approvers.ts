/** Finds the people who can approve a proposal. */

import { isSameLogin } from '../../core/names/git.ts';
import type { Actor } from '../../core/names/names.ts';
import type { ProposalProgress } from '../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../workflows/proposals/services.ts';

/** The maximum number of people that a card mentions. */
const maxMentioned = 3;

/**
 * Returns up to three keys of `git.people`, or else the name of a group in which everyone but the requester can approve.
 * Returns undefined if no approval is required, or if there are more approvers and no such group.
 */
export function findApprovers(
  { approval, people, groups = {} }: Pick<ProposalServices, 'approval' | 'people' | 'groups'>,
  requester: Pick<Actor, 'id'>,
): ProposalProgress['approvers'] {
  if (approval === 'anybody') return undefined;
  const isOwn = (login: string): boolean =>
    (people.get(requester.id) ?? []).some((each) => isSameLogin(each, login));
  const approvers = [...people]
    .filter(([id, logins]) => id !== requester.id && !logins.every(isOwn))
    .map(([id]) => id);
  if (approvers.length <= maxMentioned && approvers.every(({ length }) => length <= maxName))
    return approvers;
  const matching = Object.entries(groups).filter(([, members]) => {
    const others = members.filter((id) => id !== requester.id);
    return others.length > 0 && others.every((id) => approvers.includes(id));
  });
  return matching.toSorted(([, a], [, b]) => b.length - a.length)[0]?.[0].slice(0, maxGroupName);
}

/** The limits of the stored proposal. */
const [maxName, maxGroupName] = [21, 100];

/** Returns the Git host logins of the approvers that the card mentions. */
export function findReviewers(
  { people }: Pick<ProposalServices, 'people'>,
  { approvers }: Pick<ProposalProgress, 'approvers'>,
): readonly string[] {
  return Array.isArray(approvers) ? approvers.flatMap((id) => people.get(id)?.slice(0, 1) ?? []) : [];
}
