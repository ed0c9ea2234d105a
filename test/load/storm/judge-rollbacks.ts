/** The judge's rules for automatic rollbacks. */

import { isDeepStrictEqual } from 'node:util';
import { type Card, quote, readCards } from './cards.ts';
import type { App, Contradiction, Evidence, Version } from './evidence.ts';
import { hadBrokenApp } from './judge-runs.ts';
import type { Write } from './writes.ts';

/** The versions that the worker wrote without anyone asking. */
export function automaticRestores({ name, command }: App, { versions }: Evidence): readonly Version[] {
  if (command === 'undo') return [];
  return versions.filter(({ path, restoredAt }) => path === name && restoredAt !== undefined);
}

/** A restore may only replace a rotation that broke its app, with the version before it, and has to be reported. */
export function wrongRestores(
  evidence: Evidence,
  cards: readonly Card[],
  writes: readonly Write[],
): readonly Contradiction[] {
  return evidence.apps.flatMap((app) =>
    automaticRestores(app, evidence).flatMap(({ path, version, data, restoredAt = 0 }) => {
      const write = writes.find((each) => each.path === path && each.version === version - 1);
      const old = evidence.versions.find((each) => each.path === path && each.version === version - 2);
      const own = cards.filter(({ requestId, isReply }) => requestId === write?.requestId && !isReply);
      const fault = firstThatHolds({
        'it replaced no rotation': write === undefined,
        'it isn’t the previous version': !isDeepStrictEqual(data, old?.data),
        'the old value had leaked': app.command === 'leaked',
        'the value hadn’t broken the app':
          write !== undefined &&
          app.login !== 'ignores new values' &&
          !hadBrokenApp(write, restoredAt, evidence),
        'no card reports it': !own.some((card) => reportsRollback(card, app)),
      });
      if (fault === undefined) return [];
      return {
        what: `the worker wrote v${version} of ${path}, but ${fault}`,
        evidence: own.map(quote).join('\n'),
      };
    }),
  );
}

function firstThatHolds(faults: Readonly<Record<string, boolean>>): string | undefined {
  return Object.keys(faults).find((fault) => faults[fault]);
}

function reportsRollback(card: Card, app: App): boolean {
  return (
    !card.title.startsWith('✅') &&
    /Undid|the undo|is a copy of|is not a copy/.test(card.text) &&
    !deniesRollback(card, app)
  );
}

function deniesRollback({ text }: Card, { name }: App): boolean {
  return new RegExp(`didn’t undo the (?:rotation|change) of \\S*${name} automatically`).test(text);
}

function claimsRecovery({ text, isReply }: Card, { name, key }: App): boolean {
  return !isReply && new RegExp(`Undid the rotation of ${key} in \\S*${name}, because`).test(text);
}

/** With the worker, a card that ends with a crash must say why the bot left the value in place. A leak is a reason. */
export function unexplainedCrashes(
  evidence: Evidence,
  cards: readonly Card[],
  writes: readonly Write[],
): readonly Contradiction[] {
  if (evidence.workerOutput === undefined) return [];
  return writes.flatMap(({ requestId, path }) =>
    cards
      .filter(
        (card) => card.requestId === requestId && !card.isReply && card.title.includes(`${path} crashes`),
      )
      .filter(({ text }) => !/Undid|the undo|didn’t undo|is a copy of|is not a copy|\bleak/.test(text))
      .map((card) => ({
        what: `${path} crashed, with neither a rollback nor a reason`,
        evidence: quote(card),
      })),
  );
}

/** If a card says that an app has recovered, its Secrets, database and pods must have had the old value by then. */
export function falseRecoveries(
  evidence: Evidence,
  cards: readonly Card[],
  writes: readonly Write[],
): readonly Contradiction[] {
  return evidence.apps.flatMap((app) =>
    cards
      .filter((card) => claimsRecovery(card, app))
      .flatMap((card) => {
        const write = writes.find(({ requestId, path }) => requestId === card.requestId && path === app.name);
        const fault =
          write === undefined ? 'nothing was rotated' : doubtRecovery(app, write, card.at, evidence);
        if (fault === undefined) return [];
        return { what: `a card says that ${app.name} recovered, but ${fault}`, evidence: quote(card) };
      }),
  );
}

function doubtRecovery(app: App, write: Write, at: number, evidence: Evidence): string | undefined {
  const { delivered, passwords, runs = [] } = evidence;
  const restore = automaticRestores(app, evidence).find(({ version }) => version - 1 === write.version);
  if (restore === undefined) return 'nothing was restored';
  const old = restore.data[app.key];
  // In a cluster whose turn never came, the new value never arrived.
  const wentBack = (history: readonly { readonly at: number; readonly value: string }[]): boolean => {
    const values = history.filter((each) => each.at <= at).map(({ value }) => value);
    return !values.includes(write.value) || values.lastIndexOf(String(old)) > values.lastIndexOf(write.value);
  };
  const own = runs.filter(({ workload }) => workload === app.name);
  const gotValue = own.some(({ value }) => value === write.value);
  const never = Number.POSITIVE_INFINITY;
  return firstThatHolds({
    'a Secret did not have the old value': !app.secrets.every((name) =>
      wentBack(delivered.filter(({ secret, key }) => secret === name && key === app.key)),
    ),
    'its database did not have the old password': !wentBack(
      passwords.filter((each) => each.app === app.name),
    ),
    'no container worked with the old value':
      gotValue &&
      !own.some(({ value, readyAt = never }) => value === old && readyAt >= write.at && readyAt <= at),
    'a container still had the new value': own.some(
      ({ value, endedAt = never }) => value === write.value && endedAt > at,
    ),
  });
}

export function countRollbacks(evidence: Evidence): {
  readonly restores: number;
  readonly recoveries: number;
} {
  const cards = readCards(evidence.messages);
  return {
    restores: evidence.apps.flatMap((app) => automaticRestores(app, evidence)).length,
    recoveries: evidence.apps.flatMap((app) => cards.filter((card) => claimsRecovery(card, app))).length,
  };
}
