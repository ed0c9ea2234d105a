/** Observes and disturbs the worker in the mock cluster. */

import type { World } from '../../../playground/world.ts';

/** Returns a function that tells when the worker wrote a version, if it did. */
export function recordRestores({ vault }: World): (path: string, version: number) => number | undefined {
  const times = new Map<string, number>();
  vault.onChange(({ path, version, what, who }) => {
    if (what === 'written' && who.includes('restore')) times.set(`${path} ${version}`, Date.now());
  });
  return (path, version) => times.get(`${path} ${version}`);
}

export function outputOfWorker({ kubernetes }: World): string {
  const objects = ['Job', 'Pod', 'Event'].map((kind) => kubernetes.objects(kind, 'chatelaine-worker'));
  return JSON.stringify([kubernetes.workerOutput, objects]);
}

export function workerTroubles({ kubernetes: { faults } }: World): Record<string, () => () => void> {
  const kill = (moment: (typeof faults.workerKills)[number]) => () => {
    faults.workerKills.push(moment);
    return () => undefined;
  };
  return {
    'the worker is killed before its write': kill('before-write'),
    'the worker is killed after its write': kill('after-write'),
    'the worker can’t be scheduled'() {
      faults.workerStuck = 'unschedulable';
      return () => void (faults.workerStuck = undefined);
    },
  };
}
