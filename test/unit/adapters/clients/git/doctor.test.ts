import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { type GitHostStandIn, startGitHost } from '../../../../../playground/git-host/stand-in.ts';
import type { Rule, Webhook } from '../../../../../playground/git-host/state.ts';
import { connectGit, type GitOptions } from '../../../../../src/adapters/clients/git/connect.ts';
import type { WebhookDoctorOptions } from '../../../../../src/adapters/clients/git/webhook-doctor.ts';
import type { Call } from '../../../../../src/core/async/call.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { BranchName, RepositoryName } from '../../../../../src/core/names/git.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'r' };
const people = new Map([
  ['U1', ['ada']],
  ['U2', ['robin']],
]);
const restrictUpdates: Rule = { type: 'update', ruleset_id: 1 };
let gitHost: GitHostStandIn;

beforeAll(async () => {
  gitHost = await startGitHost();
});
afterAll(() => gitHost.close());
beforeEach(() => {
  gitHost.faults.archived = false;
  gitHost.faults.down = false;
  Object.assign(gitHost.faults, { freePlan: false, ownedByPerson: false, tooFast: false });
  gitHost.faults.lacks.clear();
  gitHost.required.clear();
  gitHost.rules.splice(0, gitHost.rules.length, restrictUpdates);
  gitHost.bypasses.clear();
  gitHost.labels.clear();
});

const defaults = (): GitOptions => ({
  host: 'github',
  address: gitHost.url,
  repository: RepositoryName.parse(gitHost.repository),
  base: BranchName.parse('main'),
  auth: { kind: 'token', read: () => gitHost.botToken },
  label: 'chatelaine',
  people,
  clock: systemClock,
  version: '0',
});

/** Returns the findings. Passing checks are omitted by default. */
async function inspect(
  more: Partial<GitOptions> = {},
  all = false,
  webhook?: WebhookDoctorOptions,
): Promise<readonly string[]> {
  const adapter = connectGit({ ...defaults(), ...more });
  const found = await adapter.inspector(webhook).inspect(call);
  await adapter.close();
  return found.filter(({ state }) => all || state !== 'ok').map(({ state, what }) => `${state}: ${what}`);
}

