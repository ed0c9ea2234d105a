/**
 * Implements `GitHostWebsite` for a real Gitea, through its API (https://docs.gitea.com/api). Reads use the admin
 * account. Each user acts with their own account.
 */

import { z } from 'zod';
import { readDiff } from '../git-host/read-diff.ts';
import type { GitHostWebsite, PullAction, PullShown, ReviewShown, StatusShown } from '../git-host/website.ts';
import type { GitAccount } from './servers.ts';

/** How often Gitea is polled while the page is open, in milliseconds. */
const pollIntervalMs = 700;
/** The maximum number of pull requests shown. */
const maxPulls = 30;
/** How long Gitea may take to find out whether a pull request can be merged, in milliseconds. */
const mergeTimeoutMs = 10_000;

const User = z.object({ login: z.string() });
const Pull = z.object({
  number: z.int(),
  title: z.string(),
  body: z.string().nullable(),
  html_url: z.string(),
  state: z.enum(['open', 'closed']),
  merged: z.boolean(),
  merged_by: User.nullish(),
  updated_at: z.string(),
  user: User,
  labels: z.array(z.object({ name: z.string() })).nullable(),
  base: z.object({ ref: z.string() }),
  head: z.object({ ref: z.string(), sha: z.string() }),
});
type Pull = z.infer<typeof Pull>;
const Combined = z.object({
  statuses: z
    .array(
      z.object({
        context: z.string(),
        status: z.string(),
        description: z.string(),
        creator: User.nullish(),
      }),
    )
    .nullish(),
});
const Reviews = z.array(
  z.object({ user: User.nullish(), state: z.string(), commit_id: z.string(), dismissed: z.boolean() }),
);
const Comments = z.array(z.object({ user: User, body: z.string() }));
const File = z.object({ sha: z.string(), content: z.string() });
const ErrorBody = z.object({ message: z.string() });

interface GiteaHostOptions {
  /** `owner/name`. */
  readonly repository: string;
  /** The checks that the base branch requires. */
  readonly required: readonly string[];
  readonly admin: GitAccount;
  /** The users' accounts, by name. */
  readonly people: ReadonlyMap<string, GitAccount>;
}

export function giteaHost(options: GiteaHostOptions): GitHostWebsite {
  const at = `repos/${options.repository}`;
  const ended = new Map<number, { readonly updated: string; readonly shown: PullShown }>();

  async function describe(pull: Pull): Promise<PullShown> {
    const { number, state, updated_at: updated } = pull;
    const known = ended.get(number);
    if (state === 'closed' && known?.updated === updated) return known.shown;
    const shown = await describePull(options, at, pull);
    if (state === 'closed') ended.set(number, { updated, shown });
    return shown;
  }

  return {
    async pulls() {
      const found = z
        .array(Pull)
        .parse(await options.admin.need('GET', `${at}/pulls?state=all&limit=${maxPulls}`));
      const newestFirst = found.toSorted((a, b) => b.number - a.number);
      return Promise.all(newestFirst.map(describe));
    },
    async act(action) {
      const { act, number, login } = action;
      const person = accountOf(options, login);
      const { merged, head } = Pull.parse(await options.admin.need('GET', `${at}/pulls/${number}`));
      if (act === 'approve' && merged)
        await callAs(person, 'POST', `${at}/issues/${number}/comments`, { body: `/approve ${head.sha}` });
      else await acts[act](person, at, await requireOpenPull(options, at, number));
    },
    async read({ number, path }) {
      const { content } = await readFile(options, at, await requireOpenPull(options, at, number), path);
      return Buffer.from(content, 'base64').toString();
    },
    async edit({ number, path, login, text }) {
      const pull = await requireOpenPull(options, at, number);
      const { sha } = await readFile(options, at, pull, path);
      await callAs(accountOf(options, login), 'PUT', `${at}/contents/${encodeURI(path)}`, {
        branch: pull.head.ref,
        message: `Update ${path}`,
        content: Buffer.from(text).toString('base64'),
        sha,
      });
    },
    onChange(listener) {
      const timer = setInterval(listener, pollIntervalMs).unref();
      return () => clearInterval(timer);
    },
  };
}

function accountOf({ people }: GiteaHostOptions, login: string): GitAccount {
  const person = people.get(login);
  if (person === undefined) throw new Error(`${login} has no account`);
  return person;
}

async function requireOpenPull({ admin }: GiteaHostOptions, at: string, number: number): Promise<Pull> {
  const pull = Pull.parse(await admin.need('GET', `${at}/pulls/${number}`));
  if (pull.state !== 'open')
    throw new Error(`pull request #${number} is ${pull.merged ? 'merged' : 'closed'}`);
  return pull;
}

async function readFile(
  { admin }: GiteaHostOptions,
  at: string,
  { head }: Pull,
  path: string,
): Promise<z.infer<typeof File>> {
  return File.parse(
    await admin.need('GET', `${at}/contents/${encodeURI(path)}?ref=${encodeURIComponent(head.ref)}`),
  );
}

