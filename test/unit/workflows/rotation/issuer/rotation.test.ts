import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Actor, KeyName, Namespace, VaultPath } from '../../../../../src/core/names/names.ts';
import { describeWorkerFailure, WorkerFailure } from '../../../../../src/core/ports/worker.ts';
import { CommandResult } from '../../../../../src/core/result/schema.ts';
import { findOverwrittenKey } from '../../../../../src/keys/state/read.ts';
import { scheduledBatchState } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, objectName, workload } from '../../../../support/fake-cluster.ts';
import { openWithIssuers } from '../../../../support/fake-issuers.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { crashedContainer, newestValue, rejectNewValues } from '../../../../support/fake-worker.ts';
import { admin, canary, grant, syncPerson } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { until } from '../../../../support/until.ts';

const [path, wiki] = ['media/backups', 'media/wiki'];
const [rotate, revoke] = [`secret rotate ${path}`, `secret revoke ${path}`];
const bothValid = { k7: 'active', k8: 'active' };
const switched = { k7: 'disabled', k8: 'active' };
const back = { k7: 'active', k8: 'disabled' };
const namespace = Namespace.parse('media');
const job = { kind: 'Job', namespace, name: 'nightly-1', reason: { code: 'unwatched-pods' } } as const;

function open(options?: Parameters<typeof openWithIssuers>[0]) {
  const opened = openWithIssuers(options);
  const { harness } = opened;
  onTestFinished(() => harness.operations.close());
  async function run(line: string, actor?: Actor) {
    const parsed = harness.read(line, actor);
    if (parsed.kind !== 'ready') return { ...parsed.card, text: wordsOf(parsed.card), facts: undefined };
    const answer = await harness.run(parsed, actor);
    const card = (answer.card ?? answer.operationCard)!;
    return { ...card, text: wordsOf(card), facts: answer.facts?.() };
  }
  const todo = async (name = path) =>
    (await run(`secret status ${name}`)).facts?.todo?.map(({ kind }) => kind);
  const custom = () => harness.vault.secrets.get(path)!.custom;
  return { ...opened, cluster: harness.cluster, run, todo, custom };
}

type Opened = ReturnType<typeof open>;

