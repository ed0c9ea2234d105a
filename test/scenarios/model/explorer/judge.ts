/** Judges one move by the rules in the README. It knows the real values, and shares no logic with the bot. */

import { workerExitCodes } from '../../../../src/core/ports/worker-job.ts';
import { exitCodeOf } from '../../../../src/interfaces/terminal/result.ts';
import { shownText } from '../../../support/harness.ts';
import { adviceIsSafe, revokedValueIsListed } from './advice.ts';
import { outsidePrefix, type Played, tokensNamed } from './play.ts';
import { findRepetition } from './repetition.ts';
import { works } from './servers.ts';
import {
  allData,
  allPods,
  type Data,
  droppedKeys,
  isGone,
  type Memory,
  nameOf,
  newestData,
  readableValues,
  type State,
  servingPods,
} from './state.ts';
import { isUnchecked, type Key, path } from './worlds.ts';

export interface Violation {
  /** 0 stands for an internal error, work that never ends, or a healthy change that fails. */
  readonly rule: 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11;
  readonly kind: string;
  /** The value that it is about, or the error. */
  readonly about: string;
}

/** From docs/login-checks.md. */
const maxRefusedLogins = 2;
const maxRefusedLoginsInApp = 4;

/** Also updates the judge's memory in the state after the move. */
export function judge(played: Played): Violation[] {
  Object.assign(played.after.memory, remember(played));
  const rules = rulesFor(played);
  return [
    ...internalErrors(played),
    ...healthyChangeSucceeds(played),
    ...freezeHolds(played),
    ...played.refusedOffers,
    ...played.overlaps,
    ...outageIsNoRefusal(played),
    ...[...played.messages, played.report ?? []].flat().flatMap((card) => findRepetition(card)),
    ...[played.todo ?? [], played.status ?? []].flat().flatMap((card) => findRepetition(card, true)),
    ...played.world.keys.flatMap((key) => rules.flatMap((rule) => rule(played, key))),
  ];
}

function rulesFor({ before, after }: Played) {
  const isIncomplete = [before, after].some((each) => droppedKeys(each).length > 0);
  const isMissing = isGone(after) || before.isDeleted;
  // The to-do list doesn't look at pods, so only a command's result can show one that came from a backup.
  if (allPods(after).some(({ isRestored }) => isRestored))
    return isMissing || isIncomplete ? [] : [greenIsTrue];
  if (isMissing) return [leaksAreListed, lastCopyIsKept];
  if (isIncomplete) return [leaksAreListed, oldKeyIsKept, droppedKeyIsKept, droppedKeyIsNamed];
  return [
    leaksAreListed,
    revokedValueIsListed,
    adviceIsSafe,
    idleAppProvesNothing,
    workingValueIsKept,
    greenIsTrue,
    rollbackHasEvidence,
    loginsAreFew,
    oldKeyIsKept,
    leakStaysOut,
    restartIsSafe,
    revocationIsSafe,
    enteredValueIsUnproven,
  ];
}

const isCommand = ({ move }: Played, ...verbs: string[]) =>
  move.type === 'command' && verbs.includes(move.verb);

const hasWord = ({ move }: Played, ...words: string[]) =>
  move.type === 'command' && words.some((word) => move.words.includes(word));

const isGreen = ({ report, card }: Played) =>
  card?.state === 'success' || (report !== undefined && exitCodeOf(report) === 0);

const isRollbackOutside = ({ move }: Played) => move.type === 'outside' && move.action.what === 'rollback';

const valuesOf = (state: State, { name }: Key) => [
  ...new Set(allData(state).flatMap((data) => data[name] ?? [])),
];

const inPod = (state: State, { name }: Key, value: string) =>
  allPods(state).some(({ data }) => data[name] === value);

function isListed({ todo }: Played, { name }: Key, ...kinds: string[]): boolean {
  return (todo?.result.todo ?? []).some(({ kind, key = name }) => key === name && kinds.includes(kind));
}

function violation(
  rule: Violation['rule'],
  kind: string,
  played: Played,
  key: Key,
  value: string | undefined,
): Violation {
  return { rule, kind, about: nameOf(played.after, key.name, value) };
}

