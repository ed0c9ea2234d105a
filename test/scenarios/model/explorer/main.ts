/** `npm run explore`: runs the search or replays a sequence. Exits with 1 if a rule is broken. */

import { parseArgs } from 'node:util';
import { simulateNetwork } from './network.ts';
import { simulateRandomness } from './random.ts';
import { replay } from './replay.ts';
import { type Finding, search } from './search.ts';
import { simulateTime } from './time.ts';
import { worlds } from './worlds.ts';

const { values: options } = parseArgs({
  options: {
    worlds: { type: 'string', default: worlds.map(({ name }) => name).join() },
    start: { type: 'string', default: '' },
    depth: { type: 'string', default: '2' },
    'max-depth': { type: 'string', default: '6' },
    minutes: { type: 'string', default: '20' },
    user: { type: 'boolean', default: false },
    delays: { type: 'boolean', default: false },
    all: { type: 'boolean', default: false },
    replay: { type: 'string', multiple: true },
  },
});

function worldNamed(name: string) {
  const world = worlds.find((each) => each.name === name);
  if (world === undefined)
    throw new Error(
      `There is no world “${name}”. Choose from: ${worlds.map((each) => each.name).join(', ')}`,
    );
  return world;
}

function numberIn(option: 'depth' | 'max-depth' | 'minutes'): number {
  const number = Number(options[option]);
  if (!(number >= 0)) throw new Error(`--${option} must be a number, 0 or more`);
  return number;
}

function printGroup(group: readonly Finding[]): void {
  const sorted = group.toSorted((a, b) => a.moves.length - b.moves.length);
  const byWorld = Map.groupBy(sorted, ({ world }) => world);
  const { rule, kind } = sorted[0]!;
  console.log(`\nRule ${rule}: ${kind} (${group.length} times, in ${[...byWorld.keys()].join(', ')})`);
  const byEnding = Map.groupBy(
    sorted,
    ({ world, moves }) =>
      `${world} ${moves.at(-1)?.split(' ', 2).join()} ${moves.at(-1)?.match(/\[.*/)?.[0]}`,
  );
  const shown = options.all ? [...byEnding.values()].map(([first]) => first!) : sorted.slice(0, 1);
  for (const { world, moves, about } of shown)
    console.log(`  npm run explore -- --replay '${world}: ${moves.join('; ')}'  # ${about}`);
}

async function explore(): Promise<boolean> {
  const [began, cpu] = [performance.now(), process.cpuUsage()];
  const { findings, sequences, states, valueStates, ways, longWays } = await search({
    worlds: options.worlds.split(',').map(worldNamed),
    start: options.start.split(';').flatMap((each) => each.trim() || []),
    depth: numberIn('depth'),
    maxDepth: numberIn('max-depth'),
    budgetMs: numberIn('minutes') * 60_000,
    hasUser: options.user,
    hasDelays: options.delays,
  });
  const groups = Map.groupBy(findings, ({ rule, kind }) => `${rule} ${kind}`);
  for (const name of [...groups.keys()].toSorted()) printGroup(groups.get(name)!);
  const total = [...sequences.values()].reduce((sum, count) => sum + count, 0);
  const { user, system } = process.cpuUsage(cpu);
  console.log(
    `\n${total} sequences (${[...sequences].map(([length, count]) => `${count} of length ${length}`).join(', ')})`,
    `\n${states} states (${valueStates} without the metadata), ${findings.length} violations`,
    `\n${Math.round((performance.now() - began) / 1000)} s (${Math.round((user + system) / 1e6)} s of CPU)`,
  );
  for (const [steps, count] of [...ways].toSorted(([a], [b]) => a - b))
    console.log(`The user took ${steps} steps from ${count} states`);
  if (options.user) console.log(`It took more than three steps for each key from ${longWays} states`);
  return findings.length === 0;
}

async function replayGiven(sequences: readonly string[]): Promise<boolean> {
  let isCorrect = true;
  for (const sequence of sequences) {
    const [world = '', ...moves] = sequence.split(/[:;]/).map((each) => each.trim());
    console.log(`\n##### ${sequence}`);
    if (!(await replay(worldNamed(world), moves))) isCorrect = false;
  }
  return isCorrect;
}

await simulateNetwork();
simulateTime();
simulateRandomness();
const isCorrect = await (options.replay === undefined ? explore() : replayGiven(options.replay));
process.exitCode = isCorrect ? 0 : 1;
