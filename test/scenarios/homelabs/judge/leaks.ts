/** Rule G, which judges a leak by the to-do list. */

import { pathOf } from '../generate/secret.ts';
import type { Round } from '../run/owner.ts';
import type { Story } from '../run/play.ts';
import { canKnow } from './blind-spots.ts';
import { isEmpty, isRefusal, linesOf, mentions } from './text.ts';
import { sharersOf } from './views.ts';

/** Once the list is empty, or no longer has the leak, no container and no current version has the leaked value. */
export function ruleG(story: Story): readonly string[] {
  const { app, homelab, action, rounds } = story;
  const end = rounds.at(-1);
  if (app.action !== 'leaked' || action === undefined || end === undefined) return [];
  const { namespace } = homelab;
  const linesFor = ({ todo }: Round): readonly string[] =>
    linesOf(todo).filter((line) =>
      [app, ...sharersOf(story)].some(({ name }) => mentions(line, namespace, name)),
    );
  const hasLeak = (round: Round): boolean =>
    linesFor(round).some((line) => /leak/i.test(line) && !line.includes('leaked versions'));
  const holdersIn = ({ holders }: Round): readonly string[] =>
    holders[app.name]
      .filter((holder) => canKnow({ app, truth: action.truth, holder }))
      .map(({ kind, isInCopy }) => `${kind} has ${isInCopy ? 'a copy of ' : ''}the leaked value`);
  if (isRefusal(action.result))
    return rounds
      .flatMap(holdersIn)
      .slice(0, 1)
      .map((what) => `the report is refused, and ${what}`);
  const [left] = isEmpty(end.todo) ? holdersIn(end) : [];
  const [early] = rounds.filter((each) => !hasLeak(each)).flatMap(holdersIn);
  const unrevoked = end.unrevoked[app.name];
  const saysToKeep = (line: string): boolean =>
    line.includes(`${app.key} in ${pathOf(namespace, app)}`) && /Keep the old|Don’t revoke/.test(line);
  return Object.entries({
    [`the list is empty, and ${left}`]: left !== undefined,
    [`the leak is off the list, and ${early}`]: left === undefined && early !== undefined,
    'the list is empty, and a vendor’s leaked value was never revoked':
      isEmpty(end.todo) && unrevoked > 0 && canKnow({ app, truth: action.truth, unrevoked }),
    'the list says to keep a leaked value': linesFor(rounds[0]).some(saysToKeep),
    'following the list doesn’t empty it': !isEmpty(end.todo) && linesFor(end).length > 0,
  }).flatMap(([fault, isFound]) => (isFound ? fault : []));
}
