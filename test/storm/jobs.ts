/** Divides the storm's rotations among apps, and decides which command each app is rotated with. */

import type { App as SeedApp } from '../bot/apps.ts';
import type { App } from './evidence.ts';

/** An app as the judge sees it, with what a stage needs to create it. */
export interface StormApp extends App {
  readonly seed: SeedApp;
  /** Whether its first rollout hangs until it exceeds its progress deadline. */
  readonly hangs: boolean;
}

/** The apps that one person rotates together, `rounds` times in a row. */
export interface Job {
  readonly apps: readonly StormApp[];
  readonly rounds: number;
}

interface JobKind extends Pick<App, 'command' | 'database'> {
  /** The number of apps. Default: 1. */
  readonly size?: number;
  /** The position of the app whose first rollout hangs. */
  readonly hangsAt?: number;
  /** Default: `rotationsPerApp`. Slow jobs have fewer rounds. */
  readonly rounds?: number;
}

const rotationsPerApp = 10;

/** The list repeats until there are enough apps. Every command comes early, so that short runs include it. */
const kinds: readonly JobKind[] = [
  { command: 'batch', size: 3, hangsAt: 1, rounds: 3 },
  { command: 'leaked', size: 2, hangsAt: 0, rounds: 3 },
  { command: 'undo', rounds: 2 },
  { command: 'rotate', database: 'static-role', hangsAt: 0, rounds: 4 },
  { command: 'rotate', database: 'operator', rounds: 4 },
  { command: 'rotate' },
  { command: 'rotate', hangsAt: 0, rounds: 4 },
  { command: 'leaked', size: 2, rounds: 5 },
  { command: 'batch', size: 3, rounds: 5 },
  ...Array.from({ length: 10 }, (): JobKind => ({ command: 'rotate' })),
];

/** Nobody asks for these: they are overdue, and the leader rotates them once. */
const scheduled: JobKind = { command: 'schedule', size: 3, hangsAt: 1, rounds: 0 };

/** Plans one app for every ten rotations. Databases and hanging rollouts exist only on the mock servers. */
export function planJobs(rotations: number, isReal: boolean): readonly Job[] {
  const jobs: Job[] = [];
  let count = 0;
  const add = ({ size = 1, rounds = rotationsPerApp, hangsAt, command, database }: JobKind): void => {
    const apps = Array.from({ length: size }, (_, position) =>
      appOf(count + position, {
        command,
        database: isReal ? undefined : database,
        hangs: !isReal && position === hangsAt,
      }),
    );
    jobs.push({ apps, rounds });
    count += size;
  };
  for (let index = 0; index * rotationsPerApp < rotations; index = count)
    add(kinds[jobs.length % kinds.length] ?? { command: 'rotate' });
  if (rotations > 0) add(scheduled);
  return jobs;
}

function appOf(index: number, traits: Pick<StormApp, 'command' | 'database' | 'hangs'>): StormApp {
  const name = `storm-${String(index).padStart(3, '0')}`;
  const isPlain = traits.database === undefined && !traits.hangs;
  const alsoReadIn = isPlain && index % 3 === 0 ? ['home'] : [];
  const uses = isPlain && index % 4 === 3 ? 'volume' : 'env';
  return {
    ...traits,
    name: `media/${name}`,
    property: 'api-key',
    secrets: ['media', ...alsoReadIn].map((namespace) => `${namespace}/${name}-secret`),
    isRestarted: uses === 'env',
    seed: { name, uses, alsoReadIn: alsoReadIn[0] },
  };
}
