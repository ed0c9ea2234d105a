/** The moves that are possible in a state. A move's name is how it is printed and replayed. */

import { isDelivered, isGone, newestData, readableVersions, type State } from './state.ts';
import { type Key, path, type World } from './worlds.ts';

export const faults = {
  crash: 'the app crashes with new values',
  down: 'the servers are down',
  'operator-down': 'the operator stops',
  frozen: 'during a freeze',
  'kill-at-write': 'the bot is killed after the write',
  'kill-at-restart': 'the bot is killed after the restart',
  'kill-at-job': 'the bot is killed when a Job ends',
} as const;

export type Fault = keyof typeof faults;

/** What a person or another program does without the bot. */
export type Outside =
  | { readonly what: 'write'; readonly key: Key }
  | { readonly what: 'rollback' | 'destroy'; readonly version: number }
  | { readonly what: 'revoke-old' | 'revoke-newest'; readonly key: Key }
  /** Removes one value from its server. A server with one password gets the newest value instead. */
  | { readonly what: 'retire'; readonly key: Key; readonly version: number }
  | { readonly what: 'restart' | 'start-operator' | 'shut-down' }
  /** `remove` is what a merged `secret remove` does: it also deletes every version. The explorer has no Git host. */
  | { readonly what: 'remove' | 'delete-reader' | 'delete-path' };

export interface CommandMove {
  readonly type: 'command';
  /** The word after `secret`. */
  readonly verb: string;
  /** What follows the secret's name. */
  readonly words: readonly string[];
  readonly fault?: Fault | undefined;
  /** For `set`. A `working` value was first set in the server, or created at the vendor. */
  readonly entered?: { readonly key: Key; readonly value: 'working' | 'wrong' | 'same' };
}

export type Move = { readonly name: string } & (
  | CommandMove
  | { readonly type: 'outside'; readonly action: Outside }
  | { readonly type: 'daily' }
  | { readonly type: 'schedule'; readonly nights: number }
);

export function command(line: string, fault?: Fault, entered?: CommandMove['entered']): Move {
  const [verb = '', ...words] = line.split(' ');
  const notes = [entered && `${entered.value} value`, fault && faults[fault]].filter(Boolean).join(', ');
  const name = ['secret', verb, path, ...words, ...(notes === '' ? [] : [`(${notes})`])].join(' ');
  return { name, type: 'command', verb, words, fault, entered };
}

export function setCommand(key: Key, value: 'working' | 'wrong' | 'same', fault?: Fault): Move {
  return command(`set ${key.name}${key.protectsData ? ' --replace-encryption-key' : ''}`, fault, {
    key,
    value,
  });
}

export const outside = (name: string, action: Outside): Move => ({ name, type: 'outside', action });

const when = (condition: unknown, ...moves: Move[]) => (condition ? moves : []);

const schedule: Move = { name: 'the schedule', type: 'schedule', nights: 1 };

const deletePath = outside('remove the path from Vault', { what: 'delete-path' });

/** A new path starts again at version 1, so it ends a sequence. */
function movesOnceGone({ keys }: World, state: State): Move[] {
  if (state.path === 'recreated') return [];
  return [
    ...keys.flatMap(({ name }) => [command(`rotate ${name}`), command(`mark-revoked ${name}`)]),
    ...['leaked --confirm', 'rotate --confirm', 'sync'].map((line) => command(line)),
    schedule,
    ...when(state.path === undefined, deletePath),
  ];
}

