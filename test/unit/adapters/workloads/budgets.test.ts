import { expect, test } from 'vitest';
import { call, name, startCluster } from '../cluster.ts';
import { deployment, podUsing } from '../other-holders/objects.ts';

const when = (key: string, operator: string, ...values: string[]) => ({
  matchExpressions: [{ key, operator, values }],
});

const covering = {
  'by-label': { matchLabels: { app: 'web' } },
  empty: {},
  exists: when('app', 'Exists'),
  in: when('app', 'In', 'api', 'web'),
  'not-in': when('zone', 'NotIn', 'a'),
};

const others = {
  'other-label': { matchLabels: { app: 'api' } },
  none: undefined,
  absent: when('app', 'DoesNotExist'),
};

const budgets = Object.entries({ ...covering, ...others }).map(([each, selector]) => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: name(`media/${each}`),
  spec: { minAvailable: 1, selector },
}));

test('finds the budgets whose selectors match the pod template, and none without the permission', async () => {
  const { adapter, standIn } = await startCluster({
    objects: [deployment('media/web', podUsing('web')), ...budgets],
  });
  const find = () => adapter.workloads.budgetsOf({ kind: 'Deployment', ...name('media/web') }, call());
  expect((await find()).toSorted()).toEqual(Object.keys(covering));
  standIn.remove('ClusterRoleBinding', undefined, 'chatelaine');
  expect(await find()).toEqual([]);
});

test('neither an unknown operator nor a workload that can’t be read means that there is no budget', async () => {
  const odd = { ...budgets[0], spec: { selector: when('app', 'Gt', '1') } };
  const { adapter } = await startCluster({ objects: [deployment('media/web', podUsing('web')), odd] });
  const find = (at) => adapter.workloads.budgetsOf({ kind: 'Deployment', ...name(at) }, call());
  expect(await find('media/web')).toBeUndefined();
  await expect(find('media/absent')).rejects.toMatchObject({ code: 'kubernetes-missing' });
});

test('a Rollout has its Deployment’s budgets, and neither missing labels nor a failed request mean none', async () => {
  const rollout = (kind) => ({
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    metadata: name(`media/${kind.toLowerCase()}`),
    spec: { replicas: 1, workloadRef: { apiVersion: 'apps/v1', kind, name: 'web' } },
  });
  const { adapter, standIn } = await startCluster({
    objects: [
      deployment('media/web', podUsing('web')),
      rollout('Deployment'),
      rollout('ReplicaSet'),
      ...budgets,
    ],
  });
  const find = (at) => adapter.workloads.budgetsOf({ kind: 'Rollout', ...name(at) }, call());
  expect((await find('media/deployment')).toSorted()).toEqual(Object.keys(covering));
  expect(await find('media/replicaset')).toBeUndefined();
  standIn.faults.status = 500;
  await expect(find('media/deployment')).rejects.toMatchObject({ status: 500 });
});