describe('an issued key', () => {
  test('changes with its ID, and the message is green only once the old one is disabled', async () => {
    const { run, issuers, harness, todo, custom } = open({ settings: { settleSeconds: 1 } });
    const { state, facts, steps } = await run(`${rotate} id`);
    expect([state, issuers.keys, issuers.actions]).toEqual(['success', switched, ['issue', 'disable']]);
    expect(harness.messages.flat().filter((card) => card.state !== 'working')).toHaveLength(1);
    expect(JSON.stringify(steps)).toMatch(/issued .*has v8.*restarted.*disabled the old/);
    const expires = expect.stringMatching(/^\d{4}-/);
    expect(CommandResult.shape.credentials.parse(facts?.credentials)).toMatchObject([
      { state: 'disabled', deleteAt: expires, expires },
    ]);
    expect(custom()['chatelaine-locations']).toBe('id=external,s3-key=external');
    const status = await run(`secret status ${path}`);
    expect(status.fields?.map(({ label }) => label).slice(-2)).toEqual([
      'Issuer of s3-key',
      'Expiry of s3-key',
    ]);
    expect(status.facts?.credentials).toMatchObject([{ issuer: 'garage', expires }]);
    await run(rotate);
    expect(await todo()).toEqual([]);
  });

  test('stays valid while another key may contain it, until someone has answered', async () => {
    const { run, issuers, harness } = open();
    const { versions, custom } = harness.vault.secrets.get(path)!;
    harness.vault.put(
      path,
      { ...Object.fromEntries(versions.at(-1)!), 'rclone.conf': canary, region: 'eu' },
      custom,
    );
    const { state, text } = await run(`${rotate} s3-key`);
    expect([state, text.includes('Key rclone.conf may contain'), text.includes('region')]).toEqual([
      'warning',
      true,
      false,
    ]);
    expect([(await run(revoke)).state, issuers.actions]).toEqual(['warning', ['issue']]);
    expect((await run(`secret policy ${path} rclone.conf --independent`)).state).toBe('success');
    expect([(await run(revoke)).state, issuers.actions]).toEqual(['success', ['issue', 'disable']]);
  });

  test('stays valid while a workload reads its secret, but not its ID', async () => {
    const { run, cluster, issuers } = open();
    cluster.add(externalSecret('media/mailer', [`${path}#s3-key`]));
    cluster.run(workload('media/mailer'));
    expect((await run(rotate)).text).toContain('media/mailer gets the new secret, but not its ID');
    expect([(await run(revoke)).state, issuers.keys]).toEqual(['warning', bothValid]);
  });

  test('restarts a workload that only mounts it', async () => {
    const { run, cluster } = open();
    cluster.add(externalSecret('media/files', [path]));
    cluster.run(workload('media/files', { uses: ['volume'] }));
    expect([(await run(rotate)).state, cluster.restarted.toSorted()]).toEqual([
      'success',
      [path, 'media/files'],
    ]);
  });

  test('waits for a running Job', async () => {
    const { run, cluster, issuers, todo } = open({ settings: { rolloutSeconds: 600 } });
    const seen: object[] = [];
    cluster.otherHolders = async () => (seen.push({ ...issuers.keys }) < 4 ? [job] : []);
    expect([(await run(rotate)).state, seen[3], issuers.keys]).toEqual(['success', bothValid, switched]);
    expect(await todo()).toEqual([]);
  });

  const later = (change: (opened: Opened) => unknown) => (opened: Opened) => {
    opened.cluster.onRollOut = () => void change(opened);
  };
  test.each<[string, (opened: Opened) => unknown]>([
    ['a Job that keeps running', ({ cluster }) => Object.assign(cluster, { unverifiable: [job] })],
    ['a Secret without a workload', ({ cluster }) => cluster.add(externalSecret('media/velero', [path]))],
    ['a new ExternalSecret', later(({ cluster }) => cluster.add(externalSecret('media/late', [path])))],
    [
      'a new workload',
      later(({ cluster }) =>
        cluster.workloads.push({ ...cluster.workloads.at(-2)!, workload: workload('media/late') }),
      ),
    ],
    [
      'a new pod that mounts it',
      later(({ cluster }) =>
        Object.assign(cluster, {
          unverifiable: [{ ...job, kind: 'Pod', reason: { code: 'unwatched-mount' } }],
        }),
      ),
    ],
    [
      'a crash after the rollout',
      later(({ cluster }) =>
        Object.assign(cluster, {
          otherHolders: async () => cluster.restartedContainers.set(path, crashedContainer()) && [],
        }),
      ),
    ],
    [
      'a newer version',
      later(({ harness }) => harness.vault.overwrite(path, { id: 'k7', 's3-key': canary })),
    ],
    [
      'a version from an unknown writer',
      ({ issuers }) =>
        Object.assign(issuers.on, {
          issue: (work: () => object) => work() && { state: 'unconfirmed', reason: 'killed' },
        }),
    ],
    [
      'an unfinished rotation of the same identity',
      ({ issuers, harness }) => {
        issuers.entries.push({ ...issuers.entries[0]!, path: VaultPath.parse('media/twin') });
        harness.vault.put(
          'media/twin',
          { id: 'other' },
          { 'chatelaine-old-v6-s3-key': 'valid', 'chatelaine-proven': 'v6' },
        );
      },
    ],
    ['an issuer that has gone down', ({ issuers }) => issuers.fail('disable', 'issuer-unreachable')],
  ])('stays valid and on the to-do list with %s', async (_name, arrange) => {
    const opened = open();
    arrange(opened);
    const { state, text, facts } = await opened.run(`${rotate} --no-rollback`);
    expect(state).not.toBe('success');
    expect(text).toMatch(/The old credential at garage (is still|may still be) valid/);
    expect([opened.issuers.keys, facts?.credentials?.[0]?.state]).toEqual([bothValid, 'not-revoked']);
    expect(await opened.todo()).toContain('old-credential');
  });

  test('is neither revoked during a freeze, nor rotated twice at once', async () => {
    const { run, cluster, issuers } = open();
    const rivals: unknown[] = [];
    const restart = cluster.restart.bind(cluster);
    cluster.restart = async (...given) => {
      for (const line of [rotate, `${revoke} --force`]) rivals.push((await run(line)).facts?.error?.code);
      await run('secret freeze media --reason audit');
      return restart(...given);
    };
    expect((await run(rotate)).facts?.error?.code).toBe('frozen');
    expect((await run(revoke)).facts?.error?.code).toBe('frozen');
    expect([rivals, issuers.keys]).toEqual([['already-at-work', 'already-at-work'], bothValid]);
  });

  test.each(WorkerFailure.options)('is unchanged after %s, and the message says why', async (reason) => {
    const { harness, issuers, cluster, custom } = open();
    issuers.fail('issue', reason);
    const card = await harness.ask(rotate);
    expect(wordsOf(card).replaceAll('`', '')).toContain(
      `${describeWorkerFailure(reason).slice(1).replaceAll('`', '')}. Nothing was written`,
    );
    expect([card.state, cluster.restarted, custom()['chatelaine-old-v7-s3-key']]).toEqual([
      'failure',
      [],
      undefined,
    ]);
  });

  test('isn’t issued unless the open revocation can be recorded', async () => {
    const { run, harness, issuers } = open();
    harness.vault.fails.set('annotate', fault('vault-denied'));
    expect([(await run(rotate)).state, issuers.actions]).toEqual(['failure', []]);
  });

  test('isn’t replaced if it is marked as an encryption key', async () => {
    const { run, issuers, custom } = open();
    custom()['chatelaine-encryption-keys'] = 's3-key=yes';
    expect([(await run(rotate)).text, issuers.actions]).toEqual([
      expect.stringContaining('encryption key'),
      [],
    ]);
  });

  test('stays on the to-do list if a late Job replaces it first', async () => {
    const { run, issuers, todo } = open();
    issuers.on.issue = (work) => [work(), work()][1]!;
    expect([(await run(rotate)).state, await todo()]).toEqual(['failure', ['old-credential']]);
  });

  test('can’t be confirmed by a receipt from before its rotation', async () => {
    const { run, custom } = open();
    custom()['chatelaine-issuer-receipt'] = 's3-key=v8';
    expect([(await run(rotate)).state, custom()['chatelaine-issuer-receipt']]).toEqual([
      'success',
      undefined,
    ]);
  });

  test('makes room at the issuer’s limit', async () => {
    const { run, issuers } = open();
    issuers.on.issue = (work) =>
      Object.keys(issuers.keys).length < 2 ? work() : { state: 'failed', reason: 'key-limit' };
    await run(rotate);
    expect([(await run(rotate)).state, issuers.keys]).toEqual(['success', { k8: 'disabled', k9: 'active' }]);
  });

  test.each([
    [rotate, 'you didn’t specify one'],
    [`${rotate} s3-key other`, 'has to be changed at its issuer'],
    [`${rotate} s3-key --kind hex`, 'can’t specify'],
    [`${rotate} s3-key --location vault-only`, 'can’t specify'],
    [`secret set ${wiki} db-password`, 'has to be changed at its issuer'],
    [revoke, 'is waiting to be revoked'],
  ])('%s is refused', async (line, words) => {
    const { run, harness, issuers } = open({ page: true });
    harness.vault.overwrite(path, { id: 'k7', 's3-key': canary, other: canary });
    expect((await run(line)).text).toContain(words);
    expect(issuers.actions).toEqual([]);
  });
});

