import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { type GitHostStandIn, startGitHost } from '../../../../playground/git-host/stand-in.ts';
import type { Permission } from '../../../../playground/git-host/state.ts';
import { connectGit, type GitAdapter, type GitAuth } from '../../../../src/adapters/clients/git/connect.ts';
import { Transport } from '../../../../src/adapters/clients/http.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { BranchName, RepositoryName } from '../../../../src/core/names/git.ts';
import type { ContractForge, Token } from './contract-forge.ts';
import { type Exchange, findUndescribed, recordExchanges } from './github-description.ts';
import { runForgeContract } from './run-contract.ts';

let standIn: GitHostStandIn;
/** Every request that the bot has sent in this file. */
const exchanges: Exchange[] = [];

beforeAll(async () => {
  standIn = await startGitHost({
    seed: {
      repository: 'owner/cluster',
      files: { 'README.md': 'home\n', 'apps/a.yaml': 'a: 1\n', 'apps/b.yaml': 'b: 1\n' },
      bot: { login: 'chatelaine', token: 'bot-token' },
      required: [],
      author: 'owner',
    },
  });
});
afterAll(() => standIn.close());

const base = BranchName.parse('main');

function connect(auth: GitAuth): GitAdapter {
  return connectGit({
    host: 'github',
    address: standIn.url,
    repository: RepositoryName.parse('owner/cluster'),
    base,
    label: 'chatelaine',
    people: new Map(),
    auth,
    clock: systemClock,
    version: '0',
    transport: recordExchanges(new Transport(), exchanges),
    deadlineMs: 60_000,
  });
}

runForgeContract('the stand-in of GitHub', (): ContractForge => {
  const person = standIn.as('reviewer');
  return {
    base,
    botLogin: 'chatelaine',
    closesInArchive: false,
    reviewer: {
      login: 'reviewer',
      review: async (number, verdict) => person.review(number, verdict),
      comment: async (number, text) => person.comment(number, text),
      editComment: async (number, text) => person.editComment(number, text),
      open: (branch, title) => person.open(branch, title),
      merge: async (number, method) => void (await person.merge(number, method)),
      push: async (branch, files) => void (await person.push(branch, files)),
      setStatus: async (commit, context, state) => person.setStatus(commit, context, state),
      statusOf: async (commit, context) =>
        standIn.statusesOf(commit).findLast((status) => status.context === context),
    },
    connect: (token) => connect({ kind: 'token', read: () => tokenOf(token) }),
    async addHook(url) {
      standIn.hooks.push({ url, active: true, events: ['pull_request'], contentType: 'json' });
    },
    async setArchived(archived) {
      standIn.faults.archived = archived;
    },
  };
});

/**
 * GitHub-specific responses that no local server can verify, based on user reports and GitHub's
 * documentation. Each row is a request and its response.
 */
