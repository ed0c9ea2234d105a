import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { type ArgoCdServer, runArgoCdContract } from '../scenarios/contract/argo-cd/run-contract.ts';
import { makeBareRepository } from './servers/bare-repository.ts';
import { type RealCluster, startCluster } from './servers/cluster.ts';
import { whyNot } from './servers/locate.ts';

const missing = await whyNot('argo-cd');
let cluster: RealCluster;
let server: ArgoCdServer;

beforeAll(async () => {
  if (missing !== false) return;
  cluster = await startCluster({ argoCd: 'with-application-sets', chatelaine: false });
  const { folder, commit } = await makeBareRepository(join(cluster.folder, 'contract.git'));
  server = {
    api: cluster.adminApi,
    url: pathToFileURL(folder).href,
    commit: (changes) => commit('main', 'Change', changes),
  };
});
beforeEach(({ skip }) => skip(missing !== false, String(missing)));
afterAll(() => cluster?.stop());

runArgoCdContract('the real Argo CD', () => server);
