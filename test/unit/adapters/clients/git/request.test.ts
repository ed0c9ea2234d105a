import { afterEach, describe, expect, test } from 'vitest';
import {
  type HttpStandIn,
  type Received,
  type Reply,
  startHttpStandIn,
} from '../../../../../playground/http-stand-in.ts';
import {
  apiAddress,
  connectGit,
  type GitAdapter,
  type GitOptions,
} from '../../../../../src/adapters/clients/git/connect.ts';
import type { Call } from '../../../../../src/core/async/call.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { BranchName, RepositoryName } from '../../../../../src/core/names/git.ts';
import { CommitId } from '../../../../../src/core/names/names.ts';
import { fault } from '../../../../support/fake-vault.ts';

const token = 'github_pat_canary_5f1c';
const call: Call = { signal: new AbortController().signal, requestId: 'r' };
const main = BranchName.parse('main');
const commit = CommitId.parse('a'.repeat(40));
const status = { context: 'c', state: 'pending', description: 'd' } as const;
const open: { close(): Promise<void> }[] = [];
afterEach(async () => {
  await Promise.all(open.splice(0).map((each) => each.close()));
});

type Answers = (received: Received) => Reply;

async function world(answers: Answers, more: Partial<GitOptions> = {}) {
  const asked: Received[] = [];
  const server: HttpStandIn = await startHttpStandIn('host', (received) => {
    asked.push(received);
    return answers(received);
  });
  const adapter: GitAdapter = connectGit({
    host: 'github',
    address: server.url,
    repository: RepositoryName.parse('owner/cluster'),
    base: main,
    label: 'chatelaine',
    people: new Map(),
    auth: { kind: 'token', read: () => `${token}\n` },
    clock: systemClock,
    version: '0',
    deadlineMs: 30_000,
    ...more,
  });
  open.push(adapter, server);
  return { gitHost: adapter.gitHost, asked, server };
}

const ref = { status: 200, body: { object: { sha: commit } } };
const list = { status: 200, body: [] };

/** The error that a call throws. Checks that it contains no secret. */
async function faultOf(promise: Promise<unknown>): Promise<Record<string, unknown>> {
  const error = await promise.then(
    () => undefined,
    (caught: unknown) => caught,
  );
  expect(error).toBeInstanceOf(Error);
  const { cause, stack, ...fields } = error as Error & Record<string, unknown>;
  expect(cause).toBeUndefined();
  expect(`${JSON.stringify(fields)} ${stack}`).not.toContain('canary');
  return fields;
}

