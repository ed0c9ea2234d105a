import { createHash } from 'node:crypto';
import { afterAll, beforeAll } from 'vitest';
import { type KubernetesStandIn, startKubernetes } from '../../../../playground/kubernetes/stand-in.ts';
import { openApi } from '../../../real/servers/api.ts';
import { SyncedVault } from '../../../support/synced-vault.ts';
import { type ArgoCdServer, runArgoCdContract } from './run-contract.ts';

const url = 'https://git.example.org/home/contract.git';
const files = new Map<string, string>();
let head = '';
let standIn: KubernetesStandIn;
let server: ArgoCdServer;

beforeAll(async () => {
  standIn = await startKubernetes({
    vault: new SyncedVault(),
    deployers: ['argocd'],
    seed: { objects: [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'argocd' } }] },
    trees: async (asked, branch) =>
      asked === url && branch === 'main' ? { commit: head, files: new Map(files) } : undefined,
    timing: { reconcileMs: 10, spreadMs: 0 },
  });
  server = {
    api: openApi({ url: standIn.url, ca: '', token: standIn.adminToken }),
    url,
    async commit(changes) {
      for (const [path, text] of Object.entries(changes)) {
        if (text === null) files.delete(path);
        else files.set(path, text);
      }
      head = createHash('sha1').update(head).digest('hex');
      return head;
    },
  };
});
afterAll(async () => {
  await server?.api.close();
  await standIn?.close();
});

runArgoCdContract('the simulated Argo CD', () => server);
