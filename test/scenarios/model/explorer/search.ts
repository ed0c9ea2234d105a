/** Tries every sequence up to a depth, and then longer ones, starting from the least familiar states. */

import { delaysAmong } from './delays.ts';
import { fingerprintOf } from './fingerprint.ts';
import { type Installation, install } from './installation.ts';
import { judge, type Violation } from './judge.ts';
import { canBeDelayed, type Move, movesIn, withDelay } from './moves.ts';
import { firstState, type Played, play } from './play.ts';
import { findChangedOutcome } from './same-outcome.ts';
import type { State } from './state.ts';
import { followTheList, userMove, usualSteps } from './user.ts';
import type { World } from './worlds.ts';

export interface SearchOptions {
  readonly worlds: readonly World[];
  /** The moves with which every sequence begins. They count towards the depth. */
  readonly start: readonly string[];
  /** Every sequence of this many moves is tried, however long that takes. */
  readonly depth: number;
  /** Longer sequences are tried until the search has run for this long. */
  readonly budgetMs: number;
  readonly maxDepth: number;
  /** Whether a simulated user works through the to-do list in each new state. */
  readonly hasUser: boolean;
  /** Whether each command is also played with every delay at each of its writes. */
  readonly hasDelays: boolean;
}

export interface Finding extends Violation {
  readonly world: string;
  readonly moves: readonly string[];
}

export interface SearchResult {
  readonly findings: readonly Finding[];
  /** The number of sequences of each length. */
  readonly sequences: ReadonlyMap<number, number>;
  readonly states: number;
  /** The number of states that differ in more than the bot's metadata. */
  readonly valueStates: number;
  /** For each number of steps, the number of states from which the simulated user needed that many. */
  readonly ways: ReadonlyMap<number, number>;
  /** The number of states from which it needed more than three steps for each key. */
  readonly longWays: number;
}

interface Node {
  readonly installation: Installation;
  readonly state: State;
  readonly moves: readonly string[];
  /** The violations of the last move. One that merely persists isn't reported again. */
  readonly violations: readonly string[];
}

/** Bounds the memory. Each queue is a random sample of its states. */
const maxQueueLength = 2000;

export async function search({
  worlds,
  start,
  depth,
  budgetMs,
  maxDepth,
  hasUser,
  hasDelays,
}: SearchOptions): Promise<SearchResult> {
  const end = performance.now() + budgetMs;
  const findings: Finding[] = [];
  const sequences = new Map<number, number>();
  const [states, valueStates] = [new Set<string>(), new Set<string>()];
  /** Returns the state's rank: 0 if its values are new, 1 if only its metadata is, and undefined if nothing is. */
  const visit = ({ installation, state }: Node): number | undefined => {
    const { values, whole } = fingerprintOf(installation.world, state);
    if (states.has(whole)) return undefined;
    const rank = valueStates.has(values) ? 1 : 0;
    states.add(whole);
    valueStates.add(values);
    return rank;
  };
  const step = async (node: Node, move: Move, plain?: Played): Promise<Node> => {
    const { installation } = node;
    const moves = [...node.moves, move.name];
    const played = await play(installation, node.state, move);
    const violations = [...judge(played), ...(plain ? findChangedOutcome(played, plain) : [])];
    const idOf = ({ kind, about }: Violation) => `${kind} ${about}`;
    for (const each of violations)
      if (!node.violations.includes(idOf(each)))
        findings.push({ ...each, world: installation.world.name, moves });
    sequences.set(moves.length, (sequences.get(moves.length) ?? 0) + 1);
    return { installation, state: played.after, moves, violations: violations.map(idOf) };
  };
  const ways = new Map<number, number>();
  let longWays = 0;
  const recover = async ({ installation, state, moves }: Node): Promise<void> => {
    const { steps, violations } = await followTheList(installation, state, moves);
    ways.set(steps, (ways.get(steps) ?? 0) + 1);
    if (steps > usualSteps(installation.world)) longWays += 1;
    for (const each of violations)
      findings.push({ ...each, world: installation.world.name, moves: [...moves, userMove] });
  };

  const frontier = new Frontier();
  async function* childrenOf(node: Node): AsyncGenerator<Node> {
    const { installation, state, moves } = node;
    for (const move of movesIn(installation.world, state)) {
      if (move.name !== (start[moves.length] ?? move.name)) continue;
      yield await step(node, move);
      if (!hasDelays || !canBeDelayed(move)) continue;
      const plain = await play(installation, state, withDelay(move, 'none'));
      for (const delay of delaysAmong(plain.writes)) yield await step(node, withDelay(move, delay), plain);
    }
  }
  const expand = async (node: Node): Promise<Node[]> => {
    const next: Node[] = [];
    for await (const child of childrenOf(node)) {
      const rank = visit(child);
      if (rank === undefined) continue;
      if (hasUser) await recover(child);
      if (child.moves.length < depth) next.push(child);
      else if (budgetMs > 0 && child.moves.length < maxDepth) frontier.add(child, rank);
    }
    return next;
  };
  for (const installation of worlds.map(install)) {
    const root = { installation, state: await firstState(installation), moves: [], violations: [] };
    visit(root);
    const queue: Node[] = [root];
    for (let node = queue.shift(); node !== undefined; node = queue.shift())
      queue.push(...(await expand(node)));
  }
  for (let node = frontier.take(); node !== undefined && performance.now() < end; node = frontier.take())
    await expand(node);
  return { findings, sequences, states: states.size, valueStates: valueStates.size, ways, longWays };
}

/** The states whose moves haven't been tried. The choice is seeded, so a longer run repeats a shorter one first. */
class Frontier {
  /** By the length of the sequence and the rank of its state. */
  readonly #queues = new Map<number, Node[]>();
  #seed = 1;

  #random(below: number): number {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed % below;
  }

  add(node: Node, rank: number): void {
    const cost = node.moves.length + 1.5 * rank;
    const queue = this.#queues.get(cost) ?? [];
    this.#queues.set(cost, queue);
    queue[queue.length < maxQueueLength ? queue.length : this.#random(queue.length)] = node;
  }

  /** Each queue gets half as many turns as the one before it. */
  take(): Node | undefined {
    const queues = [...this.#queues].filter(([, queue]) => queue.length > 0).toSorted(([a], [b]) => a - b);
    const [, queue] = queues.find(() => this.#random(2) === 0) ?? queues[0] ?? [];
    return queue?.splice(this.#random(queue.length), 1)[0];
  }
}
