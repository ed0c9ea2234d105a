import { expect, test } from 'vitest';
import { createDeployersCheck } from '../../../../src/adapters/cluster/deployers-doctor.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { call } from '../cluster.ts';
import { argoApplication, mainBranch, secretOfWeb, sourceAt } from './manifests.ts';

function failure(code) {
  return new ChatelaineError({ code, activity: 'listing', problem: code, state: '', next: '' });
}

/** `lists` has the items or the error for each resource. Other resources don't exist. */
async function inspect(lists, served = []) {
  const send = async ({ path }) => {
    const items = lists[path.split('/').at(-1)] ?? failure('kubernetes-missing');
    if (items instanceof Error) throw items;
    return { metadata: {}, items };
  };
  const api = {
    get: async () => ({}),
    discover: async () => ({ resources: served.map((name) => ({ name })) }),
  };
  const check = createDeployersCheck({ send, api, namespace: 'chatelaine', repository: mainBranch });
  return (await check.inspect(call())).map(
    ({ area, state, what, evidence }) => `${area} ${state}: ${what} (${evidence})`,
  );
}

function withSecret(name, { spec = {}, status = {} } = {}) {
  return argoApplication(name, { spec, status: { resources: [secretOfWeb], ...status } });
}

test('explains deliberate settings without a warning', async () => {
  const applications = [
    withSecret('web', { status: { sync: { status: 'Synced' }, operationState: { phase: 'Failed' } } }),
    withSecret('manual', { spec: { syncPolicy: {} } }),
    withSecret('kept', { spec: { syncPolicy: { automated: {} } } }),
    withSecret('remote', { spec: { destination: { name: 'prod' } } }),
  ];
  expect(await inspect({ applications })).toEqual([
    'Argo CD ok: Argo CD is deploying to this cluster (3 Applications, 3 with ExternalSecrets)',
    expect.stringMatching(/ok: .* don’t sync automatically.*\(argocd\/manual\)/),
    expect.stringMatching(/ok: .* don’t prune automatically.*\(argocd\/kept\)/),
    expect.stringMatching(/ok: .* other clusters are ignored \(argocd\/remote\)/),
  ]);
});

test('warns about failing and pinned Applications, and about force-sync in Git', async () => {
  const applications = [
    withSecret('broken', { status: { conditions: [{ type: 'ComparisonError', message: 'x' }] } }),
    withSecret('failed', { status: { operationState: { phase: 'Failed' } } }),
    withSecret('pinned', { spec: { source: sourceAt('apps/pinned', { targetRevision: 'v1' }) } }),
  ];
  const annotations = {
    'argocd.argoproj.io/tracking-id': 'web:external-secrets.io/ExternalSecret:shop/web',
    'kubectl.kubernetes.io/last-applied-configuration': '{"metadata":{"annotations":{"force-sync":"1"}}}',
  };
  const externalsecrets = [{ metadata: { namespace: 'shop', name: 'web', annotations } }];
  expect(await inspect({ applications, externalsecrets })).toEqual([
    expect.stringMatching(/warning: .* are failing.*\(argocd\/broken, argocd\/failed\)/),
    expect.stringMatching(/warning: .* don’t track the branch main.*argocd\/pinned \(v1\)/),
    expect.stringMatching(/warning: Argo CD manages force-sync.*\(shop\/web\)/),
  ]);
});

test('reports a missing permission only if Argo CD is installed', async () => {
  const lists = { applications: failure('kubernetes-denied') };
  expect(await inspect(lists, ['applications'])).toEqual([expect.stringMatching(/^Argo CD unknown/)]);
  expect(await inspect(lists, ['rollouts'])).toEqual([
    expect.stringMatching(/^Kubernetes ok: no GitOps controller/),
  ]);
});

test('names no deployer if the API server is unreachable', async () => {
  const down = failure('kubernetes-unreachable');
  expect(await inspect({ applications: down, kustomizations: down })).toEqual([
    'Kubernetes unknown: how changes in Git reach this cluster (kubernetes-unreachable)',
  ]);
});

test('an Application without a status doesn’t show that Argo CD works', async () => {
  expect(await inspect({ applications: [withSecret('new', { status: { sync: {} } })] })).toEqual([
    expect.stringMatching(/^Argo CD unknown/),
  ]);
});
