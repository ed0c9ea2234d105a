import { receivedPlaces } from '../../scenarios/bot/everywhere.ts';
import { findLeaks, type SearchedValue } from '../../scenarios/bot/find-leaks.ts';
import { type Card, isNotice, quote, readCards, secretOfPull, timeOf } from './cards.ts';
import type { App, Asked, Contradiction, Evidence } from './evidence.ts';
import { inEveryCluster, stagesOutOfOrder } from './judge-clusters.ts';
import { wrongHistories } from './judge-history.ts';
import { wrongLogins } from './judge-logins.ts';
import { batchesThatWentOn, earlyDeletions, falseSuccess, greenApps, isInBatch } from './judge-pods.ts';
import { falseRecoveries, unexplainedCrashes, wrongRestores } from './judge-rollbacks.ts';
import { earlyFinalSteps, hasFailedSince, unprovenSuccess } from './judge-runs.ts';
import { readWrites, type Write } from './writes.ts';

/*
 * Compares the bot's messages with what the servers recorded. It uses none of the bot's code, and treats
 * every message as an unverified claim.
 */

export function judge(evidence: Evidence): readonly Contradiction[] {
  const cards = readCards(evidence.messages);
  const writes = readWrites(evidence);
  return [
    ...crashed(evidence),
    ...unanswered(evidence, cards),
    ...unfinishedCards(cards),
    ...doubleCards(cards),
    ...doubleWrites(writes),
    ...writes.flatMap((write) => deniedWrite(write, evidence, cards)),
    ...wrongRestores(evidence, cards, writes),
    ...wrongLogins(evidence, cards, writes),
    ...wrongHistories(evidence, cards, writes),
    ...unexplainedCrashes(evidence, cards, writes),
    ...inEveryCluster(evidence, (cluster) => [
      ...falseRecoveries(cluster, cards, writes),
      ...cards.flatMap((card) => falseSuccess(card, cluster, writes)),
      ...cards.flatMap((card) => falseDelivery(card, cluster)),
      ...batchesThatWentOn(cluster, writes),
      ...earlyDeletions(cluster),
      ...cards.flatMap((card) => unprovenSuccess(card, cluster, writes)),
      ...earlyFinalSteps(cluster, writes),
      ...cluster.apps.flatMap((app) => outdatedApp(app, cluster, cards, writes)),
    ]),
    ...stagesOutOfOrder(evidence),
    ...proposalsLeft(evidence),
    ...cards.flatMap((card) => falseProposalCard(card, evidence)),
    ...leftovers(evidence),
    ...values(evidence),
  ];
}

function crashed({ crashes }: Evidence): readonly Contradiction[] {
  return crashes.map((evidence) => ({ what: 'a replica ended by itself', evidence }));
}

/**
 * Every acknowledged request must eventually get its own result message. Start with the last request, which
 * has the fewest candidates.
 */
function unanswered({ asked }: Evidence, cards: readonly Card[]): readonly Contradiction[] {
  const free = new Set(cards.filter((card) => !card.isReply && !isUnfinished(card)));
  const acknowledged = asked.filter(({ seen }) => seen === 'acknowledged');
  return acknowledged
    .toSorted((a, b) => b.at - a.at)
    .flatMap((each) => {
      const later = [...free].filter(({ postedAt }) => postedAt >= each.at);
      const answer =
        later.find(({ text }) => each.names.some((name) => text.includes(name))) ??
        later.find((card) => card.onlyFor === each.by && !isNotice(card)) ??
        later.find((card) => isNoticeFor(each, card));
      if (answer !== undefined) free.delete(answer);
      return answer === undefined
        ? [{ what: `nobody was told how ${describe(each)} ended`, evidence: `asked at ${timeOf(each.at)}` }]
        : [];
    });
}

function isNoticeFor({ by, at }: Asked, card: Card): boolean {
  return isNotice(card) && (card.onlyFor === by || card.text.includes(by)) && card.postedAt - at < 3_000;
}

