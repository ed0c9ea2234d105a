/** `npm run homelabs`: judges generated homelabs or histories, or replays one. Exits with 1 if a rule is broken. */

import { parseArgs } from 'node:util';
import { generateHomelabs, namespaceOf } from './generate/generate.ts';
import { generateHistories, type History, parseHistory } from './generate/history.ts';
import { parseApp } from './generate/variants.ts';
import { excuseFor } from './judge/excuses.ts';
import { type Failure, type HistoryFinding, judge, judgeHistories, type Rule, rules } from './judge/judge.ts';
import { describeChronicle, describeFailure, describeStory, summarize, summarizeFinding } from './report.ts';
import { shrink } from './shrink.ts';

const { values: options } = parseArgs({
  options: {
    apps: { type: 'string', default: '500' },
    histories: { type: 'string' },
    seed: { type: 'string', default: '1' },
    rules: { type: 'string', default: Object.keys(rules).join('') },
    replay: { type: 'string', multiple: true },
    all: { type: 'boolean', default: false },
  },
});

function numberIn(option: 'apps' | 'histories' | 'seed'): number {
  if (!/^\d+$/.test(options[option])) throw new Error(`--${option} must be a whole number`);
  return Number(options[option]);
}

if (!/^[A-HL]+$/.test(options.rules))
  throw new Error('--rules must be letters from A to H, or L, such as AB');
const chosen = options.rules.split('') as Rule[];

function timeSoFar(): string {
  const { user, system } = process.cpuUsage();
  return `${Math.round(process.uptime())} s (${Math.round((user + system) / 1e6)} s of CPU time)`;
}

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
  console.log(
    `Judged ${played} apps from seed ${options.seed} in ${timeSoFar()}: ${failures.length} failures`,
  );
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

/** Prints the shortest history with each fault, or with `--all` every one. A replay prints its history in any case. */
async function followAdvice(histories: readonly History[]): Promise<readonly HistoryFinding[]> {
  let played = 0;
  const findings = await judgeHistories(histories, (chronicles) => {
    played += chronicles.length;
    if (options.replay) for (const each of chronicles) console.log(describeChronicle(each));
    else process.stderr.write(`${played} histories\r`);
  });
  const failures = findings.filter((each) => excuseFor(each) === undefined);
  console.log(`Judged ${played} histories in ${timeSoFar()}: ${failures.length} failures`);
  const counts = Map.groupBy(findings, (each) =>
    excuseFor(each) ? `Excused: ${excuseFor(each)}` : each.fault,
  );
  for (const name of [...counts.keys()].toSorted())
    console.log(
      `${String(new Set(counts.get(name).map(({ chronicle }) => chronicle)).size).padStart(5)}  ${name}`,
    );
  const lengthOf = ({ chronicle }: HistoryFinding): number => describeChronicle(chronicle).length;
  for (const group of Map.groupBy(failures, ({ fault }) => fault).values())
    for (const each of options.all ? group : group.toSorted((a, b) => lengthOf(a) - lengthOf(b)).slice(0, 1))
      console.log(
        `\n## ${summarizeFinding(each)}\n${options.replay ? '' : describeChronicle(each.chronicle)}`,
      );
  return failures;
}

function run(): Promise<readonly unknown[]> {
  if (options.histories !== undefined)
    return followAdvice(generateHistories(numberIn('seed'), numberIn('histories')));
  if (options.replay === undefined) return search();
  // A homelab starts with an app, and a history with its deployer.
  const isHistory = /^\w+;/.test(options.replay[0]);
  return isHistory ? followAdvice(options.replay.map(parseHistory)) : replay(options.replay);
}

const failures = await run();
process.exitCode = failures.length > 0 ? 1 : 0;
