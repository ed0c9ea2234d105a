/** Does what Git, External Secrets' timer and the CronJobs' schedule would do to the mocks. */

import { isDeepStrictEqual } from 'node:util';
import { contentsOf } from '../generate/contents.ts';
import type { Contents, Manifest } from '../generate/objects.ts';
import type { App, Homelab } from '../generate/variants.ts';
import { jobNameOf, jobOf, workloadNamesOf } from '../generate/workloads.ts';
import { clock, passSeconds } from './time.ts';
import type { Mocks } from './world.ts';

const isSecret = ({ kind }: Manifest): boolean => kind.endsWith('Secret');

/** Timestamps have whole seconds, so the bot can only tell the order of things that are some seconds apart. */
const gapSeconds = 4;

/** Waits until no ExternalSecret or workload has anything left to do. Retries and crash loops don't count. */
export async function settle({ kubernetes }: Mocks): Promise<void> {
  const isSeen = ({ status, metadata }): boolean =>
    status !== undefined && (status.observedGeneration ?? metadata.generation) === metadata.generation;
  const kinds = ['ExternalSecret', 'Deployment', 'StatefulSet', 'DaemonSet'];
  do await passSeconds(1);
  while (!kinds.every((kind) => kubernetes.objects(kind).every(isSeen)));
  await passSeconds(gapSeconds);
}

export async function startApps(mocks: Mocks, homelabs: readonly Homelab[]): Promise<void> {
  const objects = homelabs.flatMap((homelab) => contentsOf(homelab, 'before').objects);
  for (const each of objects.filter(isSecret)) mocks.kubernetes.put(each);
  await settle(mocks);
  for (const each of objects.filter((object) => !isSecret(object))) mocks.kubernetes.put(each);
  for (const homelab of homelabs) runCronJobs(mocks, homelab);
  for (const { namespace, apps } of homelabs)
    for (const app of apps.filter(({ job }) => job !== 'none')) startJob(mocks, namespace, app);
  await settle(mocks);
}

/** The mock only runs pods for the Jobs of a CronJob, so a Job of its own is one whose CronJob is gone. */
function startJob({ kubernetes }: Mocks, namespace: string, app: App): void {
  const name = jobNameOf(app);
  kubernetes.put(jobOf(namespace, app));
  kubernetes.setBehavior(`${namespace}/${name}`, { jobMs: Number.POSITIVE_INFINITY });
  kubernetes.runCronJob(`${namespace}/${name}`);
  if (app.job === 'Job') kubernetes.remove('CronJob', namespace, name);
}

export function endJob({ kubernetes }: Mocks, namespace: string, app: App): void {
  kubernetes.setBehavior(`${namespace}/${jobNameOf(app)}`, { jobMs: 0 });
}

/** Makes the mistakes whose timing is `after`. */
export function makeMistakes(mocks: Mocks, homelab: Homelab): void {
  const { vault } = mocks;
  const [before, after] = [contentsOf(homelab, 'before'), contentsOf(homelab, 'after')];
  for (const [path, values] of Object.entries(after.vault)) {
    if (isDeepStrictEqual(values, before.vault[path])) continue;
    const kept = Object.entries(vault.read(path)?.data ?? {}).filter(([key]) => key in values);
    vault.write(path, Object.fromEntries(kept), 'ada');
  }
  commit(mocks, before, after);
}

/** Takes back the app's mistake in Git. */
export function correctManifests(mocks: Mocks, namespace: string, app: App): void {
  const [wrong, right] = [app, { ...app, mistake: 'none' } as const].map((each) =>
    contentsOf({ namespace, apps: [each] }, 'after'),
  );
  commit(mocks, wrong, right);
}

function commit({ kubernetes }: Mocks, before: Contents, after: Contents): void {
  const idOf = ({ kind, metadata }: Manifest): string => `${kind} ${metadata.namespace}/${metadata.name}`;
  const old = new Map(before.objects.map((each) => [idOf(each), each]));
  for (const each of after.objects) {
    if (!isDeepStrictEqual(each, old.get(idOf(each)))) kubernetes.put(each);
    old.delete(idOf(each));
  }
  for (const { kind, metadata } of old.values()) kubernetes.remove(kind, metadata.namespace, metadata.name);
}

export function runCronJobs({ kubernetes }: Mocks, { namespace, apps }: Homelab): void {
  for (const name of apps.filter(({ workload }) => workload === 'CronJob').flatMap(workloadNamesOf))
    kubernetes.runCronJob(`${namespace}/${name}`);
}

/** Stands in for the refresh interval, which is an hour. */
export async function refresh({ kubernetes }: Mocks, namespace: string, name: string): Promise<void> {
  await passSeconds(gapSeconds);
  const found = kubernetes.object('ExternalSecret', namespace, name);
  if (found === undefined) return;
  const annotations = { ...found.metadata.annotations, refreshed: String(clock.now()) };
  kubernetes.put({ ...found, metadata: { ...found.metadata, annotations } });
}
