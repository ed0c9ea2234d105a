/** Tells the person who replaces an issued value when to revoke the old one, and when the new one expires. */

import { attempt, fallBackTo } from '../../../core/async/interruption.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Text } from '../../../core/cards/card.ts';
import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import { untilSeenToWork } from '../../../core/products/replacement.ts';
import { listKeys } from '../../../core/text.ts';
import type { OperationStatus, StepContext } from '../../../engine/operation.ts';
import type { Dated } from '../../../keys/metadata/dates.ts';
import { readLocations } from '../../../keys/metadata/locations.ts';
import { readFormerKeys } from '../../../keys/selection/removed.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import { isVerifiedEverywhere } from '../../delivery/inventory.ts';
import { unrevokedLogins } from '../../delivery/logins/holders.ts';
import { formatWorkload } from '../../delivery/state.ts';
import { visibilityFor, visibleState } from '../../delivery/visible-state.ts';
import type { SetState } from './state.ts';

/** Finds the `created` keys whose earlier value a vendor issued, and someone else's write removed. That value still works. */
export async function findRemovedTokens(
  context: Parameters<typeof readFormerKeys>[0],
  stored: { readonly path: VaultPath; readonly metadata: Dated },
  created: readonly KeyName[],
): Promise<Pick<SetState, 'removedTokens' | 'warnings'>> {
  const issued = created.filter((key) => keyStateOf({}, stored.metadata, key).isIssued);
  if (issued.length === 0) return { warnings: [] };
  return attempt(context.call, async () => {
    const removedTokens = (await readFormerKeys(context, stored)).flatMap(({ key, version }) =>
      issued.includes(key) && version !== undefined ? { key, version } : [],
    );
    return { warnings: [] as string[], ...(removedTokens.length > 0 && { removedTokens }) };
  }).recover(({ problem }) => ({
    warnings: [
      `Can’t tell whether ${listKeys(issued)} had an earlier value: ${problem}. If so, revoke that value where it was issued.`,
    ],
  }));
}

/** `keys` are those that already have a value. A login check says that `external` ones are a vendor's. Fields that would be empty are left out. */
export function planIssuedValues(
  metadata: Dated,
  keys: readonly KeyName[],
  expiries: NonNullable<SetState['expiries']> = [],
  external: readonly KeyName[] = [],
): Pick<SetState, 'issued' | 'leaked' | 'expiries' | 'undated'> {
  const states = new Map(keys.map((key) => [key, keyStateOf({}, metadata, key)]));
  const locations = readLocations(metadata, keys);
  const isDated = (key: KeyName): boolean => expiries.some((each) => each.key === key);
  const leaked = keys.filter((key) => states.get(key)?.needsRevoking);
  const issued = keys
    .filter((key) => states.get(key)?.inUse?.revoked === undefined)
    .filter(
      (key) =>
        leaked.includes(key) ||
        external.includes(key) ||
        states.get(key)?.isIssued ||
        (isDated(key) && !locations.has(key)),
    );
  const undated = keys.filter((key) => states.get(key)?.inUse?.expires !== undefined && !isDated(key));
  return Object.fromEntries(
    Object.entries({ issued, leaked, expiries, undated }).filter(([, list]) => list.length > 0),
  );
}

/** Asks which of the issued keys have a value that is known to work. If Vault doesn't answer, none has. */
export async function noteProvenKeys(context: StepContext<SetState>): Promise<void> {
  const { path, issued = [], write } = context.state;
  if (issued.length === 0 || !isVerifiedEverywhere(context.state)) return;
  const metadata = await context.vault
    .metadata(path, context.call)
    .catch(fallBackTo(undefined, context.call));
  if (metadata === undefined || metadata.currentVersion !== write.version) return;
  const proven = issued.filter((key) => keyStateOf(setupOf(context, path), metadata, key).stage === 'proven');
  if (proven.length > 0) context.update({ proven });
}

/** The advice until the new value is delivered. */
export function revocationWarnings({ issued = [], leaked = [] }: SetState): readonly string[] {
  const others = issued.filter((key) => !leaked.includes(key));
  return [
    ...(leaked.length === 0
      ? []
      : [
          `The old value of ${listKeys(leaked)} has leaked. Revoke it now where it was issued, even if that interrupts the app.`,
        ]),
    ...(others.length === 0 ? [] : [`Keep the old value of ${listKeys(others)} ${untilSeenToWork([])}.`]),
  ];
}

export function withIssuedValues(card: Card, planned: SetState, status: OperationStatus): Card {
  const { write } = planned;
  const [issued, leaked] = [notSeenRefused(planned, planned.issued), notSeenRefused(planned, planned.leaked)];
  const state = { ...planned, issued, leaked };
  const isEnded = status.phase === 'ended';
  if ((write.version === undefined && isEnded) || planned.replacedBy !== undefined) return card;
  // A card can be green while its pods are still settling, but a revocation can't be taken back.
  const isDelivered =
    isEnded &&
    (card.state === 'success' || (write.state === 'written' && unrevokedLogins(state).length > 0)) &&
    isVerifiedEverywhere(state);
  const { consumers } = visibleState(state, visibilityFor(state, status));
  return withAdvice(card, { ...state, consumers }, isDelivered ? issued : leaked);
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
  const { issued = [], leaked = [], target, path, before, removedTokens = [] } = state;
  const ready = revocable.filter((key) => !leaked.includes(key));
  const isSaved = state.recorded === true && state.untracked === undefined;
  const lines = [
    ...revocationWarnings({ ...state, issued: issued.filter((key) => !ready.includes(key)) }),
    ...deliveredLines(state, ready),
    ...(isSaved ? [...dailyTestLines(state, revocable), ...expiryLines(state)] : []),
  ];
  const buttons = (isSaved ? revocable.slice(0, 3) : []).map((key) => ({
    label: `I revoked the old ${key}`,
    command: botCommand('secret revoked', {
      target,
      properties: [key],
      path,
      version: removedTokens.find((each) => each.key === key)?.version ?? before,
    }),
  }));
  return lines.length === 0 ? card : append(card, lines, buttons);
}

function deliveredLines({ proven = [], consumers }: SetState, keys: readonly KeyName[]): readonly string[] {
  const { safe, untested } = Object.groupBy(keys, (key) => (proven.includes(key) ? 'safe' : 'untested'));
  const until = untilSeenToWork(consumers.map(formatWorkload));
  return [
    safe &&
      `You can now revoke the old value of ${listKeys(safe)} at its vendor, unless you entered the same value again.`,
    untested &&
      `Nothing has tested the new ${listKeys(untested)}. Keep the old value ${until}, then revoke it at its vendor.`,
  ].filter((line) => line !== undefined);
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