export function movesIn(world: World, state: State): Move[] {
  if (isGone(state)) return movesOnceGone(world, state);
  const older = readableVersions(state).filter((version) => version < state.vault.current);
  const [oldest] = older;
  const hasServer = world.keys.some(({ check, issuer }) => check ?? issuer);
  const isReported = state.memory.reports.length > 0;
  return [
    command('leaked --confirm'),
    ...world.keys.flatMap((key) => movesOfKey(key, state)),
    command('rotate --confirm'),
    command('sync'),
    command('sync --restart'),
    command('leaked --confirm', 'crash'),
    command('leaked --confirm', 'kill-at-write'),
    command('leaked --confirm', 'kill-at-restart'),
    ...when(hasServer, command('leaked --confirm', 'down'), command('sync', 'down')),
    ...['leaked --confirm', `leaked ${world.keys[0]!.name} --confirm`, 'sync --restart'].map((line) =>
      command(line, 'frozen'),
    ),
    ...when(world.keys[0]!.server === 'operator', command('leaked --confirm', 'operator-down')),
    ...when(state.cluster.operator.isDown, outside('start the operator', { what: 'start-operator' })),
    ...when(isReported, command('leaked --withdraw --confirm')),
    ...when(
      world.keys.some(({ idKey }) => idKey),
      command('revoke'),
      command('revoke --confirm'),
      command('revoke --confirm --force'),
      command('leaked --confirm --revoke-first'),
    ),
    ...when(
      oldest,
      // Without the worker, a person copies the version, and has to be told which one.
      ...when(!world.hasNoWorker, command('undo --confirm')),
      command(`undo --version ${oldest} --from ${state.vault.current} --confirm`),
      outside(`roll back to v${oldest} outside`, { what: 'rollback', version: oldest ?? 0 }),
      outside(`destroy v${oldest}`, { what: 'destroy', version: oldest ?? 0 }),
    ),
    ...when(!isDelivered(state), outside('sync and restart outside', { what: 'restart' })),
    ...when(!world.hasNoWorker, { name: 'the daily test', type: 'daily' }),
    deletePath,
    ...when(
      isReported,
      outside('remove the secret', { what: 'remove' }),
      outside('remove the ExternalSecret', { what: 'delete-reader' }),
    ),
    schedule,
    ...when(world.maxVersions, { name: 'the schedule, for 4 nights', type: 'schedule', nights: 4 }),
  ];
}

function movesOfKey(key: Key, state: State): Move[] {
  const { name, server, location, idKey } = key;
  const rotate = (flags = '', fault?: Fault) => command(`rotate ${name} ${flags}--confirm`, fault);
  const set = (value: 'working' | 'wrong' | 'same', fault?: Fault) => setCommand(key, value, fault);
  const isGenerated = location === 'vault-only' || key.issuer !== undefined || server === 'operator';
  const moves = [outside(`write ${name} outside`, { what: 'write', key })];
  if (isGenerated) moves.unshift(rotate(), rotate('', 'crash'));
  if (name === 'cookie') return moves;
  if (server === 'operator') moves.push(rotate('', 'operator-down'), set('working', 'operator-down'));
  if (isGenerated) {
    moves.push(rotate('--no-restart '), rotate('--no-rollback '), rotate('', 'kill-at-write'));
    if (key.check ?? key.issuer) moves.push(rotate('', 'down'), rotate('', 'kill-at-job'));
  }
  if (idKey === undefined) moves.push(set('working'));
  // Only a login could show that an entered value isn't new.
  if (idKey === undefined && (key.check ?? key.issuer)) moves.push(set('same'));
  if (
    server !== undefined &&
    server !== 'takes-at-restart' &&
    server !== 'locks' &&
    server !== 'operator' &&
    server !== 'accepts-both'
  )
    moves.push(set('wrong'));
  if (server === 'vendor')
    moves.push(
      set('working', 'down'),
      set('working', 'crash'),
      outside(`revoke the newest ${name} at the vendor`, { what: 'revoke-newest', key }),
    );
  if (
    state.servers[name]!.stored.some((value) => value !== newestData(state)[name]?.trim()) &&
    server !== undefined &&
    server !== 'operator'
  )
    moves.push(outside(`remove the older values of ${name} from the server`, { what: 'revoke-old', key }));
  if (state.moves > 0) moves.push(command(`mark-revoked ${name}`));
  if (state.memory.reports.length > 0) moves.push(command(`dismiss ${name} --kind leaked --reason harmless`));
  return moves;
}