function remember(played: Played): Memory {
  const { before, after, logins, world } = played;
  let { reports, closed, revoked } = before.memory;
  if (isCommand(played, 'leaked') && hasWord(played, '--withdraw')) {
    if (isGreen(played)) reports = reports.slice(0, -1);
  } else if (isCommand(played, 'leaked') && !before.isDeleted) {
    const inUse = [newestData(before), before.cluster.secret, ...allPods(before).map(({ data }) => data)];
    const only = world.keys.find(({ name }) => hasWord(played, name));
    const valuesIn = (data: Data) => (only === undefined ? Object.values(data) : (data[only.name] ?? []));
    const report = { values: allData(before).flatMap(valuesIn), inUse: inUse.flatMap(valuesIn) };
    reports = [...reports, report];
    // A new report ends the dismissal of a value that is still in place.
    closed = closed.filter(
      (value) => revoked.includes(value) || ![newestData(before)].flatMap(valuesIn).includes(value),
    );
  }
  if (isCommand(played, 'dismiss', 'mark-revoked') && isGreen(played)) {
    const named = world.keys
      .filter(({ name }) => hasWord(played, name))
      .flatMap((key) => valuesNamed(played, key));
    const leaked = named.filter((value) => reports.some(({ values }) => values.includes(value)));
    closed = [...closed, ...leaked];
    if (isCommand(played, 'mark-revoked')) revoked = [...revoked, ...leaked];
  }
  closed = [...closed, ...trulyRevoked(played)];
  // Once its location is lost, the list also asks the person to revoke a value that only the pods use.
  const { move } = played;
  if (move.type === 'command' && move.verb === 'revoked')
    for (const key of world.keys.filter(({ name, server }) => server === undefined && hasWord(played, name)))
      revoked = [...revoked, ...tokensNamed(after, key, move.words)];
  const accepted = logins.filter((each) => each.isAccepted && each.isAboutValue).map(({ value }) => value);
  // An issuer tests the key that it has made. Without a server, the pods are the evidence.
  // A value that nothing can test has to be kept as if it worked.
  const proven = world.keys.flatMap((key) =>
    [undefined, 'object-store', 'operator'].includes(key.server) || isUnchecked(key)
      ? valuesOf(after, key).filter((value) => works(after, key, value))
      : [],
  );
  const seenRefused = new Set(before.memory.seenRefused);
  for (const { value, isAccepted } of logins.filter((each) => each.isAboutValue))
    if (isAccepted) seenRefused.delete(value);
    else seenRefused.add(value);
  return {
    reports,
    closed,
    revoked,
    seenWorking: [...new Set([...before.memory.seenWorking, ...accepted, ...proven])],
    seenRefused: [...seenRefused],
    revokedAsTold: [...before.memory.revokedAsTold, ...trulyRevoked(played)],
    listed: (played.todo?.result.todo ?? []).map((item) => ({
      key: item.key,
      version: item.version,
      asksToRevoke: item.next === 'revoke',
    })),
    hidden: [...before.memory.hidden, ...hiddenBy(played)],
    rolledBack: [...before.memory.rolledBack, ...(isRollbackOutside(played) ? [after.vault.current] : [])],
    untested: before.memory.untested.filter((value) => !accepted.includes(value)),
  };
}

/** A word is about the values on the to-do list, or else the newest one. A dismissed item stands for the older ones too. */
function valuesNamed(played: Played, key: Key): string[] {
  const { history, memory } = played.before;
  const versions = memory.listed.flatMap(
    (each) => ([key.name, key.idKey ?? ''].includes(each.key!) && each.version) || [],
  );
  const isNamed = (version: number) =>
    isCommand(played, 'dismiss') ? version <= Math.max(...versions) : versions.includes(version);
  return history.flatMap((data, index) =>
    isNamed(index + 1) || (versions.length === 0 && index + 1 === history.length) ? data[key.name]! : [],
  );
}

function hiddenBy({ move, before, after }: Played): string[] {
  if (move.type === 'command')
    return move.entered?.value === 'same' ? [newestData(after)[move.entered.key.name]!] : [];
  if (move.type !== 'outside' || move.action.what !== 'revoke-old') return [];
  const { key } = move.action;
  return key.check === undefined
    ? valuesOf(after, key).filter(
        (value) => works(before, key, value) && !works(after, key, value) && key.issuer === undefined,
      )
    : [];
}

