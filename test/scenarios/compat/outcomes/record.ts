/* Runs the command lines with a built CLI, and records what each one returns and writes. */
import { type KubeObject, valueAt } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { World } from '../../../../playground/world.ts';
import { roleOf } from '../support/leases.ts';
import type { OutcomeSample, Samples } from '../support/releases.ts';
import { type Program, runForResult } from '../support/terminal.ts';
import { linesWithDefaults, outcomeLines, slowStartLine } from './lines.ts';
import { startDefaultsWorld, startOutcomeWorld, staticRoles } from './world.ts';

type Outcomes = Samples['outcomes'];

export async function recordOutcomes(program: Program): Promise<Outcomes> {
  // The worlds run side by side, because the slow start is mostly spent waiting.
  const [first, second] = await Promise.all([recordUsualLines(program), recordWithDefaults(program)]);
  return { ...first, ...second };
}

async function recordUsualLines(program: Program): Promise<Outcomes> {
  const world = await startOutcomeWorld();
  try {
    return await recordLines(program, world, outcomeLines);
  } finally {
    await world.close();
  }
}

async function recordWithDefaults(program: Program): Promise<Outcomes> {
  const { world, slowDown } = await startDefaultsWorld();
  try {
    const samples = await recordLines(program, world, linesWithDefaults);
    slowDown();
    return { ...samples, ...(await recordLines(program, world, [slowStartLine])) };
  } finally {
    await world.close();
  }
}

async function recordLines(program: Program, world: World, lines: readonly string[]): Promise<Outcomes> {
  const samples: Record<string, OutcomeSample> = {};
  for (const line of lines) {
    const before = snapshot(world);
    const { exitCode, result } = await runForResult(program, world, line);
    const writes = [...snapshot(world)].filter(([name, state]) => before.get(name) !== state);
    samples[line] = { exitCode, outcome: result.outcome, writes: writes.map(([name]) => name).toSorted() };
    for (const { metadata } of freezes(world)) world.kubernetes.remove('Lease', 'chatelaine', metadata.name);
  }
  return samples;
}

/** The state of each thing that a command can write, by a name that is the same in every run. */
function snapshot(world: World): ReadonlyMap<string, unknown> {
  const { vault, kubernetes, gitHost } = world;
  return new Map<string, unknown>([
    ...vault.list().flatMap((path) => entriesAt(world, path)),
    ...staticRoles.map(
      (name) => [`password of ${name}`, vault.database.credentials(name)?.['password']] as const,
    ),
    ...kubernetes
      .objects('Certificate')
      .map((each) => [`certificate ${each.metadata.name}`, valueAt(each, 'status', 'revision')] as const),
    ['pull request', gitHost.pulls().length],
    ['freeze', freezes(world).some((lease) => JSON.stringify(lease).includes('scope'))],
  ]);
}

/** Of the metadata, only the user's settings count. Releases differ in what else they record. */
function entriesAt({ vault }: World, path: string): readonly (readonly [string, unknown])[] {
  const custom = vault.custom(path);
  const settings = ['chatelaine-locations', 'chatelaine-every', 'active'].flatMap((field) =>
    (custom[field]?.split(',') ?? []).map(
      (entry) => [`${field} of ${path}: ${entry.split('|')[0]}`, true] as const,
    ),
  );
  const values = Object.entries(vault.read(path)?.data ?? {});
  return [...settings, ...values.map(([key, value]) => [`value ${path}#${key}`, value] as const)];
}

function freezes({ kubernetes }: World): readonly KubeObject[] {
  return kubernetes.objects('Lease', 'chatelaine').filter((lease) => roleOf(lease) === 'freeze');
}
