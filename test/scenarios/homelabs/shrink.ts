/** Reduces failures to the smallest homelabs that still have the same fault. */

import { namespaceOf } from './generate/generate.ts';
import { type App, normalize, parts, simplest } from './generate/variants.ts';
import { type Failure, judge, type Rule } from './judge/judge.ts';

type Step = (apps: readonly App[]) => readonly App[];

/** Each step removes another app, or resets one part of an app. */
function stepsOf({ story }: Failure): readonly Step[] {
  const others = story.homelab.apps.filter((each) => each !== story.app);
  const reset = (app: App): readonly Step[] =>
    parts
      .filter((part) => app[part] !== simplest[part])
      .map(
        (part) => (apps) =>
          apps.map((each) =>
            each.name === app.name ? normalize({ ...each, [part]: simplest[part] }) : each,
          ),
      );
  const remove =
    (app: App): Step =>
    (apps) =>
      apps.filter(({ name }) => name !== app.name);
  return [...others.map(remove), ...[story.app, ...others].flatMap(reset)];
}

/** Plays each failure's homelab after each of its lists of steps, and returns the same fault wherever it remains. */
async function retry(
  failures: readonly Failure[],
  lists: readonly (readonly (readonly Step[])[])[],
): Promise<readonly (readonly (Failure | undefined)[])[]> {
  let count = 0;
  const tries = failures.map(({ story }, at) =>
    lists[at].map((steps) => {
      count += 1;
      return {
        namespace: namespaceOf(count),
        apps: steps.reduce((apps, step) => step(apps), story.homelab.apps),
      };
    }),
  );
  const found = await judge(tries.flat(), [...new Set(failures.map(({ fault }) => fault[0] as Rule))]);
  return failures.map(({ fault, story: { app } }, at) =>
    tries[at].map((homelab) =>
      found.find(
        (each) => each.fault === fault && each.story.homelab === homelab && each.story.app.name === app.name,
      ),
    ),
  );
}

/** A run takes seconds however many homelabs it has, so this tries every step alone, and then those that work together. */
export async function shrink(failures: readonly Failure[]): Promise<readonly Failure[]> {
  if (failures.length === 0) return [];
  const steps = failures.map(stepsOf);
  const alone = await retry(
    failures,
    steps.map((all) => all.map((step) => [step])),
  );
  const harmless = steps.map((all, at) => all.filter((_, index) => alone[at][index] !== undefined));
  const together = await retry(
    failures,
    harmless.map((all) => all.map((_, index) => all.slice(0, index + 1))),
  );
  const smaller = failures.map((failure, at) => together[at].findLast(Boolean) ?? failure);
  const isDone = (at: number): boolean => smaller[at] === failures[at] || together[at].at(-1) !== undefined;
  return [
    ...smaller.filter((_, at) => isDone(at)),
    ...(await shrink(smaller.filter((_, at) => !isDone(at)))),
  ];
}
