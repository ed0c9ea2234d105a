import type { StoredMessage } from '../../playground/slack/shapes.ts';
import { detailsIn } from '../../playground/text-client.ts';
import { receivedPlaces } from '../bot/everywhere.ts';
import { hunt, type Quarry } from '../bot/hunt.ts';
import type { App, Asked, Evidence, Version } from './evidence.ts';

/*
 * Compares what the bot said with what the servers recorded. Nothing here comes from the bot: neither its code nor its
 * word is taken for anything but a claim.
 */

/** Something that can't be true, or should not be there, with what shows it. */
export interface Contradiction {
  readonly what: string;
  readonly evidence: string;
}

export function judge(evidence: Evidence): readonly Contradiction[] {
  const cards = readCards(evidence.messages);
  const writes = readWrites(evidence);
  return [
    ...crashed(evidence),
    ...unanswered(evidence, cards),
    ...unfinishedCards(cards),
    ...doubleCards(cards),
    ...doubleWrites(writes),
    ...cards.flatMap((card) => falseClaims(card, evidence, writes)),
    ...evidence.apps.flatMap((app) => outdatedApp(app, evidence, cards)),
    ...proposalsLeft(evidence),
    ...cards.flatMap((card) => falseProposalCard(card, evidence)),
    ...leftovers(evidence),
    ...values(evidence),
  ];
}

/** A message of the bot as it is in the end. */
interface Card {
  readonly postedAt: number;
  readonly at: number;
  /** Whoever alone sees it. */
  readonly onlyFor: string | undefined;
  /** In a thread: it tells of a moment, and isn't kept up to date. */
  readonly isReply: boolean;
  /** Empty where it names none. */
  readonly requestId: string;
  /** What a notification shows: the state's sign, and the title. */
  readonly title: string;
  /** Everything that it says. */
  readonly text: string;
}

function readCards(messages: Evidence['messages']): readonly Card[] {
  return messages.filter(({ deleted, notice }) => !deleted && notice === undefined).map(readCard);
}

function readCard({ versions, onlyFor, threadTs }: StoredMessage): Card {
  const last = versions.at(-1);
  const text = JSON.stringify([last?.blocks, last?.blocks.flatMap(detailsIn)]);
  return {
    postedAt: versions[0]?.at ?? 0,
    at: last?.at ?? 0,
    onlyFor,
    isReply: threadTs !== undefined,
    requestId: /\bRequest ([0-9a-f]{8})\b/.exec(text)?.[1] ?? '',
    title: last?.text ?? '',
    text: `${last?.text} ${text}`,
  };
}

/** A version, and the request that brought its value to Vault. */
interface Write extends Version {
  readonly requestId: string;
}

/** Each value is drawn once, so it tells whose request wrote it, whatever was answered. */
function readWrites({ received, versions }: Evidence): readonly Write[] {
  const requestOf = new Map<string, string>();
  for (const { method, url, headers, body } of received) {
    if (!/^(?:PATCH|POST|PUT)$/.test(method) || !url.startsWith('/v1/kv/data/')) continue;
    const { data } = JSON.parse(body) as { readonly data?: Readonly<Record<string, unknown>> };
    for (const value of Object.values(data ?? {}))
      requestOf.set(String(value), headers['x-chatelaine-request'] ?? 'nobody');
  }
  return versions.flatMap((version) => {
    const before = versions.find(
      (each) => each.path === version.path && each.version === version.version - 1,
    );
    const fresh = Object.entries(version.data).filter(([name, value]) => before?.data[name] !== value);
    const requestId = fresh.map(([, value]) => requestOf.get(String(value))).find((id) => id !== undefined);
    return requestId === undefined ? [] : [{ ...version, requestId }];
  });
}

function crashed({ crashes }: Evidence): readonly Contradiction[] {
  return crashes.map((evidence) => ({ what: 'a replica ended by itself', evidence }));
}

/**
 * Who was told by Slack that the bot has it must be told by the bot how it ended, however late: each request by a card of its
 * own. The last request has the fewest to choose from.
 */