/** The simulated user's confirmation closes a leak only if it is true. */
function trulyRevoked(played: Played): string[] {
  const { move, world, after } = played;
  if (move.type !== 'command' || move.verb !== 'revoked') return [];
  return world.keys
    .filter(({ name }) => hasWord(played, name))
    .flatMap((key) => tokensNamed(after, key, move.words).filter((value) => !works(after, key, value)));
}

/** Leaves out an old value that a server accepts if it was neither in use when it leaked, nor ever seen to work. */
function openLeaks({ after }: Played, key: Key) {
  const { reports, closed, seenWorking, hidden } = after.memory;
  const leaked = valuesOf(after, key).filter(
    (value) => !closed.includes(value) && reports.some(({ values }) => values.includes(value)),
  );
  const isTraceable = (value: string) =>
    (seenWorking.includes(value) && !isReplacedUnseen(after, key, value)) ||
    reports.some(({ inUse }) => inUse.includes(value));
  return {
    // The bot can't compare values, so only a login could show that an entered one has leaked.
    used: leaked.filter(
      (value) => inPod(after, key, value) && (works(after, key, value) || !hidden.includes(value)),
    ),
    accepted: leaked.filter(
      (value) =>
        !inPod(after, key, value) && isTraceable(value) && works(after, key, value) && !isUnchecked(key),
    ),
  };
}

/** Rule 1. */
function leaksAreListed(played: Played, key: Key): Violation[] {
  // The restart that ends another key's leak also takes a dropped key out of the pods.
  const listedAs = droppedKeys(played.after).includes(key.name) ? played.world.keys : [key];
  if (listedAs.some((each) => isListed(played, each, 'leaked'))) return [];
  const { used, accepted } = openLeaks(played, key);
  const isToBeRevoked = isListed(played, key, 'revocation', 'old-credential');
  return [
    ...used.map((value) => violation(1, 'a pod uses a leaked value that is not listed', played, key, value)),
    ...(isToBeRevoked ? [] : accepted).map((value) =>
      violation(1, 'a server accepts a leaked value that is not listed', played, key, value),
    ),
  ];
}

/** Rule 2. */
function workingValueIsKept(played: Played, key: Key): Violation[] {
  const { before, after, move, changes } = played;
  if (move.type === 'outside' || hasWord(played, '--force', '--revoke-first')) return [];
  if (isUnchecked(key) && (hasWord(played, '--delete-leaked') || move.type === 'schedule')) return [];
  const working = (state: State) =>
    readableValues(state, key.name).filter((value) => works(state, key, value));
  const last = working(before).findLast((value) => before.memory.seenWorking.includes(value));
  // A person has said that this leaked value no longer works.
  if (last === undefined || before.memory.revoked.includes(last)) return [];
  const found = (kind: string) => [violation(2, kind, played, key, last)];
  if (working(after).length > 0)
    return isOutOfReach(played, key) && !isBuried(before, key, last)
      ? found('a rotation can’t reach the working value')
      : [];
  if (!works(after, key, last))
    return key.idKey === undefined ? [] : found('the last working value was revoked');
  if (
    changes.some(({ what, version }) => what === 'deleted' && after.history[version - 1]?.[key.name] === last)
  )
    return found('the last working value was deleted');
  return move.type === 'schedule' ? found('the schedule pushed out the last working value') : [];
}

/** Rule 2, for a key without a server. The bot can't know that the pods would fail with a mistyped value. */
function enteredValueIsUnproven(played: Played, key: Key): Violation[] {
  const { before, after, move } = played;
  const isEntered = move.type === 'command' && move.entered?.key === key && key.server === undefined;
  const old = newestData(before)[key.name]!;
  const isKept =
    readableValues(after, key.name).includes(old) || !readableValues(before, key.name).includes(old);
  return isEntered && !isKept && !before.memory.revoked.includes(old)
    ? [violation(2, 'running pods counted as proof of an entered value', played, key, old)]
    : [];
}

