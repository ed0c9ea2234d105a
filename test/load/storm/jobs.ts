/** Divides the storm's rotations among apps, and decides which command each app is rotated with. */

import type { App as SeedApp } from '../../scenarios/bot/apps.ts';
import type { App } from './evidence.ts';

/** An app as the judge sees it, with what a stage needs to create it. */
export interface StormApp extends App {
  readonly seed: SeedApp;
  readonly flaw: Flaw | undefined;
}

/** What goes wrong when an app is restarted. See `misbehave`. */
export type Flaw =
  | 'hangs'
  | 'crashes at once'
  | 'crashes soon'
  | 'crashes without a probe'
  | 'crashes late'
  | 'is reverted'
  | 'stops slowly'
  | 'loses its sidecar'
  | 'loses its sidecar late'
  | 'is stopped'
  | 'loses its node'
  | 'loses its node late';

/** The apps that one person rotates together, `rounds` times in a row. */
export interface Job {
  readonly apps: readonly StormApp[];
  readonly rounds: number;
}

interface JobKind extends Pick<App, 'command' | 'database' | 'login'> {
  /** The number of apps. Default: 1. */
  readonly size?: number;
  /** The flaws of the apps, by position. */
  readonly flaws?: Readonly<Record<number, Flaw>>;
  /** Default: `rotationsPerApp`. Slow jobs have fewer rounds. */
  readonly rounds?: number;
}

const rotationsPerApp = 10;

/** The list repeats until there are enough apps. Every command comes early, so that short runs include it. */
const kinds: readonly JobKind[] = [
  { command: 'batch', size: 3, flaws: { 0: 'crashes soon', 1: 'hangs' }, rounds: 3 },
  {
    command: 'leaked',
    size: 4,
    flaws: { 0: 'is reverted', 1: 'crashes without a probe', 2: 'stops slowly' },
    rounds: 3,
  },
  { command: 'rotate', flaws: { 0: 'crashes late' }, rounds: 1 },
  { command: 'batch', size: 2, flaws: { 1: 'crashes late' }, rounds: 1 },
  { command: 'rotate', flaws: { 0: 'loses its sidecar late' }, rounds: 1 },
  { command: 'rotate', flaws: { 0: 'loses its node late' }, rounds: 1 },
  { command: 'rotate', flaws: { 0: 'is stopped' }, rounds: 2 },
  { command: 'batch', size: 2, flaws: { 0: 'loses its node', 1: 'loses its sidecar' }, rounds: 2 },
  { command: 'undo', rounds: 2 },
  { command: 'rotate', login: 'ignores new values', rounds: 2 },
  { command: 'leaked', login: 'ignores new values', rounds: 2 },
  { command: 'rotate', login: 'takes new values', rounds: 3 },
  { command: 'rotate', database: 'static-role', flaws: { 0: 'hangs' }, rounds: 4 },
  { command: 'rotate', database: 'operator', flaws: { 0: 'crashes at once' }, rounds: 4 },
  { command: 'rotate' },
  { command: 'rotate', flaws: { 0: 'crashes at once' }, rounds: 3 },
  { command: 'rotate', flaws: { 0: 'crashes without a probe' }, rounds: 3 },
  { command: 'rotate', flaws: { 0: 'crashes soon' }, rounds: 3 },
  { command: 'rotate', flaws: { 0: 'is reverted' }, rounds: 3 },
  { command: 'rotate', flaws: { 0: 'hangs' }, rounds: 4 },
  { command: 'leaked', size: 2, flaws: { 0: 'hangs', 1: 'crashes soon' }, rounds: 3 },
  { command: 'leaked', size: 3, rounds: 5 },
  { command: 'batch', size: 3, flaws: { 0: 'is reverted', 1: 'crashes without a probe' }, rounds: 3 },
  { command: 'batch', size: 3, rounds: 5 },
  ...Array.from({ length: 10 }, (): JobKind => ({ command: 'rotate' })),
];

/** Nobody asks for these: they are overdue, and the leader rotates them once. */
const scheduled: JobKind = { command: 'schedule', size: 3, flaws: { 1: 'crashes soon' }, rounds: 0 };

/** Plans one app for every ten rotations. Databases and flaws exist only on the mock servers. */
export function planJobs(rotations: number, isReal: boolean): readonly Job[] {
  const jobs: Job[] = [];
  let count = 0;
  const add = ({ size = 1, rounds = rotationsPerApp, flaws, command, database, login }: JobKind): void => {
    const apps = Array.from({ length: size }, (_, position) =>
      appOf(count + position, {
        command,
        database: isReal ? undefined : database,
        login: isReal ? undefined : login,
        flaw: isReal ? undefined : flaws?.[position],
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

function appOf(index: number, traits: Pick<StormApp, 'command' | 'database' | 'login' | 'flaw'>): StormApp {
  const name = `storm-${String(index).padStart(3, '0')}`;
  const isPlain = (traits.database ?? traits.login ?? traits.flaw) === undefined;
  const alsoReadIn = isPlain && index % 3 === 0 ? ['home'] : [];
  const uses = isPlain && index % 4 === 3 ? 'volume' : 'env';
  return {
    ...traits,
    name: `media/${name}`,
    key: 'api-key',
    secrets: ['media', ...alsoReadIn].map((namespace) => `${namespace}/${name}-secret`),
    isRestarted: uses === 'env',
    seed: {
      name,
      uses,
      alsoReadIn: alsoReadIn[0],
      hasProbe: traits.flaw !== 'crashes without a probe',
      hasSidecar: traits.flaw === 'loses its sidecar' || traits.flaw === 'loses its sidecar late',
    },
  };
}