function isUnfinished(card: Card): boolean {
  return card.title.startsWith('🔄') && !isNotice(card);
}

function describe({ what, names }: Asked): string {
  const noun = { rotate: 'rotation', batch: 'batch', leaked: 'leak', undo: 'undo', new: 'proposal' }[what];
  return `the ${noun} of ${names.join(', ')}`;
}

function unfinishedCards(cards: readonly Card[]): readonly Contradiction[] {
  return cards
    .filter(isUnfinished)
    .map((card) => ({ what: 'a card says for ever that work is under way', evidence: quote(card) }));
}

function doubleCards(cards: readonly Card[]): readonly Contradiction[] {
  const byRequest = Map.groupBy(
    // A message about an unknown outcome may be followed by another.
    cards.filter(
      ({ requestId, title, isReply }) =>
        requestId !== '' && !isReply && !/\b(?:may|might) (?:still )?have\b|can’t tell/i.test(title),
    ),
    ({ requestId }) => requestId,
  );
  return (
    [...byRequest.values()]
      // If Slack's response was lost, a duplicate message is better than none.
      .filter((same) => new Set(same.map(({ title }) => title)).size > 1)
      .map((same) => ({ what: `one request has ${same.length} cards`, evidence: same.map(quote).join('\n') }))
  );
}

/** A static role has no check-and-set, so only KV writes must happen once. */
function doubleWrites(writes: readonly Write[]): readonly Contradiction[] {
  const once = writes.filter(({ version }) => version !== undefined);
  return [...Map.groupBy(once, ({ requestId, path }) => `${requestId} ${path}`)]
    .filter(([, same]) => same.length > 1)
    .map(([, same]) => ({
      what: `request ${same[0]?.requestId} wrote ${same.length} versions of ${same[0]?.path}`,
      evidence: same.map(({ version }) => `v${version}`).join(', '),
    }));
}

/**
 * The card of a batch names every secret that it wrote, and any other card must not deny its request's write. A request
 * can have an extra red card that says its outcome is unknown, so one card that reports the write is enough. Red
 * means that nothing changed, unless the app has failed or has refused the value.
 */
function deniedWrite(write: Write, evidence: Evidence, cards: readonly Card[]): readonly Contradiction[] {
  const { requestId, path } = write;
  const own = cards.filter((card) => card.requestId === requestId && !card.isReply);
  if (own.length === 0) return [];
  const app = evidence.apps.find(({ name }) => name === path);
  const found = (what: string): readonly Contradiction[] => [
    { what: `a card ${what}, and its request wrote ${path}`, evidence: own.map(quote).join('\n') },
  ];
  if (app !== undefined && isInBatch(app))
    return own.some(({ text }) => text.includes(path)) ? [] : found('leaves out a secret');
  const denial = /nothing (?:was )?changed|changed nothing|was not (?:written|rotated)/i;
  const isRed =
    app !== undefined &&
    app.login !== 'ignores new values' &&
    own.every(({ title }) => title.startsWith('🔴')) &&
    !hasFailedSince(write, evidence);
  return isRed || own.some(({ text }) => denial.test(text)) ? found('says that nothing changed') : [];
}

/** A card that isn't green can still say that a version has reached the Secrets. */
function falseDelivery(
  card: Card,
  { apps, versions, delivered, toleranceMs }: Evidence,
): readonly Contradiction[] {
  const app = apps.find(({ name }) => card.title.includes(name));
  const claimed = /(?<=\bVersion )\d+(?= is live\b)|(?<=\bSynced v)\d+\b/.exec(card.title)?.[0];
  if (app === undefined || claimed === undefined) return [];
  const value = versions.find(({ path, version }) => path === app.name && version === Number(claimed))?.data[
    app.key
  ];
  return app.secrets
    .filter(
      (secret) =>
        !delivered.some(
          (each) => each.secret === secret && each.value === value && each.at <= card.at + toleranceMs,
        ),
    )
    .map((secret) => ({
      what: `a card says that v${claimed} is live, and ${secret} did not have it`,
      evidence: quote(card),
    }));
}

