import { z } from 'zod';
import type { Received } from '../../playground/http-stand-in.ts';

/*
 * Classifies a proposal's side effects on other servers, so that a test can kill the bot at each one and
 * check that none is missed.
 */

/** One side effect. For a journal, this is the first save that contains the change. */
export interface Effect {
  readonly name: string;
  readonly is: (received: Received) => boolean;
  /** Others can see this effect, so it is also tested with a lost response. */
  readonly lossy?: true;
  /** This effect may not occur, because Flux may have just fetched for another request. */
  readonly optional?: true;
}

const Entry = z.object({
  kind: z.string(),
  phase: z.enum(['working', 'ended', 'closed']),
  messageRef: z.looseObject({}).optional(),
  state: z.looseObject({
    progress: z.looseObject({}).default({}),
    write: z.looseObject({ state: z.string() }).optional(),
    commit: z.string().optional(),
    readers: z.array(z.looseObject({ state: z.string() })).optional(),
  }),
});
type Entry = z.infer<typeof Entry>;
const Lease = z.object({
  metadata: z.object({ name: z.string(), annotations: z.record(z.string(), z.string()).default({}) }),
});
const Progress = z.object({ state: z.string() });

/** The journal that a request saves. */
function entryOf(received: Received): Entry | undefined {
  if (!isLease(received, 'PUT') && !isLease(received, 'POST')) return undefined;
  const text = Lease.parse(JSON.parse(received.body)).metadata.annotations['chatelaine.dev/record'];
  return text === undefined ? undefined : Entry.safeParse(JSON.parse(text)).data;
}

function isLease({ server, method, url }: Received, asked: string): boolean {
  return server === 'kubernetes' && method === asked && url.includes('/leases');
}

function isNewLease(received: Received, start: string): boolean {
  return isLease(received, 'POST') && nameOf(received).startsWith(start);
}

/** The name of the Lease that a request is about. */
function nameOf({ url, body }: Received): string {
  const inUrl = /\/leases\/([^/?]+)/.exec(url)?.[1];
  return inUrl ?? Lease.parse(JSON.parse(body)).metadata.name;
}

function isAsked({ server, method, url }: Received, wanted: readonly [string, string, RegExp]): boolean {
  const [of, by, at] = wanted;
  return server === of && method === by && at.test(url) && !url.includes('dryRun');
}

const asked = (...wanted: readonly [string, string, RegExp]): Pick<Effect, 'is' | 'lossy'> => ({
  is: (each) => isAsked(each, wanted),
  lossy: true,
});
/** Match by the journal's kind, because operation names are random. */
const begun = (kind: string): Pick<Effect, 'is'> => ({
  is: (each) => isNewLease(each, 'op-') && entryOf(each)?.kind === kind,
});
const saved = (kind: string, has: (entry: Entry) => boolean): Pick<Effect, 'is'> => ({
  is(each) {
    const entry = entryOf(each);
    return entry !== undefined && entry.kind === kind && has(entry);
  },
});
const told = (kind: string, part: string, state?: string): Pick<Effect, 'is'> =>
  saved(kind, ({ state: { progress } }) => {
    if (state === undefined) return progress[part] !== undefined;
    const step = Progress.safeParse(progress[part]);
    return step.success && step.data.state === state;
  });
const shown = (words: RegExp): Pick<Effect, 'is'> => ({
  is: ({ server, url, body }) =>
    server === 'slack' &&
    url.endsWith('/chat.update') &&
    words.test(decodeURIComponent(body.replaceAll('+', ' '))),
});
const ended = (kind: string): readonly Effect[] => [
  { name: 'the end is journalled', ...saved(kind, ({ phase }) => phase === 'ended') },
];
/** A reply in the message's thread. */
const replied: Effect = {
  name: 'whoever asked is told',
  is: ({ url, body }) => url.endsWith('/chat.postMessage') && body.includes('thread_ts'),
};
const closed = (kind: string): readonly Effect[] => [
  { name: 'the journal is closed', ...saved(kind, ({ phase }) => phase === 'closed') },
];