describe('the Git host inspector', () => {
  test('finds nothing wrong with a good setup, and changes nothing', async () => {
    const before = await gitHost.tree('main');
    expect(await inspect({}, true)).toEqual([
      'ok: the repository is accessible',
      'ok: the base branch exists',
      'ok: the token can open pull requests',
      'ok: the bot is not a repository admin',
    ]);
    expect((await gitHost.tree('main')).revision).toBe(before.revision);
    expect(gitHost.pulls()).toEqual([]);
  });

  const admin = (): Partial<GitOptions> => {
    const token = gitHost.issueToken({
      login: 'ada',
      role: 'admin',
      writes: new Set(['contents', 'pull_requests', 'statuses', 'issues', 'administration']),
    });
    return { auth: { kind: 'token', read: () => token } };
  };

  /** A collaborator's token: classic with these scopes, or fine-grained. */
  const tokenOf = (scopes?: readonly string[]): Partial<GitOptions> => {
    const writes = new Set(['contents', 'pull_requests', 'statuses', 'issues'] as const);
    const token = gitHost.issueToken({ login: 'chatelaine', role: 'write', writes, scopes });
    return { auth: { kind: 'token', read: () => token } };
  };
  const checkRule = (context: string): Rule => ({
    type: 'required_status_checks',
    parameters: { required_status_checks: [{ context }] },
  });

  test.each<readonly [string, () => Partial<GitOptions>, readonly string[]]>([
    [
      'a label that the token may not create',
      () => {
        gitHost.faults.lacks.add('issues');
        return {};
      },
      [
        'warning: pull requests won’t be labelled: the repository has no “chatelaine” label, and the token can’t create it',
      ],
    ],
    [
      'nothing of a label that is there',
      () => {
        gitHost.faults.lacks.add('issues');
        gitHost.labels.add('chatelaine');
        return {};
      },
      [],
    ],
    [
      'a fine-grained token of a collaborator',
      () => {
        gitHost.faults.ownedByPerson = true;
        return tokenOf();
      },
      ['error: a fine-grained token can’t access a repository owned by another user'],
    ],
    [
      'nothing of a classic token of a collaborator',
      () => {
        gitHost.faults.ownedByPerson = true;
        return tokenOf(['repo']);
      },
      [],
    ],
    [
      'a classic token without its scope',
      () => tokenOf(['read:user']),
      ['error: the bot’s classic token is missing the repo scope'],
    ],
    [
      'a required check that a ruleset names after a hundred others',
      () => {
        const others = Array.from({ length: 100 }, (_, index) => checkRule(`check-${index}`));
        gitHost.rules.push(...others, checkRule('chatelaine/second-person'));
        return {};
      },
      [
        'warning: chatelaine/second-person is a required check on main, which blocks all pull requests except the bot’s',
      ],
    ],
    [
      'a ruleset that requires signed commits',
      () => {
        gitHost.rules.push({ type: 'required_signatures' });
        return {};
      },
      ['warning: main requires signed commits, which blocks the bot’s pull requests'],
    ],
    [
      'a host that is away',
      () => {
        gitHost.faults.down = true;
        return {};
      },
      ['error: the Git host closed the connection without responding'],
    ],
    [
      'an unknown token',
      () => ({ auth: { kind: 'token', read: () => 'unknown' } }),
      ['error: the bot’s Git token is invalid or has expired'],
    ],
    [
      'another repository',
      () => ({ repository: RepositoryName.parse('homelab/other') }),
      ['error: the requested resource doesn’t exist on the Git host, or the bot’s token can’t access it'],
    ],
    [
      'an archived repository',
      () => {
        gitHost.faults.archived = true;
        return {};
      },
      ['error: the repository is archived, so the bot can’t open pull requests'],
    ],
    [
      'no base branch',
      () => ({ base: BranchName.parse('master') }),
      ['error: the base branch master doesn’t exist'],
    ],
    [
      'rights too few',
      () => {
        gitHost.faults.lacks.add('contents').add('statuses');
        return {};
      },
      ['error: the token is missing permissions required to open pull requests'],
    ],
    [
      'the token of a person who administers',
      admin,
      [
        'warning: the bot’s account has admin access to the repository, which it doesn’t need',
        'error: the bot uses a personal account: ada',
      ],
    ],
    [
      'a required check that only the bot reports',
      () => {
        gitHost.required.add('chatelaine/second-person');
        return {};
      },
      [
        'warning: chatelaine/second-person is a required check on main, which blocks all pull requests except the bot’s',
      ],
    ],
    [
      'nothing about accounts where the merge is the approval',
      () => {
        const token = gitHost.issueToken({
          login: 'ada',
          role: 'write',
          writes: new Set(['contents', 'pull_requests', 'statuses', 'issues']),
        });
        const auth = { kind: 'token', read: () => token } as const;
        return { auth, people: new Map([['U1', ['ada']]]), approval: 'anybody' };
      },
      [],
    ],
    [
      'an account of two people',
      () => ({ people: new Map([...people, ['U3', ['ADA']]]) }),
      ['warning: some people share a Git account, so they can’t approve each other’s requests'],
    ],
  ])('reports %s', async (_what, breakIt, wanted) => {
    expect(await inspect(breakIt())).toEqual(wanted);
  });

  const canPush = 'note: the bot can push directly to main, and merge pull requests';
  const canMerge = 'note: the bot’s token can merge pull requests into main';
  const reviews = (count: number): Rule => ({
    type: 'pull_request',
    ruleset_id: 1,
    parameters: { required_approving_review_count: count },
  });
  const team = (minimum: number): Rule => ({
    ...reviews(0),
    parameters: { required_approving_review_count: 0, required_reviewers: [{ minimum_approvals: minimum }] },
  });
  test.each([
    ['no rules', [], undefined, [canPush]],
    ['a required pull request', [reviews(0)], undefined, [canMerge]],
    ['a required approval', [reviews(1)], undefined, [`${canMerge} once they are approved`]],
    ['a required reviewer', [team(1)], undefined, [`${canMerge} once they are approved`]],
    ['a reviewer who is only asked', [team(0)], undefined, [canMerge]],
    ['a ruleset that it can bypass', [restrictUpdates], 'always', [canPush]],
    ['a ruleset that it can bypass in pull requests', [restrictUpdates], 'pull_requests_only', [canMerge]],
  ] as const)('notes what the token can do with %s', async (_what, rules, bypass, wanted) => {
    gitHost.rules.splice(0, 1, ...rules);
    if (bypass !== undefined) gitHost.bypasses.set(1, bypass);
    expect(await inspect()).toEqual(wanted);
  });

  test('doesn’t guess whom a classic protection rule allows', async () => {
    gitHost.rules.length = 0;
    gitHost.required.add('lint');
    expect(await inspect()).toEqual([
      'note: can’t tell whether the bot’s token can merge pull requests into main',
    ]);
  });

  test('trusts a ruleset that restricts updates, even next to a classic rule', async () => {
    gitHost.required.add('lint');
    expect(await inspect()).toEqual([]);
  });

  test('accepts a billing plan without branch protection', async () => {
    gitHost.faults.freePlan = true;
    expect(await inspect()).toEqual([
      'note: the bot’s token can merge pull requests and push directly to main',
    ]);
    expect(await inspect({}, true)).toContain(
      'ok: main is not protected: your plan doesn’t include branch protection for private repositories',
    );
  });

  test('does not mistake a rate limit for a missing permission', async () => {
    const adapter = connectGit(defaults());
    await adapter.gitHost.info(call);
    gitHost.faults.tooFast = true;
    expect(await adapter.inspector().inspect(call)).toMatchObject([
      {
        state: 'unknown',
        what: expect.stringMatching(/^the Git host is rate limiting the bot until/),
      },
    ]);
    await adapter.close();
  });
});