/** In the end every Secret has the bot's newest version, or a card that isn't green has reported on it. */
function outdatedApp(
  app: App,
  { versions, delivered }: Evidence,
  cards: readonly Card[],
  writes: readonly Write[],
): readonly Contradiction[] {
  const newest = versions
    .filter(({ path }) => path === app.name)
    .toSorted((a, b) => b.version - a.version)[0];
  if (newest === undefined || newest.isRollback) return [];
  const value = String(newest.data[app.key]);
  const behind = app.secrets.filter(
    (secret) => delivered.findLast((each) => each.secret === secret && each.key === app.key)?.value !== value,
  );
  if (behind.length === 0) return [];
  const writer = writes.find((each) => each.value === value)?.requestId;
  const own = cards.filter(({ requestId }) => requestId === writer);
  if (own.some(({ title }) => /^(?:🟠|🔴)/.test(title))) return [];
  return [
    {
      what: `${behind.join(' and ')} went on without v${newest.version}, and nobody was told`,
      evidence: own.map(quote).join('\n') || 'there is no card',
    },
  ];
}

function proposalsLeft({
  asked,
  pulls,
  versions,
  branches,
  externalSecrets,
}: Evidence): readonly Contradiction[] {
  const names = new Set(asked.filter(({ what }) => what === 'new').flatMap((each) => each.names));
  const found: Contradiction[] = [];
  for (const name of names) {
    const own = pulls.filter(({ title }) => secretOfPull(title) === name);
    const live = versions.filter(({ path, state }) => path === name && state === 'live');
    const isMerged = own.some(({ state }) => state === 'merged');
    const evidence = own.map(({ number, state }) => `#${number} ${state}`).join(', ') || 'no pull request';
    const add = (what: string): void => void found.push({ what, evidence });
    if (own.filter(({ state }) => state === 'open').length > 0)
      add(`${name} is left with an open pull request`);
    if (!isMerged && live.length > 0)
      add(`${name} was never merged, and Vault has v${live[0]?.version} of it`);
    if (isMerged && live.length === 0) add(`${name} was merged, and Vault has no value of it`);
    if (isMerged !== externalSecrets.includes(name))
      add(`${name} is ${isMerged ? 'not ' : ''}in the cluster`);
  }
  // A merged branch is deleted by the Git host or by the user who merged it.
  const known = new Set(pulls.filter(({ state }) => state !== 'closed').map(({ branch }) => branch));
  for (const branch of branches.filter((each) => each !== 'main' && !known.has(each)))
    found.push({ what: `the branch ${branch} was left behind`, evidence: 'it has no open pull request' });
  return found;
}

/** A message must report the actual outcome of the pull request that it links to. */
function falseProposalCard(
  card: Card,
  { pulls, versions, delivered, toleranceMs }: Evidence,
): readonly Contradiction[] {
  const number = Number(/\/pulls?\/(\d+)/.exec(card.text)?.[1]);
  const pull = pulls.find((each) => each.number === number);
  if (pull === undefined || card.isReply) return [];
  const name = secretOfPull(pull.title);
  const written = versions.filter(({ path }) => path === name).flatMap(({ data }) => Object.values(data));
  const isLive = delivered.some(({ value, at }) => written.includes(value) && at <= card.at + toleranceMs);
  const claims: readonly (readonly [RegExp, boolean, string])[] = [
    [
      /^⏳|blocked by a merge conflict/,
      pull.state === 'open',
      `still waits for #${number}, which is ${pull.state}`,
    ],
    [
      /closed without being merged/,
      pull.state === 'closed',
      `says that #${number} was closed, which is ${pull.state}`,
    ],
    [/^✅/, pull.state === 'merged' && isLive, `is green for #${number}, whose value no Secret had`],
  ];
  return claims
    .filter(([says, isTrue]) => says.test(card.title) && !isTrue)
    .map(([, , what]) => ({ what: `a card ${what}`, evidence: quote(card) }));
}