/** The bot acknowledges a request to Slack only after saving it. */
export const receiving: readonly Effect[] = [
  { name: 'the request is kept', ...begun('request') },
  ...ended('request'),
  ...closed('request'),
];

/** The effects until the proposal waits on the Git host. */
export const proposing: readonly Effect[] = [
  { name: 'the journal is begun', ...saved('propose', () => true) },
  { name: 'the lock is taken', is: (each) => isNewLease(each, 'lock-') },
  { name: 'the card is posted', is: ({ url }) => url.endsWith('/chat.postMessage') },
  { name: 'the card is journalled', ...saved('propose', ({ messageRef: message }) => message !== undefined) },
  { name: 'the branch is made', ...asked('gitea', 'POST', /\/branches$/) },
  { name: 'the files are committed', ...asked('gitea', 'POST', /\/contents$/) },
  { name: 'the commit is journalled', ...saved('propose', ({ state }) => state.commit !== undefined) },
  { name: 'the pull request is opened', ...asked('gitea', 'POST', /\/pulls$/) },
  { name: 'a review is requested', ...asked('gitea', 'POST', /\/requested_reviewers$/) },
  { name: 'the pull request is labelled', ...asked('gitea', 'POST', /\/issues\/\d+\/labels$/) },
  { name: 'its number is journalled', ...told('propose', 'proposal') },
  { name: 'it waits in a Lease', is: (each) => isNewLease(each, 'proposal-') },
  ...ended('propose'),
  { name: 'the lock is released', is: (each) => isLease(each, 'DELETE') && nameOf(each).startsWith('lock-') },
  { name: 'the card says that it waits', ...shown(/waiting for approval/) },
  ...closed('propose'),
];

const forgotten: Effect = {
  name: 'the proposal is forgotten',
  is: (each) => isLease(each, 'DELETE') && nameOf(each).startsWith('proposal-'),
};

const approvedStatus = /"state":"success"/;