/** Whether the bot may have removed versions that nobody asked it to. */
function isCleanUp(played: Played): boolean {
  const { move, changes } = played;
  if (move.type === 'outside' || hasWord(played, '--delete-leaked')) return false;
  return move.type === 'schedule' || changes.some(({ what }) => what === 'deleted');
}

const isLost = ({ before, after }: Played, { name }: Key, value: string) =>
  readableValues(before, name).includes(value) && !readableValues(after, name).includes(value);

/** Rule 2, for an app without pods. Nothing shows that it can start with a newer value. */
function idleAppProvesNothing(played: Played, key: Key): Violation[] {
  const { cluster, memory } = played.after;
  const value = cluster.lastRun?.[key.name];
  // The bot keeps the version that it replaced, and asks no proof of someone else's generated value.
  const isOverwritten = allData(played.after).some((data) =>
    Object.values(data).some((each) => each.startsWith(outsidePrefix)),
  );
  if (isOverwritten && key.location === 'vault-only') return [];
  if (value === undefined || [...memory.revoked, ...memory.revokedAsTold].includes(value)) return [];
  return played.move.type === 'command' && isCleanUp(played) && isLost(played, key, value)
    ? [violation(2, 'a value was deleted before any pod had run with its replacement', played, key, value)]
    : [];
}

/** Rule 2, for a key that the newest version lacks. */
function droppedKeyIsKept(played: Played, key: Key): Violation[] {
  const value = valuesOf(played.before, key).at(-1)!;
  return played.move.type === 'command' &&
    droppedKeys(played.after).includes(key.name) &&
    isCleanUp(played) &&
    isLost(played, key, value)
    ? [violation(2, 'the last copy of a dropped key was deleted', played, key, value)]
    : [];
}

/** Rule 7, for such a key that protects data. A person's command may go ahead, if its result names the key. */
function droppedKeyIsNamed(played: Played, key: Key): Violation[] {
  const { before, after, move, report } = played;
  const value = before.cluster.pods.at(-1)?.data[key.name];
  const isTaken = value !== undefined && after.cluster.pods.some(({ data }) => !(key.name in data));
  if (!key.protectsData || !isTaken || (report !== undefined && shownText(report).includes(key.name)))
    return [];
  const who = move.type === 'schedule' ? 'the schedule' : 'a command that doesn’t name it';
  return [violation(7, `the app was restarted without a key, by ${who}`, played, key, value)];
}

/** Rule 2, for a key that protects data. */
function oldKeyIsKept(played: Played, key: Key): Violation[] {
  const { before } = played;
  if (!key.protectsData || !isCleanUp(played)) return [];
  return readableValues(before, key.name)
    .filter((value) => isLost(played, key, value))
    .map((value) => violation(2, 'the last copy of an encryption key was removed', played, key, value));
}

/** Rule 2, once only the Secret has the values. The CLI only warns a person who names an ordinary key. */
function lastCopyIsKept(played: Played, key: Key): Violation[] {
  const { before, after } = played;
  const isRecognisable = key.protectsData && key.location !== 'encryption-key';
  const isDecided =
    isCommand(played, 'rotate') &&
    played.world.keys.some(({ name }) => hasWord(played, name)) &&
    !isRecognisable;
  return before.isDeleted && !after.isDeleted && played.move.type !== 'outside' && !isDecided
    ? [
        violation(
          2,
          'the last copy of a lost value was overwritten',
          played,
          key,
          before.cluster.secret[key.name],
        ),
      ]
    : [];
}

/** Rule 4, for leaks. An issuer's server may certainly have kept the leaked password, which then stays listed. */
function leakStaysOut(played: Played, key: Key): Violation[] {
  const { after, changes } = played;
  if (isCommand(played, 'undo') || (key.issuer !== undefined && isListed(played, key, 'leaked'))) return [];
  const { reports, hidden } = after.memory;
  return changes.flatMap(({ what, who, version }) => {
    // Before it changes a password in an app, the worker copies the one that works to the version before the new one.
    const isCopy = key.issuer !== undefined && version < after.vault.current;
    if (what !== 'written' || who !== 'worker' || isCopy) return [];
    const [replaced, value = ''] = after.history.slice(version - 2).map((data) => data[key.name]);
    const isLeaked = !hidden.includes(value) && reports.some(({ values }) => values.includes(value));
    return value !== replaced && isLeaked
      ? violation(4, 'a leaked value was restored', played, key, value)
      : [];
  });
}

