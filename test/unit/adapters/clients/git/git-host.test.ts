import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type GitHostStandIn, startGitHost } from '../../../../../playground/git-host/stand-in.ts';
import type { Received } from '../../../../../playground/http-stand-in.ts';
import {
  connectGit,
  type GitAdapter,
  type GitAuth,
} from '../../../../../src/adapters/clients/git/connect.ts';
import type { Call } from '../../../../../src/core/async/call.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { BranchName, RepoPath, RepositoryName } from '../../../../../src/core/names/git.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'r' };
const base = BranchName.parse('main');
let standIn: GitHostStandIn;
let now = Date.parse('2026-01-01T00:00:00Z');
const asked: Received[] = [];
const adapters: GitAdapter[] = [];
/** Runs just before a branch is created. */
let beforeCreate: (() => Promise<void>) | undefined;

beforeAll(async () => {
  standIn = await startGitHost({
    now: () => now,
    record: (received) => void asked.push(received),
    async gate(moment, { method, url }) {
      if (moment === 'received' && method === 'POST' && url.endsWith('/git/refs')) await beforeCreate?.();
    },
  });
});
afterAll(async () => {
  await Promise.all(adapters.map((each) => each.close()));
  await standIn.close();
});

function connect(auth: GitAuth = { kind: 'token', read: () => standIn.botToken }) {
  const adapter = connectGit({
    host: 'github',
    address: standIn.url,
    repository: RepositoryName.parse(standIn.repository),
    base,
    label: 'chatelaine',
    people: new Map(),
    auth,
    clock: { ...systemClock, now: () => now },
    version: '0',
  });
  adapters.push(adapter);
  return adapter.gitHost;
}

describe('a commit that another pod has already requested', () => {
  test('is recognised if it lands between two requests', async () => {
    const [before, after] = [connect(), connect()];
    const branch = BranchName.parse('chatelaine/between');
    const parent = (await before.head(base, call)) ?? expect.fail('no base');
    const files = [{ path: RepoPath.parse('apps/between.yaml'), text: 'x: 1\n' }];
    const change = { branch, parent, message: 'x\n', files };
    const made = Promise.withResolvers<string>();
    beforeCreate = async () => {
      beforeCreate = undefined;
      made.resolve((await before.commit(change, call)).commit);
    };
    const answer = await after.commit(change, call);
    expect(answer).toEqual({ commit: await made.promise, created: false });
    expect(await after.head(branch, call)).toBe(answer.commit);
  });

  test('is refused if someone else pushed a different commit first', async () => {
    const [theirs, ours] = [connect(), connect()];
    const branch = BranchName.parse('chatelaine/faster');
    const parent = (await ours.head(base, call)) ?? expect.fail('no base');
    const change = (text: string) => ({
      branch,
      parent,
      message: 'x\n',
      files: [{ path: RepoPath.parse('apps/faster.yaml'), text }],
    });
    beforeCreate = async () => {
      beforeCreate = undefined;
      await theirs.commit(change('theirs: 1\n'), call);
    };
    await expect(ours.commit(change('ours: 1\n'), call)).rejects.toMatchObject({
      code: 'forge-conflict',
      problem: expect.stringContaining('already contains other commits'),
    });
  });
});

test.each(['main', 'somebody/theirs', 'chatelaine'])('the branch %s is never changed', async (name) => {
  const gitHost = connect();
  const branch = BranchName.parse(name);
  const parent = (await gitHost.head(base, call)) ?? expect.fail('no base');
  const files = [{ path: RepoPath.parse('apps/theirs.yaml'), text: 'x: 1\n' }];
  const refusal = { code: 'forge-conflict', next: expect.stringContaining('chatelaine/') };
  await expect(gitHost.commit({ branch, parent, message: 'x\n', files }, call)).rejects.toMatchObject(
    refusal,
  );
  await expect(gitHost.deleteBranch(branch, call)).rejects.toMatchObject(refusal);
  expect(await gitHost.head(base, call)).toBe(parent);
});

