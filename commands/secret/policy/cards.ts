/** The text of the `secret policy` card. */

import { botCommand, type SuggestedArguments } from '../../../src/core/cards/bot-command.ts';
import type { Card, Text } from '../../../src/core/cards/card.ts';
import { describeExpiryDate, resolveExpiry, utcDate } from '../../../src/core/expiry-date.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import type { SecretMetadata } from '../../../src/core/ports/vault.ts';
import { count, quoteIfWord } from '../../../src/core/text.ts';
import { locationWarnings } from '../../../src/keys/answer/warnings.ts';
import { type Location, locationLabels } from '../../../src/keys/metadata/locations.ts';
import {
  modeOf,
  parseDays,
  type RotationPolicy,
  readRotationPolicies,
} from '../../../src/keys/metadata/rotation-policy.ts';
import type { SharedDatabases } from '../../../src/keys/metadata/shared-databases.ts';
import { parseRenewalLink } from '../../../src/keys/metadata/values/renewal-links.ts';
import type { Confirmation } from './confirmation.ts';

/** Explains how to remove the policy of a mistyped key, whose reminders would otherwise never stop. */
export function undoLines(
  target: string,
  unknown: readonly KeyName[],
  every: string | undefined,
): readonly Text[] {
  if (every === undefined || every === 'never') return [];
  return [
    [
      'If that was a mistake, run ',
      botCommand('secret policy', { target, properties: unknown, every: 'never' }),
    ],
  ];
}

export interface Policy {
  readonly location?: Location | undefined;
  readonly every?: string | undefined;
  readonly expires?: string | undefined;
  readonly renewUrl?: string | undefined;
  readonly auto?: boolean | undefined;
}

const locationTitles: Readonly<Record<Location, string>> = {
  ...locationLabels,
  'encryption-key': 'an encryption key',
};

/** Whether the request turns automatic rotation off, and keeps each interval. */
export function stopsAutomatic({ every, auto }: Policy): boolean {
  return every === undefined && auto === false;
}

export function policyTitle(what: string, { location, every, auto }: Policy): string {
  if (location === undefined && stopsAutomatic({ every, auto }))
    return `Automatic rotation is off for ${what}`;
  if (every === undefined)
    return location === undefined ? `Updated ${what}` : `Marked ${what} as ${locationTitles[location]}`;
  if (every === 'never') return `Removed the rotation policy of ${what}`;
  const days = count(parseDays(every) ?? 0, 'day');
  return auto === true
    ? `${what} will be rotated automatically every ${days}`
    : `${what} now has a rotation reminder every ${days}`;
}

export function intervalLines(every: string | undefined, auto?: boolean): readonly Text[] {
  if (stopsAutomatic({ every, auto }))
    return ['Chatelaine won’t rotate it on a schedule. An interval stays as a reminder.'];
  if (every === undefined || every === 'never') return [];
  return [
    auto
      ? 'When a rotation is due, Chatelaine will run it during the next nightly rotation window, and notify you if anything goes wrong.'
      : 'You will get a reminder when it is overdue. To rotate it automatically, add --auto.',
  ];
}

/** Says when the first of these keys is due. Without keys, it is about the policy of the whole secret. */
export function dueLines(metadata: SecretMetadata, keys: readonly string[], now: number): readonly Text[] {
  const [due] = readRotationPolicies(metadata)
    .filter(({ key }) => (key === undefined ? keys.length === 0 : keys.includes(key)))
    .map((each) => each.due)
    .toSorted();
  if (due === undefined) return [];
  const date = utcDate(Date.parse(due));
  return [Date.parse(due) <= now ? `It has been due since ${date}.` : `It is next due on ${date}.`];
}

export function confirmationLines(
  target: string,
  path: VaultPath,
  confirmation: Confirmation | undefined,
): readonly Text[] {
  if (confirmation === undefined) return [];
  const { resets, unanswered } = confirmation;
  const confirm = (key: KeyName) =>
    botCommand('secret policy', { target, properties: [key], path, location: 'vault-only', confirm: true });
  return [
    ...resets.map(
      ({ app, key }) =>
        `You confirmed that ${app} resets its admin password to ${key} at every start, so running pods now count as verification. If it doesn’t, the old password will keep working after a rotation.`,
    ),
    ...unanswered.passwords.map(({ app, key }) => [
      `${app} may read ${key} only at its first start, and your confirmation doesn’t cover that. If it resets the password at every start, run `,
      confirm(key),
    ]),
    ...unanswered.hashes.map((key) => [
      `${key} seems to hold a password hash, and your confirmation doesn’t cover that. If any value will do, run `,
      confirm(key),
    ]),
  ];
}

