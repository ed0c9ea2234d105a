/* `npm run compare -- EARLIER`: runs generated commands with two builds, and fails if they differ without a recorded reason. */
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { repositoryRoot } from '../../support/releases.ts';
import { openBuild } from './builds.ts';
import { type Difference, differencesOf } from './differences.ts';
import { explain, historyOf } from './explain.ts';
import type { Sequence } from './observe.ts';
import { reasons } from './reasons.ts';
import { replayLines, reportLines } from './report.ts';
import { runSequence } from './run.ts';
import { isKnownName, selectSequences } from './select.ts';

const usage = `Usage: npm run compare -- EARLIER [OPTION...]
EARLIER and LATER are a Git revision, a checkout, or a built chatelaine.js.
  --new LATER       The build to compare it with (default: this checkout)
  --seed TEXT       Seed of the sample (default: 1)
  --minutes N       Start no sequence after this time (default: 19)
  --sequences N     Number of generated sequences (default: 1000)
  --jobs N          Sequences to run at once (default: 2)
  --fresh           Don't use saved results
  --only NAME,...   Run only these sequences, such as 12, init-new, or init for every init-*
  --replay NAME,... Like --only with --fresh, and print their results
  --list            Print the sample without running it`;

const Count = z.coerce.number().int().positive();

const Names = z
  .string()
  .transform((text) => text.split(','))
  .pipe(z.array(z.string().refine(isKnownName, 'No such sequence. See --list.')));

const Options = z.object({
  earlier: z.tuple([z.string()]),
  new: z.string().default(repositoryRoot),
  seed: z.string().default('1'),
  minutes: z.coerce.number().positive().default(19),
  sequences: Count.default(1000),
  jobs: Count.default(2),
  only: Names.optional(),
  replay: Names.optional(),
  fresh: z.boolean().default(false),
  list: z.boolean().default(false),
});

function readOptions(): z.infer<typeof Options> {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        new: text,
        seed: text,
        minutes: text,
        sequences: text,
        jobs: text,
        only: text,
        replay: text,
        fresh: flag,
        list: flag,
      },
    });
    return Options.parse({ ...values, earlier: positionals });
  } catch (error) {
    console.error(`${error instanceof z.ZodError ? z.prettifyError(error) : String(error)}\n${usage}`);
    return process.exit(2);
  }
}

const options = readOptions();
const { replay } = options;
const deadline = Date.now() + options.minutes * 60_000;
const describe = (sequence: Sequence): string =>
  `${sequence.name}. ${historyOf({ sequence, step: sequence.steps.length })}`;

const earlier = openBuild(options.earlier[0]);
const sample = selectSequences(earlier.version, { ...options, only: replay ?? options.only });
if (options.list) {
  for (const sequence of sample) console.log(describe(sequence));
  process.exit(0);
}

const later = openBuild(options.new);
// A build that is compared with itself must run twice.
const isFresh = options.fresh || replay !== undefined || earlier.digest === later.digest;
const differences: Difference[] = [];
const compared: Sequence[] = [];
const errors: string[] = [];

async function compare(sequence: Sequence): Promise<void> {
  const results = await Promise.allSettled(
    [earlier, later].map((build) => runSequence({ build, earlier }, sequence, isFresh)),
  );
  const [before, after] = results.map((each) => (each.status === 'fulfilled' ? each.value : undefined));
  for (const each of results)
    if (each.status === 'rejected') errors.push(`${describe(sequence)}\n  ${String(each.reason)}`);
  if (before === undefined || after === undefined) return;
  if (replay !== undefined)
    console.log(
      [describe(sequence), ...replayLines('Earlier', before), ...replayLines('Later', after)].join('\n'),
    );
  differences.push(...differencesOf(sequence, before, after));
  compared.push(sequence);
  if (compared.length % 25 === 0) console.error(`Compared ${compared.length} sequences`);
}

async function compareUntilDeadline(): Promise<void> {
  while (Date.now() < deadline) {
    const sequence = sample.next().value;
    if (sequence === undefined) return;
    await compare(sequence);
  }
}

await Promise.all(Array.from({ length: options.jobs }, compareUntilDeadline));

const explanation = explain(
  differences.toSorted((a, b) => a.sequence.name.localeCompare(b.sequence.name, 'en', { numeric: true })),
  reasons,
  earlier.version,
);
for (const line of reportLines(explanation)) console.log(line);
for (const error of errors) console.log(`\nCOULD NOT RUN: ${error}`);
const commands = compared.flatMap(({ steps }) => steps).length;
console.log(
  `\nCompared ${compared.length} sequences (${commands} commands) of seed ${options.seed} with ${earlier.version}. ` +
    `Commands that differ: ${differences.length}, without a reason: ${explanation.unexplained.length}. Errors: ${errors.length}.`,
);
process.exit(explanation.unexplained.length > 0 || errors.length > 0 || compared.length === 0 ? 1 : 0);
