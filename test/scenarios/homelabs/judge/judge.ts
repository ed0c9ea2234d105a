/** Plays homelabs, and returns where the bot broke a rule. */

import pLimit from 'p-limit';
import type { Homelab } from '../generate/variants.ts';
import { play, type Story } from '../run/play.ts';
import { ruleC, ruleD, ruleE, ruleF } from './changes.ts';
import { ruleG } from './leaks.ts';
import { ruleH } from './losses.ts';
import { ruleA, ruleB } from './views.ts';

export const rules = { A: ruleA, B: ruleB, C: ruleC, D: ruleD, E: ruleE, F: ruleF, G: ruleG, H: ruleH };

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
