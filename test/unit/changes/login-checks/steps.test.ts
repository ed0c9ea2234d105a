import { describe, expect, onTestFinished, test } from 'vitest';
import { loginSteps } from '../../../../src/changes/delivery/logins/cards.ts';
import { loginPlanSteps } from '../../../../src/changes/delivery/logins/facts.ts';
import { testDuringRestarts } from '../../../../src/changes/login-checks/steps.ts';
import { reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { workload } from '../../../support/fake-cluster.ts';
import { enterValue, openWithLogins } from '../../../support/fake-logins.ts';
import { newestValue } from '../../../support/fake-worker.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { canary, grant, type Harness, shownText, stranger } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/jellyfin';
const rotate = `secret rotate ${path} api-key`;
const leaked = `secret leaked ${path} --confirm`;

function open(...given: Parameters<typeof openWithLogins>) {
  const opened = openWithLogins(...given);
  onTestFinished(() => opened.harness.operations.close());
  return opened;
}

async function factsOf(harness: Harness, line: string) {
  const parsed = harness.read(line);
  if (parsed.kind !== 'ready') throw new Error(wordsOf(parsed.card));
  return (await harness.run(parsed)).facts?.();
}

const todo = async (harness: Harness) =>
  (await factsOf(harness, 'secret todo'))?.todo?.filter((each) => each.path === path).map(({ kind }) => kind);

const isKept = ({ vault }: Harness, version = 7) => vault.store.read(path, version)?.deleted !== true;

describe('a server that accepts the new value and refuses the old one', () => {
  test('is green, and every command shows the evidence', async () => {
    const { harness, logins } = open('replaces');
    expect(wordsOf(await harness.ask('secret list'))).toContain('0 of 1 value accepted (1 not tested yet)');
    const card = await harness.ask(rotate);
    expect(card.state).toBe('success');
    expect(wordsOf(card)).toContain('jellyfin.media:8096 accepted the new api-key, and refused the old one');
    expect(logins.answers).toEqual(['accepted', 'accepted', 'refused']);
    expect(shownText(await harness.ask(`secret status ${path}`))).toMatch(
      /accepted by jellyfin.*old value\s+was\s+refused/s,
    );
    expect(wordsOf(await harness.ask('secret list'))).toContain('Login checks: 1 of 1 value accepted');
    expect((await factsOf(harness, `secret status ${path}`))?.loginChecks).toMatchObject([
      { version: 8, answer: 'accepted', old: 'refused' },
    ]);
    expect((await factsOf(harness, 'secret list'))?.keys?.filter(({ login }) => login)).toMatchObject([
      { path, login: 'accepted', loginTestedAt: expect.any(String) },
    ]);
  });

  test('lets a leak delete the old versions', async () => {
    const { harness } = open('replaces');
    const card = await harness.ask(leaked);
    expect(card.title).toBe('jellyfin.media:8096 now refuses the leaked api-key');
    expect(shownText(card)).toMatch(/refused the old one.*Sessions and tokens/s);
    expect(card.state).toBe('success');
    expect(isKept(harness)).toBe(false);
  });

  test('is asked again by an undo', async () => {
    const { harness, logins } = open('replaces');
    await harness.ask(rotate);
    harness.cluster.onRollOut = () => undefined;
    const card = await harness.ask(`secret undo ${path} --version 7 --confirm`);
    expect(card).toMatchObject({ state: 'failure', title: expect.stringContaining('refuses api-key') });
    expect(logins.answers.slice(3)).toEqual(['refused']);
  });

  test('is asked again after the settle time if it wasn’t listening yet', async () => {
    const { harness, logins } = open('replaces');
    logins.nextAnswers.push('accepted', 'unreachable');
    expect((await harness.ask(rotate)).state).toBe('success');
  });
});

describe('a server that keeps its old value', () => {
  test('is orange, and gets the old value back', async () => {
    const { harness, logins } = open('ignores');
    const card = await harness.ask(rotate);
    expect(card).toMatchObject({
      state: 'warning',
      title: expect.stringMatching(/^Undid the rotation.*refused by jellyfin/),
    });
    expect(wordsOf(card)).toContain('still accepts the old one, so it probably keeps its own copy');
    expect(newestValue(harness, path)).toBe(canary);
    expect(logins.answers).toEqual(['accepted', 'refused', 'accepted', 'accepted']);
    expect(await todo(harness)).toEqual(['rotation-undone']);
  });

  test('leaves a leak open, with its versions, even after a sync', async () => {
    const { harness } = open('ignores');
    const card = await harness.ask(leaked);
    expect(card).toMatchObject({ state: 'failure', title: 'jellyfin.media:8096 refused the new api-key' });
    expect(isKept(harness)).toBe(true);
    expect(newestValue(harness, path)).not.toBe(canary);
    expect((await harness.ask(`secret sync ${path}`)).state).toBe('failure');
    expect(await todo(harness)).toEqual(['leaked', 'login-refused', 'undelivered']);
  });

  test('is verified by a sync once someone has changed it by hand', async () => {
    const { harness, logins } = open('ignores');
    await harness.ask(leaked);
    logins.valid = new Set([newestValue(harness, path)]);
    expect(wordsOf(await harness.ask(`secret sync ${path}`))).toContain('and refused the old one');
    expect(await todo(harness)).toEqual([]);
  });

  test('isn’t blamed on the new value if it refused the old one before', async () => {
    const { harness, logins } = open('ignores');
    logins.valid.clear();
    const card = await harness.ask(rotate);
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('the check may be wrong');
    expect(newestValue(harness, path)).not.toBe(canary);
    expect(logins.answers).toEqual(['refused', 'refused']);
  });

  test('isn’t undone if it may still load a mounted file', async () => {
    const { harness, logins } = open('ignores');
    logins.checks = logins.checks.map((check) => ({ ...check, url: 'http://homarr.home' }));
    const card = await harness.ask(rotate);
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('may not have loaded it yet');
    expect(newestValue(harness, path)).not.toBe(canary);
  });

  test('isn’t sent a value that wasn’t delivered', async () => {
    const { harness, logins } = open('ignores');
    expect((await harness.ask(`${rotate} --no-restart`)).state).toBe('warning');
    expect(logins.answers).toEqual(['accepted']);
  });
});

describe('a server that no restart can give the value', () => {
  function openClient(options) {
    const opened = open('ignores', options);
    opened.harness.cluster.hasOnlyClients = true;
    return opened;
  }

  test('refuses it twice, so the Secret goes back and nothing restarts', async () => {
    const { harness, logins } = openClient();
    expect((await harness.ask(rotate)).title).toMatch(/^Undid the rotation/);
    expect(newestValue(harness, path)).toBe(canary);
    expect(harness.cluster.restarted).toEqual([]);
    expect(logins.answers.filter((each) => each === 'refused')).toHaveLength(2);
  });

  test('refuses an entered one, which is taken back too', async () => {
    const { harness } = openClient({ page: true });
    expect((await enterValue(harness, 'mistyped')).title).toMatch(/^Undid the change/);
    expect(harness.cluster.restarted).toEqual([]);
  });

  test('gets it from an operator a moment later, and its clients then restart', async () => {
    const { harness, logins } = openClient();
    logins.nextAnswers.push('accepted', 'refused', 'accepted', 'accepted', 'accepted', 'refused');
    expect((await harness.ask(rotate)).state).toBe('success');
    expect(harness.cluster.restarted).toEqual([path]);
  });

  test('can’t be reached, so the restarts are left to a sync', async () => {
    const { harness, logins } = openClient();
    logins.nextAnswers.push('accepted', 'unreachable', 'unreachable', 'unreachable');
    expect(wordsOf(await harness.ask(rotate))).toContain('wasn’t seen to accept');
    expect(harness.cluster.restarted).toEqual([]);
    await harness.ask(`secret sync ${path}`);
    expect(harness.cluster.restarted).toEqual([path]);
  });
});

test('a server that accepts both values leaves a leak open', async () => {
  const { harness } = open('adds');
  const card = await harness.ask(leaked);
  expect(card.state).toBe('warning');
  expect(wordsOf(card)).toContain('still accepts the old api-key');
  expect(isKept(harness)).toBe(true);
  expect((await harness.ask(`secret status ${path}`)).state).toBe('warning');
  expect(await todo(harness)).toContain('leaked');
});

test.each([
  ['accepts anything', { acceptsAnything: true }, 'accepts a made-up value too'],
  ['gives an unlisted answer', { nextAnswers: ['accepted', 'unexpected'] }, 'neither accepted nor refused'],
  [
    'gives an unlisted answer to the old value',
    { nextAnswers: ['accepted', 'accepted', 'unexpected'] },
    'whether it refuses the old one',
  ],
  ['is unreachable', { nextAnswers: ['accepted', 'unreachable', 'unreachable'] }, 'couldn’t reach it'],
  ['can’t be asked', { start: async () => undefined }, 'Job was deleted'],
])('a server that %s is orange, and nothing is deleted', async (_name, change, words) => {
  const { harness, logins } = open('replaces');
  Object.assign(logins, change);
  const card = await harness.ask(leaked);
  expect(card.state).toBe('warning');
  expect(wordsOf(card)).toContain(words);
  expect(isKept(harness)).toBe(true);
});

test.each([
  ['web-1', 0],
  [undefined, 1],
])('while the new pods settle and the old pod is %s, %i Jobs log in', async (terminating, jobs) => {
  const { logins, worker } = open('replaces');
  const reason = { code: 'settling', seconds: 30, terminating };
  const check = { path, key: 'api-key', server: 'jellyfin', version: 7, state: 'waiting' };
  const consumers = [
    { kind: 'Deployment', namespace: 'media', by: 'bot', state: 'working', uses: [], reason },
  ];
  const call = { signal: new AbortController().signal, requestId: 'test' };
  const context = {
    state: { readers: [], databaseUsers: [], consumers, loginChecks: [check] },
    update: (change) => Object.assign(context.state, change),
    worker,
    vault: logins.vault,
    call,
    within: () => call,
    clock: fastClock(20),
  };
  await testDuringRestarts(context, Promise.resolve());
  expect(logins.jobs.size).toBe(jobs);
});

test('a dry run shows the check, and logs in nowhere', async () => {
  const { harness, logins } = open('replaces');
  expect((await factsOf(harness, `${rotate} --dry-run`))?.plan?.steps.at(-1)).toMatchObject({
    action: 'test-login',
    name: 'jellyfin.media:8096',
  });
  expect(logins.answers).toEqual([]);
});

test('steps and plans name the app, and a finished step its address too', () => {
  const check = { path, key: 'token', server: 'git:3000', app: 'Gitea', version: 2 };
  const loginChecks = [
    { ...check, state: 'working' },
    { ...check, state: 'done', answer: 'accepted', old: 'refused' },
  ];
  expect(loginSteps({ loginChecks }).map(({ text }) => text)).toEqual([
    'logging in to Gitea with the new token',
    'Gitea at git:3000 accepted the new token, and refused the old one',
  ]);
  expect(loginPlanSteps([check])).toMatchObject([
    { name: 'git:3000', message: 'Gitea must accept the new value' },
  ]);
});

describe('a vendor’s token', () => {
  function openVendor(options = {}) {
    const opened = open('ignores', { page: true, ...options });
    opened.logins.checks = opened.logins.checks.map((check) => ({ ...check, isExternal: true }));
    opened.harness.vault.secrets.get(path)!.custom['chatelaine-locations'] = 'api-key=external';
    return opened;
  }

  test('that is refused is taken back before anything is synced or restarted', async () => {
    const { harness } = openVendor({ grants: [grant(3, stranger.id, ['read', 'set'], ['*'])] });
    const card = await enterValue(harness, 'mistyped', stranger);
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toMatch(/Undid the change.*wasn’t synced, and nothing was restarted/s);
    expect(newestValue(harness, path)).toBe(canary);
    expect(harness.cluster.restarted).toEqual([]);
  });

  test('that External Secrets picked up in between says so', async () => {
    const { harness, worker } = openVendor();
    worker.run = (restore) => {
      harness.cluster.add({ ...harness.cluster.external.get(path)!, refreshTime: new Date().toISOString() });
      return restore();
    };
    expect(wordsOf(await enterValue(harness, 'mistyped'))).toContain(`refreshed ${path} in between`);
  });

  test('stays in Vault, undelivered, if the old one is refused too', async () => {
    const { harness, logins } = openVendor();
    logins.valid.clear();
    const card = await enterValue(harness, 'mistyped');
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toMatch(/didn’t accept the old value either.*deliver it with/s);
    expect(newestValue(harness, path)).toBe('mistyped');
    expect(harness.cluster.marks).toEqual([]);
  });

  test('is delivered while the old one works, and its revocation stays to do', async () => {
    const { harness, logins } = openVendor();
    logins.valid.add('second');
    const card = await enterValue(harness, 'second');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toMatch(/but the old value still works.*You can now revoke.*daily/s);
    expect(harness.cluster.restarted).toEqual([path]);
    expect((await factsOf(harness, 'secret todo'))?.todo).toMatchObject([
      { kind: 'revocation', next: 'revoke' },
    ]);
  });

  test('is green, with nothing to revoke, if the old one is refused', async () => {
    const { harness, logins } = openVendor();
    logins.valid = new Set(['second']);
    const card = await enterValue(harness, 'second');
    expect(card.state).toBe('success');
    expect(wordsOf(card)).not.toContain('revoke');
    expect(await todo(harness)).toEqual([]);
  });

  test('keeps its replaced version when a leak deletes the others', async () => {
    const { harness, logins } = openVendor();
    logins.valid.add('second');
    await enterValue(harness, 'second');
    harness.cluster.add({ ...harness.cluster.external.get(path)!, reads: [{ path, how: 'extract' }] });
    harness.vault.store.write(path, { data: { 'api-key': 'second', session: 'x' }, cas: 8, who: 'someone' });
    await harness.ask(`${leaked} --location vault-only`);
    expect([isKept(harness, 7), isKept(harness, 9)]).toEqual([true, false]);
  });
});

describe('a first-start admin password without a check', () => {
  function openGitea(more = { knownVariables: [{ name: 'GITEA_ADMIN_PASSWORD', key: 'api-key' }] }) {
    const opened = open('ignores');
    opened.logins.checks = [];
    opened.harness.cluster.run(workload('media/gitea', more), 'jellyfin');
    return opened;
  }

  test('is orange, points to init, and keeps its versions after a leak', async () => {
    const { harness } = openGitea();
    const card = await harness.runAnyway(`secret leaked ${path}`);
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toMatch(/Gitea may have ignored.*chatelaine init/s);
    expect(isKept(harness)).toBe(true);
  });

  test('isn’t verified by a later sync or status', async () => {
    const { harness } = openGitea();
    await harness.runAnyway(rotate);
    expect((await harness.ask(`secret sync ${path}`)).state).toBe('warning');
    expect((await harness.ask(`secret status ${path}`)).state).not.toBe('success');
  });

  test('is verified by its pods once someone has run the command that the result shows', async () => {
    const { harness } = openGitea();
    const [command = ''] = /secret policy .*?--confirm/.exec(wordsOf(await harness.ask(rotate))) ?? [];
    expect(wordsOf(await harness.ask(command))).toContain('You confirmed that Gitea resets');
    for (const line of [`secret sync ${path}`, `secret status ${path}`, leaked])
      expect((await harness.ask(line)).state, line).toBe('success');
  });

  test.each([`${path} api-key --location vault-only`, 'media/* --location vault-only --confirm'])(
    'isn’t confirmed by secret policy %s',
    async (words) => {
      const { harness } = openGitea();
      await harness.ask(`secret policy ${words}`);
      expect((await harness.runAnyway(rotate)).state).toBe('warning');
    },
  );

  test('leaks again after a person has closed an earlier rotation, and that leak stays open', async () => {
    const { harness } = openGitea();
    await harness.runAnyway(rotate);
    await harness.ask(`secret mark-revoked ${path} api-key`);
    expect((await harness.ask(`secret sync ${path}`)).state).toBe('success');
    await harness.runAnyway(`secret leaked ${path}`);
    await harness.ask(`secret sync ${path}`);
    expect(await todo(harness)).toContain('leaked');
  });

  test('gets a specific question in Slack', async () => {
    const { harness } = openGitea();
    const parsed = harness.read(rotate);
    const { card } = await harness.dispatcher.run({
      ...parsed,
      actor: { id: 'U0ADMIN', name: 'robin', surface: 'slack' },
      replyTo: { surface: 'slack' },
      deliveryId: 'one',
      signal: new AbortController().signal,
    });
    expect(wordsOf(card)).toContain('Does Gitea reset its admin password at every start?');
    expect(newestValue(harness, path)).toBe(canary);
  });
});

describe('a delivered value that someone else wrote', () => {
  const sync = `secret sync ${path}`;

  /** The rotation of another key verifies the whole version. */
  async function openUntested(wasTested = false) {
    const opened = open('replaces');
    const { harness } = opened;
    if (wasTested) await harness.ask(rotate);
    harness.vault.put(path, {
      ...harness.vault.store.read(path)?.data,
      'api-key': 'from-outside',
      other: canary,
    });
    await harness.ask(`secret rotate ${path} other --location vault-only --restart`);
    return opened;
  }

  test.each([
    ['unreachable', false],
    ['unexpected', false],
    ['unreachable', true],
  ] as const)(
    'only gets a warning while its server is %s (earlier value tested: %s)',
    async (answer, wasTested) => {
      const { harness, logins } = await openUntested(wasTested);
      logins.nextAnswers.push(...Array.from({ length: 4 }, () => answer));
      for (const card of [await harness.ask(sync), await harness.ask(sync)]) {
        expect(card.state).toBe('success');
        expect(wordsOf(card)).toMatch(/couldn’t reach it|neither accepted nor refused/);
      }
    },
  );

  test('fails if its server refuses it', async () => {
    const { harness, logins } = await openUntested();
    logins.nextAnswers.push('refused');
    expect((await harness.ask(sync)).state).toBe('failure');
  });

  test('isn’t verified without an answer while the path has a leak', async () => {
    const { harness, logins } = await openUntested();
    await harness.vault.annotate(
      path,
      { 'chatelaine-leaked': 'v7' },
      { signal: new AbortController().signal, requestId: 'test' },
    );
    logins.nextAnswers.push('unreachable', 'unreachable');
    expect((await harness.ask(sync)).state).toBe('warning');
    expect(isKept(harness)).toBe(true);
  });
});

test.each([rotate, leaked])('%s says if the result of a login doesn’t fit in the metadata', async (line) => {
  const { harness } = open('replaces');
  // The results of other keys' checks fill the list.
  const others = Array.from({ length: 12 }, (_, part) => [
    `chatelaine-login-tests${part === 0 ? '' : `-${part + 1}`}`,
    `other-${part}=${'x'.repeat(500)}`,
  ]);
  Object.assign(harness.vault.secrets.get(path)!.custom, Object.fromEntries(others));
  expect(wordsOf(await harness.ask(line))).toMatch(/don’t fit in .*custom metadata.*can’t close a leak/);
});

test('an undo that repairs a server that truncates the value is orange, and says what it accepts now', async () => {
  const { harness, logins } = open('replaces');
  harness.cluster.onRollOut = () => {
    logins.valid = new Set(newestValue(harness, path) === canary ? [canary] : []);
  };
  const parsed = harness.read(rotate);
  const card = reportAnswer(parsed.command, await harness.run(parsed));
  expect(card.state).toBe('warning');
  expect(card.result.outcome).toBe('failed');
  expect(wordsOf(card)).toContain('now accepts the old one again');
});
