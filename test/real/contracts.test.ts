import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll } from 'vitest';
import { runCertificateContract } from '../scenarios/contract/cert-manager/run-contract.ts';
import { runSyncContract, type SyncServer } from '../scenarios/contract/external-secrets/run-contract.ts';
import { type FluxServer, runFluxContract } from '../scenarios/contract/flux/run-contract.ts';
import { type BareRepository, makeBareRepository } from './servers/bare-repository.ts';
import { vaultCall } from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

/*
 * These contracts share a cluster, but each uses a different server. Flux runs first, because it creates the
 * namespace.
 */

// If External Secrets checked the store right after a seal, that would hide how an ExternalSecret fails.
const cluster = useClusterWith({ flux: true, certManager: true, storeRequeue: '1h' });
const fluxUrl = 'https://git.example.org/home/contract.git';
let repository: BareRepository | undefined;

beforeAll(async () => {
  const { flux, folder } = cluster();
  repository = await makeBareRepository(join(folder, 'contract.git'));
  flux.source.serve(fluxUrl, repository.folder);
});

runFluxContract('a real Flux', (): FluxServer => {
  if (repository === undefined) throw new Error('the repository is there only inside tests');
  const { commit } = repository;
  return {
    api: cluster().adminApi,
    url: fluxUrl,
    commit: (message, changes) => commit('main', message, changes),
  };
});

runCertificateContract('a real cert-manager', () => cluster().adminApi);

const policy = 'sys/policies/acl/external-secrets';
let kept = '';

function syncServer(): SyncServer {
  const { adminApi, vault } = cluster();
  const asRoot = vaultCall(vault.address, vault.rootToken);
  return {
    api: adminApi,
    vault: asRoot,
    seal: () => must(asRoot('PUT', 'sys/seal')),
    async unseal() {
      const key = /^Unseal Key: (\S+)$/m.exec(await readFile(vault.log, 'utf8'))?.[1];
      await must(asRoot('PUT', 'sys/unseal', { key }));
    },
    async deny(denied) {
      if (denied) kept = (await asRoot('GET', policy)).body.data.policy;
      const metadataOnly = 'path "kv/metadata/*" { capabilities = ["read", "list"] }';
      await must(asRoot('PUT', policy, { policy: denied ? metadataOnly : kept }));
    },
  };
}

async function must(answer: ReturnType<ReturnType<typeof vaultCall>>): Promise<void> {
  const { status, body } = await answer;
  if (status >= 300) throw new Error(`Vault answers ${status} ${JSON.stringify(body)}`);
}

runSyncContract('a real External Secrets', syncServer);
