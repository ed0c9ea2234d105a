import { expect, onTestFinished, test } from 'vitest';
import { backupsIssuer } from '../../../../playground/issuers/backups.ts';
import { startGarageStandIn } from '../../../../playground/issuers/garage.ts';
import { startWorld } from '../../../../playground/world.ts';
import { createDoctorChecks } from '../../../../src/app/doctor/checks.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import type { IssuerAction, IssuerEntry } from '../../../../src/core/ports/issuers.ts';
import { readOnlyPorts } from '../../../../src/workflows/freeze/check.ts';
import { startConnectProxy } from '../../../support/connect-proxy.ts';
import { startSimulatedPostgresql } from '../../../support/simulated-postgresql.ts';
import { call, codeOf, until } from '../cluster.ts';
import { connect } from './connect.ts';

const namespace = 'chatelaine-worker';

async function open(configuration: object = {}, timing: object = {}) {
  const [garage, database] = [await startGarageStandIn(), await startSimulatedPostgresql()];
  onTestFinished(() => garage.close());
  const world = await startWorld({
    issuers: [backupsIssuer(garage, { initialId: undefined }), database.issuer],
    configuration,
    timing: { reconcileMs: 10, rolloutMs: 10, ...timing },
  });
  const { loaded, connections, views } = await connect(world);
  const [view] = views;
  const issuers = view?.worker?.issuers;
  const [key, login] = issuers?.entries ?? [];
  if (!view || !issuers || !key || !login) throw new Error('no issuers');
  const jobs = () => world.kubernetes.objects('Job', namespace);
  await until(
    () => jobs().every(({ status }) => status?.['conditions'] !== undefined),
    'the scheduled checks',
  );
  async function run(entry: IssuerEntry, action: IssuerAction, current: number, id = 'op-1') {
    await issuers?.start({ ...action, id, entry, current }, call());
    return issuers?.awaitOutcome({ ...action, id, entry, current }, call(30_000));
  }
  async function inspect(): Promise<readonly string[]> {
    const options = { loaded, clock: systemClock, log: silentLog, version: 'test' };
    const checks = createDoctorChecks(options, {
      vault: connections.main,
      kubernetes: connections.home,
    }).filter(({ area }) => area === 'Vault' || area === 'Kubernetes');
    const found = await Promise.all(checks.map((check) => check.inspect(call())));
    return found
      .flat()
      .map(({ state, what, evidence }) => `${state}: ${what} (${evidence})`)
      .filter((line) => /issuer|admin Secret/.test(line));
  }
  return { ...world, garage, database, view, key, login, jobs, run, inspect };
}

const done = { state: 'done' };

test('each parameter reaches the worker, and a repeated request starts no second Job', async () => {
  const { run, key, garage, jobs } = await open();
  const before = jobs().length;
  expect([await run(key, { action: 'issue' }, 1), await run(key, { action: 'issue' }, 1)]).toEqual([
    done,
    done,
  ]);
  expect(jobs()).toHaveLength(before + 1);
  const disable = (isConfirmed: boolean) => run(key, { action: 'disable', version: 1, isConfirmed }, 2);
  expect(await disable(false)).toEqual({ state: 'failed', reason: 'confirmation-required' });
  expect(await disable(true)).toEqual(done);
  expect(garage.keys().map(({ expired }) => expired)).toEqual([true, false]);
});

test('a killed `issue` has failed only if Vault is unchanged', async () => {
  const { run, key, kubernetes, vault } = await open();
  // A simulated pod is killed only at its end, so this policy keeps it from leaving a receipt.
  await fetch(`${vault.url}/v1/sys/policies/acl/chatelaine-restore-garage`, {
    method: 'POST',
    headers: { 'x-vault-token': vault.rootToken },
    body: JSON.stringify({ policy: 'path "kv/data/*" { capabilities = ["read", "update"] }' }),
  });
  kubernetes.faults.workerKills.push('before-write', 'before-write', 'after-write', 'before-write');
  expect(await run(key, { action: 'issue' }, 1)).toEqual({ state: 'failed', reason: 'killed' });
  expect(await run(key, { action: 'issue' }, 1, 'op-2')).toEqual({ state: 'unconfirmed', reason: 'killed' });
});