export function independenceLines(isIndependent: boolean | undefined): readonly Text[] {
  if (isIndependent === undefined) return [];
  return [
    isIndependent
      ? 'Recorded that it contains no copy of another credential at this path.'
      : 'Chatelaine will again go by its name to tell whether it may contain another credential at this path.',
  ];
}

export function sharedDatabaseLines(shared: SharedDatabases | undefined): readonly Text[] {
  return [...(shared ?? [])].map(([key, clusters]) =>
    clusters.length === 0
      ? `No shared database was recorded for ${quoteIfWord(key)}, because Chatelaine found no reachable cluster that needs this confirmation.`
      : `You confirmed that the apps in ${clusters.join(', ')} share the database that ${quoteIfWord(key)} belongs to. If they actually have their own database, a rotation will lock them out. To undo this confirmation, run the command again with --location shared.`,
  );
}

export function locationLines(location: Location | undefined, mayRotate: boolean): readonly Text[] {
  if (location === undefined) return [];
  if (location === 'encryption-key')
    return ['Chatelaine will never rotate it, not even in a bulk rotation, after a leak or on a schedule.'];
  if (location === 'not-secret')
    return ['Chatelaine will leave it out of rotations, reminders and leak reports.'];
  if (location === 'vault-only')
    return mayRotate
      ? ['You can now rotate it without being asked where it is stored.', ...locationWarnings]
      : [];
  return [
    mayRotate
      ? 'You can still rotate it, because each new value is also set at its server.'
      : 'Chatelaine won’t rotate this key, because changing the value only in Vault would lock the app out.',
  ];
}

export function expiryLines({ expires, renewUrl }: Policy, now: number): readonly Text[] {
  const date = expires && resolveExpiry(expires, now);
  const link = parseRenewalLink(renewUrl ?? '');
  const expiry = date
    ? `The current value ${describeExpiryDate(date, now)}.`
    : 'The value no longer has an expiry date.';
  const renewal =
    'host' in link ? `Its renewal page is on ${link.host}.` : 'It no longer has a renewal page.';
  return [...(expires === undefined ? [] : [expiry]), ...(renewUrl === undefined ? [] : [renewal])];
}

const modeLabels = {
  automatic: 'automatic rotation',
  paused: 'paused automatic rotation',
  reminder: 'a reminder',
} as const;

/** `a reminder every 90 days`. */
export function describeSchedule(
  policy: Pick<RotationPolicy, 'days' | 'autoBy' | 'isPaused'> | undefined,
): string {
  return policy === undefined
    ? 'no rotation policy'
    : `${modeLabels[modeOf(policy)]} every ${count(policy.days, 'day')}`;
}

/** A reminder for the whole secret doesn't replace the policies of its keys, which may rotate them automatically. */
export function keptPolicyLines(target: string, metadata: SecretMetadata, every: string): readonly Text[] {
  return readRotationPolicies(metadata).flatMap(({ key, ...policy }) =>
    key === undefined
      ? []
      : [
          [
            `The key ${quoteIfWord(key)} keeps its own policy: ${describeSchedule(policy)}. To change it, run `,
            botCommand('secret policy', { target, properties: [key], every }),
          ],
        ],
  );
}

/** A key without a policy of its own falls under that of the whole secret, so its reminders go on. */
export function remainingPolicy(
  { target, path }: Pick<SuggestedArguments<'secret policy'>, 'target' | 'path'>,
  { every, keys }: Policy & { readonly keys: readonly string[] },
  metadata: SecretMetadata,
): Pick<Card, 'lines' | 'actions'> {
  const whole = readRotationPolicies(metadata).find(({ key }) => key === undefined);
  if (whole === undefined || every !== 'never' || keys.length === 0) return {};
  return {
    lines: [`The policy of the whole secret still applies: ${describeSchedule(whole)}.`],
    actions: [
      { label: 'Remove that too', command: botCommand('secret policy', { target, path, every: 'never' }) },
    ],
  };
}
