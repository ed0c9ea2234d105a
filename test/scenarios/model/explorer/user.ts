/** Rule 5: a simulated user, who only does what the to-do list says, gets everything in order. */

import type { Action } from '../../../../src/core/cards/card.ts';
import { isCalledSafe } from './advice.ts';
import { type Installation, install } from './installation.ts';
import { judge, type Violation } from './judge.ts';
import {
  command,
  copyBack,
  faults,
  type Move,
  outside,
  restartOutside,
  revokeAsTold,
  setCommand,
} from './moves.ts';
import { type Played, play } from './play.ts';
import { works } from './servers.ts';
import { droppedKeys, isDelivered, nameOf, newestData, readableValues, type State } from './state.ts';
import { type Behaviour, isUnchecked, type Key, type World } from './worlds.ts';

export const userMove = 'follow the to-do list';

/** Three for each key in Vault. An access key's ID is one too. A paused app needs a fourth, the sync after its restart. */
export function usualSteps({ keys, notRestarted }: World): number {
  return (notRestarted === 'paused' ? 4 : 3) * (keys.length + keys.filter(({ idKey }) => idKey).length);
}

/** After more than two moves, each can have left work of its own, such as one more token to revoke. */
function maxSteps(world: World, moves: readonly string[]): number {
  return moves.filter((each) => each !== userMove).length > 2 ? 20 : usualSteps(world);
}

const repaired: Partial<Record<Behaviour, Behaviour>> = {
  locks: 'takes-at-restart',
  'applies-late': 'keeps-first',
  'loses-response': 'keeps-first',
  'fails-to-delete': 'keeps-several',
  'refuses-new-keys': 'object-store',
};

const installations = new Map<World, Installation>();

/** The daily limit on changes would only make the user wait, so it is raised. */
function withoutFaults(world: World): Installation {
  const keys = world.keys.map(({ wrongPreset, server, ...key }) => ({
    ...key,
    isCorrected: wrongPreset !== undefined,
    ...(server && { server: repaired[server] ?? server }),
  }));
  if (!installations.has(world))
    installations.set(
      world,
      install({ ...world, keys, secondApp: world.secondApp && 'reads' }, { rotationsPerDay: 20 }),
    );
  return installations.get(world)!;
}

/** A crashing pod starts, and so does the operator. Removing an override restarts its app.
 * Vault's limit on versions also limits the changes in a day. */
function recovered(start: State, { keys: [first], secondApp }: World): State {
  const state = structuredClone(start);
  const newest = state.cluster.pods.at(-1);
  if (newest?.phase === 'crashing') state.cluster.pods = [{ ...newest, phase: 'ready' }];
  const { cluster } = state;
  const value = cluster.secret[first!.name]!;
  if (cluster.operator.isDown) {
    Object.assign(cluster.operator, { isDown: false, seenVersion: cluster.secretVersion });
    state.servers[first!.name]!.stored = [value];
  }
  if (secondApp === 'overrides')
    cluster.second = { ...cluster.second!, data: { [first!.name]: value }, createdAt: state.now };
  state.vault.maxVersions = 30;
  return state;
}