describe('the mock responds like GitHub', () => {
  interface Asked {
    readonly faults?: Partial<GitHostStandIn['faults']>;
    readonly token?: () => string;
    readonly headers?: Readonly<Record<string, string>>;
    readonly path: string;
    readonly body?: object;
  }
  const ask = async ({ faults = {}, token = () => tokenOf('bot'), headers, path, body }: Asked) => {
    Object.assign(standIn.faults, faults);
    const answer = await fetch(`${standIn.url}/api/v3${path}`, {
      method: body === undefined ? 'GET' : 'POST',
      headers: { authorization: `Bearer ${token()}`, ...headers },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    return { status: answer.status, headers: Object.fromEntries(answer.headers), body: await answer.json() };
  };
  afterEach(() => {
    Object.assign(standIn.faults, { tooFast: false, freePlan: false, ownedByPerson: false });
    standIn.rules.length = 0;
  });
  const repository = '/repos/owner/cluster';
  const saying = (words: string) => expect.objectContaining({ message: expect.stringContaining(words) });

  test.each<readonly [string, Asked, object]>([
    [
      'too many requests at a time, which only the message tells',
      { faults: { tooFast: true }, path: repository },
      {
        status: 403,
        headers: expect.not.objectContaining({ 'retry-after': expect.anything() }),
        body: saying('secondary rate limit'),
      },
    ],
    [
      'rules in a private repository on the free plan',
      { faults: { freePlan: true }, path: `${repository}/rules/branches/main` },
      { status: 403, body: saying('Upgrade to GitHub Pro or make this repository public') },
    ],
    [
      'a draft there',
      {
        faults: { freePlan: true },
        path: `${repository}/pulls`,
        body: { head: 'x', base: 'main', draft: true },
      },
      { status: 422, body: saying('Draft pull requests are not supported') },
    ],
    [
      'a fine-grained token of a collaborator of a person',
      { faults: { ownedByPerson: true }, path: repository },
      { status: 404 },
    ],
    [
      'a version of the API that it does not have',
      { headers: { 'x-github-api-version': '2021-01-01' }, path: repository },
      { status: 400 },
    ],
  ])('%s', async (_what, asked, answer) => {
    expect(await ask(asked)).toMatchObject(answer);
  });

  test('requires a separate permission to create a label', async () => {
    const head = 'chatelaine/labels';
    await standIn.as('ada').push(head, { 'apps/labels.yaml': 'x: 1\n' });
    const number = await standIn.as('ada').open(head, 'Labels');
    const add = (label: string) =>
      ask({
        token: () => tokenOf('unlabelled'),
        path: `${repository}/issues/${number}/labels`,
        body: { labels: [label] },
      });
    expect(await add('new')).toMatchObject({ status: 403, body: { errors: [{ code: 'unauthorized' }] } });
    standIn.labels.add('new');
    expect(await add('new')).toMatchObject({ status: 200, body: [{ name: 'new' }] });
  });

  test('returns thirty rules per page, regardless of other query parameters', async () => {
    standIn.rules.push(...Array.from({ length: 31 }, () => ({ type: 'deletion' })));
    const path = `${repository}/rules/branches/main`;
    expect((await ask({ path: `${path}?limit=100` })).body).toHaveLength(30);
    expect((await ask({ path: `${path}?per_page=100` })).body).toHaveLength(31);
  });

  test('attributes a queued merge to the merge queue', async () => {
    standIn.rules.push({ type: 'merge_queue' });
    const ada = standIn.as('ada');
    await ada.push('queued', { 'apps/queued.yaml': 'x: 1\n' });
    const number = await ada.open('queued', 'Queued');
    await ada.merge(number);
    expect((await ask({ path: `${repository}/pulls/${number}` })).body).toMatchObject({
      merged_by: { login: 'github-merge-queue[bot]' },
    });
  });
});

test('GitHub’s API description covers every bot request and every mock response', async ({ skip }) => {
  skip(exchanges.length === 0, 'no test has asked anything');
  const { id: appId, installation: installationId, privateKey } = standIn.app;
  const app = connect({ kind: 'app', appId, installationId, privateKey });
  standIn.rules.push({ type: 'update', ruleset_id: 1 });
  await app.inspector().inspect({ signal: new AbortController().signal, requestId: 'r' });
  await app.close();
  expect(await findUndescribed(exchanges, `${standIn.url}/api/v3`)).toEqual([]);
});

/** What the bot's own tokens may write. */
const writes: Readonly<Partial<Record<Token, readonly Permission[]>>> = {
  unlabelled: ['contents', 'pull_requests', 'statuses'],
  reader: [],
};

function tokenOf(token: Token): string {
  if (token === 'unknown') return 'unknown';
  if (token === 'bot') return standIn.botToken;
  if (token === 'owner')
    return standIn.issueToken({ login: 'owner', role: 'admin', writes: new Set(['contents']) });
  const role = token === 'reader' ? 'read' : 'write';
  return standIn.issueToken({ login: 'chatelaine', role, writes: new Set(writes[token]) });
}