describe('an open revocation', () => {
  test('of a hand-made key needs a person with permission, and no second restart', async () => {
    const { run, issuers, cluster, todo } = open();
    issuers.isFirstHandMade = true;
    const { state, actions } = await run(`${rotate} --confirm`);
    const confirm = actions![0]!.command.line;
    expect([state, (await run(revoke)).state]).toEqual(['warning', 'warning']);
    expect((await run(confirm, syncPerson)).state).toBe('failure');
    expect(issuers.keys).toEqual(bothValid);
    expect((await run(confirm)).state).toBe('success');
    expect([issuers.keys, cluster.restarted, await todo()]).toEqual([switched, [path], []]);
  });

  test.each(['--confirm', '--force'])('can’t be finished by an agent with %s', async (flag) => {
    const agent: Actor = { id: 'agent', name: 'agent', surface: 'terminal' };
    const { run, issuers } = open({ grants: [grant(3, 'agent', ['read', 'rotate'], ['*'])] });
    await run(`${rotate} --no-restart`, agent);
    expect([(await run(`${revoke} ${flag}`, agent)).facts?.error?.code, issuers.keys]).toEqual([
      'not-permitted',
      bothValid,
    ]);
  });

  test('doesn’t rely on a sync that trusted a mounted file', async () => {
    const { run, cluster } = open();
    cluster.add(externalSecret('media/files', [path]));
    cluster.run(workload('media/files', { uses: ['volume'], reading: 'continuously' }));
    await run(`${rotate} --no-restart`);
    await run(`secret sync ${path}`);
    expect(cluster.restarted).toEqual([path]);
    expect([(await run(revoke)).state, cluster.restarted]).toEqual(['success', [path, 'media/files']]);
  });

  test('that can’t be verified needs --force', async () => {
    const { run, cluster, issuers } = open();
    cluster.add(externalSecret('media/velero', [path]));
    await run(rotate);
    expect((await run(revoke)).text).toContain('--force');
    expect(issuers.keys).toEqual(bothValid);
    await run(`${revoke} --force`);
    expect(issuers.keys).toEqual(switched);
  });

  test.each([rotate, revoke, `secret revoked ${path} s3-key`])('is closed by %s', async (line) => {
    const { run, todo } = open();
    await run(`${rotate} --no-restart`);
    expect((await run('secret todo media')).actions?.map(({ command }) => command.line)).toContain(
      `${revoke} s3-key`,
    );
    await run(line);
    expect(await todo()).not.toContain('old-credential');
  });
});

