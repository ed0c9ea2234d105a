/** Adds a secret's open work, expiry dates and revocations to the card of `secret status`. */

import { type Action, type Card, type Field, mentionActor, type Text } from '../../../src/core/cards/card.ts';
import { describeExpiryDate } from '../../../src/core/expiry-date.ts';
import type { IssuerEntry } from '../../../src/core/ports/issuers.ts';
import type { ResultFacts } from '../../../src/core/result/schema.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { type CatalogPath, gapLines } from '../../../src/keys/catalog/catalog.ts';
import { historyOf } from '../../../src/keys/metadata/history.ts';
import { readValueRecords } from '../../../src/keys/metadata/values/records.ts';
import { readRenewalLink } from '../../../src/keys/metadata/values/renewal-links.ts';
import { issuerEntriesAt } from '../../../src/keys/selection/issuer-entries.ts';
import { loginCheckAuthor } from '../../../src/keys/state/facts.ts';
import {
  dismissAction,
  mayWorkOn,
  nextActions,
  stopReminderActions,
} from '../../../src/workflows/todo/actions.ts';
import { workLines } from '../../../src/workflows/todo/cards.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { kindsOfWork, type WorkKind } from '../../../src/workflows/todo/kinds.ts';
import { distinctProblems, findBlocker } from '../../../src/workflows/todo/problems.ts';
import type { WorkList } from '../../../src/workflows/todo/read.ts';
import { renewalLinks, workLabel, workSubject } from '../../../src/workflows/todo/wording.ts';
import { ownCauses } from './causes.ts';
import { loginFields } from './logins.ts';
import { withWayBack } from './way-back.ts';

export function withWork(
  context: CommandContext,
  secret: Secret,
  card: Card,
  { open, dismissed, catalog, elsewhere }: WorkList & { readonly elsewhere: readonly WorkItem[] },
): Card {
  const now = context.clock.now();
  const { lines = [], fields = [], details = [], actions = [] } = card;
  const isGreen = card.state === 'success';
  const described = describedKinds(card, open);
  // An undelivered item with a key is about its old value, which the card doesn't describe.
  const items = open.filter(
    ({ kind, key, obstacle }) =>
      !described.includes(kind) || obstacle !== undefined || (kind === 'undelivered' && key !== undefined),
  );
  const causes = [...ownCauses(open.filter((each) => !items.includes(each))), ...elsewhere];
  const gaps = isGreen && secret.paths.some((path) => catalog.unread.has(path)) ? gapLines(catalog) : [];
  const steps = nextActions(
    items
      .filter((each) => mayWorkOn(context, each) && each.next !== 'inspect' && !each.obstacle)
      // An undelivered version is only listed here if its app works.
      .map((each) => ({ ...each, needsUndo: false, wayBack: undefined })),
    context,
  );
  const links = renewalLinks([...items, ...catalog.paths.flatMap(linksOf)]);
  const whole: Card = {
    ...card,
    ...(gaps.length > 0 && { state: 'warning' }),
    ...headline(card, items),
    lines: [...itemLines([...items, ...causes], now), ...gaps, ...lines],
    fields: [
      ...fields,
      ...secret.paths.flatMap((path) => issuerEntriesAt(context, path)).map(issuerField),
      ...catalog.paths.flatMap((each) => loginFields(context, each)),
      ...catalog.paths.flatMap((each) => expiryFields(each, now)),
    ],
    details: [...details, ...catalog.paths.flatMap(revocationLines), ...workLines(dismissed, now)],
    actions: [
      ...undoActions(context, card, open),
      ...nextActions(elsewhere.filter((each) => mayWorkOn(context, each))),
      ...steps.filter(({ command }) => !actions.some((each) => each.command.line === command.line)),
      ...cardActions(context, card, open),
      ...items
        .slice(0, 1)
        .filter((each) => mayWorkOn(context, each, 'policy'))
        .map(dismissAction),
    ],
    ...(links.length > 0 && { links }),
  };
  return withWayBack(context, whole, open, [...items, ...causes]);
}

/** The kinds of work that the card already describes in more detail. `whileBeingChecked` leaves only the delivery. */
function describedKinds({ state }: Card, open: readonly WorkItem[]): readonly WorkKind[] {
  if (state === 'success') return ['overdue', 'paused'];
  return state === 'info' && open.some(({ isBeingChecked }) => isBeingChecked)
    ? ['overdue', 'paused', 'undelivered']
    : ['overdue', 'paused', 'undelivered', 'sync-failing', 'key-removed', 'key-missing'];
}