/** Every write that a proposal needs. The response to each is lost once. */
describe('a lost response', () => {
  test('does not cause a duplicate write', async () => {
    const gitHost = connect();
    const branch = BranchName.parse('chatelaine/lost');
    const parent = (await gitHost.head(base, call)) ?? expect.fail('no base');
    const files = [{ path: RepoPath.parse('apps/lost.yaml'), text: 'x: 1\n' }];
    const again = async <Result>(write: () => Promise<Result>): Promise<Result> => {
      standIn.faults.loseAnswer = 1;
      for (;;) {
        try {
          return await write();
        } catch (error) {
          expect(error).toMatchObject({ code: 'forge-unreachable' });
          expect(standIn.faults.loseAnswer).toBe(0);
        }
      }
    };
    const { commit } = await again(() => gitHost.commit({ branch, parent, message: 'x\n', files }, call));
    expect(await gitHost.head(branch, call)).toBe(commit);
    const { number } = await again(() => gitHost.openProposal({ branch, title: 't', body: '' }, call));
    await again(() => gitHost.comment(number, { mark: 'one', text: 'Once.' }, call));
    await again(() => gitHost.setStatus(commit, { context: 'c', state: 'pending', description: '' }, call));
    await again(() => gitHost.closeProposal(number, call));
    await again(() => gitHost.deleteBranch(branch, call));
    const [pull, ...more] = standIn.pulls();
    expect(more).toEqual([]);
    expect(pull).toMatchObject({ number, state: 'closed', labels: new Set(['chatelaine']) });
    expect(pull?.comments).toHaveLength(1);
    expect(standIn.statusesOf(commit)).toHaveLength(1);
  });
});

test('a rate limit error includes the reset time', async () => {
  standIn.faults.limitedUntil = now + 120_000;
  await expect(connect().head(base, call)).rejects.toMatchObject({
    code: 'forge-rate-limited',
    retryAt: now + 120_000,
  });
  standIn.faults.limitedUntil = 0;
});

describe('a new branch', () => {
  async function prepare(name: string) {
    const gitHost = connect();
    const parent = (await gitHost.head(base, call)) ?? expect.fail('no base');
    const files = [{ path: RepoPath.parse(`apps/${name}.yaml`), text: 'x: 1\n' }];
    return {
      gitHost,
      change: { branch: BranchName.parse(`chatelaine/${name}`), parent, message: 'x\n', files },
    };
  }

  test('gets its pull request although GitHub briefly returns 404 for it', async () => {
    const { gitHost, change } = await prepare('stale');
    await gitHost.commit(change, call);
    standIn.faults.staleBranchReads = 2;
    const opened = await gitHost.openProposal({ branch: change.branch, title: 't', body: '' }, call);
    expect(opened.state).toBe('open');
  });

  test('is not a conflict if the commit is repeated during that time', async () => {
    const { gitHost, change } = await prepare('repeated');
    const { commit } = await gitHost.commit(change, call);
    standIn.faults.staleBranchReads = 3;
    expect(await gitHost.commit(change, call)).toEqual({ commit, created: false });
  });

  test('that a ruleset forbids is reported as such, not as someone else’s change', async () => {
    const { gitHost, change } = await prepare('forbidden');
    standIn.faults.restrictsBranches = true;
    onTestFinished(() => void (standIn.faults.restrictsBranches = false));
    await expect(gitHost.commit(change, call)).rejects.toMatchObject({
      code: 'forge-denied',
      next: expect.stringContaining('rulesets'),
    });
  });

  test('that is forbidden while signed commits are required names that rule and its fix', async () => {
    const { gitHost, change } = await prepare('unsigned');
    expect(await gitHost.lacksRequiredSignature(call)).toBe(false);
    standIn.faults.restrictsBranches = true;
    standIn.rules.push({ type: 'required_signatures' });
    onTestFinished(() => {
      standIn.faults.restrictsBranches = false;
      standIn.rules.pop();
    });
    await expect(gitHost.commit(change, call)).rejects.toMatchObject({
      code: 'forge-denied',
      problem: expect.stringContaining('main requires signed commits'),
      next: expect.stringMatching(/^Use a GitHub App[^]*rulesets/),
    });
  });

  test('is not reported as deleted if a ruleset forbids deleting it', async () => {
    const { gitHost, change } = await prepare('undeletable');
    await gitHost.commit(change, call);
    standIn.faults.restrictsBranches = true;
    onTestFinished(() => void (standIn.faults.restrictsBranches = false));
    await expect(gitHost.deleteBranch(change.branch, call)).rejects.toMatchObject({
      code: 'forge-denied',
      next: expect.stringContaining('rulesets'),
    });
  });
});