describe('a batch', () => {
  function scheduled(key: string, ports: Pick<Opened, 'worker'>) {
    const due = [{ path: VaultPath.parse(path), target: path, key: KeyName.parse(key) }];
    const times = { pauseSeconds: 0, syncSeconds: 60, rolloutSeconds: 60, settleSeconds: 0, watchSeconds: 0 };
    return scheduledBatchState(
      due,
      { since: new Date().toISOString(), settings: { ...times, rotationsPerDay: 5 } },
      ports,
    );
  }

  const withOtherKey = ({ harness }: Opened) =>
    harness.vault.put(
      path,
      { id: 'k7', 's3-key': canary, other: canary },
      { 'chatelaine-locations': 'other=vault-only,id=vault-only' },
    );

  test('rotates an entry and the path’s other keys separately, and confirms nothing', async () => {
    const opened = open({ settings: { pauseSeconds: 600 } });
    withOtherKey(opened);
    opened.issuers.isFirstHandMade = true;
    const line = `secret rotate ${path},${wiki}`;
    expect((await opened.run(line)).text).toContain('new connections will fail');
    const { facts } = await opened.run(`${line} --confirm`);
    expect(facts?.credentials).toMatchObject([
      { path, state: 'not-revoked', reason: 'confirmation-required' },
      { path: wiki, state: 'applied' },
    ]);
    expect(facts?.batch?.items).toMatchObject([
      { keys: ['id', 's3-key'], state: 'unverified' },
      { keys: ['other'], state: 'verified' },
      { keys: ['db-password'], state: 'verified' },
    ]);
    expect([newestValue(opened.harness, path, 'id'), opened.issuers.keys]).toEqual(['k8', bothValid]);
  });

  test('reports the credentials of its other items after a rollback', async () => {
    const { run, harness } = open();
    rejectNewValues(harness, wiki, 'db-password');
    expect((await run(`secret rotate ${path},${wiki} --confirm`)).facts).toMatchObject({
      rollbacks: [{ path: wiki, state: 'recovered' }],
      credentials: [
        { path, state: 'disabled' },
        { path: wiki, state: 'applied' },
      ],
    });
  });

  test('generates no value for an entry whose issuer is no longer configured', async () => {
    const { run, harness, cluster, issuers } = open();
    cluster.onRollOut = () => void issuers.entries.splice(1);
    const { facts, text } = await run(`secret rotate ${path},${wiki} --location vault-only --confirm`);
    expect(newestValue(harness, wiki, 'db-password')).toBe(canary);
    expect(facts?.batch?.items).toMatchObject([{ state: 'verified' }, { state: 'failed' }]);
    expect(text).toContain('no longer configured');
  });

  test('that the schedule started issues and revokes the key', async () => {
    const { harness, worker, issuers } = open();
    await harness.operations.start({
      id: 'ab12cd34',
      kind: 'rotate-many',
      state: scheduled('s3-key', { worker }),
      actor: admin,
      requestId: 'ab12cd34',
      replyTo: { surface: 'slack', channel: 'C0PLATFORM' },
      locks: [],
    });
    await until('its end', () => harness.messages.at(-1)?.at(-1)?.state === 'success');
    expect(issuers.keys).toEqual(switched);
  });

  test('can be scheduled', async () => {
    const { run, worker, custom } = open();
    await run(`secret policy ${path} s3-key --every 30d --auto`);
    expect(custom()['chatelaine-every']).toBe(`s3-key=30d|${admin.id}`);
    const due = ['other', 's3-key'].map((key) => ({
      path: VaultPath.parse(path),
      target: path,
      key: KeyName.parse(key),
    }));
    expect(scheduledBatchState(due, {} as never, { worker }).rotations).toMatchObject([
      { properties: ['id', 's3-key'] },
      { properties: ['other'] },
    ]);
  });

  test.each([
    ['', bothValid],
    [' --revoke-first', { k8: 'active' }],
  ])('deletes a leaked key%s', async (flag, atRestart) => {
    const { run, issuers, cluster, todo } = open();
    issuers.isFirstHandMade = true;
    const seen: object[] = [];
    cluster.onRollOut = () => void seen.push({ ...issuers.keys });
    const preview = await run(`secret leaked ${path}${flag}`);
    expect(preview.text).toContain('even if they were made by hand');
    expect((await run(preview.actions![0]!.command.line)).state).toBe('success');
    expect([seen, issuers.keys, await todo()]).toEqual([[atRestart], { k8: 'active' }, []]);
  });

  test('leaves a leaked key that it couldn’t delete for the next rotation to delete', async () => {
    const { run, issuers } = open();
    issuers.fail('delete', 'issuer-unreachable');
    await run(`secret leaked ${path} --confirm`);
    issuers.on.delete = undefined;
    expect([(await run(rotate)).state, issuers.keys]).toEqual(['success', { k9: 'active' }]);
  });

  test('resolves a leak whose key can only be disabled, and doesn’t say that it was deleted', async () => {
    const { run, issuers } = open();
    issuers.fail('delete', 'kept-disabled');
    const { state, text } = await run(`secret leaked ${path} --confirm`);
    expect(state).toBe('success');
    expect(text).toContain('It won’t be deleted');
  });

  test('keeps a leaked version until its key is deleted', async () => {
    const opened = open();
    const { run, issuers } = opened;
    withOtherKey(opened);
    issuers.fail('delete', 'issuer-unreachable');
    expect((await run(`secret leaked ${path} --confirm`)).text).toContain('is not resolved yet');
    issuers.on.delete = undefined;
    expect([(await run(revoke)).state, issuers.keys]).toEqual(['success', { k8: 'active' }]);
  });
});