function unanswered({ asked }: Evidence, cards: readonly Card[]): readonly Contradiction[] {
  const free = new Set(cards.filter(({ title }) => !title.startsWith('🔄')));
  const acknowledged = asked.filter(({ seen }) => seen === 'acknowledged');
  return acknowledged
    .toSorted((a, b) => b.at - a.at)
    .flatMap((each) => {
      const later = [...free].filter(({ postedAt }) => postedAt >= each.at);
      const answer =
        later.find(({ text }) => text.includes(each.name)) ??
        later.find(({ onlyFor }) => onlyFor === each.by);
      if (answer !== undefined) free.delete(answer);
      return answer === undefined
        ? [{ what: `nobody was told how ${describe(each)} ended`, evidence: `asked at ${timeOf(each.at)}` }]
        : [];
    });
}

function describe({ what, name }: Asked): string {
  return what === 'rotate' ? `the rotation of ${name}` : `the proposal of ${name}`;
}

function unfinishedCards(cards: readonly Card[]): readonly Contradiction[] {
  return cards
    .filter(({ title }) => title.startsWith('🔄'))
    .map((card) => ({ what: 'a card says for ever that work is under way', evidence: quote(card) }));
}

function doubleCards(cards: readonly Card[]): readonly Contradiction[] {
  const byRequest = Map.groupBy(
    // One that says what isn't known yet may be followed by another.
    cards.filter(({ requestId, title }) => requestId !== '' && !/may have been/.test(title)),
    ({ requestId }) => requestId,
  );
  return (
    [...byRequest.values()]
      // The same twice is better than not at all, where Slack lost an answer.
      .filter((same) => new Set(same.map(({ title }) => title)).size > 1)
      .map((same) => ({ what: `one request has ${same.length} cards`, evidence: same.map(quote).join('\n') }))
  );
}

function doubleWrites(writes: readonly Write[]): readonly Contradiction[] {
  return [...Map.groupBy(writes, ({ requestId, path }) => `${requestId} ${path}`)]
    .filter(([, same]) => same.length > 1)
    .map(([, same]) => ({
      what: `request ${same[0]?.requestId} wrote ${same.length} versions of ${same[0]?.path}`,
      evidence: same.map(({ version }) => `v${version}`).join(', '),
    }));
}

function falseClaims(card: Card, evidence: Evidence, writes: readonly Write[]): readonly Contradiction[] {
  const { title, text, requestId } = card;
  const { toleranceMs: tolerance } = evidence;
  const own = writes.filter((write) => write.requestId === requestId);
  const isFalse = (what: string): Contradiction => ({ what, evidence: quote(card) });
  if (/nothing (?:was )?changed|changed nothing|was not (?:written|rotated)/i.test(text) && own.length > 0)
    return [
      isFalse(
        `a card says that nothing changed, and its request wrote v${own[0]?.version} of ${own[0]?.path}`,
      ),
    ];
  const subject = / in ([\w-]+\/[\w-]+)/.exec(title)?.[1];
  const app = evidence.apps.find(({ name }) => name === subject);
  const claimed = /\b(?:Live as|Synced) v(\d+)\b/.exec(title)?.[1];
  if (app === undefined || claimed === undefined) return [];
  const version = evidence.versions.find(
    (each) => each.path === app.name && each.version === Number(claimed),
  );
  if (version === undefined) return [isFalse(`a card says that v${claimed} is live, which Vault never had`)];
  if (
    title.startsWith('✅') &&
    !own.includes(version as Write) &&
    !own.some((each) => each.version === version.version)
  )
    return [isFalse(`a card is green for v${claimed}, which another request wrote`)];
  const value = String(version.data[app.property]);
  return app.secrets.flatMap((secret) => {
    const taken = evidence.delivered.find((each) => each.secret === secret && each.value === value);
    if (taken === undefined || taken.at > card.at + tolerance)
      return [isFalse(`a card says that v${claimed} is live, and ${secret} did not have it`)];
    const isRestarted = evidence.restarts.some(
      ({ at, workload }) => workload === app.name && at >= taken.at - tolerance && at <= card.at + tolerance,
    );
    return title.startsWith('✅') && app.isRestarted && !isRestarted && secret === app.secrets[0]
      ? [isFalse(`a card is green for v${claimed}, and ${app.name} was not restarted with it`)]
      : [];
  });
}