describe('the Git host', () => {
  test('is unreachable if nothing listens, and nothing was sent', async () => {
    const { gitHost, server } = await world(() => ref);
    await server.close();
    expect(await faultOf(gitHost.head(main, call))).toMatchObject({
      code: 'forge-unreachable',
      activity: 'reading the branch main (owner/cluster)',
      problem: 'the Git host refused the connection',
      state: 'Nothing was changed.',
    });
  });

  test('has failed reads retried, but never writes', async () => {
    let failures = 2;
    const { gitHost, asked } = await world(({ method, url }) => {
      if (method === 'POST') return { take: (response) => response.socket?.destroy() };
      if (url.includes('/statuses')) return list;
      failures -= 1;
      return failures >= 0 ? { status: 502, body: 'canary page of a proxy' } : ref;
    });
    expect(await gitHost.head(main, call)).toBe(commit);
    expect(await faultOf(gitHost.setStatus(commit, status, call))).toMatchObject({
      code: 'forge-unreachable',
      state: 'The change may or may not have been applied, but it is safe to retry.',
    });
    expect(asked.filter(({ method }) => method === 'POST')).toHaveLength(1);
  });

  test('has a timeout, and calls end with the caller’s signal', async () => {
    const silent = await world(() => ({ take: () => undefined }), { deadlineMs: 50 });
    expect(await faultOf(silent.gitHost.head(main, call))).toMatchObject({
      code: 'forge-unreachable',
      problem: 'the Git host didn’t respond in time',
    });
    const stopped = new AbortController();
    const waiting = silent.gitHost.head(main, { ...call, signal: stopped.signal });
    stopped.abort(fault('stopping'));
    expect(await faultOf(waiting)).toMatchObject({ code: 'stopping' });
  });

  test('can reject a label without preventing the pull request', async () => {
    const pull = {
      number: 7,
      html_url: 'https://host/7',
      title: 't',
      state: 'open',
      created_at: 'then',
      updated_at: 'then',
      head: { ref: 'chatelaine/x', sha: commit },
      base: { ref: 'main' },
    };
    const { gitHost, asked } = await world(({ method, url }) => {
      if (method === 'POST') return { status: 403, body: { message: 'Resource not accessible' } };
      if (url.includes('/pulls')) return { status: 200, body: [pull] };
      if (url.endsWith('/user')) return { status: 200, body: { login: 'bot' } };
      return { status: 200, body: { html_url: 'https://host/', archived: false, private: true } };
    });
    const request = { branch: BranchName.parse('chatelaine/x'), title: 't', body: '' };
    expect(await gitHost.openProposal(request, call)).toMatchObject({ number: 7, state: 'open' });
    expect(asked.filter(({ method }) => method === 'POST').map(({ url }) => url)).toEqual([
      expect.stringMatching(/\/issues\/7\/labels$/),
    ]);
  });

  test('can’t redirect the token elsewhere', async () => {
    const elsewhere = await world(() => ref);
    const { gitHost } = await world(() => ({ status: 301, headers: { location: elsewhere.server.url } }));
    expect(await faultOf(gitHost.head(main, call))).toMatchObject({ code: 'forge-unexpected', status: 301 });
    expect(elsewhere.asked).toEqual([]);
  });

  test.each<readonly [string, Reply, object]>([
    ['an unknown token', { status: 401, body: { message: token } }, { code: 'forge-denied' }],
    [
      'a right that the token lacks',
      { status: 403, body: { message: token } },
      { code: 'forge-denied', problem: 'the bot’s token is missing a required permission (Contents: read)' },
    ],
    [
      'a secondary limit',
      { status: 403, body: { message: 'You have exceeded a secondary rate limit. Please wait.' } },
      { code: 'forge-rate-limited' },
    ],
    ['a page of something else', { status: 200, body: '<html>canary' }, { code: 'forge-unexpected' }],
    ['another shape', { status: 200, body: { object: { sha: 'canary' } } }, { code: 'forge-unexpected' }],
    ['a status of its own', { status: 418, body: token }, { code: 'forge-unexpected', status: 418 }],
    ['an answer of 17 MB', { status: 200, body: 'x'.repeat(17 * 1024 * 1024) }, { code: 'forge-unexpected' }],
  ])('responds with %s', async (_what, reply, fault) => {
    const { gitHost } = await world(() => reply);
    expect(await faultOf(gitHost.head(main, call))).toMatchObject(fault);
  });

  test.each<readonly [string, number, Readonly<Record<string, string>>, number]>([
    ['with retry-after', 429, { 'retry-after': '30' }, 30_000],
    [
      'with nothing left until a time',
      403,
      { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': '' },
      90_000,
    ],
    ['without a word', 429, {}, 60_000],
  ])('reports when its rate limit resets, %s', async (_what, code, headers, after) => {
    const now = Date.parse('2026-01-01T00:00:00Z');
    const reset = String((now + after) / 1000);
    const { gitHost } = await world(
      () => ({
        status: code,
        body: { message: 'API rate limit exceeded' },
        headers: { ...headers, ...('x-ratelimit-reset' in headers ? { 'x-ratelimit-reset': reset } : {}) },
      }),
      { clock: { ...systemClock, now: () => now } },
    );
    expect(await faultOf(gitHost.head(main, call))).toMatchObject({
      code: 'forge-rate-limited',
      retryAt: now + after,
      problem: `the Git host is rate limiting the bot until ${new Date(now + after).toISOString()}`,
    });
  });

  test('receives the ETag of its previous response', async () => {
    const { gitHost, asked } = await world(({ headers }) =>
      headers['if-none-match'] === '"1"'
        ? { status: 304, headers: { etag: '"1"' } }
        : { ...ref, headers: { etag: '"1"' } },
    );
    expect([await gitHost.head(main, call), await gitHost.head(main, call)]).toEqual([commit, commit]);
    expect(asked.map(({ headers }) => headers['if-none-match'])).toEqual([undefined, '"1"']);
  });

  test('receives the token only in the header, reloaded for each request', async () => {
    let read = 0;
    const { gitHost, asked } = await world(() => ref, {
      auth: { kind: 'token', read: () => `token-${(read += 1)}` },
    });
    await gitHost.head(main, call);
    await gitHost.head(main, call);
    expect(asked.map(({ headers }) => headers['authorization'])).toEqual([
      'Bearer token-1',
      'Bearer token-2',
    ]);
    const forged = await world(() => ref, { auth: { kind: 'token', read: () => 'canary\r\nx-evil: 1' } });
    expect(await faultOf(forged.gitHost.head(main, call))).toMatchObject({ code: 'forge-denied' });
    expect(forged.asked).toEqual([]);
  });
});

test.each([
  ['Add a secret', 'no'],
  ['WIP: Add a secret', 'unknown'],
])(
  'decides whether “%s” has conflicts when Gitea reports it as not mergeable: %s',
  async (title, mergeable) => {
    const pull = {
      number: 1,
      html_url: 'https://git.example.org/owner/cluster/pulls/1',
      title,
      state: 'open',
      created_at: '2026-11-24T02:00:00Z',
      updated_at: '2026-11-24T02:00:00Z',
      mergeable: false,
      head: { ref: 'chatelaine/x', sha: commit },
      base: { ref: 'main' },
    };
    const { gitHost } = await world(() => ({ status: 200, body: pull }), { host: 'gitea' });
    expect(await gitHost.proposal(1, call)).toMatchObject({ mergeable });
  },
);

test('reports a pull request that is merged during a Gitea request as merged, not closed', async () => {
  const pull = {
    number: 1,
    html_url: 'https://git.example.org/owner/cluster/pulls/1',
    title: 'Add a secret',
    state: 'closed',
    created_at: '2026-11-24T02:00:00Z',
    updated_at: '2026-11-24T02:00:00Z',
    head: { ref: 'chatelaine/x', sha: commit },
    base: { ref: 'main' },
  };
  const merge = { merged_at: '2026-11-24T02:10:00Z', merge_commit_sha: commit };
  let answers = 0;
  const { gitHost } = await world(
    ({ url }) => {
      if (url.includes('/git/refs'))
        return { status: 200, body: { ref: 'refs/pull/1/head', object: { sha: commit } } };
      answers += 1;
      return { status: 200, body: answers === 1 ? pull : { ...pull, ...merge } };
    },
    { host: 'gitea' },
  );
  expect(await gitHost.proposal(1, call)).toMatchObject({ state: 'merged', mergeCommit: commit });
});

test('lists no files while Gitea still has those of the previous push', async () => {
  const pull = {
    number: 1,
    html_url: 'https://git.example.org/owner/cluster/pulls/1',
    title: 'Add a secret',
    state: 'open',
    created_at: '2026-11-24T02:00:00Z',
    updated_at: '2026-11-24T02:00:00Z',
    head: { ref: 'chatelaine/x', sha: commit },
    base: { ref: 'main' },
  };
  let sha = 'b'.repeat(40);
  const { gitHost } = await world(
    ({ url }) => {
      if (url.includes('/git/refs'))
        return { status: 200, body: { ref: 'refs/pull/1/head', object: { sha } } };
      if (!url.includes('/files')) return { status: 200, body: pull };
      return { status: 200, body: url.includes('page=1') ? [{ filename: 'a.yaml' }] : [] };
    },
    { host: 'gitea' },
  );
  await expect(gitHost.changedFiles(1, call)).rejects.toMatchObject({ code: 'forge-conflict' });
  sha = commit;
  expect(await gitHost.changedFiles(1, call)).toEqual(['a.yaml']);
});

test('a token of over 500 characters is sent unchanged', async () => {
  const long = `ghs_1_${'a'.repeat(600)}.b.c`;
  const { gitHost, asked } = await world(() => ref, { auth: { kind: 'token', read: () => long } });
  await gitHost.head(main, call);
  expect(asked[0]?.headers['authorization']).toBe(`Bearer ${long}`);
});

test.each([
  ['https://acme.ghe.com', 'https://api.acme.ghe.com'],
  ['https://api.acme.ghe.com/', 'https://api.acme.ghe.com'],
  ['https://acme.ghe.com/api/v3', 'https://api.acme.ghe.com'],
  ['https://acme.ghe.com.example.org', 'https://acme.ghe.com.example.org/api/v3'],
])('the API of %s is at %s', (address, api) => {
  expect(apiAddress({ host: 'github', address })).toBe(api);
});

test.each([
  ['is an ancestor', [], true],
  ['has commits that the other lacks', [{ sha: commit }], false],
])('on Gitea 1.22, which can’t compare commits, finds that a commit %s', async (_what, missing, expected) => {
  const of = CommitId.parse('b'.repeat(40));
  const answers: Answers = ({ url }) => {
    if (url.includes(`/git/commits/${of}`)) return { status: 200, body: { sha: of } };
    if (url.includes(`/commits?sha=${commit}&not=${of}`)) return { status: 200, body: missing };
    return { status: 404, body: { message: 'not found' } };
  };
  const { gitHost } = await world(answers, { host: 'gitea' });
  expect(await gitHost.isDescendant({ ancestor: commit, of }, call)).toBe(expected);
});
