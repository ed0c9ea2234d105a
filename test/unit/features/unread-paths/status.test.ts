import { expect, test, vi } from 'vitest';
import { CommandResult } from '../../../../src/core/result/schema.ts';
import { isFailing } from '../../../../src/interfaces/terminal/exit-code-flag.ts';
import { exitCodeOf, reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, canary } from '../../../support/harness.ts';
import { flat, old, openDeletedApp, person } from './deleted-app.ts';

type App = Awaited<ReturnType<typeof openDeletedApp>>;

async function status({ read, run }: App, target: string, actor = admin) {
  const parsed = read(`secret status ${target}`, actor);
  const report = reportAnswer(parsed.command, await run(parsed, actor));
  const result = CommandResult.parse(report.result);
  return { report, result, code: exitCodeOf(report), text: flat(report) };
}

/** The bot never saw `media/portal` sync, as without `alerts`. */
async function openForgottenApp(): Promise<App> {
  const app = await openDeletedApp();
  for (const path of ['media/portal', 'portal', 'ci/deploy/portal']) app.vault.put(path, { token: canary });
  return app;
}

test.each(['store/shop', old, `kv/${old}`])(
  '%s exits with 0 if the secret was removed and nothing needs it, but fails --exit-code',
  async (target) => {
    const app = await openDeletedApp({ secret: { targetSecret: 'shop-env' } });
    const { code, report } = await status(app, target);
    expect([code, report.state, isFailing(report)]).toEqual([0, 'info', true]);
  },
);

test.each([
  ['store/shop', 1, 'failure'],
  [old, 1, 'failure'],
  [`kv/${old}`, 0, 'warning'],
])('%s names the workload that needs the Secret, and exits with %i', async (target, code, state) => {
  const app = await openDeletedApp({ secret: { targetSecret: 'shop-env' } });
  app.cluster.run(workload('store/web', { replicas: 0 }), 'shop-env');
  const answer = await status(app, target);
  expect([answer.code, answer.report.state]).toEqual([code, state]);
  expect(answer.text).toContain('Deployment store/web still uses Secret store/shop-env.');
  expect(answer.text).toContain(`No ExternalSecret reads kv/${old}`);
  expect(answer.result.workloads).toEqual([{ kind: 'Deployment', name: 'store/web', state: 'unverifiable' }]);
});

test('without a record, a failing workload is found by the Secret’s default name', async () => {
  const app = await openForgottenApp();
  app.cluster.run(workload('media/portal'));
  app.cluster.containers.set('media/portal', { runningSince: undefined, startError: 'config-error' });
  const pods = app.cluster.pods.bind(app.cluster);
  app.cluster.pods = async (scope) => (await pods(scope)).map((each) => ({ ...each, isReady: false }));
  const { code, result } = await status(app, 'media/portal');
  expect([code, result.error?.code]).toEqual([1, 'no-such-secret']);
  expect(result.workloads).toMatchObject([{ name: 'media/portal', state: 'failing' }]);
  expect(result.keys).toMatchObject([{ path: 'media/portal', key: 'token' }]);
});

test.each([
  ['media/portal', 1],
  ['portal', 1],
  ['kv/media/portal', 0],
  ['kv/portal', 0],
  ['ci/deploy/portal', 0],
])('without a record or a workload, %s exits with %i', async (target, code) => {
  const answer = await status(await openForgottenApp(), target);
  expect(answer.code).toBe(code);
  expect(answer.text.includes(`secret status kv/${target}`)).toBe(code === 1);
});

test('a name that starts with the mount isn’t only a path if a workload uses a Secret of that name', async () => {
  const app = await openForgottenApp();
  app.cluster.run(workload('kv/portal'));
  expect((await status(app, 'kv/portal')).code).toBe(1);
});

test('a Secret that another ExternalSecret now makes isn’t missing', async () => {
  const app = await openDeletedApp({ secret: { targetSecret: 'shop-env' } });
  app.cluster.otherOwners.push({ ...objectName('store/shop-v2'), secret: 'shop-env' });
  app.cluster.run(workload('store/web'), 'shop-env');
  expect((await status(app, 'store/shop')).code).toBe(0);
});

