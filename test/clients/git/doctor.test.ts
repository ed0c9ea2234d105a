import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { GitHostStandIn } from '../../../playground/git-host/stand-in.ts';
import { startGitHost } from '../../../playground/git-host/stand-in.ts';
import type { Rule, Webhook } from '../../../playground/git-host/state.ts';
import type { GitOptions } from '../../../src/clients/git/connect.ts';
import { connectGit } from '../../../src/clients/git/connect.ts';
import type { WebhookDoctorOptions } from '../../../src/clients/git/webhook-doctor.ts';
import type { Call } from '../../../src/core/call.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { BranchName, RepositoryName } from '../../../src/core/git-names.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'r' };
const people = new Map([
  ['U1', ['ada']],
  ['U2', ['robin']],
]);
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
  gitHost.rules.length = 0;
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

/** The findings, by default without the good ones. */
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

describe('the Git host’s inspector', () => {
  test('finds nothing wrong with a good setup, and changes nothing', async () => {
    const before = await gitHost.tree('main');
    expect(await inspect({}, true)).toEqual([
      'ok: the repository is there',
      'ok: the base branch is there',
      'ok: the token may propose',
      'ok: the bot does not administer the repository',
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

  /** Of a collaborator's, classic with these scopes or fine-grained. */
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
        'warning: proposals get no label: the repository has no “chatelaine”, and the token may not create it',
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
      ['error: a fine-grained token doesn’t reach a repository that belongs to another person'],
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
      ['error: the bot’s classic token lacks the scope repo'],
    ],
    [
      'a required check that a ruleset names after a hundred others',
      () => {
        const others = Array.from({ length: 100 }, (_, index) => checkRule(`check-${index}`));
        gitHost.rules.push(...others, checkRule('chatelaine/second-person'));
        return {};
      },
      [
        'warning: chatelaine/second-person is a required check of main: it blocks every pull request but the bot’s',
      ],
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
      ['error: the Git host rejects the bot’s token, or it has expired'],
    ],
    [
      'another repository',
      () => ({ repository: RepositoryName.parse('homelab/other') }),
      ['error: the Git host has no such thing, or the bot’s token can’t see it'],
    ],
    [
      'an archived repository',
      () => {
        gitHost.faults.archived = true;
        return {};
      },
      ['error: the repository is archived: nothing can be proposed'],
    ],
    [
      'no base branch',
      () => ({ base: BranchName.parse('master') }),
      ['error: the base branch master is not there'],
    ],
    [
      'rights too few',
      () => {
        gitHost.faults.lacks.add('contents').add('statuses');
        return {};
      },
      ['error: the token lacks rights that a proposal needs'],
    ],
    [
      'the token of a person who administers',
      admin,
      [
        'warning: the bot’s account administers the repository, which is more than it needs',
        'error: the bot uses the account of a person: ada',
      ],
    ],
    [
      'a required check that only the bot reports',
      () => {
        gitHost.required.add('chatelaine/second-person');
        return {};
      },
      [
        'warning: chatelaine/second-person is a required check of main: it blocks every pull request but the bot’s',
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
      ['warning: accounts belong to several people: neither can approve what the other asked for'],
    ],
  ])('reports %s', async (_what, breakIt, wanted) => {
    expect(await inspect(breakIt())).toEqual(wanted);
  });

  test('finds nothing wrong with a plan that has no protection of branches', async () => {
    gitHost.faults.freePlan = true;
    expect(await inspect()).toEqual([]);
    expect(await inspect({}, true)).toContain(
      'ok: main has no protection: this plan has none for a private repository',
    );
  });

  test('takes a limit for no missing right', async () => {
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

describe('the webhook’s inspection', () => {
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
    'ok: the webhook’s secret is there',
    'ok: the webhook’s port listens',
    'ok: the repository has a hook for this bot',
    'ok: the hook’s last delivery arrived',
  ];

  test('finds nothing wrong with a good setup, and reports nothing without a webhook', async () => {
    expect(await see({})).toEqual(well);
    expect((await inspect(owner(), true)).filter((each) => /hook/.test(each))).toEqual([]);
  });

  test('says what the bot’s own token can’t see', async () => {
    const found = await inspect({}, true, served);
    expect(found.filter((each) => /hook/.test(each))).toEqual([
      ...well.slice(0, 2),
      'unknown: whether the repository has a hook for this bot, and whether its last delivery arrived',
    ]);
  });

  test('never shows the address of another hook, which may be a secret', async () => {
    gitHost.hooks.splice(0, gitHost.hooks.length, {
      ...hook,
      url: 'https://chat.example.org/services/CANARY',
    });
    const adapter = connectGit({ ...defaults(), ...owner() });
    const found = await adapter.inspector(served).inspect(call);
    await adapter.close();
    expect(JSON.stringify(found)).toContain('none of 1 has an address');
    expect(JSON.stringify(found)).not.toMatch(/CANARY|chat\.example/);
  });

  test.each<readonly [string, Partial<WebhookDoctorOptions>, readonly Webhook[], string]>([
    [
      'a short secret',
      { secret: () => 'short' },
      [hook],
      'error: the webhook’s secret is too short: no delivery is taken',
    ],
    ['a guess', { secret: () => 'abababababababab' }, [hook], 'warning: the webhook’s secret can be guessed'],
    ['a closed port', { listens: async () => false }, [hook], 'error: the webhook’s port does not listen'],
    [
      'a closed port beside a terminal',
      { listens: async () => false, isServed: false },
      [hook],
      'unknown: whether the webhook’s port listens',
    ],
    [
      'the hook of something else alone',
      {},
      [{ ...hook, url: 'https://ci.example.org/hook' }],
      'warning: no hook of the repository is for this bot: proposals are seen by polling alone',
    ],
    [
      'a hook that is off',
      {},
      [{ ...hook, active: false }],
      'warning: the hook for this bot is switched off',
    ],
    [
      'a hook that sends forms',
      {},
      [{ ...hook, contentType: 'form' }],
      'warning: the hook for this bot does not send application/json: what it sends is not understood',
    ],
    [
      'a hook for pushes alone',
      {},
      [{ ...hook, events: ['push'] }],
      'warning: the hook for this bot does not tell of pull requests',
    ],
    ['a delivery that failed', {}, [{ ...hook, lastCode: 401 }], 'warning: the hook’s last delivery failed'],
    ['a hook that was never used', {}, [unused], 'unknown: whether the hook’s last delivery arrived'],
  ])('reports %s', async (_what, webhook, hooks, wanted) => {
    const found = await see(webhook, hooks);
    expect(found.filter((each) => !each.startsWith('ok:'))).toEqual([wanted]);
  });
});