/** Offers the undo of a version that made a workload fail, for as long as one fails. */
function undoActions(context: CommandContext, { state }: Card, open: readonly WorkItem[]): readonly Action[] {
  if (state !== 'failure') return [];
  return nextActions(
    open.filter(
      (each) => each.needsUndo && !each.wayBack && !each.isBeingChecked && mayWorkOn(context, each),
    ),
  );
}

/** Adds the buttons that stop a reminder. They come first, unless something is failing. */
function cardActions(
  context: CommandContext,
  { state, actions = [] }: Card,
  open: readonly WorkItem[],
): readonly Action[] {
  const stops = stopReminderActions(open.filter((each) => mayWorkOn(context, each, 'policy')));
  const others = actions.filter((each) => !isFutileSync(each, open));
  return state === 'failure' ? [...others, ...stops] : [...stops, ...others];
}

/** An undelivered version is only among the items if the card has found that version everywhere. */
function itemLines(items: readonly WorkItem[], now: number): readonly Text[] {
  const isUnrecorded = ({ kind, key, isBeingChecked }: WorkItem): boolean =>
    kind === 'undelivered' && key === undefined && !isBeingChecked;
  return [
    ...workLines(
      items.filter((each) => !isUnrecorded(each)),
      now,
    ),
    ...distinctProblems(items)
      .filter(isUnrecorded)
      .map(
        ({ version }) =>
          `The change to v${version} is still on the to-do list. If its command is still running, wait for that result. Otherwise, run a sync to close it.`,
      ),
  ];
}

/** A sync is refused while a password may not be set, and only repeats its result until an old value is confirmed gone. */
function isFutileSync({ command }: Action, open: readonly WorkItem[]): boolean {
  const blocker = findBlocker(open);
  return (
    command.name === 'secret sync' &&
    (blocker?.next === 'revoke' || blocker?.kind === 'password-not-set') &&
    open.every(({ path }) => path === blocker.path)
  );
}

/** A delivery that is still running decides the result, unless a workload is failing already. */
export function whileBeingChecked(card: Card, { open }: WorkList): Card {
  const item = open.find(({ isBeingChecked }) => isBeingChecked);
  if (item === undefined || card.state === 'failure') return card;
  const title = `Version ${item.version} of ${item.target} is still being checked`;
  return { ...card, state: 'info', title, lines: [], actions: [] };
}

/** The most urgent warning becomes the title, unless the card already has bad news. */
function headline({ state }: Card, items: readonly WorkItem[]): Partial<Card> {
  const worst = items.find(({ kind }) => kindsOfWork[kind].isWarning);
  if (worst === undefined || state === 'failure' || state === 'warning') return {};
  return { state: 'warning', title: `${workSubject(worst)} needs attention: ${workLabel(worst)}` };
}

function linksOf({ facts }: CatalogPath): Parameters<typeof renewalLinks>[0] {
  return facts.keys.map(({ key }) => ({ link: readRenewalLink(facts.metadata, key) }));
}

function expiryFields({ facts: { metadata, keys } }: CatalogPath, now: number): readonly Field[] {
  const dated = new Set(
    readValueRecords(metadata).flatMap(({ key, expires }) => (expires === undefined ? [] : key)),
  );
  return keys
    .filter(({ key }) => dated.has(key))
    .map(({ key, expires: date }) => {
      return {
        label: `Expiry of ${key}`,
        value: date === undefined ? 'unknown for the current value' : describeExpiryDate(date, now),
      };
    });
}

function revocationLines({ facts }: CatalogPath): readonly Text[] {
  return readValueRecords(facts.metadata)
    .filter(({ revoked }) => revoked !== undefined)
    .map(({ key, last, revoked, by = 'someone' }) =>
      by === loginCheckAuthor
        ? `${key} (v${last}) was seen to be refused on ${revoked}.`
        : [
            `${key} (v${last}) was revoked on ${revoked}, according to `,
            ...mentionActor(by),
            '. Chatelaine can’t verify that.',
          ],
    );
}

function issuerField({ secretKey, issuer, identity }: IssuerEntry): Field {
  return { label: `Issuer of ${secretKey}`, value: `${issuer} (${identity})` };
}

export function issuerFacts(context: CommandContext, secret: Secret, { catalog }: WorkList): ResultFacts {
  const credentials = secret.paths.flatMap((path) => {
    const metadata = catalog.paths.find((each) => each.path === path)?.facts.metadata;
    return issuerEntriesAt(context, path).map(({ issuer, secretKey: key }) => ({
      issuer,
      path,
      key,
      expires: metadata && historyOf(metadata).value(key).expires,
    }));
  });
  return credentials.length === 0 ? {} : { credentials };
}
