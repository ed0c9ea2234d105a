import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { waitFor } from '../../../playground/wait-for.ts';
import { buildBundle } from '../../support/bundle.ts';
import { isFullRun } from '../../support/sample.ts';
import { isNotice } from './cards.ts';
import { askForStatus, clerk, savePolicies } from './clerk.ts';
import { createDice } from './dice.ts';
import type { Asked, Evidence } from './evidence.ts';
import { planJobs } from './jobs.ts';
import { countDone, countFailures, countGreen, judge, leftovers } from './judge.ts';
import { countHistories } from './judge-history.ts';
import { countRollbacks } from './judge-rollbacks.ts';
import { crashAfterMs } from './mock-apps.ts';
import { type Answer, crowd, Person, workspaceOf } from './people.ts';
import { Replica } from './replicas.ts';
import { runRollbacks } from './rollbacks.ts';
import { openStandIns, type Stage } from './stage.ts';
import { Weather } from './weather.ts';

/*
 * `npm run test:storm`: simulated users request rotations and proposals from two bot processes while faults
 * hit every server. A judge then compares the bot's messages with what the servers recorded. Exits with 1 on
 * a contradiction, or if no work was done.
 */

const { values: given } = parseArgs({
  options: {
    rotations: { type: 'string', default: '500' },
    proposals: { type: 'string', default: '100' },
    /** No new requests are sent after this time. */
    minutes: { type: 'string', default: isFullRun ? '5' : '2' },
    /** The number of concurrent users. */
    people: { type: 'string' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e6)) },
    /** With 2, most apps also run in staging, which is sometimes cut off. Not available with --real. */
    clusters: { type: 'string', default: '1' },
    real: { type: 'boolean', default: false },
    /** Without the worker, users run the rollback commands themselves, as they do with --real. */
    'no-worker': { type: 'boolean', default: false },
    calm: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
  },
});
const [rotations, proposals] = [Number(given.rotations), Number(given.proposals)];
const clusters = Number(given.clusters);
if (!(clusters >= 1) || (clusters > 1 && given.real))
  throw new Error('--clusters must be at least 1, and 1 with --real');
const { seed } = given;
const worker = !given.real && !given['no-worker'];
/** The time of the last request. It is set once the bots are up, because a busy machine can take minutes for that. */
let end = 0;

const jobs = planJobs(rotations, given.real).filter((job) => worker || job.apps[0]?.login === undefined);
const apps = jobs.flatMap((job) => job.apps);

/**
 * Real servers need most of two cores. With the same number of users and faults, few proposals would finish.
 */
const pace = given.real ? { people: 10, pauseMs: 8_000 } : { people: 40, pauseMs: 2_500 };

const everybody = crowd(Number(given.people ?? pace.people));
const proposers = Math.min(10, Math.ceil(everybody.length * 0.4));
const [rotating, proposing] = [everybody.slice(0, -proposers), everybody.slice(-proposers)];

const size = `--rotations ${rotations} --proposals ${proposals} --minutes ${given.minutes} --people ${everybody.length} --clusters ${clusters}`;
const repeat = `npm run test:storm -- ${size}${given.real ? ' --real' : ''}${given['no-worker'] ? ' --no-worker' : ''} --seed ${seed}`;

async function storm(): Promise<Evidence> {
  const dice = createDice(seed);
  const bundle = await buildBundle();
  const open = given.real ? (await import('./real-stage.ts')).openRealServers : openStandIns;
  const stage = await open({ apps, clusters, worker, workspace: workspaceOf([...everybody, clerk]) });
  const { slack, ...rest } = stage.configuration as { readonly slack: object };
  const configuration = { ...rest, slack: { editsPerMinute: 200, ...slack } };
  const replicas = ['one', 'two'].map((name) => new Replica(name, { bundle, configuration, env: stage.env }));
  spareUntilScheduled(replicas[0], stage);
  try {
    await Promise.all(replicas.map((each) => each.start()));
    await waitFor(() => stage.slack.connections >= 4, 'both replicas', 60_000).catch((error: unknown) => {
      console.error(replicas.map((each) => each.output().slice(-2_000)).join('\n'));
      throw error;
    });
    end = Date.now() + Number(given.minutes) * 60_000;
    const asked: Asked[] = [];
    const telling = setInterval(() => console.error(describeAnswers()), 30_000);
    const people = (ids: readonly string[]): readonly Person[] =>
      ids.map((id) => new Person(id, stage, { dice: dice.for(id), asked, answers, end }));
    const stopRollbacks = runRollbacks(stage);
    const weather = new Weather(stage, replicas, dice.for('weather'));
    const raging = given.calm ? Promise.resolve() : weather.rage(pace.pauseMs);
    await Promise.all([
      rotateAll(people(rotating)),
      proposeAll(people(proposing)),
      savePolicies(stage, apps, dice.for(clerk)),
    ]);
    clearInterval(telling);
    await weather.calm();
    await raging;
    const isAtRest = async (): Promise<boolean> => {
      // A user repeats a command if Slack reports no response. The original may still run late, giving two
      // results for one request.
      for (const { number } of await stage.git.openPulls())
        await stage.git.act('close', number).catch(() => undefined);
      return !stage.slack.history.some(mayChange) && leftovers({ leases: await stage.leases() }).length === 0;
    };
    await waitFor(isAtRest, 'everything to come to rest', 240_000).catch(() => undefined);
    stopRollbacks();
    const statuses = await askForStatus(stage, apps);
    await Promise.all(replicas.map((each) => each.stop()));
    console.log(describeFaults(weather.told));
    const { messages, ...found } = await stage.lookAround();
    return {
      apps,
      asked,
      ...found,
      messages: messages.filter(({ onlyFor }) => onlyFor !== clerk),
      clerkAnswers: messages.flatMap(({ onlyFor, versions }) =>
        onlyFor === clerk ? (versions.at(-1)?.text ?? []) : [],
      ),
      statuses,
      logs: replicas.map((each) => each.output()),
      crashes: replicas.flatMap((each) => each.crashes),
    };
  } finally {
    await Promise.all(replicas.map((each) => each.kill()));
    await stage.close();
    await bundle.remove();
  }
}

