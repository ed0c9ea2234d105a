/** `npm run homelabs`: judges generated homelabs, or replays one. Exits with 1 if a rule is broken. */

import { parseArgs } from 'node:util';
import { generateHomelabs, namespaceOf } from './generate/generate.ts';
import { parseApp } from './generate/variants.ts';
import { type Failure, judge, type Rule, rules } from './judge/judge.ts';
import { describeFailure, describeStory, summarize } from './report.ts';
import { shrink } from './shrink.ts';

const { values: options } = parseArgs({
  options: {
    apps: { type: 'string', default: '500' },
    seed: { type: 'string', default: '1' },
    rules: { type: 'string', default: Object.keys(rules).join('') },
    replay: { type: 'string', multiple: true },
    all: { type: 'boolean', default: false },
  },
});

function numberIn(option: 'apps' | 'seed'): number {
  if (!/^\d+$/.test(options[option])) throw new Error(`--${option} must be a whole number`);
  return Number(options[option]);
}

if (!/^[A-H]+$/.test(options.rules)) throw new Error('--rules must be letters from A to H, such as AB');
const chosen = options.rules.split('') as Rule[];

async function replay(lines: readonly string[]): Promise<readonly Failure[]> {
  const homelabs = lines.map((line, at) => ({
    namespace: namespaceOf(at),
    apps: line.split(';').map(parseApp),
  }));
  const failures = await judge(homelabs, chosen, (stories) => {
    for (const story of stories) console.log(describeStory(story));
  });
  for (const failure of failures) console.log(summarize(failure));
  return failures;
}

async function search(): Promise<readonly Failure[]> {
  let played = 0;
  const failures = await judge(generateHomelabs(numberIn('seed'), numberIn('apps')), chosen, (stories) => {
    played += stories.length;
    if (process.stderr.isTTY) process.stderr.write(`${played} apps\r`);
  });
  const { user, system } = process.cpuUsage();
  const time = `${Math.round(process.uptime())} s (${Math.round((user + system) / 1e6)} s of CPU time)`;
  console.log(`Judged ${played} apps from seed ${options.seed} in ${time}: ${failures.length} failures`);
  const groups = Map.groupBy(
    failures.toSorted((a, b) => a.fault.localeCompare(b.fault)),
    ({ fault }) => fault,
  );
  for (const [fault, group] of groups) console.log(`${String(group.length).padStart(5)}  ${fault}`);
  if (options.all) {
    for (const failure of [...groups.values()].flat()) console.log(describeFailure(failure));
    return failures;
  }
  const smallest = (group: readonly Failure[]): Failure =>
    group.reduce((best, each) => (summarize(each).length < summarize(best).length ? each : best));
  for (const failure of await shrink([...groups.values()].map(smallest)))
    console.log(describeFailure(failure));
  return failures;
}

const failures = await (options.replay ? replay(options.replay) : search());
process.exitCode = failures.length > 0 ? 1 : 0;
