/** Learns a convention from examples, and tests it by predicting each example from the others. */

export interface Example {
  /** The groups that it belongs to, nearest first, each inside the next: its app, then its namespace. */
  readonly groups: readonly string[];
  /** Every pattern that reproduces it. Of two patterns that explain the same examples, the earlier one wins. */
  readonly patterns: readonly string[];
}

/** How many of the hidden examples were predicted correctly. */
export interface Score {
  readonly matches: number;
  readonly total: number;
}

export interface Convention {
  /** The score for all examples. */
  readonly score: Score;
  /** Returns the patterns that the examples suggest for a new member of these groups, best first. */
  rank(groups: readonly string[]): readonly string[];
  /**
   * Returns the score for examples that are as hard to predict as a new member of these groups. For the first member
   * of a group, each example is predicted without its own group. If enough examples are `similar`, only those count.
   */
  scoreFor(groups: readonly string[], similar?: ReadonlySet<Example>): Score;
}

/** Whether there are examples to test a guess on, and it gets more than one in four wrong, rounded. */
export function isWeak({ matches, total }: Score): boolean {
  return total > 1 && matches < Math.round(0.75 * total);
}

/** How many times more a group counts than the one around it. The examples decide which value predicts best. */
const closenessChoices = [2, 0.5];

/** Only a group's most common patterns are compared, so the time is linear in the number of examples. */
const maxCandidates = 24;

/** A subset with this many examples is scored by itself. */
const enoughToScore = 8;

/** `fallback` is the prediction if the examples suggest nothing. */
export function learn(examples: readonly Example[], fallback?: string): Convention {
  const tallies = tallyGroups(examples);
  const around = (groups: readonly string[]): readonly Tally[] =>
    keysOf(groups).map((key) => tallies.get(key) ?? noExamples);
  const test = (tested: readonly Example[], closeness: number, hiddenGroups = 0): Score => {
    const isPredicted = (example: Example): boolean => {
      const groups = around(example.groups);
      const hidden = groups[hiddenGroups - 1] ?? tally([example]);
      const [best = fallback] = vote(groups.slice(hiddenGroups), closeness, hidden);
      return best !== undefined && example.patterns.includes(best);
    };
    return { matches: tested.filter(isPredicted).length, total: tested.length };
  };
  const { closeness, score } = closenessChoices
    .map((each) => ({ closeness: each, score: test(examples, each) }))
    .reduce((best, each) => (each.score.matches > best.score.matches ? each : best));
  return {
    score,
    rank: (groups) => vote(around(groups), closeness, noExamples),
    scoreFor(groups, similar) {
      const own = around(groups);
      const empty = own.slice(0, -1).filter(({ members }) => members.length === 0).length;
      const tested = own
        .map(({ members }) => members.filter((each) => similar?.has(each) !== false))
        .find(({ length }) => length >= enoughToScore);
      return test(tested ?? examples, closeness, empty);
    },
  };
}

interface Tally {
  readonly members: readonly Example[];
  readonly counts: ReadonlyMap<string, number>;
  readonly candidates: readonly string[];
}

const noExamples = tally([]);

/** The last key stands for all examples. */
function keysOf(groups: readonly string[]): readonly string[] {
  return [...groups.map((group, level) => `${level}:${group}`), ''];
}

function tallyGroups(examples: readonly Example[]): ReadonlyMap<string, Tally> {
  const memberships = examples.flatMap((example) => keysOf(example.groups).map((key) => ({ key, example })));
  return new Map(
    [...Map.groupBy(memberships, ({ key }) => key)].map(([key, group]) => [
      key,
      tally(group.map(({ example }) => example)),
    ]),
  );
}

function tally(members: readonly Example[]): Tally {
  const counts = new Map<string, number>();
  for (const { patterns } of members)
    for (const pattern of new Set(patterns)) counts.set(pattern, (counts.get(pattern) ?? 0) + 1);
  const byCount = [...counts].toSorted(([, one], [, other]) => other - one);
  return { members, counts, candidates: byCount.slice(0, maxCandidates).map(([pattern]) => pattern) };
}

/** Ranks the patterns of some groups, nearest first, without the examples in `hidden`, which all of them contain. */
function vote(groups: readonly Tally[], closeness: number, hidden: Tally): readonly string[] {
  const countIn = ({ counts }: Tally, pattern: string): number =>
    (counts.get(pattern) ?? 0) - (hidden.counts.get(pattern) ?? 0);
  const sizeOf = ({ members }: Tally): number => members.length - hidden.members.length;
  // One example among several is no convention, unless it is a neighbour.
  const isSupported = (pattern: string): boolean =>
    groups.some(
      (group, at) => countIn(group, pattern) > (at < groups.length - 1 || sizeOf(group) < 2 ? 0 : 1),
    );
  const weightOf = (pattern: string): number =>
    groups.reduce(
      (sum, group, at) => sum + countIn(group, pattern) / (sizeOf(group) + 1) / closeness ** at,
      0,
    );
  return [...new Set(groups.flatMap(({ candidates }) => candidates))]
    .filter(isSupported)
    .map((pattern) => ({ pattern, weight: weightOf(pattern) }))
    .toSorted((one, other) => other.weight - one.weight)
    .map(({ pattern }) => pattern);
}
