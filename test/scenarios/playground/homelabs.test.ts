import { expect, onTestFinished, test } from 'vitest';
import { readOptions } from '../../../playground/options.ts';
import { startWorld } from '../../../playground/world.ts';
import { openApi } from '../../real/servers/api.ts';

const applications = '/apis/argoproj.io/v1alpha1/applications';
const kustomizations = '/apis/kustomize.toolkit.fluxcd.io/v1/kustomizations';

async function start(deployer) {
  const world = await startWorld({ deployer, timing: { reconcileMs: 10 } });
  const api = openApi({ url: world.kubernetes.url, ca: '', token: world.kubernetes.adminToken });
  onTestFinished(async () => {
    await api.close();
    await world.close();
  });
  return { ...world, api };
}

test.each([
  ['flux', [404, 200]],
  ['argocd', [200, 404]],
  ['none', [404, 404]],
])('with the deployer %s, the cluster serves no other deployer’s kinds', async (deployer, statuses) => {
  const { api } = await start(deployer);
  const answers = await Promise.all([applications, kustomizations].map((path) => api.call('GET', path)));
  expect(answers.map(({ status }) => status)).toEqual(statuses);
});

test('Argo CD deploys every ExternalSecret of its homelab, which has no trace of Flux or SOPS', async () => {
  const { kubernetes, gitHost } = await start('argocd');
  const secrets = kubernetes.objects('ExternalSecret');
  const untracked = secrets.filter(
    ({ metadata }) => !metadata.annotations?.['argocd.argoproj.io/tracking-id'],
  );
  expect([secrets.length > 10, untracked]).toEqual([true, []]);
  const tools = new Set(kubernetes.objects('Application').map(({ status }) => status?.sourceType));
  expect(tools).toEqual(new Set(['Directory', 'Kustomize', 'Helm']));
  const { files } = await gitHost.tree('main');
  expect(JSON.stringify([[...files], secrets, kubernetes.objects('Deployment')])).not.toMatch(/flux|sops/i);
});

test.each([
  [['--deployer', 'argo'], '--deployer must be flux or argocd, not “argo”'],
  [['--deployer', 'argocd', '--real'], '--deployer argocd can’t be used with --real'],
  [['--deployer', 'argocd', '--clusters', '2'], '--deployer argocd can’t be used with --clusters'],
])('the playground rejects %j', (argv, message) => {
  expect(() => readOptions(argv)).toThrow(message);
});
