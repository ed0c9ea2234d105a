/** Plays homelabs, and returns where the bot broke a rule. */

import pLimit from 'p-limit';
import type { History } from '../generate/history.ts';
import type { Homelab } from '../generate/variants.ts';
import { type Chronicle, playHistories } from '../run/history/play.ts';
import { play, type Story } from '../run/play.ts';
import { setSpeed } from '../run/time.ts';
import { type Finding, ruleI, ruleJ, ruleK } from './advice.ts';
import { ruleC, ruleD, ruleE, ruleF } from './changes.ts';
import { ruleG } from './leaks.ts';
import { ruleH } from './losses.ts';
import { ruleL } from './previews.ts';
import { ruleA, ruleB } from './views.ts';

export const rules = {
  A: ruleA,
  B: ruleB,
  C: ruleC,
  D: ruleD,
  E: ruleE,
  F: ruleF,
  G: ruleG,
  H: ruleH,
  L: ruleL,
};

export type Rule = keyof typeof rules;

export interface Failure {
  /** The rule and what was wrong, as in `B: a missing key isn't named by list`. */
  readonly fault: string;
  readonly story: Story;
}

/** Home checks the pods of every namespace, and the limit of 20 open alerts could hide a false one. */
const homelabsPerBot = 10;

/** A bot mostly waits, so several share the CPU. */
const botsAtOnce = 2;

export async function judge(
  homelabs: readonly Homelab[],
  chosen: readonly Rule[],
  onProgress: (stories: readonly Story[]) => void = () => undefined,
): Promise<readonly Failure[]> {
  setSpeed(20);
  const batches = Map.groupBy(homelabs, (_, at) => Math.floor(at / homelabsPerBot)).values();
  const failures = await pLimit(botsAtOnce).map([...batches], async (batch) => {
    const stories = await play(batch);
    onProgress(stories);
    return stories.flatMap((story) =>
      chosen.flatMap((rule) =>
        [...new Set(rules[rule](story))].map((what) => ({ fault: `${rule}: ${what}`, story })),
      ),
    );
  });
  return failures.flat();
}

/** Some are excused. */
export interface HistoryFinding extends Finding {
  readonly chronicle: Chronicle;
}

/** Each commit makes the deployer look at every app. */
const historiesPerBot = 14;

/** Plays histories, and returns what rules I to K find in them. */
export async function judgeHistories(
  histories: readonly History[],
  onProgress: (chronicles: readonly Chronicle[]) => void = () => undefined,
): Promise<readonly HistoryFinding[]> {
  // The bot checks its pull requests one after another, which would take minutes at a higher speed.
  setSpeed(10);
  const batches = [...Map.groupBy(histories, ({ deployer }) => deployer).values()].flatMap((alike) => [
    ...Map.groupBy(alike, (_, at) => Math.floor(at / historiesPerBot)).values(),
  ]);
  const findings = await pLimit(2 * botsAtOnce).map(batches, async (batch) => {
    const chronicles = await playHistories(batch);
    onProgress(chronicles);
    return chronicles.flatMap((chronicle) =>
      [ruleI, ruleJ, ruleK].flatMap((rule) => rule(chronicle)).map((each) => ({ ...each, chronicle })),
    );
  });
  return findings.flat();
}