describe('a GitHub app', () => {
  const app = (privateKey = () => standIn.app.privateKey()) =>
    connect({ kind: 'app', appId: standIn.app.id, installationId: standIn.app.installation, privateKey });
  const tokensGiven = (): number => asked.filter(({ url }) => url.endsWith('/access_tokens')).length;

  test('uses an installation token, and renews it before expiry and after a rejection', async () => {
    const gitHost = app();
    expect(await gitHost.info(call)).toMatchObject({
      bot: 'chatelaine[bot]',
      isAdmin: 'no',
    });
    await Promise.all([gitHost.head(base, call), gitHost.head(base, call)]);
    expect(tokensGiven()).toBe(1);
    now += 56 * 60_000;
    await Promise.all([gitHost.head(base, call), gitHost.head(base, call)]);
    expect(tokensGiven()).toBe(2);
    standIn.expireInstallationTokens();
    await gitHost.head(base, call);
    expect(tokensGiven()).toBe(3);
  });

  test('gets a token for all waiting callers, even if the first one aborts', async () => {
    const gitHost = app();
    const giving = new AbortController();
    const first = gitHost.head(base, { ...call, signal: giving.signal });
    const second = gitHost.head(base, call);
    giving.abort();
    await expect(first).rejects.toMatchObject({ code: 'deadline-passed' });
    expect(await second).toMatch(/^[0-9a-f]{40}$/);
  });

  test('reports an invalid or wrong key', async () => {
    await expect(app(() => 'no key').head(base, call)).rejects.toMatchObject({
      code: 'forge-denied',
      problem: 'the private key configured in git.auth can’t be read, or is not a PEM-encoded RSA key',
    });
    const other = await startGitHost({ now: () => now });
    await expect(app(() => other.app.privateKey()).head(base, call)).rejects.toMatchObject({
      code: 'forge-denied',
      status: 401,
    });
    await other.close();
  });
});

test('the mock serves the homelab tree to the test that runs the cluster', async () => {
  const { revision, files } = await standIn.tree('main');
  expect(revision).toMatch(/^[0-9a-f]{40}$/);
  expect(files.get('kubernetes/apps/media/kustomization.yaml')).toMatch(/^---\n# yaml-language-server/);
  expect(files.get('kubernetes/apps/media/jellyfin/app/externalsecret.yaml')).not.toContain('namespace:');
  await expect(standIn.tree('nowhere')).rejects.toThrow('the Git host has no nowhere');
});

test('requests a review from every eligible reviewer, and ignores the others', async () => {
  const gitHost = connect();
  const branch = BranchName.parse('chatelaine/reviewed');
  const parent = (await gitHost.head(base, call)) ?? expect.fail('no base');
  const files = [{ path: RepoPath.parse('apps/reviewed.yaml'), text: 'x: 1\n' }];
  await gitHost.commit({ branch, parent, message: 'x\n', files }, call);
  const { bot } = await gitHost.info(call);
  // The host refuses a review by the author.
  const reviewers = [bot, 'ada'];
  const { number } = await gitHost.openProposal({ branch, title: 'x', body: '', reviewers }, call);
  const pull = standIn.pulls().find((each) => each.number === number);
  expect([...(pull?.reviewers ?? [])]).toEqual(['ada']);
});
