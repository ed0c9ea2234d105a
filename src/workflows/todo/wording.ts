/** Presents an item of the to-do list as text or as data. */

import { describeWayBack } from '../../changes/delivery/cards/way-back.ts';
import { formatWorkload } from '../../changes/delivery/state.ts';
import { isGuessedGap } from '../../changes/references/stuck.ts';
import { capitalise, formatMarkup, type Link, mentionActor, type Text } from '../../core/cards/card.ts';
import { quoted } from '../../core/cards/message.ts';
import type { ResultEntry } from '../../core/result/schema.ts';
import type { RenewalLink } from '../../keys/metadata/values/renewal-links.ts';
import { RefusalError } from '../../keys/refusals/refusal-error.ts';
import { whenToRetry } from '../../keys/refusals/refusal-text.ts';
import { nameKeyIn } from '../../keys/selection/sources.ts';
import type { WorkItem } from './items.ts';
import { kindsOfWork } from './kinds.ts';
import { isFutilePolicy } from './obstacles.ts';
import { findPinnedVersion } from './pinned.ts';

export function workLabel({ kind, isBeingChecked, unmet }: WorkItem): string {
  if (unmet?.some(({ reason }) => reason.code === 'secret-orphaned')) return 'ExternalSecret gone';
  if (unmet?.every(({ keys, isStuck }) => isStuck && keys.length === 0)) return 'Secret missing';
  if (unmet?.every(({ reason }) => isGuessedGap(reason))) return 'key may be missing';
  return isBeingChecked ? 'being checked' : kindsOfWork[kind].label;
}

/** `api-key in media/sonarr`. */
export function workSubject({ key, idKey, target, path, showsPath }: WorkItem): string {
  const shown = showsPath ? path : undefined;
  if (key === undefined) return shown === undefined ? target : `${shown} in ${target}`;
  return idKey === undefined
    ? nameKeyIn(target, key, shown)
    : `${nameKeyIn(target, 'the credential', shown)} (${idKey}, ${key})`;
}

export function describeWork(item: WorkItem, now: number): Text {
  const { kind, dismissal, isUncertain, describe = kindsOfWork[kind].describe } = item;
  if (dismissal !== undefined) {
    const { by, on, reason } = dismissal;
    return [
      `${workSubject(item)} (${workLabel(item)}) was dismissed by `,
      ...mentionActor(by),
      ` on ${on}: ${quoted(reason)}.`,
    ];
  }
  const changedOutside =
    ' The secret has since been changed outside Chatelaine, so check which value is in use.';
  return [
    describe(workSubject(item), item, now),
    item.wayBack && !item.isBeingChecked ? [' ', ...describeWayBack(item.target, item.wayBack)] : [],
    describeChangeElsewhere(item) ?? [],
    isUncertain ? changedOutside : [],
    describeObstacle(item),
  ].flat();
}

/** For a message whose title already says what is wrong. */
export function describeReplacement(item: WorkItem): Text {
  return ['Replace it.', describeChangeElsewhere(item) ?? [], describeObstacle(item)].flat();
}

function describeObstacle(item: WorkItem): Text {
  const { obstacle, next, target } = item;
  const pinned = findPinnedVersion(item);
  if (pinned !== undefined)
    return ` It is pinned to v${pinned}, so remove remoteRef.version in Git, then ${next} it.`;
  if (obstacle === undefined) return [];
  if (obstacle.code === 'key-removed' && item.policy === undefined)
    return ' The key is no longer in Vault. If the app needs it, put it back and replace it. Otherwise, make sure that nothing accepts its value, and dismiss this item.';
  const error = new RefusalError(obstacle, `changing ${target}`);
  // Someone has written a value by hand already, and another such write wouldn't close the item either.
  if (obstacle.code === 'too-often' && item.isUncertain === true)
    return ` ${capitalise(error.problem)}. ${whenToRetry(obstacle.endsAt)}.`;
  const hasAdvice = !isFutilePolicy(item) || obstacle.code === 'suspected-encryption-key';
  return formatMarkup(` ${capitalise(error.problem)}.${hasAdvice ? ` ${error.next}` : ''}`);
}

function describeChangeElsewhere({ isSetInApp, isShared, next, doubt, hold }: WorkItem): string | undefined {
  if (hold !== undefined) return undefined;
  if (isSetInApp)
    return ' Its server refused a new value from Vault, so change it in the app first, then enter it.';
  return isShared && next === 'set' && doubt === undefined
    ? ' Change it in the other system that stores it, then enter it.'
    : undefined;
}

const maxLinks = 3;

export function renewalLinks(all: readonly { readonly link?: RenewalLink | undefined }[]): readonly Link[] {
  const hosts = new Map(
    all.flatMap(({ link }) => (link === undefined ? [] : [[link.url, link.host] as const])),
  );
  return [...hosts].slice(0, maxLinks).map(([url, host]) => ({ label: `Open ${host}`, url }));
}

export function workFacts(item: WorkItem): ResultEntry<'todo'> {
  const { kind, target, path, key, idKey, version, date, next, isUncertain, link, dismissal } = item;
  return {
    kind,
    secret: target,
    path,
    key,
    idKey,
    version,
    date,
    next,
    doubt: item.doubt,
    untested: item.isUntested || undefined,
    needsUndo: item.needsUndo,
    lastWorkingVersion: item.wayBack?.version,
    waitsFor: item.hold?.waitsFor,
    copyKey: item.hold?.waitsFor === 'copy' ? item.hold.copy : undefined,
    missing: item.unmet?.map(({ workload, secret, keys, isStuck }) => ({
      workload: formatWorkload(workload),
      secret,
      keys: [...keys],
      stuck: isStuck === true,
    })),
    blockedBy: item.obstacle?.code,
    pinnedVersion: findPinnedVersion(item),
    uncertain: isUncertain || undefined,
    renewUrl: link?.url,
    dismissal,
  };
}
