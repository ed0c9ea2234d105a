/** The kinds of item on the to-do list, most urgent first. A new kind is one row here. */

import { formatWorkload } from '../../changes/delivery/state.ts';
import { describeAcceptance, describeLastCopy } from '../../changes/lost/wording.ts';
import { reasonsOf } from '../../changes/verdict/inventory-cards.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import { sentence, type Text } from '../../core/cards/card.ts';
import { commandExample } from '../../core/cards/message.ts';
import { describeExpiryDate } from '../../core/expiry-date.ts';
import { untilSeenToWork } from '../../core/products/replacement.ts';
import { listKeys, nameOrCount, plural } from '../../core/text.ts';
import { describeMissingStore, missingStoreAdvice } from '../../engine/permissions/name-errors.ts';
import { describeKeyReason } from '../../keys/answer/reason.ts';
import type { KeyWork } from '../../keys/state/open-work.ts';
import {
  findFailingSync,
  findLeakedKeys,
  findLeakedVersionsToDelete,
  findOverdueKeys,
  findPaused,
  findRemovals,
  findUnansweredSchedules,
  findUndelivered,
  findUndoneKeys,
  findUnmetNeeds,
  findUnreadableRecords,
  keyWorkOf,
} from './findings.ts';
import type { KindOfWork, LocatedFinding, Subject, WorkFinding } from './item.ts';
import { describeLeakedObject } from './leaked-objects.ts';
import { afterRecovery, describeDeletedLeak, findUnlistedLeak } from './unlisted-leak.ts';

const rows = {
  leaked: {
    label: 'leaked',
    isWarning: true,
    find: (subject) => [
      ...findLeakedKeys(subject).map((each) => afterRecovery(subject, each)),
      ...findLeakedPassword(subject),
      ...findUnlistedLeak(subject),
    ],
    describe: (what, item) =>
      describeDeletedLeak(what, item) ??
      describeHeldLeak(what, item) ??
      (item.isCopy ? describeCopiedLeak : describeLeak)(what, item),
  },
  revoked: {
    label: 'revoked',
    isWarning: true,
    find: keyWorkOf('revoked'),
    describe: (what, { date, isReplaced }) =>
      isReplaced
        ? `The old value of ${what} was reported as revoked on ${date}. ${notVerified}`
        : `Replace ${what}: its value was reported as revoked on ${date}.`,
  },
  'login-refused': {
    label: 'login refused',
    isWarning: true,
    find: keyWorkOf('login-refused'),
    describe: (what, { date = '', target }): Text => [
      `A server refused ${what} `,
      { time: date },
      '. Replace the value, or change it in the app and test it again with ',
      botCommand('secret sync', { target }),
      '.',
    ],
  },
  expired: { label: 'expired', isWarning: true, find: keyWorkOf('expired'), describe: describeExpiry },
  'password-not-set': {
    label: 'password not set',
    isWarning: true,
    find: keyWorkOf('password-not-set'),
    describe: (what, { target, path, version, key = '', next }): Text => [
      `The ${next === 'rotate' ? 'app' : 'database'} may not accept ${what}. Unless a rotation is still running, run `,
      next === 'rotate'
        ? botCommand('secret rotate', { target, path, properties: [key] })
        : botCommand('secret undo', { target, path, version }),
      '.',
    ],
  },
  'sync-failing': {
    label: 'can’t sync',
    isWarning: true,
    find: findFailingSync,
    describe: (what, item) => `${what} can’t be synced. ${sentence(describeFailedSync(item))}`,
  },
  'key-removed': {
    label: 'key removed',
    isWarning: true,
    find: findRemovals,
    describe: (what, { hasLeaked, protectsData = false }) =>
      `Someone removed ${protectsData ? 'the encryption key ' : ''}${what}. Copy it back, because a restarted app doesn’t have it.${hasLeaked ? ' It has leaked, so you still have to replace it.' : ''} If you meant to remove it, ${describeAcceptance(protectsData)}.`,
  },
  'key-missing': {
    label: 'key missing',
    isWarning: true,
    find: findUnmetNeeds,
    describe: (_, { unmet = [] }): Text =>
      reasonsOf(unmet.map(({ workload, reason }) => ({ name: formatWorkload(workload), reason }))).join(' '),
  },
  'unapproved-merge': {
    label: 'merged without approval',
    isWarning: true,
    describe: (what, { pullRequest }) =>
      `Pull request #${pullRequest} changed ${what} without an approval. Review the change, revert it if it is wrong, and then dismiss this item.`,
  },
  placeholder: {
    label: 'placeholder',
    isWarning: true,
    describe: (what) => `Set ${what}: it only got a placeholder, so that its app could start.`,
  },
  unreadable: {
    label: 'unreadable metadata',
    isWarning: true,
    find: findUnreadableRecords,
    describe: (what, { path }) =>
      `Can’t tell whether ${what} has leaked or expired. Repair or remove chatelaine-values in the custom metadata of ${path}.`,
  },
  expiring: { label: 'expires soon', isWarning: true, find: keyWorkOf('expiring'), describe: describeExpiry },
  'old-credential': {
    label: 'old credential not removed',
    isWarning: true,
    find: keyWorkOf('old-credential'),
    describe: (what, { next, isByHand }): Text =>
      next === 'revoke'
        ? `A replaced credential of ${what} may still be valid at its issuer.${isByHand ? ' Its version is gone, so revoke it there yourself.' : ''}`
        : [
            `A disabled credential of ${what} is overdue for deletion. Delete it yourself, or check its issuer with `,
            botCommand('vault doctor'),
            '.',
          ],
  },
  revocation: {
    label: 'old value not revoked',
    find: keyWorkOf('revocation'),
    describe: describeRevocation,
  },
  undelivered: {
    label: 'not verified',
    find: findUndelivered,
    describe(what, item): Text {
      const { version, isBeingChecked, needsUndo, target, key, doubt = 'untested' } = item;
      if (key !== undefined) return `The old value of ${what} (v${version}) ${whyItMayWork[doubt]}`;
      if (needsUndo && !isBeingChecked)
        return [
          `${item.wayBack ? 'Repair' : 'Undo the change to'} ${what}: its app failed with v${version}. If the app has recovered, run `,
          botCommand('secret sync', { target }),
          ' instead.',
        ];
      if (item.unreadKeys && !isBeingChecked)
        return `A pull request added ${listKeys(item.unreadKeys)} to ${what}, but its ExternalSecret in the cluster doesn’t read ${plural(item.unreadKeys.length, 'it', 'them')}. Find out why the merged change wasn’t applied, and then sync the secret.`;
      return isBeingChecked
        ? `Version ${version} of ${what} is still being checked.`
        : `Sync ${what}: the delivery of v${version} hasn’t been verified.`;
    },
  },
  'rotation-undone': {
    label: 'rotation undone',
    find: findUndoneKeys,
    describe: (what, { version, isSetInApp }) =>
      `The rotation of ${what} to v${version} was undone. ${isSetInApp ? 'Replace it' : 'Fix the cause, and rotate it again'}.`,
  },
  'leaked-versions': {
    label: 'leaked version readable',
    find: findLeakedVersionsToDelete,
    describe: (what, { version }) =>
      `Delete the leaked versions of ${what}, up to v${version}: their values are replaced, but can still be read. First make sure that the new ones work.`,
  },
  overdue: {
    label: 'overdue',
    find: findOverdueKeys,
    describe: (what, { date = '', next }) => [
      next === 'inspect'
        ? `${what} has been overdue since `
        : `${next === 'set' ? 'Replace' : 'Rotate'} ${what}: overdue since `,
      { time: date },
      '.',
    ],
  },
  paused: {
    label: 'schedule paused',
    find: findPaused,
    describe: (what, { next }) =>
      `Automatic rotation of ${what} is paused after an undo.${next === 'resume' ? ' Resume it once the app accepts a new value.' : ''}`,
  },
  'schedule-unanswered': {
    label: 'schedule needs an answer',
    find: findUnansweredSchedules,
    describe: (what, { caution, target, path, key = '' }): Text => [
      `The schedule skips ${what} until someone accepts a risk. ${caution ? describeKeyReason(caution) : ''} For a reminder instead, run `,
      botCommand('secret policy', { target, path, properties: [key], auto: false }),
      '.',
    ],
  },
} as const satisfies Record<string, KindOfWork>;