/** A step is the first item's button, after the task that the item names, if any. */
export async function followTheList(
  faulty: Installation,
  start: State,
  moves: readonly string[],
  show: (played: Played) => void = () => undefined,
): Promise<{ readonly steps: number; readonly violations: readonly Violation[] }> {
  const installation = withoutFaults(faulty.world);
  const { world } = installation;
  const isMissing = !start.isUnread && (start.isDeleted || droppedKeys(start).length > 0);
  let played = await play(
    installation,
    recovered(start, faulty.world),
    isMissing ? copyBack : command('history'),
  );
  const violations: Violation[] = [];
  const taken: string[] = [];
  let pressed: string | undefined;
  const enteredAgain = moves.flatMap((move) => /^secret set \S+ (\S+) \(same value/.exec(move)?.[1] ?? []);
  const hasEnteredAgain = (state: State) =>
    enteredAgain.filter((name) => newestData(state)[name] === newestData(start)[name]);
  while (played.todo?.result.todo?.length !== 0) {
    if (taken.length >= maxSteps(world, moves)) {
      const kind = `the list isn’t empty, and ends with ${taken.at(-1)}`;
      return { steps: taken.length, violations: [{ rule: 5, kind, about: taken.join(', ') }] };
    }
    const { kind, next } = played.todo!.result.todo![0]!;
    const own = played.todo!.actions![0]!;
    // If a step has left its item in place, the user does what the step's result offers instead.
    const offered = own.command.line === pressed ? played.report?.actions?.[0] : undefined;
    const button = offered?.command.name === 'secret status' ? own : (offered ?? own);
    const step = movesFor(played, button, hasEnteredAgain(played.after));
    const isPutOff = kind === 'revocation' && !step.some((each) => 'verb' in each && each.verb !== 'set');
    pressed = isPutOff ? undefined : button.command.line;
    taken.push(`${kind}/${next}`);
    for (const move of step) {
      played = await play(installation, played.after, move);
      violations.push(...judge(played));
      show(played);
    }
  }
  if (!moves.some(isBeyondTheList))
    violations.push(...world.keys.flatMap((key) => findDisorder(played, key, moves)));
  return { steps: taken.length, violations };
}

function movesFor(
  { todo, report, world, after }: Played,
  action: Action,
  enteredAgain: readonly string[],
): Move[] {
  const item = todo!.result.todo![0]!;
  const { kind, key: name, version, doubt, blockedBy } = item;
  const key = world.keys.find((each) => each.name === name || each.idKey === name);
  // An app only crashes during one move, and the item says to sync once it has recovered.
  const line = item.needsUndo
    ? action.command.line.replace(/ undo (\S+).*/, ' sync $1')
    : action.command.line;
  const [, verb, , ...words] = line.split(' ');
  const button = command(
    // The page would ask for the ID too, which the user leaves as it is.
    [verb, ...words.filter((word) => verb !== 'set' || word !== key?.idKey)].join(' '),
    undefined,
    verb === 'set' ? { key: key!, value: 'working' } : undefined,
  );
  const isPasswordInDoubt = report?.result.databaseUsers?.some(({ state }) => state === 'unverifiable');
  if (verb === 'sync' && isPasswordInDoubt) return [command(`rotate ${world.keys[0]!.name} --confirm`)];
  const awaitsPods = after.cluster.lastRun !== undefined || (world.notRestarted && !isDelivered(after));
  if (verb === 'sync' && awaitsPods) return [restartOutside, button];
  if (key === undefined) return [button];
  if (after.isUnread) return [outside('shut the app and its servers down', { what: 'shut-down' }), button];
  if (words.includes('--unused')) {
    const isLeaked = after.memory.reports.some(({ values }) => values.includes(newestData(after)[key.name]!));
    return [
      ...(isLeaked ? [setCommand(key, 'working')] : []),
      ...(isLeaked || !isDelivered(after) ? [restartOutside] : []),
      button,
    ];
  }
  if (blockedBy === 'encryption-key' || (verb === 'set' && key.protectsData))
    return [setCommand(key, 'working')];
  if (verb === 'revoked' && key.server === 'vendor' && version === undefined)
    return [revokeAsTold(key, version)];
  // The user only looks whether the new token works if the list says so.
  const isToBeWatched = kind === 'revocation' && verb === 'revoked' && !isCalledSafe(item);
  if (isToBeWatched && !works(after, key, newestData(after)[key.name])) return [setCommand(key, 'working')];
  if (isToBeWatched && awaitsPods) return [restartOutside];
  const isByHand = (verb === 'revoked' || doubt === 'still-accepted') && version !== undefined;
  // Whoever sets out to remove the old value notices if they have entered it again.
  const isSame =
    isByHand &&
    version < after.vault.current &&
    (after.history[version - 1]![key.name] === newestData(after)[key.name] ||
      (doubt !== undefined && enteredAgain.includes(key.name)));
  const hasSeveral = report?.result.credentials?.some(({ reason }) => reason === 'several-secrets');
  if (hasSeveral || (doubt === 'untestable' && !isSame))
    return [outside(`remove the older values of ${name}`, { what: 'revoke-old', key }), button];
  if (!isByHand || (isSame && key.idKey !== undefined)) return [button];
  if (isSame) return [command(`set ${name}`, undefined, { key, value: 'working' })];
  return [outside(`remove ${name} of v${version} from its server`, { what: 'retire', key, version }), button];
}

/** The bot can't list what happens behind its back, and doesn't list what a person has dismissed. */
function isBeyondTheList(move: string): boolean {
  return /^(?:write|roll back|revoke|remove|restore the namespace|secret dismiss|secret mark-revoked)/.test(
    move,
  );
}

/** The bot can't compare values, so it can't know that such a version has a leaked one, which by now is refused. */
function hidesLeakedValue(move: string): boolean {
  return (
    /same value|move the path|remove the path|rename|add it again|erase/.test(move) ||
    move.includes(faults['kill-at-write'])
  );
}

/** The judge has already checked that no leaked value works. */
function findDisorder({ world, after: state }: Played, key: Key, moves: readonly string[]): Violation[] {
  const newest = newestData(state)[key.name]!;
  const leaked = readableValues(state, key.name).find((value) =>
    state.memory.reports.some(({ values }) => values.includes(value)),
  );
  const found = (kind: string, value: string): Violation[] => [
    { rule: 5, kind, about: nameOf(state, key.name, value) },
  ];
  if (leaked !== undefined && !moves.some(hidesLeakedValue))
    return found('a leaked value is still readable', leaked);
  // The list asks for a look at a new token, unless the old one has leaked.
  const isWatched =
    key.server === 'vendor' &&
    !(state.memory.reports.length > 0 && moves.some((each) => each.includes('wrong value')));
  // The list doesn't wait for an app that the bot can't restart, unless it has a leaked value.
  if (world.notRestarted !== undefined && (state.cluster.lastRun || !isDelivered(state))) return [];
  return (works(state, key, newest) || (isUnchecked(key) && !isWatched)) && isDelivered(state)
    ? []
    : found('the newest value doesn’t work', newest);
}
