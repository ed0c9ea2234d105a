import { expect, onTestFinished, test } from 'vitest';
import { startHttpStandIn } from '../../../../playground/http-stand-in.ts';
import { startWorld } from '../../../../playground/world.ts';
import { createDoctorChecks } from '../../../../src/app/doctor/checks.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import type { LoginRequest } from '../../../../src/core/ports/login-checks.ts';
import { readOnlyPorts } from '../../../../src/workflows/freeze/check.ts';
import { call, codeOf, until } from '../cluster.ts';
import { connect } from './connect.ts';

const namespace = 'chatelaine-worker';

/** The app accepts the token `right`. Each path has `wrong` as version 1, and `right` as version 2. */
async function open(count = 2, prefix = '') {
  const sent: (string | undefined)[] = [];
  const app = await startHttpStandIn('app', ({ headers }) => {
    sent.push(headers.authorization);
    return { status: headers.authorization === 'Bearer right' ? 200 : 401 };
  });
  onTestFinished(() => app.close());
  const checks = Array.from({ length: count }, (_, at) => ({
    path: `checked/app${at}`,
    key: 'token',
    type: 'http',
    url: app.url,
  }));
  const world = await startWorld({
    checks: checks.map((each) => ({ ...each, path: prefix + each.path })),
    timing: { reconcileMs: 10, rolloutMs: 10 },
  });
  for (const { path } of checks)
    for (const token of ['wrong', 'right']) world.vault.write(path, { token }, 'admin');
  const { loaded, connections, views } = await connect(world);
  const [view] = views;
  const logins = view?.worker?.logins;
  const [first] = logins?.checks ?? [];
  if (!view || !logins || !first) throw new Error('no checks');
  const hasEnded = (): boolean =>
    world.kubernetes.objects('Job', namespace).every(({ status }) => status?.['conditions'] !== undefined);
  await until(hasEnded, 'the scheduled runs');
  const run = async (request: LoginRequest) => {
    await logins.start(request, call());
    return logins.awaitOutcome(request, call(30_000));
  };
  async function inspect(): Promise<readonly string[]> {
    const options = { loaded, clock: systemClock, log: silentLog, version: 'test' };
    const all = createDoctorChecks(options, { vault: connections.main, kubernetes: connections.home });
    const found = await Promise.all(
      all.filter(({ area }) => area === 'Vault' || area === 'Kubernetes').map((each) => each.inspect(call())),
    );
    return found
      .flat()
      .map(({ state, what, evidence }) => `${state}: ${what} (${evidence})`)
      .filter((line) => /login[ -]check|worker\.checks/.test(line));
  }
  const { path, key } = first;
  const proof = { id: 'op-1', action: 'test', path, key, version: 2, control: 1 } as const;
  return { ...world, view, logins, checks, sent, run, inspect, hasEnded, proof, first: { path, key } };
}

test('the scheduled run logs in to no app, and a repeated request repeats no login', async () => {
  const { run, sent, proof, first } = await open();
  const outcome = { state: 'done', results: [{ ...first, answer: 'accepted', old: 'refused' }] };
  expect([await run(proof), await run(proof)]).toEqual([outcome, outcome]);
  expect(sent).toEqual(['Bearer right', 'Bearer wrong', 'Bearer right']);
});

test('one Job tests hundreds of checks, and can skip most of them', async () => {
  const { run, logins, vault, sent } = await open(200);
  vault.write('checked/app150', { token: 'revoked' }, 'admin');
  const outcome = await run({ id: 'daily', action: 'test-all', skip: logins.checks.slice(0, 120) });
  const results = logins.checks
    .slice(120)
    .map(({ path, key }) => ({ path, key, answer: path === 'checked/app150' ? 'refused' : 'accepted' }));
  expect(outcome).toEqual({ state: 'done', results });
  expect(sent).toHaveLength(80);
});

test('if the Job has another list, a check gets its own result or none', async () => {
  const { run, kubernetes, checks, vault } = await open(3);
  const [one, two, three] = checks.map((check) => ({ ...check, vault: 'vault', mount: 'kv' }));
  vault.write('checked/app2', { token: 'revoked' }, 'admin');
  const data = { 'checks.json': JSON.stringify([three, { ...two, user: 'other' }, one]) };
  kubernetes.put({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'login-checks', namespace },
    data,
  });
  expect(await run({ id: 'daily', action: 'test-all', skip: [] })).toMatchObject({
    results: [{ answer: 'accepted' }, { answer: 'not-run' }, { answer: 'refused' }],
  });
});

test('a killed pod isn’t replaced', async () => {
  const { run, kubernetes, sent, proof } = await open();
  kubernetes.faults.workerKills.push('after-write');
  expect(await run(proof)).toEqual({ state: 'failed', reason: 'killed' });
  expect(sent).toHaveLength(3);
});

test('a dry run can’t start a test', async () => {
  const { view, proof } = await open();
  const logins = readOnlyPorts(view).worker?.logins;
  expect(await codeOf(logins?.start(proof, call()) ?? Promise.resolve())).toBe('internal');
});

test('the doctor names a missing key, and a policy that is out of date', async () => {
  const { inspect, vault, kubernetes, hasEnded } = await open();
  expect((await inspect()).filter((line) => !line.startsWith('ok'))).toEqual([
    expect.stringMatching(/^unknown: .*for 2 login checks \(no recent test/),
  ]);
  vault.write('checked/app1', { renamed: 'right' }, 'admin');
  await fetch(`${vault.url}/v1/sys/policies/acl/chatelaine-restore-login.checks`, {
    method: 'POST',
    headers: { 'x-vault-token': vault.rootToken },
    body: JSON.stringify({ policy: 'path "kv/data/checked/app0" { capabilities = ["read"] }' }),
  });
  const { metadata } = kubernetes.object('Job', namespace, 'login-checks-29000000') ?? {};
  const template = kubernetes.object('CronJob', namespace, 'login-checks')?.spec?.['jobTemplate'] as {
    spec: object;
  };
  const { labels, ownerReferences } = metadata ?? {};
  kubernetes.put({
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: 'login-checks-29000060', namespace, labels, ownerReferences },
    spec: template.spec,
  });
  await until(hasEnded, 'the scheduled run');
  expect((await inspect()).filter((line) => line.startsWith('error')).toSorted()).toEqual([
    expect.stringMatching(/^error: the Job for login checks failed .*policy doesn’t cover/),
    'error: the login check for token in kv/checked/app1 has no value to test (the path has no key token)',
  ]);
});

test('a path may start with the mount’s name, and the doctor says if that is ambiguous', async () => {
  const { run, proof, inspect, vault, view } = await open(1, 'kv/');
  expect(await run(proof)).toMatchObject({ results: [{ path: 'checked/app0', answer: 'accepted' }] });
  expect(view.worker?.ambiguousPaths).toMatchObject([{ path: 'kv/checked/app0' }]);
  const problems = async () => (await inspect()).filter((line) => !/^(?:ok|unknown)/.test(line));
  expect(await problems()).toEqual([]);
  vault.write('kv/checked/app0', { token: 'other' }, 'admin');
  expect(await problems()).toEqual([
    expect.stringContaining('warning: the path kv/checked/app0 in worker.checks[0] is ambiguous'),
  ]);
});
