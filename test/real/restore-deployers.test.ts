/* Stops and starts External Secrets as docs/runbooks/restore.md says, while the real Flux or Argo CD manages it. */

import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { controllerDeployment } from '../../playground/kubernetes/external-secrets/deployment.ts';
import { isFullRun } from '../support/sample.ts';
import { openShell } from './outage-site.ts';
import { commandIn } from './reference/instructions.ts';
import { readRestoreRunbook, sectionOf, shellBlocksOf } from './restore-runbook.ts';
import { applicationManifest, createApplication, openApplication } from './servers/argo-cd-application.ts';
import { makeBareRepository } from './servers/bare-repository.ts';
import { type ClusterWith, startCluster } from './servers/cluster.ts';
import { applyFolder } from './servers/flux-folder.ts';
import { startKubelet } from './servers/kubelet.ts';
import { until } from './servers/until.ts';

const servers = { flux: true, argoCd: 'with-application-sets', chatelaine: false } as const;
const name = 'external-secrets';
const controller = `deployment/${name} -n ${name}`;

describe.runIf(isFullRun)('a deployer that manages External Secrets', () => {
  let cluster: ClusterWith<typeof servers>;
  let stopKubelet: () => Promise<void>;
  let type: (command: string) => Promise<string>;
  let page: string;
  let url: string;

  beforeAll(async () => {
    [cluster, page] = await Promise.all([startCluster(servers), readRestoreRunbook()]);
    const { folder, adminApi, vault, flux } = cluster;
    stopKubelet = startKubelet(adminApi, [name]);
    type = await openShell(folder, vault, 'bao');
    const script = 'recover-values.sh';
    await copyFile(join(import.meta.dirname, '../../manifests/vault', script), join(folder, script));
    const repository = await makeBareRepository(join(folder, 'cluster.git'));
    url = `file://${repository.folder}`;
    flux.source.serve('https://git.example.org/cluster.git', repository.folder);
    const sourceRef = { kind: 'GitRepository', name: 'cluster' };
    await repository.commit('main', 'Add External Secrets', {
      'controller/deployment.yaml': stringify(controllerDeployment(2)),
      'flux/ks.yaml': stringify({
        apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
        kind: 'Kustomization',
        metadata: { name, namespace: flux.namespace },
        spec: { interval: '2s', path: './controller', prune: false, sourceRef },
      }),
      'argo-cd/application.yaml': stringify(application()),
    });
  });
  afterAll(async () => {
    await stopKubelet?.();
    await cluster?.stop();
  });

  const application = () => applicationManifest({ name, url, path: 'controller', destination: name });
  const replicas = () => type(`kubectl get ${controller} -o jsonpath='{.spec.replicas}'`);
  const untilStarted = () => until(async () => (await replicas()) === '2', { what: 'the deployer to act' });

  /** `reconcile` resolves when the deployer has had the chance to start the controller. */
  async function stopAndStart(row: string, reconcile: () => Promise<unknown>): Promise<void> {
    const [stop, start] = [sectionOf(page, '1.'), sectionOf(page, '8.')];
    const commandFor = (step: string): string => commandIn(step, new RegExp(`(?<=\\| ${row} \\| \`)`));
    const [scaleDown = ''] = shellBlocksOf(stop);
    await untilStarted();
    await type(commandFor(stop));
    await type(scaleDown);
    await reconcile();
    expect(await replicas()).toBe('0');
    // Repeating the step must not forget the number of replicas.
    await type(scaleDown);
    await type(shellBlocksOf(start)[0] ?? '');
    expect(await replicas()).toBe('2');
    await type(commandFor(start));
    // Once it is resumed, the deployer undoes the same change.
    await type(`kubectl scale ${controller} --replicas=0`);
    await untilStarted();
  }

  test('is a Kustomization that another one applies', async () => {
    const parent = await applyFolder(cluster.adminApi, {
      namespace: 'flux-system',
      name: 'cluster',
      url: 'https://git.example.org/cluster.git',
      path: './flux',
      spec: { prune: false },
    });
    await stopAndStart('Flux Kustomization', async () => {
      await parent.reconcile();
      expect(
        await type(`kubectl get kustomization/${name} -n flux-system -o jsonpath='{.spec.suspend}'`),
      ).toBe('true');
    });
    await type(`kubectl delete kustomizations --all -n flux-system; kubectl delete ${controller}`);
  });

  test('is an Application that another one applies', async () => {
    const wanted = { name: 'parent', url, path: 'argo-cd', destination: 'argocd' };
    const parent = await createApplication(cluster.adminApi, wanted);
    await stopAndStart('Argo CD', async () => {
      await openApplication(cluster.adminApi, name).patch({
        metadata: { annotations: { 'argocd.argoproj.io/refresh': 'normal' } },
      });
      await parent.sync();
      await parent.refresh();
    });
    await type(`kubectl delete application -n argocd parent ${name}; kubectl delete ${controller}`);
  });

  test('is an Application that an ApplicationSet generates', async () => {
    const { adminApi } = cluster;
    const sets = '/apis/argoproj.io/v1alpha1/namespaces/argocd/applicationsets';
    await adminApi.need('POST', sets, {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'ApplicationSet',
      metadata: { name: 'apps' },
      spec: {
        generators: [{ list: { elements: [{ app: name }] } }],
        template: { metadata: { name }, spec: application().spec },
      },
    });
    await type(commandIn(page, /kubectl patch applicationset/).replace('NAME', 'apps'));
    await stopAndStart('Argo CD', async () => {
      await adminApi.patch('merge', `${sets}/apps`, {
        spec: { template: { metadata: { labels: { a: 'b' } } } },
      });
      const { metadata } = await openApplication(adminApi, name).seen(
        'the label',
        (each) => each.metadata.labels?.a,
      );
      expect(metadata.annotations).toHaveProperty(['argocd.argoproj.io/skip-reconcile'], 'true');
    });
  });
});