export type WorkKind = keyof typeof rows;

export const kindsOfWork: Readonly<Record<WorkKind, KindOfWork>> = rows;

export const workKinds = Object.keys(rows) as readonly WorkKind[];

const notVerified = 'Its replacement isn’t verified, so a workload may still use it.';

/** Each follows the name of an old value. */
const whyItMayWork: Readonly<Record<NonNullable<KeyWork['doubt']>, string>> = {
  'still-accepted':
    'is still accepted by its server. Change or remove it there, then sync to test again. If you entered the same value again, set a new one.',
  'replacement-refused':
    'may still work, because its server refuses the new one. Set a value in the app, then enter it.',
  untested: 'hasn’t been seen to be refused. Sync to test it.',
  untestable: `may still work, and Chatelaine can’t test it. Make sure that the app only accepts the new value, then confirm that with ${commandExample('secret revoked')}.`,
};

function describeRevocation(
  what: string,
  { next, version, isUntested, toWatch = [], toRestart = [] }: LocatedFinding,
): string {
  const old = `the old value of ${what} (v${version})`;
  if (next === 'sync') return `Don’t revoke ${old} yet. ${notVerified}`;
  const where = `at its vendor${next === 'revoke' ? '' : ', unless it has been put back'}`;
  if (isUntested)
    return [
      `Keep ${old} ${untilSeenToWork(toWatch)}, then revoke it ${where}. Nothing has tested its replacement.`,
      ...describeUnrestarted(toRestart),
    ].join(' ');
  return `Revoke ${old} ${where}.${next === 'revoke' ? ' Its replacement is verified.' : ''}`;
}

/** Returns a warning about workloads that mount a value, unless there are none. */
function describeUnrestarted(workloads: readonly string[]): readonly string[] {
  if (workloads.length === 0) return [];
  return [
    `Chatelaine can’t restart ${nameOrCount(workloads, 'workload')}, which may seem to work while still using the old value. Restart ${plural(workloads.length, 'it', 'them')} yourself before you revoke that value.`,
  ];
}

