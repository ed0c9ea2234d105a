/**
 * `npm run servers`: puts the real servers that `npm run test:real` needs into the user's cache folder. It installs
 * them from conda-forge if it can, and builds the rest from their published Go modules.
 * `npm run servers -- openbao gitea` prepares only these.
 */
import { buildTarget } from './build-target.ts';
import { installTarget, isInstalled } from './conda.ts';
import { requireGo } from './go.ts';
import { type Found, needsConda, onPath, whyNot } from './locate.ts';
import type { Target } from './targets.ts';
import { foundOf, isComplete, wantedTargets } from './wanted.ts';

/** A single build leaves a core idle while it links. Three builds need more memory than a small machine has. */
const atOnce = 2;

/** Prints each program that comes from the environment or the PATH, since that matters when diagnosing a failure. */
function tellForeign(target: Target, found: readonly (Found | undefined)[]): void {
  for (const [index, program] of target.programs.entries()) {
    const each = found[index];
    if (each && (each.by === 'environment' || each.by === 'path')) {
      const from = each.by === 'path' ? 'the PATH' : program.variable;
      console.log(`${program.name}: using ${each.path}, from ${from}`);
    }
  }
}

async function build(target: Target): Promise<void> {
  const started = performance.now();
  const minutes = (): string => ((performance.now() - started) / 60_000).toFixed(1);
  console.log(`${target.name} ${target.version}: building`);
  // A silent quarter of an hour looks like a hang, to people and to CI.
  const heartbeat = setInterval(
    () => console.log(`${target.name}: still building, ${minutes()} min`),
    120_000,
  );
  try {
    await buildTarget(target);
  } finally {
    clearInterval(heartbeat);
  }
  console.log(`${target.name} ${target.version}: built in ${minutes()} min`);
}

/** Installs the targets that conda-forge has. A target that fails to install is left for the Go build. */
async function installAll(wanted: readonly Target[]): Promise<void> {
  if (!(await onPath('micromamba'))) return;
  for (const target of wanted) {
    const isOverridden = target.programs.every(({ variable }) => process.env[variable]);
    if (target.conda === undefined || isInstalled(target) || isOverridden) continue;
    console.log(`${target.name}: installing ${target.conda.join(', ')} from conda-forge`);
    await installTarget(target).catch((error: unknown) => {
      const reason = error instanceof Error ? error.message : String(error);
      const next = target.module === undefined ? '' : ', falling back to the Go build';
      console.log(`${target.name}: the install failed${next}.\n${reason}`);
    });
  }
}

/** The targets that need building and can be built on this machine, in list order. */
async function findMissing(wanted: readonly Target[]): Promise<readonly Target[]> {
  const missing: Target[] = [];
  for (const target of wanted) {
    const found = await foundOf(target);
    if (isComplete(target, found)) {
      tellForeign(target, found);
      continue;
    }
    const reason = await whyNot(target.name);
    if (reason === false) missing.push(target);
    else console.log(`${reason}; its tests will be skipped`);
  }
  return missing;
}

/** Builds all targets, a few at a time. A failed build doesn't stop the others. */
async function buildAll(missing: readonly Target[]): Promise<void> {
  await requireGo();
  const minutes = missing.reduce((sum, target) => sum + target.minutes, 0);
  const list = missing.map(({ name, version }) => `${name} ${version}`).join(', ');
  console.log(`To be built, once: ${list}. About ${minutes} min on two cores, ${atOnce} at a time.`);
  const queue = [...missing];
  const faults: unknown[] = [];
  const work = async (): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      await build(next).catch((error: unknown) => faults.push(error));
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  if (faults.length > 0) {
    throw new Error(
      faults.map((fault) => (fault instanceof Error ? fault.message : String(fault))).join('\n\n'),
    );
  }
}

try {
  const wanted = wantedTargets(process.argv.slice(2));
  await installAll(wanted);
  const missing = await findMissing(wanted);
  const buildable = missing.filter(({ module }) => module !== undefined);
  if (buildable.length > 0) await buildAll(buildable);
  const unavailable = missing.filter(({ module }) => module === undefined);
  if (unavailable.length > 0) throw new Error(unavailable.map(needsConda).join('\n'));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