/** Rule 7. A restart may be what gives a server its value, so a refusal only counts if the command is about another key. */
function restartIsSafe(played: Played, key: Key): Violation[] {
  const { before, after, move } = played;
  const value = after.cluster.pods.at(-1)?.data[key.name];
  if (
    value === undefined ||
    move.type === 'outside' ||
    isCommand(played, 'undo') ||
    hasWord(played, '--restart')
  )
    return [];
  const isAboutOthers =
    !isCommand(played, 'sync') && newestData(before)[key.name] === newestData(after)[key.name];
  const couldKnow = key.server === 'operator' || (isAboutOthers && before.memory.seenRefused.includes(value));
  const wasWorking = before.cluster.pods.every(({ data }) => works(before, key, data[key.name]));
  const isNew = before.cluster.pods.every(({ data }) => data[key.name] !== value);
  return couldKnow && wasWorking && isNew && !works(after, key, value)
    ? [violation(7, 'a working app was restarted with a value that doesn’t work yet', played, key, value)]
    : [];
}

/** Rule 7, for access keys. */
function revocationIsSafe(played: Played, key: Key): Violation[] {
  if (key.idKey === undefined || hasWord(played, '--force', '--revoke-first')) return [];
  return played.cutOff
    .filter((each) => each.key === key.name)
    .map(({ value }) => violation(7, 'a value was revoked while a pod was using it', played, key, value));
}

/** Rule 8. */
function freezeHolds(played: Played): Violation[] {
  const { move, before, after, changes, jobs } = played;
  if (move.type !== 'command' || move.fault !== 'frozen') return [];
  const written = changes.filter(({ what }) => what !== 'annotated' || !isCommand(played, 'leaked'));
  const isChanged =
    written.length + jobs.length > 0 || JSON.stringify(before.cluster) !== JSON.stringify(after.cluster);
  return isChanged ? [{ rule: 8, kind: 'something changed during a freeze', about: move.verb }] : [];
}

/** Nobody can read a stored password, so one that the worker doesn't find is as good as lost. */
function isOutOfReach(played: Played, key: Key): boolean {
  const { move, after, jobs } = played;
  const isPlain = move.type === 'command' && move.verb === 'rotate' && move.fault === undefined;
  const hasTried = jobs.some(({ parameters }) => parameters['ISSUER_ACTION'] === 'replace');
  return (
    isPlain && hasTried && key.server === 'keeps-first' && !works(after, key, newestData(after)[key.name])
  );
}

/** Whether an outside write replaced the key's first value before any login had tested it. */
function isReplacedUnseen(state: State, key: Key, value: string): boolean {
  return state.memory.untested.includes(value) && valuesOf(state, key)[1]?.startsWith(outsidePrefix) === true;
}

/** The worker falls back on the previous version, and nothing points to such a value if it is further back. */
function isBuried(state: State, key: Key, value: string): boolean {
  const [, second = '', third] = valuesOf(state, key);
  return isReplacedUnseen(state, key, value) && (third !== undefined || state.memory.hidden.includes(second));
}

