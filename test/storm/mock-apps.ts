/** Runs the storm's apps on the mock servers: their databases and their hanging rollouts. */

import type { World } from '../../playground/world.ts';
import type { Evidence } from './evidence.ts';
import type { StormApp } from './jobs.ts';

/** Creates the static roles. The returned list grows with every password that a database accepts. */
export function watchDatabases(
  { vault, kubernetes }: World,
  apps: readonly StormApp[],
): Evidence['passwords'] {
  const passwords: Evidence['passwords'][number][] = [];
  const note = (app: string, value: string): void => {
    if (!passwords.some((each) => each.value === value)) passwords.push({ at: Date.now(), app, value });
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

/** Makes the hanging apps' rollouts hang for `milliseconds` after their first restart. */
export function hangFirstRollouts(
  { kubernetes }: Pick<World, 'kubernetes'>,
  apps: readonly StormApp[],
  milliseconds: number,
): void {
  const { stuckRollouts } = kubernetes.faults;
  const waiting = new Set(apps.filter(({ hangs }) => hangs).map(({ name }) => name));
  kubernetes.onChange(({ object: { kind, metadata } }) => {
    const name = `${metadata.namespace}/${metadata.name}`;
    if (kind !== 'Deployment' || metadata.generation === 1 || !waiting.delete(name)) return;
    stuckRollouts.add(name);
    setTimeout(() => stuckRollouts.delete(name), milliseconds).unref();
  });
}
