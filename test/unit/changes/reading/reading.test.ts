import { describe, expect, onTestFinished, test } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { dataRecord } from '../../../../src/workflows/lost-data/record.ts';
import { scheduledBatchState } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { openWithLogins } from '../../../support/fake-logins.ts';
import { FakeWorker } from '../../../support/fake-worker.ts';
import { admin, grant, type Harness, mediaPerson, openHarness, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { failListsOf } from '../../../support/records.ts';

const path = 'media/jellyfin';
const rotate = `secret rotate ${path} api-key`;
const server = { isServerFor: () => true };

/** Adds `media/store`, which mounts the Secret that `media/jellyfin` reads as a variable. */
function withMount(more = {}, harness = openHarness()): Harness {
  onTestFinished(() => harness.operations.close());
  harness.cluster.run(workload('media/store', { uses: ['volume'], ...more }), 'jellyfin');
  return harness;
}

const press = (harness: Harness, { actions = [] }: Card, label: string) =>
  inSlack(harness, actions.find((each) => each.label === label)!.command.line);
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
    ['postgresql', [path]],
  ])('is recognised by a check of the type %s, or not', async ([type, restarted]) => {
    const { harness, logins } = openWithLogins('replaces');
    withMount({}, harness).cluster.serversByHost = { 'store.media.svc': 'store' };
    logins.checks = logins.checks.map((each) => ({ ...each, type, url: 'redis://store.media.svc' }));
    await harness.ask(rotate);
    expect(harness.cluster.restarted).toEqual(restarted);
  });

  test('isn’t taken for one if an operator owns it', async () => {
    const harness = withMount({ ...server, controller: 'Redis store' });
    expect((await inSlack(harness, rotate)).title).toContain('reread its mounted file?');
  });

  test('isn’t taken for one if a database operator sets the password', async () => {
    const harness = withMount(server);
    const reader = { namespace: 'media', name: 'jellyfin' };
    const database = { kind: 'Cluster', operator: 'CloudNativePG', server: 'PostgreSQL', user: 'web' };
    harness.cluster.databases.push({ ...reader, ...database, reader, password: ['api-key'], username: [] });
    expect((await inSlack(harness, rotate)).title).toContain('reread its mounted file?');
  });

  test('keeps its clients running if its restart fails', async () => {
    const harness = withMount(server);
    harness.cluster.rollout = { state: 'failed', reason: { code: 'paused' } };
    expect((await harness.ask(rotate)).state).not.toBe('success');
    expect(harness.cluster.restarted).toEqual(['media/store']);
  });
});

test('an answer about a mounted file doesn’t confirm a later warning about lost data', async () => {
  const harness = withMount();
  const { actions } = await inSlack(harness, `${rotate} --confirm --plan ask`);
  failListsOf(harness.leases, dataRecord);
  const question = await inSlack(
    harness,
    actions.find(({ command }) => 'rereads' in command.args).command.line,
  );
  expect(question.title).toContain('the only copy');
  expect((await press(harness, question, 'Run anyway')).state).toBe('success');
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

  test('leaves a script’s rotation unverified, and doesn’t lock the client out', async () => {
    const harness = open();
    expect((await harness.ask(rotate, shell)).state).toBe('warning');
    expect(versionOf(harness)).toBe(8);
    expect(harness.cluster.restarted).toEqual([]);
  });
});