/** The leader first checks the schedule a minute after it starts, and few processes would survive that long. */
function spareUntilScheduled(replica: Replica | undefined, { slack }: Stage): void {
  const due = apps.find(({ command }) => command === 'schedule');
  if (replica === undefined || due === undefined) return;
  replica.isSpared = () =>
    !slack.history.some(({ versions }) => JSON.stringify(versions[0]).includes(due.name));
}

/** The number of replies of each kind. */
const answers = new Map<Answer, number>();

function describeAnswers(): string {
  return [...answers].map(([answer, times]) => `${times} ${answer}`).join(', ');
}

function describeFaults(told: ReadonlyMap<string, number>): string {
  const all = [...told.values()].reduce((sum, each) => sum + each, 0);
  return `${all} faults: ${[...told].map(([name, times]) => `${name} ${times}`).join(', ')}`;
}

/** A message can change while work is under way, and until the bot has had time to report a late crash. */
function mayChange({ versions, deleted }: Evidence['messages'][number]): boolean {
  const { text = '', at = 0 } = versions.at(-1) ?? {};
  const isWatched = text.startsWith('✅') && Date.now() < at + 3 * crashAfterMs['crashes late'];
  return !deleted && !isNotice({ title: text }) && (text.startsWith('🔄') || isWatched);
}

function rotateAll(people: readonly Person[]): Promise<void> {
  return share(jobs, people, async (job, person) => {
    for (let round = 0; round < job.rounds && Date.now() < end; round += 1) await person.rotate(job.apps);
  });
}

function proposeAll(people: readonly Person[]): Promise<void> {
  const indexes = Array.from({ length: proposals }, (_, index) => index);
  return share(indexes, people, (index, person) =>
    person.propose(`media/${nameOf(index)}`, index % 3 === 2 ? 'close' : 'merge'),
  );
}

/**
 * Spread the names over the alphabet, because adjacent entries in a file list conflict and need a new
 * approval.
 */
function nameOf(index: number): string {
  return `${String.fromCharCode(97 + ((index * 11) % 26))}-new-${String(index).padStart(3, '0')}`;
}

/** Each user takes the next job after finishing the previous one. */
async function share<T>(
  all: readonly T[],
  people: readonly Person[],
  act: (each: T, person: Person) => Promise<void>,
): Promise<void> {
  const left = all.values();
  await Promise.all(
    people.map(async (person) => {
      for (const each of left) if (Date.now() < end) await act(each, person);
    }),
  );
}

console.log(`Storm ${seed}: ${rotations} rotations, ${proposals} proposals`);
const began = performance.now();
const evidence = await storm();
const took = ((performance.now() - began) / 1000).toFixed(0);
const contradictions = judge(evidence);
console.log(
  `${took} s; ${evidence.asked.length} requests (${describeAnswers()}), ${evidence.received.length} calls, ${contradictions.length} contradictions`,
);
const done = countDone(evidence);
console.log(
  `Carried out: ${done.rotations} rotations and ${done.proposals} proposals, ${done.merged} of them merged`,
);
const green = countGreen(evidence);
console.log(
  `Green messages compared with the pods: ${[...green].map(([kind, times]) => `${kind} ${times}`).join(', ')}`,
);
const { crashes, reverts, interruptions } = countFailures(evidence);
console.log(
  `Apps crashed with ${crashes} values, ${interruptions} containers exited for other reasons, and ${reverts} restarts were reverted`,
);
const { restores, recoveries } = countRollbacks(evidence);
console.log(`${restores} automatic rollbacks, and ${recoveries} reported recoveries compared with the pods`);
const histories = countHistories(evidence);
console.log(
  `${histories.reports} reported leaks and ${histories.facts} saved policies compared with the bot's history`,
);
// A short run may end before any rollback gets past the faults.
const lacksRollbacks = worker && crashes >= 10 && recoveries === 0;
// If the judge recognises no green message, the format of the request ID has probably changed.
const isEmpty = lacksRollbacks || (rotations > 0 && green.size === 0) || (proposals > 0 && done.merged === 0);
if (isEmpty) console.log('That is too little to prove anything.');
const hasFailed = isEmpty || contradictions.length > 0;
for (const { what, evidence: shown } of contradictions.slice(0, 10))
  console.log(`- ${what}\n  ${shown.replaceAll('\n', '\n  ')}`);
if (hasFailed || given.keep) {
  const file = join(tmpdir(), `chatelaine-storm-${seed}.json`);
  writeFileSync(file, JSON.stringify(evidence));
  console.log(`All that was recorded: ${file}\nOnce more: ${repeat}`);
}
process.exit(hasFailed ? 1 : 0);
