/** Tells the person who replaces an issued value when to revoke the old one, and when the new one expires. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import type { KeyName } from '../../core/names/names.ts';
import { listKeys } from '../../core/text.ts';
import { isVerifiedEverywhere } from '../../delivery/inventory.ts';
import { unrevokedLogins } from '../../delivery/logins/holders.ts';
import type { OperationStatus } from '../../engine/operation.ts';
import { keyStateOf } from '../../secrets/key-state/read.ts';
import type { Dated } from '../../secrets/metadata/dates.ts';
import { readLocations } from '../../secrets/metadata/locations.ts';
import { readValueRecords } from '../../secrets/metadata/values/records.ts';
import { isIssued } from '../../secrets/metadata/values/revocation.ts';
import type { SetState } from './state.ts';

/** `keys` are those that already have a value. A login check says that `external` ones are a vendor's. Fields that would be empty are left out. */
export function planIssuedValues(
  metadata: Dated,
  keys: readonly KeyName[],
  expiries: NonNullable<SetState['expiries']> = [],
  external: readonly KeyName[] = [],
): Pick<SetState, 'issued' | 'leaked' | 'expiries' | 'undated'> {
  const inUse = readValueRecords(metadata).filter(({ replacedIn }) => replacedIn === undefined);
  const newest = new Map(inUse.map((each) => [each.key, each]));
  const locations = readLocations(metadata, keys);
  const isDated = (key: KeyName): boolean => expiries.some((each) => each.key === key);
  const leaked = keys.filter((key) => keyStateOf({}, metadata, key).needsRevoking);
  const issued = keys
    .filter((key) => newest.get(key)?.revoked === undefined)
    .filter(
      (key) =>
        leaked.includes(key) ||
        external.includes(key) ||
        isIssued(metadata, key) ||
        (isDated(key) && !locations.has(key)),
    );
  const undated = keys.filter((key) => newest.get(key)?.expires !== undefined && !isDated(key));
  return Object.fromEntries(
    Object.entries({ issued, leaked, expiries, undated }).filter(([, list]) => list.length > 0),
  );
}

/** The advice while the new value isn't verified. */
export function revocationWarnings({ issued = [], leaked = [] }: SetState): readonly string[] {
  const others = issued.filter((key) => !leaked.includes(key));
  return [
    ...(leaked.length === 0
      ? []
      : [
          `The old value of ${listKeys(leaked)} has leaked. Revoke it now where it was issued, even if that interrupts the app.`,
        ]),
    ...(others.length === 0
      ? []
      : [`Don’t revoke the old value of ${listKeys(others)} until Chatelaine has verified the new one.`]),
  ];
}

export function withIssuedValues(card: Card, planned: SetState, { phase }: OperationStatus): Card {
  const { write } = planned;
  const [issued, leaked] = [notSeenRefused(planned, planned.issued), notSeenRefused(planned, planned.leaked)];
  const state = { ...planned, issued, leaked };
  const isEnded = phase === 'ended';
  if (write.version === undefined && isEnded) return card;
  // A card can be green while its pods are still settling, but a revocation can't be taken back.
  const isVerified =
    isEnded &&
    (card.state === 'success' || (write.state === 'written' && unrevokedLogins(state).length > 0)) &&
    isVerifiedEverywhere(state);
  return withAdvice(card, state, isVerified ? issued : leaked);
}

function notSeenRefused({ loginChecks = [] }: SetState, keys: readonly KeyName[] = []): KeyName[] {
  return keys.filter(
    (key) =>
      !loginChecks.some((each) => each.key === key && each.answer === 'accepted' && each.old === 'refused'),
  );
}

function dailyTestLines(state: SetState, revocable: readonly KeyName[]): readonly string[] {
  return revocable.length > 0 && unrevokedLogins(state).length > 0
    ? ['Chatelaine will test the old value daily, and close its to-do item once it is refused.']
    : [];
}

function withAdvice(card: Card, state: SetState, revocable: readonly KeyName[]): Card {
  const { issued = [], leaked = [], target, path, before } = state;
  const ready = revocable.filter((key) => !leaked.includes(key));
  const isSaved = state.recorded === true && state.untracked === undefined;
  const lines = [
    ...revocationWarnings({ ...state, issued: issued.filter((key) => !ready.includes(key)) }),
    ...(ready.length === 0
      ? []
      : [
          `You can now revoke the old value of ${listKeys(ready)} at its vendor, unless you entered the same value again.`,
        ]),
    ...(isSaved ? [...dailyTestLines(state, revocable), ...expiryLines(state)] : []),
  ];
  const buttons = (isSaved ? revocable.slice(0, 3) : []).map((key) => ({
    label: `I revoked the old ${key}`,
    command: botCommand('secret revoked', { target, properties: [key], path, version: before }),
  }));
  return lines.length === 0 ? card : append(card, lines, buttons);
}

function append(card: Card, lines: readonly Text[], buttons: NonNullable<Card['actions']>): Card {
  return {
    ...card,
    lines: [...(card.lines ?? []), ...lines],
    actions: [...(card.actions ?? []), ...buttons],
  };
}

function expiryLines({ expiries = [], undated = [], target }: SetState): readonly Text[] {
  const unknown: Text = [
    `The expiry date of ${listKeys(undated)} is now unknown. If the new value expires, run `,
    botCommand('secret policy', { target, properties: undated, expires: 'DATE' }),
    '.',
  ];
  return [
    ...expiries.map(({ key, date }) => `The new ${key} expires on ${date}.`),
    ...(undated.length === 0 ? [] : [unknown]),
  ];
}