describe('going back', () => {
  const undo = `secret undo ${path} --confirm`;

  test('enables the old key before the apps get it, in both directions', async () => {
    const { run, issuers, cluster, todo } = open();
    await run(rotate);
    const seen: object[] = [];
    cluster.onRollOut = () => void seen.push({ ...issuers.keys });
    expect([(await run(undo)).state, issuers.keys]).toEqual(['success', back]);
    expect([(await run(`${undo} --version 8`)).state, issuers.keys]).toEqual(['success', switched]);
    expect([(await run(`${undo} --version 7 --from 10`)).state, issuers.keys]).toEqual(['success', back]);
    expect([seen, await todo()]).toEqual([[bothValid, bothValid, bothValid], []]);
  });

  test.each<[string, (opened: Opened) => unknown]>([
    ['deleted', ({ issuers }) => delete issuers.keys['k7']],
    [
      'due for deletion',
      ({ custom }) =>
        Object.assign(custom(), { 'chatelaine-old-v7-s3-key': 'disabled|2020-01-01T00:00:00Z' }),
    ],
  ])('is refused if the key is %s', async (_name, arrange) => {
    const opened = open();
    await opened.run(rotate);
    arrange(opened);
    const { text } = await opened.run(undo);
    expect(text).toContain('has been deleted at the issuer');
    expect(text).not.toContain('by hand');
    expect([opened.worker.jobs.size, opened.custom()['chatelaine-old-v7-s3-key']]).toEqual([
      0,
      expect.stringMatching(/^disabled/),
    ]);
  });

  test('is automatic if the new key breaks an app, and revokes that key', async () => {
    const { run, harness, issuers, todo } = open();
    rejectNewValues(harness, path, 's3-key');
    expect((await run(rotate)).facts).toMatchObject({
      rollbacks: [{ state: 'recovered' }],
      credentials: [{ state: 'disabled' }],
    });
    expect([issuers.keys, await todo()]).toEqual([back, ['rotation-undone']]);
  });

  test('is refused for a version without the key', async () => {
    const { run, harness } = open();
    harness.vault.overwrite(path, { other: canary });
    harness.vault.overwrite(path, { id: 'k7', 's3-key': canary });
    expect((await run(`${undo} --version 8`)).text).toContain('stay valid at its issuer');
  });

  test('also restarts an app that the failed rotation never reached', async () => {
    const { run, harness, cluster } = open();
    cluster.add(externalSecret('media/behind', [path]));
    cluster.run(workload('media/behind'));
    await run(`${rotate} --no-restart`);
    cluster.syncs.set('media/behind', { state: 'gone' });
    cluster.onRollOut = (name) => {
      cluster.syncs.clear();
      cluster.restartedContainers.set(
        name,
        newestValue(harness, path, 'id') === 'k9' ? crashedContainer() : {},
      );
    };
    expect((await run(rotate)).facts?.rollbacks).toMatchObject([{ state: 'recovered' }]);
    expect(cluster.restarted.toSorted()).toEqual([path, path, 'media/behind']);
  });

  test('is automatic if the app fails after the revocation', async () => {
    const { run, harness, issuers, cluster } = open({ watches: true, settings: { watchSeconds: 600 } });
    await run(rotate);
    rejectNewValues(harness, path, 's3-key');
    cluster.restartedContainers.set(path, crashedContainer());
    await until('the new key is disabled', () => issuers.keys['k8'] === 'disabled');
    expect(issuers.keys).toEqual(back);
  });
});