test('a short name finds the Secret of the path’s last reader', async () => {
  const app = await openDeletedApp({
    before: async ({ vault, cluster }) => {
      vault.put('portal', { token: canary });
      cluster.add(externalSecret('media/portal', ['portal']));
    },
  });
  app.cluster.external.delete('media/portal');
  expect((await status(app, 'portal')).code).toBe(0);
  app.cluster.run(workload('media/portal'));
  expect((await status(app, 'portal')).code).toBe(1);
});

const holder = (reason) => [{ kind: 'Job', ...objectName('store/import'), reason }];

test.each([
  ['a Job', (cluster) => (cluster.otherHolders = bySecret({ code: 'unwatched-pods' })), 'Job store/import'],
  [
    'an Ingress',
    (cluster) =>
      (cluster.explainUnusedSecrets = async () => holder({ code: 'read-on-demand', users: ['Ingress a/b'] })),
    'Ingress a/b',
  ],
  ['a database', (cluster) => (cluster.explainUnusedSecrets = async () => []), 'An operator'],
])('%s needs the Secret too', async (_name, change, user) => {
  const app = await openDeletedApp();
  change(app.cluster);
  const { code, text } = await status(app, 'store/shop');
  expect([code, text]).toEqual([1, expect.stringContaining(`${user} still uses Secret store/shop.`)]);
});

function bySecret(reason) {
  return async ({ secrets }) => (secrets.length > 0 ? holder(reason) : []);
}

test.each([
  ['pods', (cluster) => (cluster.otherHolders = bySecret({ code: 'kind-unlisted', error: 'denied' }))],
  [
    'Ingresses',
    (cluster) =>
      (cluster.explainUnusedSecrets = async () =>
        holder({ code: 'no-workload-found', unlisted: ['Ingress'] })),
  ],
  [
    'workloads',
    (cluster) =>
      vi.spyOn(cluster, 'workloadsUsing').mockImplementation(() => {
        throw fault('cache-not-ready');
      }),
  ],
])('it fails if %s can’t be listed', async (_name, change) => {
  const app = await openDeletedApp();
  change(app.cluster);
  const { code, report, result } = await status(app, 'store/shop');
  expect([code, report.state, result.unchecked]).toEqual([1, 'warning', ['cluster']]);
});

test.each([[['apps']], [undefined]])(
  'a path without its mount may mean another ExternalSecret if the namespaces are %j',
  async (namespaces) => {
    const app = await openDeletedApp();
    app.cluster.existing = namespaces;
    expect((await status(app, old)).code).toBe(1);
  },
);

test('a workload that the user may not see is only counted', async () => {
  const app = await openDeletedApp();
  const readers = ['store/shop', 'home/private'];
  app.cluster.add(...readers.map((name) => externalSecret(name, [old])));
  await app.check(0);
  for (const name of readers) app.cluster.external.delete(name);
  app.cluster.run(workload('home/private'));
  const { code, report, result } = await status(app, old, person('owner'));
  expect([code, result.hidden?.workloads]).toEqual([1, 1]);
  expect(JSON.stringify(report)).not.toContain('private');
  expect((await status(app, 'store/shop', person('owner'))).code).toBe(0);
});

test('a typed namespace isn’t searched for a user who may not see it', async () => {
  const app = await openDeletedApp();
  app.cluster.run(workload(old));
  expect((await status(app, old, person('owner'))).code).toBe(0);
});

test('an ExternalSecret that has moved to another store keeps its error', async () => {
  const app = await openDeletedApp();
  app.cluster.otherOwners.push({ ...objectName('store/shop'), secret: 'shop' });
  app.cluster.run(workload('store/shop'));
  expect((await status(app, 'store/shop')).text).toContain('doesn’t read from a Vault mount');
  expect((await status(app, `kv/${old}`)).report.state).toBe('info');
});

test('history answers even if the Secret is still needed', async () => {
  const app = await openDeletedApp();
  app.cluster.run(workload('store/shop'));
  expect((await app.ask('secret history store/shop')).state).toBe('info');
});
