/** Gives the storm's evidence to the judge of leaks and saved facts, which the model test uses too. */

import { type Fact, judgeHistory, type Report } from '../../support/history-judge.ts';
import { type Card, readCards } from './cards.ts';
import { periodDays } from './clerk.ts';
import type { App, Contradiction, Evidence } from './evidence.ts';
import { automaticRestores } from './judge-rollbacks.ts';
import { readWrites, type Write } from './writes.ts';

export function wrongHistories(
  evidence: Evidence,
  cards: readonly Card[],
  writes: readonly Write[],
): readonly Contradiction[] {
  return evidence.apps.flatMap((app) => {
    const { name: path, key } = app;
    const status = evidence.statuses?.[path];
    const restores = automaticRestores(app, evidence);
    const faults = judgeHistory({
      path,
      versions: evidence.versions
        .filter((each) => each.path === path)
        .toSorted((a, b) => a.version - b.version)
        .map((each) => ({ ...each, isUnasked: restores.includes(each) })),
      reports: reportsOf(app, evidence, cards, writes),
      listed: status === undefined ? undefined : [key].filter(() => /leaked/.test(status)),
      facts: factsOf(app, evidence),
    });
    return faults.map((what) => ({ what, evidence: status ?? '' }));
  });
}

/** A report covers at least the version that was the newest when its request first reached a server. */
function reportsOf(
  { name }: App,
  { received }: Evidence,
  cards: readonly Card[],
  writes: readonly Write[],
): readonly Report[] {
  const versionAt = (time: number): number =>
    writes.findLast(({ path, at }) => path === name && at < time)?.version ?? 1;
  return cards
    .filter(
      ({ text, isReply }) =>
        !isReply &&
        text.includes(name) &&
        /leak is recorded|^✅ (?:Replaced|.* now refuses the leaked)/.test(text),
    )
    .flatMap(({ requestId, postedAt }) => {
      const first = received.find(({ headers }) => headers['x-chatelaine-request'] === requestId);
      return first === undefined ? [] : { upTo: versionAt(first.at), knownAt: versionAt(postedAt) };
    });
}

function factsOf({ name }: App, { statuses, clerkAnswers = [] }: Evidence): readonly Fact[] {
  const status = statuses?.[name];
  const period = `${periodDays} days`;
  const isSaved = clerkAnswers.some(
    (text) => text.startsWith('✅') && text.includes(name) && text.includes(period),
  );
  if (status === undefined || !isSaved) return [];
  return [{ what: 'the rotation period', saved: [period], found: status.includes(period) ? period : 'gone' }];
}

export function countHistories(evidence: Evidence): { readonly reports: number; readonly facts: number } {
  const [cards, writes] = [readCards(evidence.messages), readWrites(evidence)];
  return {
    reports: evidence.apps.flatMap((app) => reportsOf(app, evidence, cards, writes)).length,
    facts: evidence.apps.flatMap((app) => factsOf(app, evidence)).length,
  };
}