describe('a database password', () => {
  test('that is set for only one of its user’s hosts is delivered, but isn’t green', async () => {
    const { run, issuers, cluster } = open();
    issuers.on.apply = () => ({ state: 'failed', reason: 'other-accounts' });
    const { state, text } = await run(`secret rotate ${wiki}`);
    expect([state, cluster.restarted, issuers.actions]).toEqual(['warning', [wiki], ['check', 'apply']]);
    expect(text).toContain('accounts for other hosts');
  });

  test('that keeps its role’s expiry date is delivered, with a warning', async () => {
    const { run, issuers, cluster } = open();
    issuers.on.apply = () => ({ state: 'failed', reason: 'expiry-kept' });
    const { text } = await run(`secret rotate ${wiki}`);
    expect([cluster.restarted, issuers.actions]).toEqual([[wiki], ['check', 'apply']]);
    expect(text).toMatch(/Warning: .*VALID UNTIL/);
  });

  const line = `secret rotate ${wiki}`;
  const isInStep = ({ issuers, harness }: Opened) =>
    issuers.password === newestValue(harness, wiki, 'db-password');

  test('is set before the restart, and its gap is announced and reported', async () => {
    const opened = open();
    const seen: boolean[] = [];
    opened.cluster.onRollOut = () => void seen.push(isInStep(opened));
    expect((await opened.run(`${line} --dry-run`)).text).toContain('new connections will fail');
    const { state, text, facts } = await opened.run(line);
    expect(wordsOf(opened.harness.messages[0]![0]!)).toContain('new connections will fail');
    expect(text).toMatch(/may have failed for up to \d/);
    expect([state, seen, facts?.credentials]).toMatchObject([
      'success',
      [true],
      [{ state: 'applied', gapMs: expect.any(Number) }],
    ]);
    expect(opened.issuers.password).not.toBe(canary);
  });

  test('isn’t changed if an operator would hold up the restart', async () => {
    const { run, cluster, issuers } = open();
    cluster.databases.push({
      ...objectName('media/postgres'),
      kind: 'Cluster',
      operator: 'CloudNativePG',
      server: 'PostgreSQL',
      user: 'wiki',
      reader: objectName(wiki),
      password: [KeyName.parse('db-password')],
      username: [],
      updateBlocker: {
        code: 'missing-label',
        operator: 'CloudNativePG',
        externalSecret: wiki,
        label: 'cnpg.io/reload',
      },
    });
    const { text } = await run(line);
    expect([issuers.actions, cluster.restarted]).toEqual([[], []]);
    expect(text).toContain('cnpg.io/reload');
  });

  test('isn’t written if the worker couldn’t set it', async () => {
    const { run, issuers } = open();
    issuers.fail('check', 'issuer-denied');
    expect((await run(line)).facts?.error).toEqual({ code: 'issuer-failed', mayHaveChanged: false });
  });

  test.each([line, `${line}* --confirm`])(
    'is restored in Vault if the database refuses it: %s',
    async (command) => {
      const opened = open();
      opened.issuers.fail('apply', 'issuer-denied');
      expect((await opened.run(command)).text).toContain('copied v7 as v9');
      expect([isInStep(opened), opened.cluster.restarted]).toEqual([true, []]);
      expect(await opened.todo(wiki)).not.toContain('password-not-set');
    },
  );

  test('that may have been set stays in Vault, until an undo repairs both', async () => {
    const opened = open();
    const { run, issuers, todo } = opened;
    issuers.on.apply = () => {
      issuers.fail('apply', 'issuer-unreachable');
      return { state: 'unconfirmed', reason: 'killed' };
    };
    const { state, actions } = await run(line);
    expect([state, opened.worker.jobs.size, opened.cluster.restarted, await todo(wiki)]).toEqual([
      'failure',
      0,
      [],
      ['password-not-set'],
    ]);
    expect((await run(`secret sync ${wiki}`)).text).toContain('may not have been set');
    issuers.on.apply = undefined;
    expect((await run(`${actions![0]!.command.line} --confirm`)).state).toBe('success');
    expect([isInStep(opened), await todo(wiki)]).toEqual([true, []]);
  });

  test('that may not have been set blocks the rotation of another password in its path', async () => {
    const { run, issuers, harness } = open();
    harness.vault.put(wiki, { 'db-password': canary, second: canary }, { 'chatelaine-proven': 'v7' });
    issuers.entries.push({ ...issuers.entries[1]!, secretKey: KeyName.parse('second'), identity: 'second' });
    issuers.on.apply = () => ({ state: 'unconfirmed', reason: 'killed' });
    await run(`${line} db-password`);
    issuers.on.apply = undefined;
    expect((await run(`${line} second --dry-run`)).text).toContain('may not have been set');
    expect((await run(`${line} db-password --dry-run`)).text).not.toContain('may not have been set');
  });

  test.each([line, `${line}* --confirm`])(
    'isn’t rolled back once its issuer is no longer configured: %s',
    async (command) => {
      const opened = open();
      rejectNewValues(opened.harness, wiki, 'db-password');
      opened.issuers.on.apply = (work) => opened.issuers.entries.splice(1) && work();
      expect((await opened.run(command)).facts?.rollbacks).toMatchObject([
        { state: 'not-restored', reason: 'no-issuer' },
      ]);
      expect(isInStep(opened)).toBe(true);
    },
  );

  test('that is rolled back has a gap from its first change on', async () => {
    const { run, harness, issuers } = open();
    rejectNewValues(harness, wiki, 'db-password');
    const now = Date.now.bind(Date);
    onTestFinished(() => void vi.restoreAllMocks());
    issuers.on.apply = (work) => vi.spyOn(Date, 'now').mockImplementation(() => now() + 5_000) && work();
    expect((await run(line)).facts?.credentials?.[0]?.gapMs).toBeGreaterThanOrEqual(5_000);
  });

  test('is set again by an automatic rollback', async () => {
    const { run, harness, issuers } = open();
    rejectNewValues(harness, wiki, 'db-password');
    expect((await run(line)).facts?.rollbacks).toMatchObject([{ state: 'recovered' }]);
    expect([issuers.password, issuers.actions.join(' ')]).toEqual([canary, 'check apply check apply']);
  });
});

