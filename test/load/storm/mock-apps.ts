/** Runs the storm's apps on the mock servers: their databases and their flaws. */

import type { AppBehavior } from '../../../playground/kubernetes/pods/behavior.ts';
import type { World } from '../../../playground/world.ts';
import type { Evidence } from './evidence.ts';
import type { Flaw, StormApp } from './jobs.ts';

/** Creates the static roles. The returned list grows with every password that a database accepts. */
export function watchDatabases(
  { vault, kubernetes }: World,
  apps: readonly StormApp[],
): Evidence['passwords'] {
  const passwords: Evidence['passwords'][number][] = [];
  const note = (app: string, value: string): void => {
    if (passwords.findLast((each) => each.app === app)?.value !== value)
      passwords.push({ at: Date.now(), app, value });
  };
  // The mock engine has no change listener.
  const rotate = vault.database.rotate.bind(vault.database);
  vault.database.rotate = (role) => {
    const isRotated = rotate(role);
    if (isRotated) note(`media/${role}`, String(vault.database.credentials(role)?.['password']));
    return isRotated;
  };
  for (const { seed, database } of apps)
    if (database === 'static-role') vault.database.create(seed.name, seed.name, 365 * 86_400);
  kubernetes.onChange(({ object: { kind, metadata } }) => {
    const app = kind === 'Cluster' ? apps.find(({ seed }) => seed.name === metadata.name) : undefined;
    if (app === undefined) return;
    const value = kubernetes.secretValue('media', `${app.seed.name}-secret`, 'password');
    if (value !== undefined && kubernetes.canLogIn(app.name, app.seed.name, value)) note(app.name, value);
  });
  return passwords;
}

/** How long an app runs with a value that it rejects. Only a late crash comes after the settle time. */
export const crashAfterMs = {
  'crashes at once': 0,
  'crashes soon': 1_000,
  'crashes without a probe': 1_000,
  'crashes late': 8_000,
} as const;

const [soon, late] = [crashAfterMs['crashes soon'], crashAfterMs['crashes late']];

/** The flaws that don't depend on the value. A container that exits once gives no reason for a rollback. */
const fixedBehaviors: Readonly<Record<Exclude<Flaw, keyof typeof crashAfterMs>, AppBehavior>> = {
  hangs: {},
  'is reverted': { revertsRestarts: true },
  'stops slowly': { terminationMs: 6_000 },
  'loses its sidecar': { container: 'logs', exitsOnce: { cause: 'out of memory', afterMs: soon } },
  'loses its sidecar late': { container: 'logs', exitsOnce: { cause: 'out of memory', afterMs: late } },
  'is stopped': { exitsOnce: { cause: 'stopped', afterMs: soon } },
  'loses its node': { exitsOnce: { cause: 'node reboot', afterMs: soon } },
  'loses its node late': { exitsOnce: { cause: 'node reboot', afterMs: late } },
};

/**
 * Gives the apps their flaws. A crashing app rejects every other new value, starting with the first. The first restart
 * of a hanging app hangs for `hangMs`, and every other restart of a reverted app is reverted.
 */
export function misbehave(
  { kubernetes }: Pick<World, 'kubernetes'>,
  apps: readonly StormApp[],
  hangMs: number,
): void {
  const flaws = new Map(apps.map(({ name, flaw }) => [name, flaw]));
  for (const { name, seed, key, flaw } of apps) {
    const initial = kubernetes.secretValue('media', `${seed.name}-secret`, key);
    if (flaw !== undefined) kubernetes.setBehavior(name, behaviorOf(flaw, key, initial));
  }
  const { stuckRollouts } = kubernetes.faults;
  kubernetes.onChange(({ object: { kind, metadata }, previous }) => {
    const { namespace, generation = 1 } = metadata;
    if (kind !== 'Deployment' || generation === previous?.metadata.generation) return;
    const name = `${namespace}/${metadata.name}`;
    // Generation 2 is a restart, 3 is its reversal, and 4 is a restart that stays.
    if (flaws.get(name) === 'is reverted')
      kubernetes.setBehavior(name, { revertsRestarts: generation % 3 !== 0 });
    if (flaws.get(name) !== 'hangs' || generation !== 2) return;
    stuckRollouts.add(name);
    setTimeout(() => stuckRollouts.delete(name), hangMs).unref();
  });
}

function isCrash(flaw: Flaw): flaw is keyof typeof crashAfterMs {
  return flaw in crashAfterMs;
}

function behaviorOf(flaw: Flaw, key: string, initial: string | undefined): AppBehavior {
  if (!isCrash(flaw)) return fixedBehaviors[flaw];
  const seen = [initial];
  return {
    crashAfterMs: crashAfterMs[flaw],
    crashes({ [key]: value }) {
      if (!seen.includes(value)) seen.push(value);
      return seen.indexOf(value) % 2 === 1;
    },
  };
}
