/** Lists the proposals of the crash tests, and the points at which the bot fails during each. */

import { adding, approving, closing, type Effect, landing, proposing, retiring } from './proposal-effects.ts';

/** What is asked for, and what people do about it. */
export interface Tale {
  readonly what: string;
  readonly line: (app: string) => string;
  readonly end: 'merge' | 'close';
  /** The app has a secret already. */
  readonly isThere?: true;
}

export const tales = {
  live: {
    what: 'a new secret',
    line: (app) => `/secret new media/${app} api-key --category application`,
    end: 'merge',
  },
  closed: {
    what: 'a new secret that is closed',
    line: (app) => `/secret new media/${app} api-key --category application`,
    end: 'close',
  },
  added: {
    what: 'a property of what is there',
    line: (app) => `/secret new media/${app} webhook-token --category application`,
    end: 'merge',
    isThere: true,
  },
  removed: {
    what: 'a removal',
    line: (app) => `/secret remove media/${app} --confirm`,
    end: 'merge',
    isThere: true,
  },
} as const satisfies Readonly<Record<string, Tale>>;
export type TaleName = keyof typeof tales;

export type Phase = 'until it waits' | 'while it is reviewed' | 'after its end';

/** What becomes of the one who has an effect: it is killed, or loses the answer. */
export interface Trap {
  readonly phase: Phase;
  readonly effect: Effect;
  readonly blow: 'kill' | 'lose';
}

/** A tale in which something happens several times, one after the other. */
export interface Case {
  readonly name: string;
  readonly app: string;
  readonly tale: TaleName;
  readonly traps: readonly Trap[];
  /** Nobody runs when people end it. */
  readonly isAway?: true;
}

/**
 * Each effect on another server in one case, and the blows of one case as far from each other as can be: a replica that goes
 * on must get somewhere before it is the next one. Of those that change something for others the answer is lost as well.
 * A replica that dies between two saves of a journal is one that dies after the effect before: test/crash has each of these.
 */
function casesOf(tale: TaleName, effects: readonly (readonly [Phase, readonly Effect[]])[]): Unnumbered[] {
  const kills = effects.flatMap(([phase, of]) =>
    of.filter(isOutside).map((effect): Trap => ({ phase, effect, blow: 'kill' })),
  );
  const losses = kills
    .filter(({ effect }) => effect.lossy === true)
    .map((trap): Trap => ({ ...trap, blow: 'lose' }));
  const width = Math.ceil(kills.length / mostBlows);
  const spread = Array.from({ length: width }, (_, first) =>
    kills.filter((_trap, index) => index % width === first),
  );
  return [
    ...spread.map((traps, index) => ({ name: `is killed, ${index + 1} of ${width}`, tale, traps })),
    ...(tale === 'live' ? [{ name: 'loses each answer', tale, traps: losses }] : []),
    { name: 'is away', tale, traps: [], isAway: true },
  ];
}

/** Not only a save of the journal: a Lease that others look at, or something on another server. */
function isOutside({ lossy, name }: Effect): boolean {
  return (
    lossy === true ||
    /^(?:the (?:lock|proposal|card is posted)|it waits|what follows|its end is kept)/.test(name)
  );
}

type Unnumbered = Omit<Case, 'app'>;
/** Work that ten replicas left is ended rather than tried again: no operation comes near to that. */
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
].map((each, index) => ({ ...each, app: `app-${String(index).padStart(2, '0')}` }));

export const calm: readonly Case[] = (Object.keys(tales) as TaleName[]).map((tale) => ({
  name: 'is left alone',
  app: `calm-${tale}`,
  tale,
  traps: [],
}));
