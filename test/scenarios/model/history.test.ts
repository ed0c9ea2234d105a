/** Runs random commands, faults and outside writes, and judges the bot's history against the real values. */

import { afterEach, expect, test, vi } from 'vitest';
import type { CommandReply } from '../../../src/core/cards/card.ts';
import { createDice, type Dice } from '../../load/storm/dice.ts';
import { shownText } from '../../support/harness.ts';
import { type Fact, judgeHistory, type Report } from '../../support/history-judge.ts';
import { locations, path, World } from './world.ts';

const keys = Object.keys(locations);
const rounds = 14;

/** What the bot has acknowledged. */
class Reference {
  reports: readonly Report[] = [];
  /** The reports without the latest ones. Undefined once those were withdrawn. */
  beforeLatest: readonly Report[] | undefined;
  readonly periods = new Map<string, readonly number[]>();
  /** The acknowledgements of the current round. */
  newReports: number[] = [];
  newPeriods: (readonly [string, number])[] = [];

  endRound(knownAt: number): void {
    if (this.newReports.length > 0) this.beforeLatest = this.reports;
    this.reports = [...this.reports, ...this.newReports.map((upTo) => ({ upTo, knownAt }))];
    for (const [key, saved] of Map.groupBy(this.newPeriods, ([name]) => name))
      this.periods.set(
        key,
        saved.map(([, days]) => days),
      );
    [this.newReports, this.newPeriods] = [[], []];
  }
}

interface Play {
  readonly world: World;
  readonly reference: Reference;
  readonly dice: Dice;
  /** Runs a command, and adds it to the transcript. */
  run(line: string): Promise<CommandReply | undefined>;
  note(line: string): void;
}

const cardOf = (answer: CommandReply | undefined) => answer?.card ?? answer?.operationCard;

const earlierVersion = ({ world, dice }: Play) => Math.max(1, world.version - Math.floor(dice.between(1, 4)));

const moves = {
  rotate: ({ run, dice }) => run(`secret rotate ${path} ${dice.pick(['api-key', 'token', 'api-key token'])}`),
  async set({ world, dice, note }) {
    const key = dice.pick(keys);
    await world.enterValue(key);
    note(`set ${key}`);
  },
  async leak({ world, reference, run }) {
    const { version } = world;
    const answer = await run(`secret leaked ${path} --confirm`);
    if (answer?.operationCard !== undefined) reference.newReports.push(version);
  },
  undo: (play) =>
    play.run(`secret undo ${path} ${play.dice.pick(['', `--version ${earlierVersion(play)}`])} --confirm`),
  sync: ({ run }) => run(`secret sync ${path} --restart`),
  async policy({ reference, run, dice }) {
    const [key, days] = [dice.pick(keys), Math.floor(dice.between(30, 300))];
    const answer = await run(`secret policy ${path} ${key} --every ${days}d`);
    if (answer !== undefined && cardOf(answer)?.state !== 'failure') reference.newPeriods.push([key, days]);
  },
  async write({ world, dice, note }) {
    const key = dice.pick(keys);
    world.writeOutside(key);
    note(`write ${key} outside`);
  },
  async restore(play) {
    const version = earlierVersion(play);
    play.world.restoreOutside(version);
    play.note(`restore v${version} outside`);
  },
} satisfies Record<string, (play: Play) => Promise<unknown>>;

type Move = (play: Play) => Promise<unknown>;

/** In the second mix, leaks are only reported during a freeze, so they outlast the rotations of other keys. */
const mixes: readonly (readonly Move[])[] = [
  [...Object.values(moves), moves.rotate, moves.rotate, moves.leak, moves.undo, moves.policy],
  [moves.rotate, moves.rotate, moves.rotate, moves.rotate, moves.set, moves.undo, moves.undo, moves.restore],
];