function findLeakedPassword({ role, leakedAt: date }: Subject): readonly WorkFinding[] {
  return date === undefined ? [] : [{ key: role?.name, occurrence: date, date, next: 'rotate' }];
}

function describeLeak(what: string, item: LocatedFinding): Text {
  const { next, isReplaced, version, role, target, object, doubt, isOrphaned } = item;
  if (object !== undefined) return describeLeakedObject(object);
  if (isOrphaned) return describeOrphanedLeak(what, item);
  if (item.isQueued) return `${what} has leaked. A request that is still running will replace it.`;
  if (role !== undefined)
    return `Rotate the database password for ${target} (role ${role.name}): it has leaked.`;
  if (doubt !== undefined) return `The leaked value of ${what} (v${version}) ${whyItMayWork[doubt]}`;
  if (next === 'sync') return `The old value of ${what} has leaked. ${notVerified}`;
  if (isReplaced && next !== 'revoke')
    return `Replace ${what} again: its leaked value (v${version}) may be back in use.`;
  return next === 'revoke' ? describeUnrevokedLeak(what, item) : `Replace ${what}: its value has leaked.`;
}

function describeHeldLeak(
  what: string,
  { hold, target, path, key = '', isOrphaned }: LocatedFinding,
): Text | undefined {
  if (hold === undefined || isOrphaned) return undefined;
  if (hold.waitsFor === 'copy')
    return [
      `${hold.copy} may still contain the leaked value of ${what}. Set a new ${hold.copy}. If it doesn’t contain that value, run `,
      botCommand('secret policy', { target, properties: [hold.copy], path, independent: true }),
      '.',
    ];
  if (hold.waitsFor === 'manifest')
    return `A pod may still have the leaked value of ${what}, and its Secret lacks a value that it needs. Repair the manifest in Git, then sync.`;
  return hold.waitsFor === 'pod'
    ? `A pod that Chatelaine can’t restart may still have the leaked value of ${what}. Let it finish or replace it yourself, then sync. If it is still there, the sync names it.`
    : `${what} has leaked, and has a new value, but Chatelaine can’t see what uses it. Make sure that nothing still has the old one, then confirm that with ${commandExample('secret revoked', { target, properties: [key], path, unused: true })}.`;
}

function describeUnrevokedLeak(
  what: string,
  { isReplaced, version, issuer, isLikelySetting, isShared }: LocatedFinding,
): string {
  if (isReplaced)
    return `Revoke the leaked value of ${what} (v${version}) ${whereIssued(issuer)}. Replacing it didn’t invalidate it.`;
  return isLikelySetting && !isShared
    ? `${what} has leaked, but looks like a setting. If it is one, set its location to \`not-secret\`. Otherwise revoke it, then enter a new value.`
    : `${what} has leaked. First revoke it ${whereIssued(issuer)}, then enter a new value.`;
}

function whereIssued(issuer: string | undefined): string {
  return issuer === undefined ? 'where it was issued' : `at ${issuer}`;
}

function describeCopiedLeak(what: string, { next }: LocatedFinding): string {
  if (next === 'confirm')
    return `Is the value that was entered for ${what} new? Chatelaine can’t compare it with the one that leaked and was revoked. If it is the same, set a new one first.`;
  return `Replace ${what}: its path was moved or copied back after a leak, so the app may still have the revoked value. If it already has a new one, dismiss this item.`;
}

function describeOrphanedLeak(what: string, { version, next }: LocatedFinding): string {
  if (next === 'confirm')
    return `Where did ${what} go? Its leaked value was revoked, but never replaced. If the app was renamed or the value copied, set a new one there first.`;
  const [which, gone] =
    version === undefined
      ? ['', 'Its ExternalSecret or its path was deleted']
      : [` (v${version})`, 'No ExternalSecret reads it any more'];
  return `Revoke the leaked value of ${what}${which}, or make sure that nothing accepts it. ${gone}, but it may still work.`;
}

function describeExpiry(
  what: string,
  { date = '', isReplaced, isUncertain, version }: LocatedFinding,
  now: number,
): string {
  const when = describeExpiryDate(date, now);
  if (isReplaced) return `The old value of ${what} ${when}. ${notVerified}`;
  return isUncertain
    ? `The expiry date of ${what} is unknown. Its value in v${version} ${when}.`
    : `Replace ${what}: it ${when}.`;
}

/** An outage may have ended since External Secrets reported it. */
export function describeFailedSync({
  failure,
  missingKeys = [],
  missingStore,
  loss,
}: LocatedFinding): string {
  if (missingStore !== undefined) return `it ${describeMissingStore(missingStore)}. ${missingStoreAdvice}`;
  if (loss !== undefined) return `${describeLastCopy(loss)}. Its status shows how to copy it back`;
  if (missingKeys.length > 0) return `Vault has no value for ${listKeys(missingKeys)}`;
  return `${failure?.bySeal ? 'last reported error: ' : ''}${failure?.description}`;
}