/** The effects while the proposal waits, and when a second user approves it. */
export const approving: readonly Effect[] = [
  {
    name: 'the status says that it waits',
    is: (each) => isAsked(each, ['gitea', 'POST', /\/statuses\//]) && !approvedStatus.test(each.body),
    lossy: true,
    optional: true,
  },
  {
    name: 'that it waits is kept',
    is: (each) =>
      isLease(each, 'PUT') && nameOf(each).startsWith('proposal-') && !each.body.includes('approved by'),
    optional: true,
  },
  {
    name: 'the status turns green',
    is: (each) => isAsked(each, ['gitea', 'POST', /\/statuses\//]) && approvedStatus.test(each.body),
    lossy: true,
  },
  { name: 'the card says that it is approved', ...shown(/approved by/) },
  replied,
  {
    name: 'the approval is kept',
    is: (each) =>
      isLease(each, 'PUT') && nameOf(each).startsWith('proposal-') && each.body.includes('approved by'),
  },
];

/** The effects after a new secret is merged, in order. */
export const landing: readonly Effect[] = [
  { name: 'what follows is begun', ...begun('apply') },
  { name: 'that it is to be applied is journalled', ...told('apply', 'applied', 'working') },
  {
    name: 'the deployer is asked to fetch',
    ...asked('kubernetes', 'PATCH', /\/(?:gitrepositories|applications)\//),
    optional: true,
  },
  {
    name: 'Flux is asked to apply',
    ...asked('kubernetes', 'PATCH', /\/kustomizations\//),
    optional: true,
  },
  { name: 'that it is applied is journalled', ...told('apply', 'applied', 'done') },
  { name: 'that it is looked for is journalled', ...told('apply', 'live', 'working') },
  {
    name: 'the reader is journalled',
    ...saved('apply', ({ state }) => state.readers?.[0]?.state === 'waiting'),
  },
  { name: 'External Secrets is asked', ...asked('kubernetes', 'PATCH', /\/externalsecrets\//) },
  {
    name: 'the reader’s proof is journalled',
    ...saved('apply', ({ state }) => state.readers?.[0]?.state === 'live'),
  },
  { name: 'that it was seen is journalled', ...told('apply', 'live', 'done') },
  {
    name: 'what is proven is recorded',
    is: (each) => isAsked(each, ['vault', 'PATCH', /\/metadata\//]) && each.body.includes('proven'),
    lossy: true,
  },
  ...ended('apply'),
  { name: 'the last card is shown', ...shown(/ has been (?:created|added|removed)/) },
  replied,
  ...closed('apply'),
  forgotten,
];

/** The effects of writing values after the merge. */
export const adding: readonly Effect[] = [
  { name: 'the lock is taken', is: (each) => isNewLease(each, 'lock-') },
  { name: 'the write is intended', ...saved('apply', ({ state }) => state.write?.state === 'intended') },
  {
    name: 'the value is written',
    is: (each) =>
      isAsked(each, ['vault', 'PATCH', /^\/v1\/kv\/data\//]) ||
      isAsked(each, ['vault', 'POST', /^\/v1\/kv\/data\//]),
    lossy: true,
  },
  { name: 'the version is journalled', ...saved('apply', ({ state }) => state.write?.state === 'written') },
  { name: 'its author is recorded', ...asked('vault', 'PATCH', /^\/v1\/kv\/metadata\//) },
];

/** The effects of a removal, once the cluster has deleted the object. */
export const retiring: readonly Effect[] = [
  { name: 'the versions are deleted', ...asked('vault', 'POST', /^\/v1\/kv\/delete\//) },
  {
    name: 'its end is kept in mind',
    // Saved a second time, to sign its uid.
    is: (each) => (isLease(each, 'POST') || isLease(each, 'PUT')) && nameOf(each).startsWith('deleted-path-'),
  },
  { name: 'that it is deleted is journalled', ...told('apply', 'deleted') },
];

/** The effects after a pull request is closed. */
export const closing: readonly Effect[] = [
  { name: 'the branch is deleted', ...asked('gitea', 'DELETE', /\/branches\//) },
  { name: 'the last card is shown', ...shown(/was not added/) },
  replied,
  forgotten,
];

/**
 * The requests that changed something, in order. Excludes recurring ones: Lease renewals, elections, logins
 * and progress updates.
 */
export function effectsIn(passed: readonly Received[]): readonly Received[] {
  const journals = new Map<string, string>();
  return passed.filter((each) => {
    if (['GET', 'HEAD'].includes(each.method) || each.url.includes('dryRun')) return false;
    if (each.server === 'slack') return each.url.endsWith('/chat.postMessage');
    if (each.server !== 'kubernetes') return !each.url.includes('/auth/');
    if (!each.url.includes('/leases')) return each.method === 'PATCH';
    if (!/^(?:op|lock|proposal|deleted-path)-/.test(nameOf(each))) return false;
    const entry = entryOf(each);
    if (entry === undefined) return true;
    const text = inOrder(entry);
    const isNew = journals.get(nameOf(each)) !== text;
    journals.set(nameOf(each), text);
    return isNew;
  });
}

/** Returns the same text regardless of key order. */
function inOrder(value: unknown): string {
  const sort = (_: string, each: unknown): unknown =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : each;
  return JSON.stringify(value, sort);
}

/**
 * Describes the requests that match none of these effects. Every journal save with new content must be the
 * first save of an effect.
 */
export function unnamed(passed: readonly Received[], effects: readonly Effect[]): readonly string[] {
  const saved = new Set<Effect>();
  return effectsIn(passed).flatMap((each) => {
    const found = effects.filter(({ is }) => is(each));
    if (entryOf(each) === undefined) return found.length > 0 ? [] : [`${each.method} ${each.url}`];
    const first = found.filter((effect) => !saved.has(effect));
    for (const effect of first) saved.add(effect);
    return first.length > 0 ? [] : [`saved ${JSON.stringify(entryOf(each))}`];
  });
}