test.each([
  ['issue', 'secret-access-key=v2', 2, 'done'],
  ['issue', 'secret-access-key=v2', 1, 'failed'],
  ['issue', 'secret-access-key=v1', 2, 'unconfirmed'],
  ['issue', 'another-key=v2', 2, 'unconfirmed'],
  ['delete', 'secret-access-key=v2', 2, 'unconfirmed'],
] as const)(
  'without an exit code, `%s` with the receipt %s at version %i ends as %s',
  async (action, receipt, version, end) => {
    const { run, key, kubernetes, vault, view } = await open(
      {},
      { progressDeadlineMs: end === 'done' ? 600_000 : 1_000 },
    );
    kubernetes.faults.workerStuck = 'image-pull';
    if (version === 2) vault.write(key.path, { [key.secretKey]: 'second' }, 'test');
    await view.vault.annotate(key.path, { 'chatelaine-issuer-receipt': receipt }, call());
    expect((await run(key, { action, isConfirmed: true }, 1))?.state).toBe(end);
  },
);

test('`apply` has failed only if the only pod reports that the password is unchanged', async () => {
  const { run, login, database, vault, kubernetes } = await open();
  const current = vault.write(login.path, { password: 'the-second-password' }, 'test');
  const apply = (id: string) => run(login, { action: 'apply' }, current, id);
  database.fault = 'admin-denied';
  expect(await apply('denied')).toEqual({ state: 'failed', reason: 'issuer-denied' });
  database.fault = 'commit-lost';
  expect(await apply('lost')).toEqual({ state: 'unconfirmed', reason: 'apply-unconfirmed' });
  database.fault = undefined;
  kubernetes.faults.workerKills.push('after-write', 'before-write');
  expect(await apply('killed')).toEqual({ state: 'unconfirmed', reason: 'killed' });
  expect(database.accepts('the-second-password')).toBe(true);
});

test('no Job starts behind a closed gate, or without its own admission policy', async () => {
  const { view, run, key, kubernetes, jobs } = await open();
  const before = jobs().length;
  const gated = readOnlyPorts(view).worker?.issuers;
  await expect(
    gated?.start({ action: 'issue', id: 'op-1', entry: key, current: 1 }, call()),
  ).rejects.toThrow();
  for (const suffix of ['', '-strict'])
    kubernetes.remove(
      'ValidatingAdmissionPolicyBinding',
      undefined,
      `chatelaine-issuer-garage-job-only${suffix}`,
    );
  expect(await codeOf(run(key, { action: 'issue' }, 1))).toBe('policy-not-enforced');
  expect(jobs()).toHaveLength(before);
});

test('the doctor checks each issuer’s Job, entries and admin Secret', async () => {
  const { inspect, kubernetes, vault, key } = await open();
  await expect.poll(inspect).toEqual(Array(8).fill(expect.stringMatching(/^ok/)));
  const check = kubernetes.object('Job', namespace, 'issuer-garage-29000000');
  const reader = kubernetes.object('ExternalSecret', 'home', 'wiki');
  if (!check || !reader) throw new Error('not installed');
  kubernetes.remove('Secret', namespace, 'garage-admin');
  kubernetes.remove('Job', namespace, check.metadata.name);
  kubernetes.put({ ...check, status: {} });
  kubernetes.remove('CronJob', namespace, 'issuer-postgres');
  kubernetes.remove('ValidatingAdmissionPolicy', undefined, 'chatelaine-issuer-job-only');
  kubernetes.put({
    ...reader,
    metadata: { namespace, name: 'admin' },
    spec: { ...reader.spec, target: { name: 'postgres-admin' } },
  });
  vault.write(key.path, { [key.secretKey]: 'only-the-secret' }, 'test');
  await expect
    .poll(async () => (await inspect()).filter((line) => line.startsWith('error')))
    .toEqual(
      [
        /not enforced.*issuer-job-only/,
        /garage failed its login test.*admin Secret doesn’t exist/,
        /postgres is not installed/,
        /kv\/storage\/backups \(the path has no key access-key-id\)/,
        /postgres-admin is synced from a mount that the bot can write/,
      ].map((each) => expect.stringMatching(each)),
    );
});

test.each(['issuers', 'vault'])('the worker can use a proxy for only its connections to %s', async (use) => {
  const { url, traffic } = await startConnectProxy();
  await open({ proxy: { url, for: [use] } });
  expect(traffic().includes('/v2/ListKeys')).toBe(use === 'issuers');
  expect(traffic().includes('GET /v1/kv/data/storage/backups')).toBe(use === 'vault');
});
