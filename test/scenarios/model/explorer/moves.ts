/** The moves that are possible in a state. A move's name is how it is printed and replayed. */

import { type Delay, describeDelay } from './delays.ts';
import {
  droppedKeys,
  isDelivered,
  isGone,
  newestData,
  readableVersions,
  type State,
  type Upset,
} from './state.ts';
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
  | { readonly what: 'write' | 'drop'; readonly key: Key }
  /** `copy-back` writes the missing values again. `move` takes the newest ones to a new path, and deletes the old one. */
  | { readonly what: 'copy-back' | 'move' }
  | { readonly what: 'upset'; readonly upset: Upset }
  | { readonly what: 'rollback' | 'destroy'; readonly version: number }
  | { readonly what: 'revoke-old' | 'revoke-newest'; readonly key: Key }
  /** Removes one value from its server. A server with one password gets the newest value instead. */
  | { readonly what: 'retire'; readonly key: Key; readonly version: number }
  | { readonly what: 'restart' | 'start-operator' | 'shut-down' }
  /** `remove` is what a merged `secret remove` does: it also deletes every version. The explorer has no Git host. */
  | { readonly what: 'remove' | 'delete-reader' | 'delete-path' };

/** An `old` value is the last one of a key that Vault no longer has. */
type Entered = 'working' | 'wrong' | 'same' | 'old';

export interface CommandMove {
  readonly type: 'command';
  /** The word after `secret`. */
  readonly verb: string;
  /** What follows the secret's name. */
  readonly words: readonly string[];
  readonly fault?: Fault | undefined;
  /** For `revoked`: the key whose token the person first revokes at its vendor. */
  readonly revokes?: Key;
  /** For `set`. A `working` value was first set in the server, or created at the vendor. */
  readonly entered?: { readonly key: Key; readonly value: Entered };
}

export type Move = {
  readonly name: string;
  /** Runs a second pod. With `none`, the move shows where the delays can begin. */
  readonly delay?: Delay | 'none';
} & (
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

/** A killed pod can't wake up, and a freeze leaves nothing to delay. */
export function canBeDelayed(move: Move): boolean {
  return move.type === 'command' && !/^(?:kill|frozen)/.test(move.fault ?? '');
}

export function withDelay(move: Move, delay: Delay | 'none'): Move {
  return { ...move, delay, name: delay === 'none' ? move.name : `${move.name} ${describeDelay(delay)}` };
}

export function setCommand(key: Key, value: Entered, fault?: Fault): Move {
  return command(`set ${key.name}${key.protectsData ? ' --replace-encryption-key' : ''}`, fault, {
    key,
    value,
  });
}

/** Without a version, the token is the one that has leaked. */
export function revokeAsTold(key: Key, version: number | undefined): Move {
  const words = [key.name, ...(version === undefined ? ['--path', path] : ['--version', `${version}`])];
  const name = `revoke the ${version === undefined ? 'leaked' : `v${version}`} ${key.name} as told`;
  return { name, type: 'command', verb: 'revoked', words, revokes: key };
}

export const outside = (name: string, action: Outside): Move => ({ name, type: 'outside', action });

const when = (condition: unknown, ...moves: Move[]) => (condition ? moves : []);

const schedule: Move = { name: 'the schedule', type: 'schedule', nights: 1 };

const deletePath = outside('remove the path from Vault', { what: 'delete-path' });

export const copyBack = outside('copy the values back', { what: 'copy-back' });

export const restartOutside = outside('sync and restart outside', { what: 'restart' });

const scheduleUntilFull = ({ maxVersions: nights = 0 }: World) =>
  when(nights, { name: `the schedule, for ${nights} nights`, type: 'schedule', nights });

/** The worker's checks and issuers are configured for one path, and a missing key would fail the second app's start. */
const isChangedByHand = ({ hasNoWorker, secondApp, keys }: World) =>
  hasNoWorker && secondApp === undefined && keys[0]!.server !== 'operator';

/** A key that protects data or is only read at a first start relies on records that these moves destroy. */
function upsets(world: World, state: State): Move[] {
  const [{ name: key, protectsData, server, location }] = world.keys as [Key];
  const isOrdinary = !protectsData && (server === undefined || location !== 'vault-only');
  if (
    !isChangedByHand(world) ||
    !isOrdinary ||
    world.notRestarted ||
    state.upset ||
    state.earlierPaths.length > 0
  )
    return [];
  const hasLeaked = state.memory.reports.some(({ values }) => values.includes(newestData(state)[key]!));
  const move = (name: string, upset: Upset) => outside(name, { what: 'upset', upset });
  return [
    ...when(
      state.memory.reports.length > 0,
      move('erase the metadata', 'erase'),
      ...when(state.vault.current === 1, move('restore Vault to before the report', 'lose-report')),
      move('rename the app', 'rename'),
      ...when(hasLeaked, move('delete the app and add it again', 'add-again')),
    ),
    ...when(
      state.vault.current > 1 && isDelivered(state),
      move('restore the namespace', 'restore-namespace'),
    ),
  ];
}

function movesOnceGone(world: World, state: State): Move[] {
  return [
    ...world.keys.flatMap(({ name }) => [command(`rotate ${name}`), command(`mark-revoked ${name}`)]),
    ...['leaked --confirm', 'rotate --confirm', 'sync'].map((line) => command(line)),
    schedule,
    ...when(!state.isDeleted, deletePath),
    ...when(!state.isUnread, copyBack),
  ];
}

function movesWithoutKey(world: World, state: State): Move[] {
  const kept = world.keys.filter(({ name }) => name in newestData(state));
  return [
    ...kept.map(({ name }) => command(`rotate ${name} --confirm`)),
    ...['leaked --confirm', 'rotate --confirm', 'sync', 'sync --delete-leaked'].map((line) => command(line)),
    schedule,
    ...scheduleUntilFull(world),
    ...when(
      state.upset === 'add-again',
      setCommand(world.keys[0]!, 'old'),
      setCommand(world.keys[0]!, 'working'),
    ),
    copyBack,
  ];
}

export function movesIn(world: World, state: State): Move[] {
  if (isGone(state)) return movesOnceGone(world, state);
  if (droppedKeys(state).length > 0) return movesWithoutKey(world, state);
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
    ...when(!isDelivered(state) || state.cluster.lastRun, restartOutside),
    ...when(
      isChangedByHand(world),
      outside(`write without ${world.keys[0]!.name} outside`, { what: 'drop', key: world.keys[0]! }),
      ...when(state.vaultPath === path, outside('move the path', { what: 'move' })),
    ),
    ...when(!world.hasNoWorker, { name: 'the daily test', type: 'daily' }),
    ...upsets(world, state),
    ...when(state.upset, { name: 'the daily pass', type: 'daily' }),
    deletePath,
    ...when(
      isReported,
      outside('remove the secret', { what: 'remove' }),
      outside('remove the ExternalSecret', { what: 'delete-reader' }),
    ),
    schedule,
    ...scheduleUntilFull(world),
  ];
}

function movesOfKey(key: Key, state: State): Move[] {
  const { name, server, location, idKey } = key;
  const rotate = (flags = '', fault?: Fault) => command(`rotate ${name} ${flags}--confirm`, fault);
  const set = (value: Entered, fault?: Fault) => setCommand(key, value, fault);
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
      ...state.memory.listed
        .filter((each) => each.key === name && each.asksToRevoke)
        .map(({ version }) => revokeAsTold(key, version)),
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