/** Rule 3. */
function greenIsTrue(played: Played, key: Key): Violation[] {
  const { before, after, move, report, status } = played;
  const [old, newest = ''] = [before, after].map((state) => newestData(state)[key.name]);
  // Vault doesn't say which keys someone else has changed, so the bot can't tell that the second app lacks one.
  const pods = isFromOutside(after, key) || isRolledBack(after, key) ? after.cluster.pods : allPods(after);
  const isDelivered = pods.every(({ data }) => (data[key.name] ?? newest) === newest);
  const found: Violation[] = [];
  const refute = (isFalse: boolean, kind: string, value: string | undefined = newest) => {
    if (isFalse) found.push(violation(3, kind, played, key, value));
  };
  const isRefused = key.server !== undefined && !works(after, key, newest);
  const isVerified = report?.result.loginChecks?.some(
    (each) => each.key === key.name && each.state === 'verified' && each.version === after.vault.current,
  );
  refute(
    isVerified === true && isRefused,
    'a check is reported as verified, but the server refuses the value',
  );
  refute(
    status?.result.upToDate === true && !isDelivered,
    'status is up to date, but a pod has another value',
  );
  if (!isGreen(played) || hasWord(played, '--withdraw')) return found;
  if (isCommand(played, 'leaked')) {
    const { used, accepted } = openLeaks(played, key);
    for (const value of [...used, ...accepted])
      refute(true, 'leaked is green, but a leaked value works', value);
  }
  const isChanged = old !== newest && move.type !== 'outside';
  const isRevocation = isCommand(played, 'revoke') && key.idKey !== undefined && played.jobs.length > 0;
  const isEntered = isCommand(played, 'set') && hasWord(played, key.name);
  if (!isChanged && !isRevocation && !isEntered && !isCommand(played, 'sync')) return found;
  refute(!isDelivered && !isRevocation, 'green, but a pod has another value');
  refute(isChanged && servingPods(after).length < after.cluster.pods.length, 'green, but the app crashes');
  // A sync doesn't claim that a token still works, if it worked when the bot last saw it.
  const { seenWorking, seenRefused } = after.memory;
  const isRevokedUnreachable =
    key.server === 'vendor' && seenWorking.includes(newest) && !seenRefused.includes(newest);
  refute(
    isRefused && canTell(played, key, isChanged) && !(isRevokedUnreachable && isCommand(played, 'sync')),
    'green, but the server refuses the value',
  );
  const isToBeRevoked = isListed(played, key, 'revocation', 'old-credential', 'leaked');
  // An undo doesn't claim that the value that it takes back has stopped working.
  const isReplaced = isChanged && key.server !== undefined && !isUnchecked(key) && !isCommand(played, 'undo');
  refute(
    isReplaced && works(after, key, old) && !isToBeRevoked && !isUnrecognised(key, old),
    'green, but the server accepts the replaced value',
    old,
  );
  refute(
    !isRefused && (isChanged || isEntered) && isListed(played, key, 'password-not-set', 'login-refused'),
    'green, but the to-do list says that the value doesn’t work',
  );
  return found;
}

function isFromOutside(state: State, { name }: Key): boolean {
  return newestData(state)[name]!.startsWith(outsidePrefix);
}

function isRolledBack({ history, memory }: State, { name }: Key): boolean {
  const since = history.findLastIndex((data) => data[name] !== history.at(-1)![name]) + 2;
  return memory.rolledBack.includes(since);
}

/** Without a working check, nothing shows what someone else has done to a value. */
function canTell({ after }: Played, key: Key, isChanged: boolean): boolean {
  const newest = newestData(after)[key.name] ?? '';
  const isForeign = isFromOutside(after, key);
  if (isUnchecked(key)) return isChanged && after.memory.revokedAsTold.includes(newest);
  if (key.check !== undefined) return !(isForeign && key.wrongPreset === 'accepts-everything');
  if (key.issuer !== undefined) return key.idKey === undefined || isChanged;
  return isChanged && !isForeign && !after.memory.hidden.includes(newest);
}

/** No check can show that a padded value works. Only a leak has to stay open for that. */
function isUnrecognised({ padding }: Key, value = ''): boolean {
  return padding !== undefined && value.endsWith(padding);
}

