import { describe, expect, onTestFinished, test } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { scheduledBatchState } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { openWithLogins } from '../../../support/fake-logins.ts';
import { FakeWorker } from '../../../support/fake-worker.ts';
import { admin, grant, type Harness, mediaPerson, openHarness, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/jellyfin';
const rotate = `secret rotate ${path} api-key`;
const server = { isServerFor: () => true };

/** Adds `media/store`, which mounts the Secret that `media/jellyfin` reads as a variable. */
function withMount(more = {}, harness = openHarness()): Harness {
  onTestFinished(() => harness.operations.close());
  harness.cluster.run(workload('media/store', { uses: ['volume'], ...more }), 'jellyfin');
  return harness;
}

const versionOf = ({ vault }: Harness) => vault.store.read(path)?.version;
const answersIn = async ({ vault }: Harness) => (await vault.metadata(path)).custom['chatelaine-rereads'];

async function runSchedule(harness: Harness): Promise<Card> {
  const due = [{ path: VaultPath.parse(path), key: KeyName.parse('api-key'), target: path }];
  const limits = { syncSeconds: 5, rolloutSeconds: 5, settleSeconds: 0, watchSeconds: 0 };
  const settings = { ...limits, rotationsPerDay: 5, pauseSeconds: 0 };
  await harness.operations.start({
    id: 'ab12cd34',
    kind: 'rotate-many',
    state: scheduledBatchState(due, { since: new Date().toISOString(), settings }, {}),
    actor: admin,
    requestId: 'ab12cd34',
    replyTo: { surface: 'slack' },
    locks: [],
  });
  return harness.messages.at(-1)!.at(-1)!;
}

describe('a server that mounts its password', () => {
  test.for([rotate, 'secret rotate media/jellyfin,home/homarr --confirm', `secret leaked ${path} --confirm`])(
    'has rolled out before its client restarts: %s',
    async (line) => {
      const harness = withMount(server);
      const { cluster } = harness;
      const before: string[][] = [];
      const awaitRollout = cluster.awaitRollout.bind(cluster);
      cluster.awaitRollout = async (...given) => {
        before.push([...cluster.restarted]);
        return awaitRollout(...given);
      };
      expect((await inSlack(harness, line)).state).toBe('success');
      expect(before[0]).toEqual(['media/store']);
      expect(cluster.restarted).toContain(path);
    },
  );

  test('is named by the plan', async () => {
    const { fields } = await withMount(server).ask(`${rotate} --dry-run`);
    expect(fields?.find(({ label }) => label === 'Restart')?.value).toMatch(
      /media\/store: first, because it is the server/,
    );
  });

  test('is stale until a sync restarts it', async () => {
    const harness = withMount(server);
    expect((await inSlack(harness, `${rotate} --no-restart`)).state).toBe('warning');
    expect((await harness.ask(`secret sync ${path}`)).state).toBe('success');
    expect(harness.cluster.restarted).toEqual(['media/store', path]);
  });

  test('is restarted by an undo', async () => {
    const harness = withMount(server, openHarness({ worker: new FakeWorker() }));
    await harness.ask(rotate);
    await harness.ask(`secret undo ${path} --version 7 --confirm`);
    expect(harness.cluster.restarted).toEqual(['media/store', path, 'media/store', path]);
  });

  test.for([
    ['redis', ['media/store', path]],
    ['postgresql', [path, 'media/store']],
  ])('is recognised by a check of the type %s, or not', async ([type, restarted]) => {
    const { harness, logins } = openWithLogins('replaces');
    withMount({}, harness).cluster.serversByHost = { 'store.media.svc': 'store' };
    logins.checks = logins.checks.map((each) => ({ ...each, type, url: 'redis://store.media.svc' }));
    await harness.ask(rotate);
    expect(harness.cluster.restarted).toEqual(restarted);
  });

  test('isn’t taken for one if an operator owns it', async () => {
    const harness = withMount({ ...server, controller: 'Redis store' });
    expect(wordsOf(await harness.ask(`${rotate} --dry-run`))).not.toContain('because it is the server');
  });

  test('isn’t taken for one if a database operator sets the password', async () => {
    const harness = withMount(server);
    const reader = { namespace: 'media', name: 'jellyfin' };
    const database = { kind: 'Cluster', operator: 'CloudNativePG', server: 'PostgreSQL', user: 'web' };
    harness.cluster.databases.push({ ...reader, ...database, reader, password: ['api-key'], username: [] });
    expect(wordsOf(await harness.ask(`${rotate} --dry-run`))).not.toContain('because it is the server');
  });

  test('keeps its clients running if its restart fails', async () => {
    const harness = withMount(server);
    harness.cluster.rollout = { state: 'failed', reason: { code: 'paused' } };
    expect((await harness.ask(rotate)).state).not.toBe('success');
    expect(harness.cluster.restarted).toEqual(['media/store']);
  });
});

describe.for(['paused', 'denied'])('a server whose restart is %s', (obstacle) => {
  function open(): Harness {
    const restartedBy = obstacle === 'paused' ? { who: 'no', reason: { code: 'paused' } } : { who: 'bot' };
    const harness = withMount({ ...server, restartedBy });
    harness.cluster.tryRestart = async ({ name }) =>
      name === 'store' ? { error: 'no', advice: 'Ask.' } : undefined;
    return harness;
  }

  test('makes Slack ask', async () => {
    const harness = open();
    expect(wordsOf(await inSlack(harness, rotate))).toContain('Chatelaine can’t restart it');
    expect(versionOf(harness)).toBe(7);
  });

  test('makes the schedule skip the key', async () => {
    const harness = open();
    expect(wordsOf(await runSchedule(harness))).toContain('can’t restart that server');
    expect(versionOf(harness)).toBe(7);
  });

  test('leaves a confirmed rotation unverified, and doesn’t lock the client out', async () => {
    const harness = open();
    const { actions } = await inSlack(harness, rotate);
    const { command } = actions.find((each) => 'plan' in each.command.args);
    expect((await inSlack(harness, command.line)).state).toBe('warning');
    expect(versionOf(harness)).toBe(8);
    expect(harness.cluster.restarted).toEqual([]);
  });
});

describe('any other app that mounts the value', () => {
  const isRestarted = ({ cluster }: Harness) => cluster.restarted.includes('media/store');

  test.for([
    ['Slack', (harness) => inSlack(harness, rotate)],
    ['a script', (harness) => harness.ask(rotate, shell)],
    ['the schedule', runSchedule],
    [
      'a sync',
      (harness) => harness.ask(`${rotate} --no-restart`).then(() => harness.ask(`secret sync ${path}`)),
    ],
  ])('is restarted by %s, without a question', async ([, run]) => {
    const harness = withMount();
    expect((await run(harness)).state).toBe('success');
    expect(isRestarted(harness)).toBe(true);
  });

  test('is up to date after that restart', async () => {
    const harness = withMount();
    await harness.ask(rotate);
    expect((await harness.ask(`secret status ${path}`)).state).toBe('success');
  });

  test.for([
    ['runs Vault', () => withMount({ isVaultServer: true })],
    ['is paused', () => withMount({ restartedBy: { who: 'no', reason: { code: 'paused' } } })],
    [
      'the cluster won’t let the bot restart',
      () => {
        const harness = withMount();
        harness.cluster.tryRestart = async ({ name }) =>
          name === 'store' ? { error: 'no', advice: 'Ask.' } : undefined;
        return harness;
      },
    ],
  ] as const)('is left running and unverified if it %s', async ([, open]) => {
    const harness = open();
    const first = await inSlack(harness, rotate);
    const confirmation = first.actions?.find(({ command }) => 'plan' in command.args);
    const card = confirmation ? await inSlack(harness, confirmation.command.line) : first;
    expect(versionOf(harness)).toBe(8);
    expect(card.state).toBe('warning');
    expect((await harness.ask(`secret sync ${path} --dry-run`)).state).not.toBe('failure');
    expect(harness.cluster.restarted).toEqual([path]);
  });

  test('isn’t restarted by a sync if it runs Vault', async () => {
    const harness = withMount({ isVaultServer: true });
    harness.vault.put(path, { 'api-key': 'another' }, {}, 8);
    await harness.ask(`secret sync ${path}`);
    expect(isRestarted(harness)).toBe(false);
  });

  test.for([
    ['', 'warning'],
    ['--rereads', 'success'],
  ])('in a pod that the bot can’t restart, ends `rotate %s` with %s', async ([flag, state]) => {
    const harness = withMount();
    const pod = { kind: 'Pod', namespace: 'media', name: 'bare', reason: { code: 'unwatched-mount' } };
    harness.cluster.otherHolders = async () => [pod];
    expect((await harness.ask(`${rotate} ${flag}`)).state).toBe(state);
  });

  test('isn’t restarted with --rereads, which answers for one run', async () => {
    const harness = withMount();
    expect((await harness.ask(`${rotate} --rereads`)).state).toBe('success');
    expect(isRestarted(harness)).toBe(false);
    expect(await answersIn(harness)).toBeUndefined();
    await harness.ask(rotate);
    expect(isRestarted(harness)).toBe(true);
  });

  test('isn’t called up to date while its pods are older than a verified value', async () => {
    const harness = withMount();
    await harness.ask(`${rotate} --rereads`);
    const card = await harness.ask(`secret status ${path}`);
    expect(card.state).toBe('info');
    expect(wordsOf(card)).toContain('isn’t known to reread');
    await harness.ask(`secret sync ${path}`);
    expect(isRestarted(harness)).toBe(true);
    expect((await harness.ask(`secret status ${path}`)).state).toBe('success');
  });

  test('stays up to date if only a key that it doesn’t mount has changed', async () => {
    const harness = withMount({ references: [{ use: 'volume', keys: ['other'] }] });
    await harness.ask(rotate);
    expect((await harness.ask(`secret status ${path}`)).state).toBe('success');
    expect(isRestarted(harness)).toBe(false);
  });

  test.for([rotate, `secret set ${path} api-key`, `secret undo ${path}`])(
    'needs the policy permission for `%s --rereads`',
    async (line) => {
      const grants = [grant(3, mediaPerson.id, ['read', 'rotate', 'set'], ['*'], ['**'])];
      const harness = withMount({}, openHarness({ grants, page: true, worker: new FakeWorker() }));
      const card = await inSlack(harness, `${line} --rereads`, mediaPerson);
      expect(card.state).toBe('failure');
      expect(wordsOf(card)).toContain('permission');
      expect(versionOf(harness)).toBe(7);
    },
  );

  test('needs that permission in the app’s own namespace', async () => {
    const grants = [
      grant(3, mediaPerson.id, ['read', 'rotate'], ['*'], ['**']),
      grant(4, mediaPerson.id, ['policy'], ['media'], ['**']),
    ];
    const harness = withMount({}, openHarness({ grants }));
    harness.cluster.add(externalSecret('home/wiki', [`${path}#api-key`]));
    harness.cluster.run(workload('home/wiki', { uses: ['volume'] }));
    expect((await inSlack(harness, `${rotate} --rereads`, mediaPerson)).state).toBe('failure');
  });

  test('follows a saved answer, unless a flag overrides it', async () => {
    const harness = withMount();
    await harness.ask(`secret policy ${path} --rereads`);
    expect((await runSchedule(harness)).state).toBe('success');
    expect(isRestarted(harness)).toBe(false);
    await harness.ask(`${rotate} --no-rereads`);
    expect(isRestarted(harness)).toBe(true);
    expect(await answersIn(harness)).toContain('Deployment/media/store=yes');
  });

  describe.for([`${path} --every 30d --auto`, 'media/* --every 30d --auto --confirm'])(
    'policy %s',
    (words) => {
      test('saves --rereads too', async () => {
        const harness = withMount();
        expect(wordsOf(await inSlack(harness, `secret policy ${words} --rereads`))).toContain(
          'Recorded that',
        );
        expect(await answersIn(harness)).toContain('Deployment/media/store=yes');
      });

      test('keeps an answer that asks for a restart', async () => {
        const harness = withMount();
        await harness.ask(`secret policy ${path} --no-rereads`);
        await inSlack(harness, `secret policy ${words} --rereads`);
        expect(await answersIn(harness)).toContain('Deployment/media/store=no');
      });

      test('saves nothing in a dry run', async () => {
        const harness = withMount();
        await inSlack(harness, `secret policy ${words} --rereads --dry-run`);
        expect(await answersIn(harness)).toBeUndefined();
      });
    },
  );

  test.for([
    ['a key', 'api-key --rereads', {}, 'yes'],
    ['--no-rereads although Reloader manages it', '--no-rereads', { restartedBy: { who: 'reloader' } }, 'no'],
  ] as const)('the policy accepts %s', async ([, flags, more, answer]) => {
    const harness = withMount(more);
    await harness.ask(`secret policy ${path} ${flags}`);
    expect(await answersIn(harness)).toContain(`Deployment/media/store=${answer}`);
  });

  test.for([
    ['--workload deployment/jellyfin --rereads', 'no such workload'],
    ['--rereads no', '--no-rereads'],
    ['--workload store --variable TOKEN --own-value no', '--no-own-value'],
    ['--rereads --every 30d', 'can’t be used with --rereads'],
  ])('the policy refuses %s', async ([flags, problem]) => {
    const harness = withMount();
    expect(wordsOf(await harness.ask(`secret policy ${path} ${flags}`))).toContain(problem);
    expect(await answersIn(harness)).toBeUndefined();
  });
});

describe('a program that is known to reread', () => {
  const known = { reading: 'continuously' };

  test.for([[`secret policy ${path} --no-rereads`, rotate], [`${rotate} --no-rereads`]])(
    'is restarted after %s',
    async (lines) => {
      const harness = withMount(known);
      for (const line of lines) expect((await harness.ask(line)).state).toBe('success');
      expect(harness.cluster.restarted).toContain('media/store');
    },
  );

  test('is left running otherwise', async () => {
    const harness = withMount(known);
    expect((await harness.ask(rotate)).state).toBe('success');
    expect(harness.cluster.restarted).toEqual([path]);
  });
});

describe('a workload that mounts a leaked value', () => {
  const onDelete = { restartedBy: { who: 'no', reason: { code: 'on-delete-strategy' } } };
  const openLeaks = async (harness: Harness) =>
    (await harness.run(harness.read('secret todo --kind leaked'))).facts().todo.length;

  test.for([`secret status ${path}`, `secret sync ${path}`, `secret sync ${path} --delete-leaked`, rotate])(
    'keeps the leak open and its version readable if it can’t be restarted: %s',
    async (line) => {
      const harness = withMount(onDelete);
      await harness.ask(`secret leaked ${path} --confirm`);
      expect((await harness.ask(line)).state).toBe('warning');
      expect(await openLeaks(harness)).toBe(1);
      expect(harness.vault.store.read(path, 7).deleted).not.toBe(true);
    },
  );

  test('is restarted by the rotation that closes the leak, and not by the next one', async () => {
    const harness = withMount({ reading: 'continuously' });
    await harness.ask('secret freeze --reason investigating');
    await harness.ask(`secret leaked ${path} --confirm`);
    await harness.ask('secret thaw');
    await harness.ask(rotate);
    expect(await openLeaks(harness)).toBe(0);
    await harness.ask(rotate);
    expect(harness.cluster.restarted.filter((each) => each === 'media/store')).toHaveLength(1);
  });
});

describe('an answer for one run', () => {
  const grants = [
    grant(3, mediaPerson.id, ['read', 'rotate', 'set'], ['*'], ['**']),
    grant(4, mediaPerson.id, ['policy'], ['home'], ['**']),
  ];
  const open = () =>
    withMount({ reading: 'continuously' }, openHarness({ grants, page: true, worker: new FakeWorker() }));
  const ask = (harness: Harness, line: string) => inSlack(harness, line, mediaPerson);
  const confirm = (harness: Harness, { actions }: Card) =>
    ask(harness, actions.find(({ confirms }) => confirms).command.line);

  test.for(['secret rotate media/j*', `secret undo ${path}`])(
    'the button of `%s` keeps the answer',
    async (line) => {
      const harness = open();
      await confirm(harness, await ask(harness, `${line} --no-rereads`));
      expect(harness.cluster.restarted).toContain('media/store');
    },
  );

  test('the one-time page keeps the answer', async () => {
    const harness = open();
    const call = { signal: new AbortController().signal, requestId: 'test' };
    const { links } = await ask(harness, `secret set ${path} api-key --no-rereads`);
    const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
    await harness.take(
      { request, values: new Map([['api-key', new SecretValue('an-entered-value')]]) },
      call,
    );
    await expect.poll(() => harness.cluster.restarted).toContain('media/store');
  });

  test('doesn’t count during a leak', async () => {
    const harness = open();
    await harness.ask(`secret policy ${path} api-key --location external`);
    await harness.ask(`secret leaked ${path} --confirm`);
    await harness.ask(`secret policy ${path} api-key --location vault-only`);
    await harness.ask(`${rotate} --rereads`);
    expect(harness.cluster.restarted).toContain('media/store');
  });
});
