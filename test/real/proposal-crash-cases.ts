/** Lists the proposals of the crash tests, and the points at which the bot fails during each. */

import { adding, approving, closing, type Effect, landing, proposing, retiring } from './proposal-effects.ts';

/** The request, and what users do with it. */
export interface Scenario {
  readonly what: string;
  readonly line: (app: string) => string;
  readonly end: 'merge' | 'close';
  /** The app has a secret already. */
  readonly isThere?: true;
}

export const scenarios = {
  live: {
    what: 'a new secret',
    line: (app) => `/secret new media/${app} ${keyOf(app)} --category application`,
    end: 'merge',
  },
  closed: {
    what: 'a new secret that is closed',
    line: (app) => `/secret new media/${app} ${keyOf(app)} --category application`,
    end: 'close',
  },
  added: {
    what: 'a property of what is there',
    line: (app) => `/secret new media/${app} session-key --category application`,
    end: 'merge',
    isThere: true,
  },
  removed: {
    what: 'a removal',
    line: (app) => `/secret remove media/${app} --confirm`,
    end: 'merge',
    isThere: true,
  },
} as const satisfies Readonly<Record<string, Scenario>>;
export type ScenarioName = keyof typeof scenarios;

export type Phase = 'until it waits' | 'while it is reviewed' | 'after its end';

/** The fault at a side effect: the bot is killed, or the response is lost. */
export interface Trap {
  readonly phase: Phase;
  readonly effect: Effect;
  readonly injectedFault: 'kill' | 'lose';
}

/** A scenario with several consecutive faults. */
export interface Case {
  readonly name: string;
  readonly app: string;
  readonly scenario: ScenarioName;
  readonly traps: readonly Trap[];
  /** No bot is running when users end the proposal. */
  readonly isAway?: true;
}

/**
 * Assigns each external side effect to one case, and spaces a case's faults as far apart as possible, so that
 * a resuming bot makes progress before its own fault. Effects that others can see also get a lost response.
 * Dying between two journal saves is equivalent to dying after the previous effect, and test/scenarios/crash covers
 * those points.
 */
function casesOf(
  scenario: ScenarioName,
  effects: readonly (readonly [Phase, readonly Effect[]])[],
): Unnumbered[] {
  const kills = effects.flatMap(([phase, of]) =>
    of.filter(isOutside).map((effect): Trap => ({ phase, effect, injectedFault: 'kill' })),
  );
  const losses = kills
    .filter(({ effect }) => effect.lossy === true)
    .map((trap): Trap => ({ ...trap, injectedFault: 'lose' }));
  const width = Math.ceil(kills.length / mostBlows);
  const spread = Array.from({ length: width }, (_, first) =>
    kills.filter((_trap, index) => index % width === first),
  );
  return [
    ...spread.map((traps, index) => ({ name: `is killed, ${index + 1} of ${width}`, scenario, traps })),
    ...(scenario === 'live' ? [{ name: 'loses each answer', scenario, traps: losses }] : []),
    { name: 'is away', scenario, traps: [], isAway: true },
  ];
}

/** More than a journal save: a Lease that others read, or a change on another server. */
function isOutside({ lossy, name }: Effect): boolean {
  return (
    lossy === true ||
    /^(?:the (?:lock|proposal|card is posted)|it waits|what follows|its end is kept)/.test(name)
  );
}

type Unnumbered = Omit<Case, 'app'>;
/** An operation is ended after ten bots have abandoned it. No case comes close to that limit. */
const mostBlows = 5;
const after = 'after its end';

export const cases: readonly Case[] = [
  ...casesOf('live', [
    ['until it waits', proposing],
    ['while it is reviewed', approving],
    [after, [...adding, ...landing]],
  ]),
  ...casesOf('closed', [[after, closing]]),
  ...casesOf('added', [[after, adding]]),
  ...casesOf('removed', [[after, retiring]]),
].map((each, index) => ({ ...each, app: appNameOf(index) }));

/** The names are more than a typo apart, or the bot would suggest the values of a case that has ended. */
function appNameOf(index: number): string {
  return `app-${index.toString(36).repeat(3)}`;
}

/** The bot would also suggest the values of an ended case that has the same key. */
export function keyOf(app: string): string {
  return `${app}-api-key`;
}

export const calm: readonly Case[] = (Object.keys(scenarios) as ScenarioName[]).map((scenario) => ({
  name: 'is left alone',
  app: `calm-${scenario}`,
  scenario,
  traps: [],
}));