async function describePull(
  { admin, required }: GiteaHostOptions,
  at: string,
  pull: Pull,
): Promise<PullShown> {
  const { number, head } = pull;
  const [status, reviews, comments, diff] = await Promise.all([
    admin.need('GET', `${at}/commits/${head.sha}/status`).then((body) => Combined.parse(body)),
    admin.need('GET', `${at}/pulls/${number}/reviews`).then((body) => Reviews.parse(body)),
    admin.need('GET', `${at}/issues/${number}/comments`).then((body) => Comments.parse(body)),
    admin.need('GET', `${at}/pulls/${number}.diff`).then((body) => z.string().default('').parse(body)),
  ]);
  return {
    number,
    title: pull.title,
    body: pull.body ?? '',
    url: pull.html_url,
    state: pull.merged ? 'merged' : pull.state,
    author: pull.user.login,
    branch: pull.head.ref,
    base: pull.base.ref,
    head: head.sha.slice(0, 8),
    labels: (pull.labels ?? []).map(({ name }) => name),
    ...(pull.merged && pull.merged_by ? { mergedBy: pull.merged_by.login } : {}),
    statuses: statusesOf(status, required),
    reviews: reviews.flatMap((review) => reviewOf(review, head.sha)),
    comments: comments.map(({ user, body }) => ({ by: user.login, body })),
    files: readDiff(diff),
  };
}

/** The existing statuses, and the required ones that don't exist yet. */
function statusesOf(
  { statuses }: z.infer<typeof Combined>,
  required: readonly string[],
): readonly StatusShown[] {
  const newest = new Map((statuses ?? []).map((each) => [each.context, each]));
  return [...new Set([...required, ...newest.keys()])].map((context) => {
    const { status = 'expected', description = '', creator } = newest.get(context) ?? {};
    const by = creator?.login ?? '';
    return { context, state: status, description, by, required: required.includes(context) };
  });
}

const verdicts: Readonly<Record<string, ReviewShown['verdict']>> = {
  APPROVED: 'APPROVED',
  REQUEST_CHANGES: 'CHANGES_REQUESTED',
  COMMENT: 'COMMENTED',
};

/** Converts a review. Returns an empty list for a review that was only requested. */
function reviewOf(
  { user, state, commit_id, dismissed }: z.infer<typeof Reviews>[number],
  head: string,
): readonly ReviewShown[] {
  const verdict = dismissed ? 'DISMISSED' : verdicts[state];
  return verdict === undefined ? [] : [{ by: user?.login ?? '', verdict, old: commit_id !== head }];
}

type Act = (person: GitAccount, at: string, pull: Pull) => Promise<unknown>;

const acts: Readonly<Record<PullAction['act'], Act>> = {
  approve: (person, at, { number, head }) =>
    callAs(person, 'POST', `${at}/pulls/${number}/reviews`, { event: 'APPROVED', commit_id: head.sha }),
  async push(person, at, { head }) {
    const path = `${at}/contents/README.md`;
    const found = await person.call('GET', `${path}?ref=${encodeURIComponent(head.ref)}`);
    const { sha, content } = found.status === 200 ? File.parse(found.body) : { sha: undefined, content: '' };
    const text = `${Buffer.from(content, 'base64').toString()}\n${person.name} was here.\n`;
    return callAs(person, sha === undefined ? 'POST' : 'PUT', path, {
      branch: head.ref,
      message: `Push another commit as ${person.name}`,
      content: Buffer.from(text).toString('base64'),
      sha,
    });
  },
  merge: (person, at, { number }) => merge(person, `${at}/pulls/${number}/merge`),
  close: (person, at, { number }) => callAs(person, 'PATCH', `${at}/pulls/${number}`, { state: 'closed' }),
};

/** Merges a pull request. Retries while Gitea is still checking mergeability, which it reports as an error. */
async function merge(person: GitAccount, path: string): Promise<void> {
  const end = performance.now() + mergeTimeoutMs;
  for (;;) {
    try {
      await callAs(person, 'POST', path, { Do: 'squash' });
      return;
    } catch (error) {
      const isStillChecking = error instanceof Error && /try again later/i.test(error.message);
      if (!isStillChecking || performance.now() > end) throw error;
    }
    await new Promise((resolve) => {
      setTimeout(resolve, 200);
    });
  }
}

/** Calls the API as a user. Throws Gitea's error message if the call fails. */
async function callAs(person: GitAccount, method: string, path: string, body: object): Promise<void> {
  const answer = await person.call(method, path, body);
  if (answer.status >= 200 && answer.status < 300) return;
  const said = ErrorBody.safeParse(answer.body);
  throw new Error(
    said.success && said.data.message !== '' ? said.data.message : `it answered ${answer.status}`,
  );
}
