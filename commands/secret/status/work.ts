/** The sections of `secret status` about a secret's open work, expiry dates and revocations. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import { type Action, type Field, mentionActor, type Text } from '../../../src/core/cards/card.ts';
import type { Section } from '../../../src/core/cards/sections.ts';
import { describeExpiryDate } from '../../../src/core/expiry-date.ts';
import type { IssuerEntry } from '../../../src/core/ports/issuers.ts';
import type { ResultFacts } from '../../../src/core/result/schema.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { describeStatement } from '../../../src/keys/answer/reason.ts';
import { type CatalogPath, gapLines } from '../../../src/keys/catalog/catalog.ts';
import { historyOf } from '../../../src/keys/metadata/history.ts';
import { readValueRecords } from '../../../src/keys/metadata/values/records.ts';
import { readRenewalLink } from '../../../src/keys/metadata/values/renewal-links.ts';
import { issuerEntriesAt } from '../../../src/keys/selection/issuer-entries.ts';
import { loginCheckAuthor } from '../../../src/keys/state/facts.ts';
import { statementsOf } from '../../../src/keys/state/statements.ts';
import {
  dismissAction,
  mayWorkOn,
  nextActions,
  stopReminderActions,
} from '../../../src/workflows/todo/actions.ts';
import { workLines } from '../../../src/workflows/todo/cards.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { distinctProblems } from '../../../src/workflows/todo/problems.ts';
import type { WorkList } from '../../../src/workflows/todo/read.ts';
import { renewalLinks } from '../../../src/workflows/todo/wording.ts';
import { ownCauses } from './causes.ts';
import type { Judgement } from './judge.ts';
import { loginFields } from './logins.ts';

export interface SecretWork extends WorkList {
  /** The items of other secrets that are the cause of this one's. */
  readonly elsewhere: readonly WorkItem[];
}

/** The sections on either side of the one about the delivery, and the items that have lines in them. */
interface WorkSections extends Readonly<Record<'before' | 'after', Section>> {
  readonly printed: readonly WorkItem[];
}

export function hasUnreadPath({ paths }: Secret, { catalog }: WorkList): boolean {
  return paths.some((path) => catalog.unread.has(path));
}

/** `offered` are the buttons about the delivery, which aren't repeated. */
export function workSections(
  context: CommandContext,
  secret: Secret,
  work: SecretWork,
  { delivery, listed, offered }: Judgement & { readonly offered: readonly Action[] },
): WorkSections {
  const { open, dismissed, catalog, elsewhere } = work;
  const now = context.clock.now();
  const printed = [...listed, ...ownCauses(open.filter((each) => !listed.includes(each))), ...elsewhere];
  const gaps = delivery === 'complete' && hasUnreadPath(secret, work) ? gapLines(catalog) : [];
  const steps = nextActions(
    listed
      .filter((each) => mayWorkOn(context, each) && each.next !== 'inspect' && !each.obstacle)
      // An undelivered version is only listed here if its app works.
      .map((each) => ({ ...each, needsUndo: false, wayBack: undefined })),
    context,
  );
  const stops = stopReminderActions(open.filter((each) => mayWorkOn(context, each, 'policy')));
  const isFailing = delivery === 'failing';
  const links = renewalLinks([...listed, ...catalog.paths.flatMap(linksOf)]);
  return {
    printed,
    before: {
      lines: [...itemLines(printed, now), ...gaps],
      actions: [
        ...(isFailing ? undoActions(context, open) : []),
        ...nextActions(elsewhere.filter((each) => mayWorkOn(context, each))),
        ...steps.filter(({ command }) => !offered.some((each) => each.command.line === command.line)),
        ...(isFailing ? [] : stops),
      ],
      ...(links.length > 0 && { links }),
    },
    after: {
      fields: [
        ...secret.paths.flatMap((path) => issuerEntriesAt(context, path)).map(issuerField),
        ...catalog.paths.flatMap((each) => loginFields(context, each)),
        ...catalog.paths.flatMap((each) => expiryFields(each, now)),
        ...catalog.paths.flatMap((each) => statementFields(secret, each)),
      ],
      details: [...catalog.paths.flatMap(revocationLines), ...workLines(dismissed, now)],
      actions: [
        ...(isFailing ? stops : []),
        ...listed
          .slice(0, 1)
          .filter((each) => mayWorkOn(context, each, 'policy'))
          .map(dismissAction),
      ],
    },
  };
}

/** Offers the undo of a version that made a workload fail. */
function undoActions(context: CommandContext, open: readonly WorkItem[]): readonly Action[] {
  return nextActions(
    open.filter(
      (each) => each.needsUndo && !each.wayBack && !each.isBeingChecked && mayWorkOn(context, each),
    ),
  );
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

function statementFields({ name, paths }: Secret, { path, facts }: CatalogPath): readonly Field[] {
  const statements = statementsOf(facts.metadata);
  if (statements.length === 0) return [];
  const forget = botCommand('secret policy', {
    target: name,
    path: paths.length > 1 ? path : undefined,
    forgetAnswers: true,
  });
  const value: Text = [`${statements.map(describeStatement).join(' ')} To be asked again, run `, forget, '.'];
  return [{ label: 'Saved answers', value }];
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