describe('after a write outside the bot', () => {
  /** The bot has issued k8, and someone else has written v9. */
  async function afterWrite(change: (harness: Opened['harness']) => object) {
    const opened = open();
    const { harness, run } = opened;
    await run(rotate);
    // The bot tells its writes apart by their second.
    for (const name of ['chatelaine-versions', 'chatelaine-rotated'])
      opened.custom()[name] = opened.custom()[name].replaceAll(/\d{4}-[\dT:-]+Z/g, '2026-01-01T00:00:00Z');
    harness.vault.overwrite(path, {
      ...(harness.vault.store.read(path)!.data as object),
      ...change(harness),
    });
    return opened;
  }

  test('a rotation also revokes the key that the write has replaced', async () => {
    const { run, issuers } = await afterWrite(() => ({ id: 'mine' }));
    issuers.keys['mine'] = 'active';
    expect((await run(rotate)).state).toBe('success');
    expect(issuers.keys).toEqual({ k7: 'disabled', k8: 'disabled', mine: 'disabled', k10: 'active' });
  });

  test('the plans and the result name both keys', async () => {
    const { run, issuers } = await afterWrite(() => ({ id: 'mine' }));
    issuers.keys['mine'] = 'active';
    const both = `more than one credential at garage: those that s3-key in ${path} has in v8 and v9`;
    expect((await run(`${rotate} --dry-run`)).text).toContain(`disables ${both}`);
    expect((await run('secret rotate media/*')).text).toContain(`disables ${both}`);
    expect((await run(`secret undo ${path} --version 7`)).text).toContain(`disables ${both}`);
    const { text, facts } = await run(rotate);
    expect(text).toContain('That applies to the credentials in v8 and v9');
    expect(facts?.credentials?.[0]?.revokedVersions).toEqual([8, 9]);
  });

  test('the result names the key that was disabled although the other one wasn’t', async () => {
    const { run, issuers } = await afterWrite(() => ({ id: 'mine' }));
    issuers.keys['mine'] = 'active';
    let calls = 0;
    Object.assign(issuers.on, {
      disable: (work: () => object) =>
        calls++ === 0 ? work() : { state: 'failed', reason: 'confirmation-required' },
    });
    expect((await run(rotate)).text).toContain('Disabled the credential in v8 at garage, but not every one');
  });

  test.each([
    ['exact', []],
    ['minimum', [8]],
  ])('with room for two versions (%s), the next write has to revoke %j', async (maxVersionsIs, versions) => {
    const { harness, issuers } = await afterWrite(() => ({}));
    const metadata = { ...(await harness.vault.metadata(path, {})), maxVersions: 2, maxVersionsIs };
    expect(findOverwrittenKey({ issuers: issuers.entries }, metadata, 's3-key')).toEqual(versions);
  });

  test('an undo leaves no deletion planned for the key that is back', async () => {
    const { run, custom } = await afterWrite(() => ({}));
    await run(rotate);
    await run(`secret undo ${path} --version 9 --confirm`);
    const records = Object.keys(custom()).filter((name) => name.startsWith('chatelaine-old-'));
    expect(records).toEqual(['chatelaine-old-v7-s3-key', 'chatelaine-old-v10-s3-key']);
  });
});

test.each([
  ['', false],
  ['--kind hex', true],
])('a password’s format with "%s" is recorded as a person’s choice: %s', async (flags, isChosen) => {
  const { run, harness } = open();
  await run(`secret rotate ${wiki} db-password ${flags}`);
  expect('chatelaine-chosen-recipes' in harness.vault.secrets.get(wiki)!.custom).toBe(isChosen);
});