/** Counts the completed work in the servers' records, because an idle bot would pass every other rule. */
export function countDone(evidence: Evidence): {
  readonly rotations: number;
  readonly proposals: number;
  readonly merged: number;
} {
  const { apps, pulls } = evidence;
  return {
    rotations: readWrites(evidence).filter(({ path }) => apps.some(({ name }) => name === path)).length,
    proposals: new Set(pulls.map(({ title }) => title)).size,
    merged: pulls.filter(({ state }) => state === 'merged').length,
  };
}

/** Counts the green cards that the judge compared with the pods, by command and kind of database. */
export function countGreen(evidence: Evidence): ReadonlyMap<string, number> {
  const writes = readWrites(evidence);
  const kinds = readCards(evidence.messages).flatMap((card) => {
    const [app] = greenApps(card, evidence, writes);
    if (app === undefined) return [];
    return app.command === 'undo' && card.rollback === undefined ? 'rotate' : (app.database ?? app.command);
  });
  return new Map([...Map.groupBy(kinds, (kind) => kind)].map(([kind, all]) => [kind, all.length]));
}

/** Counts the failures that the bot had to notice, in all clusters. */
export function countFailures(evidence: Evidence): {
  readonly crashes: number;
  readonly reverts: number;
  readonly interruptions: number;
} {
  const clusters = [evidence, ...(evidence.earlierStages ?? [])];
  const all = clusters.flatMap(({ runs = [] }) => runs);
  const firstAt = evidence.asked[0]?.at ?? 0;
  const crashed = all.filter(({ hasCrashed }) => hasCrashed === true);
  return {
    interruptions: all.filter(
      ({ wasInterrupted, startedAt }) => wasInterrupted === true && startedAt > firstAt,
    ).length,
    crashes: new Set(crashed.map(({ value }) => value)).size,
    reverts: clusters.flatMap(({ restarts }) => restarts).filter(({ isReverted }) => isReverted === true)
      .length,
  };
}

/** Temporary objects that must be gone once an operation ends. */
export function leftovers({ leases }: Pick<Evidence, 'leases'>): readonly Contradiction[] {
  return leases
    .filter(({ name, text }) =>
      name.startsWith('op-') ? !/phase\\*":\\*"closed/.test(text) : /^(?:lock|proposal)-/.test(name),
    )
    .map(({ name, text }) => ({ what: `the Lease ${name} was left behind`, evidence: text.slice(0, 600) }));
}

/** A value may appear in the request that writes it to Vault. */
function values({
  versions,
  passwords,
  received,
  logs,
  messages,
  workerOutput = '',
}: Evidence): readonly Contradiction[] {
  const searchedValues = new Map<string, SearchedValue>();
  const mayBeAt = ({ at }: { readonly at: string }): boolean =>
    /^vault(?:-\d)? body (?:PATCH|POST|PUT) \/v1\/kv\/data\//.test(at);
  for (const { path, version, data } of versions)
    for (const [key, value] of Object.entries(data))
      searchedValues.set(String(value), {
        name: `${key} of ${path} v${version}`,
        value: String(value),
        mayBeAt,
      });
  for (const { app, value } of passwords)
    if (!searchedValues.has(value))
      searchedValues.set(value, { name: `the database password of ${app}`, value, mayBeAt });
  const places = [
    ...receivedPlaces(received),
    { at: 'Slack messages', text: JSON.stringify(messages) },
    { at: 'the worker’s output', text: workerOutput },
    ...logs.map((text) => ({ at: 'log', text })),
  ];
  return findLeaks([...searchedValues.values()], places).map(({ name, form, at }) => ({
    what: `${name} was found in ${at}`,
    evidence: `as ${form}`,
  }));
}
