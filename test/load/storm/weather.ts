import type { Dice } from './dice.ts';
import type { Replica } from './replicas.ts';
import type { Stage } from './stage.ts';

/** A temporary fault. */
interface Spell {
  readonly name: string;
  /** The minimum and maximum duration, in milliseconds. */
  readonly lasts: readonly [number, number];
  /** Starts the fault, and returns a function that ends it. */
  begin(dice: Dice): End | Promise<End>;
}

type End = () => void | Promise<void>;

/** Injects all faults, in an order that the seed determines. */
export class Weather {
  readonly #spells: readonly Spell[];
  readonly #dice: Dice;
  readonly #running = new Set<Promise<void>>();
  /** How often each fault occurred. */
  readonly told = new Map<string, number>();
  #isOver = false;
  #wake = (): void => undefined;

  constructor(stage: Stage, replicas: readonly Replica[], dice: Dice) {
    const outages = Object.entries(stage.outages ?? {}).map(
      ([name, begin]): Spell => ({ name, lasts: [500, 12_000], begin }),
    );
    // Outages are listed twice, so that even a short run is likely to have one.
    this.#spells = [
      ...outages,
      ...outages,
      ...spellsOfServers(stage),
      ...spellsOfSlack(stage),
      ...replicas.flatMap(spellsOfReplica),
    ];
    this.#dice = dice;
  }

  /** Runs until stopped. At most two faults are active at a time, so that the bots can make progress. */
  async rage(longestPauseMs: number): Promise<void> {
    while (!this.#isOver) {
      await this.#pause(this.#dice.between(300, longestPauseMs));
      if (this.#running.size >= 2 || this.#isOver) continue;
      const spell = this.#dice.pick(this.#spells);
      const [least, most] = spell.lasts;
      // Most faults are short.
      const lasts = least + this.#dice.between(0, 1) ** 2 * (most - least);
      const running = this.#cast(spell, lasts).finally(() => this.#running.delete(running));
      this.#running.add(running);
    }
  }

  /** Ends all faults, and resolves when everything has recovered. */
  async calm(): Promise<void> {
    this.#isOver = true;
    this.#wake();
    await Promise.all(this.#running);
  }

  async #cast(spell: Spell, milliseconds: number): Promise<void> {
    this.told.set(spell.name, (this.told.get(spell.name) ?? 0) + 1);
    const end = await spell.begin(this.#dice);
    await this.#pause(milliseconds);
    await end();
  }

  /** The wait is cut short once the storm is over. */
  #pause(milliseconds: number): Promise<void> {
    if (this.#isOver) return Promise.resolve();
    return new Promise((resolve) => {
      const before = this.#wake;
      const timer = setTimeout(resolve, milliseconds);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
        before();
      };
    });
  }
}

function spellsOfServers({ slack, faults, troubles }: Stage): readonly Spell[] {
  const servers = Object.entries({ ...faults, Slack: slack.faults });
  return [
    ...servers.flatMap(([name, server]): readonly Spell[] => [
      {
        name: `${name} is slow`,
        lasts: [300, 4_000],
        begin: (dice) => set(server, 'slow', dice.between(50, 3_000)),
      },
      { name: `${name} cuts connections`, lasts: [100, 3_000], begin: () => set(server, 'down', true) },
      { name: `${name} doesn't answer`, lasts: [100, 4_000], begin: () => set(server, 'silent', true) },
      {
        name: `${name} answers with faults`,
        lasts: [100, 3_000],
        begin: (dice) => set(server, 'status', dice.pick([429, 500, 503])),
      },
      {
        name: `${name} loses answers`,
        lasts: [500, 2_000],
        begin: (dice) => set(server, 'loseAnswer', Math.ceil(dice.between(0, 3))),
      },
    ]),
    ...Object.entries(troubles).map(([name, begin]): Spell => ({ name, lasts: [500, 3_000], begin })),
  ];
}

function spellsOfSlack({ slack }: Stage): readonly Spell[] {
  return [
    { name: 'sockets are dropped', lasts: [0, 1], begin: () => once(() => slack.dropSockets()) },
    {
      name: 'Slack refreshes a connection',
      lasts: [0, 1],
      begin: () => once(() => slack.disconnect('refresh_requested')),
    },
    {
      name: 'everything is delivered twice',
      lasts: [1_000, 5_000],
      begin: (dice) => set(slack.faults, 'duplicate', dice.pick(['same', 'other'] as const)),
    },
  ];
}

function spellsOfReplica(replica: Replica): readonly Spell[] {
  const again = (): Promise<void> => replica.start();
  return [
    {
      name: 'a replica is killed',
      lasts: [100, 4_000],
      async begin() {
        if (!replica.isRunning || replica.isSpared()) return () => undefined;
        await replica.kill();
        return again;
      },
    },
    {
      name: 'a replica is stopped',
      lasts: [100, 1_000],
      async begin() {
        if (!replica.isRunning || replica.isSpared()) return () => undefined;
        await replica.stop();
        return again;
      },
    },
    {
      name: 'a replica is paused',
      lasts: [100, 8_000],
      begin() {
        replica.pause();
        return () => replica.resume();
      },
    },
  ];
}

/** Don't restore the previous value, because two faults of the same kind may overlap. */
function set<Faults, Key extends keyof Faults>(faults: Faults, key: Key, value: Faults[Key]): End {
  faults[key] = value;
  return () => {
    faults[key] = (typeof value === 'number' ? 0 : false) as Faults[Key];
  };
}

function once(act: () => void): End {
  act();
  return () => undefined;
}