describe('the webhook inspection', () => {
  const hook: Webhook = {
    url: 'https://hooks.example.org/webhook',
    active: true,
    events: ['pull_request', 'pull_request_review'],
    contentType: 'json',
    lastCode: 202,
  };
  const { lastCode: _last, ...unused } = hook;
  const served: WebhookDoctorOptions = {
    path: '/webhook',
    port: 8082,
    secret: () => 'not a secret: 0123456789abcdef',
    listens: async () => true,
    isServed: true,
  };
  const owner = (): Partial<GitOptions> => {
    const token = gitHost.issueToken({ login: 'owner', role: 'admin', writes: new Set(['contents']) });
    return { auth: { kind: 'token', read: () => token } };
  };
  /** The findings about the webhook for a token that can see hooks. */
  async function see(
    webhook: Partial<WebhookDoctorOptions>,
    hooks: readonly Webhook[] = [hook],
  ): Promise<readonly string[]> {
    gitHost.hooks.splice(0, gitHost.hooks.length, ...hooks);
    const found = await inspect(owner(), true, { ...served, ...webhook });
    return found.filter((each) => /hook/.test(each));
  }
  const well = [
    'ok: the webhook secret is set',
    'ok: the webhook port is open',
    'ok: the repository has a webhook for this bot',
    'ok: the last webhook delivery succeeded',
  ];

  test('finds nothing wrong with a good setup, and reports nothing without a webhook', async () => {
    expect(await see({})).toEqual(well);
    expect((await inspect(owner(), true)).filter((each) => /hook/.test(each))).toEqual([]);
  });

  test('reports what the bot token can’t see', async () => {
    const found = await inspect({}, true, served);
    expect(found.filter((each) => /hook/.test(each))).toEqual([
      ...well.slice(0, 2),
      'unknown: whether the repository has a webhook for this bot, and whether its last delivery succeeded',
    ]);
  });

  test('never shows the URL of another webhook, which may be secret', async () => {
    gitHost.hooks.splice(0, gitHost.hooks.length, {
      ...hook,
      url: 'https://chat.example.org/services/CANARY',
    });
    const adapter = connectGit({ ...defaults(), ...owner() });
    const found = await adapter.inspector(served).inspect(call);
    await adapter.close();
    expect(JSON.stringify(found)).toContain('no webhook URL ends with');
    expect(JSON.stringify(found)).not.toMatch(/CANARY|chat\.example/);
  });

  test.each<readonly [string, Partial<WebhookDoctorOptions>, readonly Webhook[], string]>([
    [
      'a short secret',
      { secret: () => 'short' },
      [hook],
      'error: the webhook secret is too short, so all deliveries are rejected',
    ],
    ['a guess', { secret: () => 'abababababababab' }, [hook], 'warning: the webhook secret is easy to guess'],
    ['a closed port', { listens: async () => false }, [hook], 'error: the webhook port is closed'],
    [
      'a closed port beside a terminal',
      { listens: async () => false, isServed: false },
      [hook],
      'unknown: whether the webhook port is open',
    ],
    [
      'the hook of something else alone',
      {},
      [{ ...hook, url: 'https://ci.example.org/hook' }],
      'warning: the repository has no webhook for this bot, so pull request updates are only detected by polling',
    ],
    ['a hook that is off', {}, [{ ...hook, active: false }], 'warning: the bot’s webhook is disabled'],
    [
      'a hook that sends forms',
      {},
      [{ ...hook, contentType: 'form' }],
      'warning: the bot’s webhook must use the content type application/json',
    ],
    [
      'a hook for pushes alone',
      {},
      [{ ...hook, events: ['push'] }],
      'warning: the bot’s webhook is not subscribed to pull request events',
    ],
    ['a delivery that failed', {}, [{ ...hook, lastCode: 401 }], 'warning: the last webhook delivery failed'],
    ['a hook that was never used', {}, [unused], 'unknown: whether the last webhook delivery succeeded'],
  ])('reports %s', async (_what, webhook, hooks, wanted) => {
    const found = await see(webhook, hooks);
    expect(found.filter((each) => !each.startsWith('ok:'))).toEqual([wanted]);
  });
});

test.each([
  ['2020-03-01 09:30:00 UTC', ['ok: the bot’s Git token expires in 60 days, on 2020-03-01']],
  ['2020-01-07 20:00:00 -0700', ['note: the bot’s Git token expires in 7 days, on 2020-01-08']],
  // The current time, which GitHub has sent by mistake.
  ['2020-01-01 05:00:01 +0500', []],
  ['next week', []],
])('shows the expiry of a token from the header “%s”', async (expiration, expected) => {
  const token = gitHost.issueToken({ login: 'bot', role: 'write', writes: new Set(), expiration });
  const clock = { ...systemClock, now: () => Date.parse('2020-01-01') };
  const found = await inspect({ auth: { kind: 'token', read: () => token }, clock }, true);
  expect(found.filter((each) => each.includes('Git token'))).toEqual(expected);
});
