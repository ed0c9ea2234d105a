/* Runs a sequence with one build in a new world, and saves the result for later runs. */
import { createHash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from '../../support/releases.ts';
import { cacheDirectory, digestOf } from './builds.ts';
import { historyOf } from './explain.ts';
import { type Observation, observeSequence, type Sequence, type Stage } from './observe.ts';
import { startNamedWorld } from './worlds.ts';

/** Besides the build, a result depends on these files, and on the date. */
const setup = globSync(
  [
    'playground/**/*.ts',
    'manifests/{*.yaml,vault/*}',
    'src/features/init/vault/*.ts',
    'test/scenarios/compat/support/*.ts',
    'test/scenarios/compat/outcomes/{record,world}.ts',
    'test/scenarios/compat/outcomes/generated/{added-apps,builds,observe,records,values,worlds}.ts',
    'test/scenarios/compat/outcomes/generated/fixed/{bot,checkable-apps,init,key-kinds,sequences}.ts',
  ].map((pattern) => join(repositoryRoot, pattern)),
);

const setupDigest = `${digestOf(setup)} ${new Date().toISOString().slice(0, 10)}`;

const resultsDirectory = join(cacheDirectory, 'results');

/** With `isFresh`, a saved result is replaced instead of used. */
export async function runSequence(
  { build, earlier }: Omit<Stage, 'world'>,
  sequence: Sequence,
  isFresh: boolean,
): Promise<readonly Observation[]> {
  const history = historyOf({ sequence, step: sequence.steps.length });
  const name = createHash('sha256')
    .update(`${build.digest} ${earlier.digest} ${setupDigest} ${history}`)
    .digest('hex');
  const file = join(resultsDirectory, `${name}.json`);
  if (!isFresh && existsSync(file)) return JSON.parse(readFileSync(file, 'utf8')) as readonly Observation[];
  const world = await startNamedWorld(sequence.world, build);
  try {
    const observations = await observeSequence({ world, build, earlier }, sequence);
    mkdirSync(resultsDirectory, { recursive: true });
    writeFileSync(file, JSON.stringify(observations));
    return observations;
  } finally {
    await world.close();
  }
}