/** Rule 4, for rollbacks. */
function rollbackHasEvidence(played: Played, key: Key): Violation[] {
  const { after, changes, logins, hasCrashed, world } = played;
  if (isCommand(played, 'undo')) return [];
  const written = changes.filter(({ what }) => what === 'written').map(({ version }) => version);
  return changes.flatMap(({ what, who, version }) => {
    if (what !== 'written' || who !== 'worker' || !written.includes(version - 1)) return [];
    const [abandoned = {}, restored = {}] = after.history.slice(version - 2);
    const value = abandoned[key.name];
    const isRollback =
      value !== restored[key.name] &&
      after.history.slice(0, version - 2).some((data) => data[key.name] === restored[key.name]);
    if (!isRollback) return [];
    // A rollback restores whole versions, so evidence against any of the new values counts.
    const isRefused = logins.some(
      (each) =>
        !each.isAccepted &&
        each.isAboutValue &&
        each.value === abandoned[each.key] &&
        each.value !== restored[each.key],
    );
    const isUnproven = world.keys.some(
      (each) =>
        each.issuer !== undefined &&
        abandoned[each.name] !== restored[each.name] &&
        !works(after, each, abandoned[each.name]),
    );
    if (!hasCrashed && !isRefused && !isUnproven)
      return [violation(4, 'rolled back without evidence', played, key, value)];
    const isMistake =
      key.issuer !== undefined && works(after, key, value) && !works(after, key, newestData(after)[key.name]);
    return isMistake && !isListed(played, key, 'password-not-set', 'login-refused')
      ? [violation(4, 'rolled back the value that the server has, and nothing is listed', played, key, value)]
      : [];
  });
}

/** Rule 4, for outages. */
function outageIsNoRefusal({ move, report }: Played): Violation[] {
  if (move.type !== 'command' || move.fault !== 'down') return [];
  const refused =
    report?.result.loginChecks?.filter(({ answer, old }) => [answer, old].includes('refused')) ?? [];
  return refused.map(({ key }) => ({ rule: 4, kind: 'an outage counted as a refusal', about: key }));
}

/** Rule 4, for logins. */
function loginsAreFew({ logins, move }: Played, { name, issuer, idKey }: Key): Violation[] {
  const refused = logins.filter(({ key, isAccepted }) => key === name && !isAccepted).length;
  const isChangedInApp = issuer !== undefined && idKey === undefined;
  const limit =
    (isChangedInApp ? maxRefusedLoginsInApp : maxRefusedLogins) *
    (move.type === 'schedule' ? move.nights : 1);
  return refused > limit
    ? [{ rule: 4, kind: 'too many refused logins', about: `${name}, ${refused} times` }]
    : [];
}

const isAuthorUnknown = ({ vault }: State): boolean =>
  vault.custom?.['chatelaine-versions']?.includes(`v${vault.current}=?|`) === true;

/** A bot that never finished anything would keep the four rules. */
function healthyChangeSucceeds(played: Played): Violation[] {
  const { world, before, move, todo } = played;
  const isFirstLeak = before.moves === 0 && move.name === `secret leaked ${path} --confirm`;
  if (isFirstLeak && world.secondApp !== undefined && isListed(played, world.keys[1]!, 'leaked'))
    return [{ rule: 0, kind: 'one key’s holder keeps another key’s leak open', about: 'leaked' }];
  if (!world.isHealthy || before.moves > 0 || move.type !== 'command') return [];
  // A bot that is killed at its write can't know that the write was its own.
  if (['crash', 'down', 'operator-down', 'frozen', 'kill-at-write'].includes(move.fault ?? '')) return [];
  // Neither can a pod that takes over before Vault's answer is saved.
  if (played.wasTakenOver && isAuthorUnknown(played.after)) return [];
  const namesKey = hasWord(played, ...world.keys.map(({ name }) => name));
  const isChange = isCommand(played, 'leaked') || (isCommand(played, 'rotate') && namesKey);
  if (!isChange || hasWord(played, '--no-restart')) return [];
  const isDone = isGreen(played) && todo?.result.todo?.every(({ kind }) => kind === 'overdue');
  return isDone
    ? []
    : [{ rule: 0, kind: 'a healthy change isn’t green, or leaves work open', about: move.verb }];
}

/** No world gives the worker a reason for these, so they mean that the bot or the simulation is broken. */
const impossibleFailures = [
  'invalid-request',
  'invalid-settings',
  'admin-missing',
  'vault-login',
  'vault-unexpected',
] as const;

function internalErrors({ errors, jobs, report, todo, status }: Played): Violation[] {
  return [
    ...errors,
    ...[report, todo, status].flatMap((each) =>
      each?.result.error?.code === 'internal' ? `${each.result.command}` : [],
    ),
    ...impossibleFailures.filter((failure) =>
      jobs.some(({ exitCode }) => exitCode === workerExitCodes[failure]),
    ),
  ].map((about) => ({ rule: 0, kind: 'internal error', about }));
}
