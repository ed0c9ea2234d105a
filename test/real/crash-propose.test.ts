import { appsFolder, type GitopsCluster, gitopsServers, seedHomelab } from './gitops-world.ts';
import { testProposalCrashes } from './proposal-crashes.ts';
import { whyNot } from './servers/locate.ts';

const configMap = `apiVersion: v1
kind: ConfigMap
metadata:
  name: base
`;

/** Gives an app its own Kustomization. Returns a function that deletes it. */
async function deploy({ adminApi, flux }: GitopsCluster, app: string): Promise<() => Promise<unknown>> {
  const source = `/apis/source.toolkit.fluxcd.io/v1/namespaces/${flux.namespace}/gitrepositories/cluster`;
  const annotations = { 'reconcile.fluxcd.io/requestedAt': app };
  await adminApi.patch('merge', source, { metadata: { annotations } });
  const all = `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/${flux.namespace}/kustomizations`;
  await adminApi.need('POST', all, {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: app },
    spec: {
      interval: '1h',
      retryInterval: '1s',
      path: `./${appsFolder}/${app}`,
      prune: true,
      sourceRef: { kind: 'GitRepository', name: 'cluster' },
      targetNamespace: 'media',
    },
  });
  return () => adminApi.need('DELETE', `${all}/${app}`);
}

testProposalCrashes({
  missing: await whyNot('gitea'),
  servers: gitopsServers,
  async seed(cluster) {
    const files = { 'kubernetes/base/configmap.yaml': configMap };
    const homelab = await seedHomelab(cluster, { files, path: 'kubernetes/base' });
    return { homelab, deploy: (app) => deploy(cluster, app) };
  },
});