async function withdraw({ reference, run }: Play): Promise<void> {
  if (reference.beforeLatest === undefined) return;
  if (cardOf(await run(`secret leaked ${path} --withdraw --confirm`))?.state !== 'success') return;
  [reference.reports, reference.beforeLatest] = [reference.beforeLatest, undefined];
}

async function playRound(play: Play, mix: readonly Move[]): Promise<void> {
  const { world, dice, run, note, reference } = play;
  const chance = (probability: number) => dice.between(0, 1) < probability;
  if (chance(0.1)) await withdraw(play);
  const isFrozen = chance(0.2);
  if (isFrozen) await run(`secret freeze ${dice.pick(['', 'apps'])} --reason investigating`);
  if (chance(0.35)) {
    world.breakApp();
    note('the app rejects new values');
  }
  if (!isFrozen && chance(0.15)) {
    world.killBotAfter(dice.between(2, 40));
    note('the bot may die');
  }
  const chosen = Array.from({ length: dice.pick([1, 1, 2, 3]) }, () => dice.pick(mix));
  await Promise.all(
    (isFrozen ? [moves.leak, ...chosen.slice(1)] : chosen).map(async (move, index) => {
      await world.pause(index * 30);
      await move(play);
    }),
  );
  await world.settle();
  reference.endRound(world.version);
  if (isFrozen) for (const scope of ['', 'apps']) await world.run(`secret thaw ${scope}`);
}

/** Asks the bot what it knows. `status` reads Vault again, which the other two then share. */
async function observe({ world, reference }: Play) {
  const factsOf = async (line: string) => (await world.run(line))?.facts?.() ?? {};
  await factsOf(`secret status ${path}`);
  const { todo = [] } = await factsOf('secret todo apps --kind leaked');
  const { keys = [] } = await factsOf('secret list apps');
  const rowOf = (key: string) => keys.find((row) => row.key === key);
  const facts: Fact[] = [
    ...[...reference.periods].map(([key, saved]) => ({
      what: `the period of ${key}`,
      saved,
      found: rowOf(key)?.everyDays,
    })),
    ...Object.entries(locations).map(([key, saved]) => ({
      what: `the location of ${key}`,
      saved: [saved],
      found: rowOf(key)?.location,
    })),
  ];
  return { listed: todo.flatMap(({ key }) => key ?? []), facts };
}

afterEach(() => void vi.restoreAllMocks());

const firstSeed = Number(process.env['PROPERTY_SEED'] ?? 1);
const seeds = Array.from(
  { length: Number(process.env['MODEL_RUNS'] ?? 20) },
  (_, index) => firstSeed + index,
);

test.each(seeds)(
  'no leaked value comes back unasked, and no leak or fact is forgotten (seed %i)',
  async (seed) => {
    const dice = createDice(String(seed));
    const realNow = Date.now;
    let skippedMs = 0;
    vi.spyOn(Date, 'now').mockImplementation(() => realNow() + skippedMs);
    const world = new World(dice.for('timing'));
    const transcript: string[] = [];
    const note = (line: string): void => void transcript.push(`v${world.version}: ${line}`);
    const run = async (line: string) => {
      const answer = await world.run(line);
      const card = cardOf(answer);
      note(`${line} → ${card === undefined ? 'no answer' : shownText(card).split('\n')[0]}`);
      expect(card && shownText(card), transcript.join('\n')).not.toEqual(
        expect.stringContaining('internal error'),
      );
      return answer;
    };
    const play = { world, reference: new Reference(), dice, run, note };
    try {
      for (let round = 1; round <= rounds; round += 1) {
        skippedMs += dice.pick([0, 60_000]);
        transcript.push(`round ${round}`);
        await playRound({ ...play, dice: dice.for(`round ${round}`) }, mixes[seed % mixes.length]!);
        const faults = judgeHistory({
          path,
          versions: world.versions(),
          reports: play.reference.reports,
          ...(await observe(play)),
        });
        expect(faults, [...transcript, world.describe()].join('\n')).toEqual([]);
      }
    } finally {
      await world.close();
    }
  },
);