/** In the end everything runs with the newest version, or the last card says that it doesn't. */
function outdatedApp(
  app: App,
  { versions, delivered }: Evidence,
  cards: readonly Card[],
): readonly Contradiction[] {
  const newest = versions
    .filter(({ path }) => path === app.name)
    .toSorted((a, b) => b.version - a.version)[0];
  const value = String(newest?.data[app.property]);
  const behind = app.secrets.filter(
    (secret) =>
      delivered.findLast((each) => each.secret === secret && each.key === app.property)?.value !== value,
  );
  if (behind.length === 0) return [];
  const last = cards.filter(({ title }) => title.includes(app.name)).toSorted((a, b) => b.at - a.at)[0];
  return last?.title.startsWith('🟠') === true
    ? []
    : [
        {
          what: `${behind.join(' and ')} went on without v${newest?.version}, and nobody was told`,
          evidence: last === undefined ? 'there is no card' : quote(last),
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
  const names = new Set(asked.filter(({ what }) => what === 'new').map(({ name }) => name));
  const found: Contradiction[] = [];
  for (const name of names) {
    const own = pulls.filter(({ title }) => title.endsWith(` ${name}`));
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
  // What was merged is deleted by the Git host, or by whoever merged it.
  const known = new Set(pulls.filter(({ state }) => state !== 'closed').map(({ branch }) => branch));
  for (const branch of branches.filter((each) => each !== 'main' && !known.has(each)))
    found.push({ what: `the branch ${branch} was left behind`, evidence: 'it has no open pull request' });
  return found;
}

/** A card says of the pull request that it links to what became of it. */
function falseProposalCard(
  card: Card,
  { pulls, versions, delivered, toleranceMs }: Evidence,
): readonly Contradiction[] {
  const number = Number(/\/pulls?\/(\d+)/.exec(card.text)?.[1]);
  const pull = pulls.find((each) => each.number === number);
  if (pull === undefined || card.isReply) return [];
  const name = pull.title.split(' ').at(-1);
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

/** How much was carried out, by the servers' records: a bot that does nothing contradicts nothing. */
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

/** What work needs while it is under way, and nobody afterwards. */
export function leftovers({ leases }: Pick<Evidence, 'leases'>): readonly Contradiction[] {
  return leases
    .filter(({ name, text }) =>
      name.startsWith('op-') ? !/phase\\*":\\*"closed/.test(text) : /^(?:lock|proposal)-/.test(name),
    )
    .map(({ name, text }) => ({ what: `the Lease ${name} was left behind`, evidence: text.slice(0, 600) }));
}

/** A value may be in the write that brings it to Vault. */
function values({ versions, received, logs, messages }: Evidence): readonly Contradiction[] {
  const quarries = new Map<string, Quarry>();
  const mayBeAt = ({ at }: { readonly at: string }): boolean =>
    /^vault(?:-\d)? body (?:PATCH|POST|PUT) \/v1\/kv\/data\//.test(at);
  for (const { path, version, data } of versions)
    for (const [property, value] of Object.entries(data))
      quarries.set(String(value), {
        name: `${property} of ${path} v${version}`,
        value: String(value),
        mayBeAt,
      });
  const places = [
    ...receivedPlaces(received),
    { at: 'Slack messages', text: JSON.stringify(messages) },
    ...logs.map((text) => ({ at: 'log', text })),
  ];
  return hunt([...quarries.values()], places).map(({ name, form, at }) => ({
    what: `${name} was found in ${at}`,
    evidence: `as ${form}`,
  }));
}

function quote({ title, requestId, at }: Card): string {
  return `“${title}” (request ${requestId || 'unnamed'}, ${timeOf(at)})`;
}

function timeOf(at: number): string {
  return new Date(at).toISOString().slice(11, 23);
}