describe('any other app that mounts the value', () => {
  test.for([
    ['Restart after every change', 'no', [path, 'media/store']],
    ['Rely on the mounted file', 'yes', [path]],
  ] as const)('is asked about once: %s', async ([label, answer, restarted]) => {
    const harness = withMount();
    const question = await inSlack(harness, rotate);
    expect(question.title).toBe('Does Deployment media/store reread its mounted file?');
    expect(versionOf(harness)).toBe(7);
    expect((await press(harness, question, label)).state).toBe('success');
    expect(await answersIn(harness)).toBe(`Deployment/media/store=${answer}`);
    const again = await inSlack(harness, rotate);
    expect(again.state).toBe('success');
    expect(wordsOf(again)).not.toContain('assumed');
    expect(harness.cluster.restarted).toEqual([...restarted, ...restarted]);
  });

  test.for([
    `secret set ${path} api-key`,
    `secret undo ${path}`,
    'secret rotate media/*',
    `secret policy ${path} --every 30d --auto`,
    'secret policy media/* --every 30d --auto',
  ])('is also asked about by %s', async (line) => {
    const harness = withMount({}, openHarness({ page: true, worker: new FakeWorker() }));
    const next = await press(harness, await inSlack(harness, line), 'Restart after every change');
    expect(await answersIn(harness)).toBe('Deployment/media/store=no');
    expect(wordsOf(next)).not.toContain('mounts the value');
    expect(next.state).not.toBe('failure');
  });

  test('an answer doesn’t cover a workload that appeared after the question', async () => {
    const harness = withMount();
    const question = await inSlack(harness, rotate);
    harness.cluster.run(workload('media/late', { uses: ['volume'] }), 'jellyfin');
    expect((await press(harness, question, 'Rely on the mounted file')).title).toContain(
      'The plan has changed',
    );
    expect(await answersIn(harness)).toBeUndefined();
  });

  test('only someone who may set the policy can answer, and others can go on', async () => {
    const harness = withMount();
    const { actions } = await inSlack(harness, rotate, mediaPerson);
    expect(actions?.map(({ label }) => label)).toEqual(['Continue without a restart']);
    expect((await inSlack(harness, `${rotate} --rereads`, mediaPerson)).state).toBe('failure');
    expect(await answersIn(harness)).toBeUndefined();
  });

  test('neither a freeze nor a dry run lets an answer be saved', async () => {
    const harness = withMount();
    expect(wordsOf(await harness.ask(`${rotate} --rereads --dry-run`))).toContain('dry run can’t save');
    await harness.ask(`secret freeze ${path} --reason audit`);
    await harness.ask('secret rotate media/* --rereads');
    expect(await answersIn(harness)).toBeUndefined();
  });

  test.for([
    ['Reloader manages it', { restartedBy: { who: 'reloader' } }, ''],
    ['it is known to reread', { reading: 'continuously' }, ''],
    ['the command has --restart', {}, '--restart'],
  ] as const)('isn’t asked about if %s', async ([, more, flag]) => {
    const card = await inSlack(withMount(more), `${rotate} ${flag}`);
    expect(card.state).toBe('success');
    expect(wordsOf(card)).not.toContain('assumed');
  });

  test.for([
    ['a script', (harness) => harness.ask(rotate, shell)],
    ['the schedule', runSchedule],
    [
      'a sync',
      (harness) => harness.ask(`${rotate} --no-restart`).then(() => harness.ask(`secret sync ${path}`)),
    ],
  ])('without an answer, %s succeeds, and says what it assumed', async ([, run]) => {
    const harness = withMount();
    const { state, lines } = await run(harness);
    expect(state).toBe('success');
    expect(wordsOf({ title: '', lines })).toMatch(
      /assumed that Deployment media\/store.*sync media\/jellyfin --restart/,
    );
    expect(harness.cluster.restarted).toEqual([path]);
  });

  test('the policy changes an answer, which a rotation’s flag doesn’t', async () => {
    const harness = withMount();
    await harness.ask(`secret policy ${path} --rereads`);
    expect(wordsOf(await harness.ask(`${rotate} --no-rereads`))).toContain('--no-rereads has no effect');
    await harness.ask(`secret policy ${path} --workload deployment/store --no-rereads`);
    expect(await answersIn(harness)).toContain('Deployment/media/store=no');
    await harness.ask(`${rotate} --no-restart`);
    await harness.ask(`secret sync ${path}`);
    expect(harness.cluster.restarted).toContain('media/store');
  });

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

  test('doesn’t stop the rotation of someone who can’t answer', async () => {
    const card = await withMount(known).ask(`${rotate} --no-rereads`, mediaPerson);
    expect(wordsOf(card)).toContain('--no-rereads has no effect');
  });

  test('isn’t covered by the button of a question about another app', async () => {
    const harness = withMount();
    harness.cluster.run(workload('media/home', { uses: ['volume'], ...known }), 'jellyfin');
    await press(harness, await inSlack(harness, rotate), 'Restart after every change');
    expect(await answersIn(harness)).toBe('Deployment/media/store=no');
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

describe('a program that rereads most files, without the policy permission', () => {
  const mostly = { mostlyRereads: true };
  const grants = [
    grant(3, mediaPerson.id, ['read', 'rotate', 'set'], ['*'], ['**']),
    grant(4, mediaPerson.id, ['policy'], ['home'], ['**']),
  ];
  const open = () => withMount(mostly, openHarness({ grants, page: true, worker: new FakeWorker() }));
  const ask = (harness: Harness, line: string) => inSlack(harness, line, mediaPerson);
  const confirm = (harness: Harness, { actions }: Card) =>
    ask(harness, actions.find(({ confirms }) => confirms).command.line);

  test.for([
    ['--rereads', false],
    ['--no-rereads', true],
  ])('obeys %s once, and says so', async ([flag, isRestarted]) => {
    const harness = open();
    const card = await ask(harness, `${rotate} ${flag}`);
    expect(card.state).toBe('success');
    expect(wordsOf(card)).toContain('wasn’t saved');
    expect(harness.cluster.restarted.includes('media/store')).toBe(isRestarted);
    expect((await answersIn(harness)) ?? '').not.toContain('media/store');
  });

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

  test.for(['--rereads', '--no-rereads'])('with %s, another question is asked only once', async (flag) => {
    const harness = open();
    harness.cluster.run(workload('media/vault', { isVaultServer: true }), 'jellyfin');
    await confirm(harness, await ask(harness, `${rotate} ${flag}`));
    expect(versionOf(harness)).toBe(8);
  });

  test('is restarted during a leak, whatever the answer', async () => {
    const harness = open();
    await harness.ask(`secret policy ${path} api-key --location external`);
    await harness.ask(`secret leaked ${path} --confirm`);
    await harness.ask(`secret policy ${path} api-key --location vault-only`);
    // The answer is about the other secret of the batch.
    harness.vault.put('media/jobs', { token: 'x' }, { 'chatelaine-locations': 'token=vault-only' }, 1);
    harness.cluster.add(externalSecret('media/jobs', ['media/jobs#token']));
    harness.cluster.run(workload('media/jobs', { uses: ['volume'], ...mostly }));
    expect(wordsOf(await ask(harness, 'secret rotate media/j* --rereads --confirm'))).toContain(
      'wasn’t saved',
    );
    expect(harness.cluster.restarted).toContain('media/store');
  });

  test('doesn’t lift the refusal for another app', async () => {
    const harness = open();
    harness.cluster.run(workload('media/other', { uses: ['volume'] }), 'jellyfin');
    expect((await ask(harness, `${rotate} --rereads`)).state).toBe('failure');
  });

  test('doesn’t keep `policy` from saving the answer for another app', async () => {
    const harness = open();
    harness.cluster.add(externalSecret('home/wiki', [`${path}#api-key`]));
    harness.cluster.run(workload('home/wiki', { uses: ['volume'] }));
    await ask(harness, 'secret policy home/wiki --rereads');
    expect(await answersIn(harness)).toContain('Deployment/home/wiki=yes');
  });

  test('someone with that permission still saves the answer', async () => {
    const harness = open();
    await harness.ask(`${rotate} --rereads`);
    expect(await answersIn(harness)).toBe('Deployment/media/store=yes');
  });
});
