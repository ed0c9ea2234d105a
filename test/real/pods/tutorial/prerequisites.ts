/** Provides what docs/install.md lists under "Prerequisites". Everything here ends with the sandbox. */

import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import type { SlackStandIn } from '../../../../playground/slack/stand-in.ts';
import { makeCertificate } from '../../../unit/adapters/clients/vault/make-certificate.ts';
import { startNewUser } from '../../new-user.ts';
import { forgetChatelaine } from '../../rehearsal-steps.ts';
import { makeBareRepository } from '../../servers/bare-repository.ts';
import { chart, readChartFiles } from '../../servers/chart.ts';
import { serviceAddress } from '../../servers/control-plane.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import type { Processes } from '../../servers/processes.ts';
import { setUpVault } from '../../servers/set-up-vault.ts';
import { startHashicorpVault, type Vault } from '../../servers/vault.ts';

export const chartUrl = 'https://git.test/me/chatelaine';

/**
 * Moves the cluster's store to a HashiCorp Vault with a private CA, and no role for the bot. The sandbox's
 * OpenBao can't give a green doctor, because it has known vulnerabilities and no TLS.
 */
export async function provideVault(cluster: PodCluster, processes: Processes) {
  const { adminApi } = cluster;
  const vault = await startHashicorpVault(processes);
  const [caFile, vaultCaFile] = [join(processes.folder, 'cluster.pem'), join(processes.folder, 'vault.pem')];
  await writeFile(caFile, cluster.ca);
  const reviewer = await adminApi.need('POST', '/api/v1/namespaces/security/serviceaccounts/vault/token', {
    spec: {},
  });
  await setUpVault(
    join(chart, '..', 'vault', 'setup.sh'),
    vault,
    { ...cluster, caFile },
    reviewer.status.token,
  );
  await forgetChatelaine({ vault });

  const { server, cert } = await serveWithTls(vault);
  await writeFile(vaultCaFile, cert);
  const stores = '/apis/external-secrets.io/v1/clustersecretstores';
  const { apiVersion, kind, spec } = await adminApi.need('GET', `${stores}/vault`);
  Object.assign(spec.provider.vault, { server, caBundle: btoa(cert) });
  await adminApi.need('DELETE', `${stores}/vault`);
  await adminApi.need('POST', stores, { apiVersion, kind, metadata: { name: 'vault' }, spec });
  return { vault, login: { VAULT_ADDR: server, VAULT_TOKEN: vault.rootToken, VAULT_CACERT: vaultCaFile } };
}

async function serveWithTls({ address }: Vault) {
  const { hostname, port } = new URL(address);
  const tls = makeCertificate(serviceAddress);
  const front = createServer(tls, (socket) =>
    pipeline(socket, connect(Number(port), hostname), socket, () => undefined),
  );
  await once(front.listen(0, serviceAddress).unref(), 'listening');
  return { server: `https://${serviceAddress}:${(front.address() as AddressInfo).port}`, cert: tls.cert };
}

/** Provides a clone of the user's repository, and the chart in a repository that Git finds at `chartUrl`. */
export async function provideShell(folder: string, env: Readonly<Record<string, string>>) {
  const source = await makeBareRepository(join(folder, 'chatelaine.git'));
  const commit = await source.commit('main', 'Begin', await readChartFiles());
  const own = await makeBareRepository(join(folder, 'home-ops.git'));
  await own.commit('main', 'Begin', { 'README.md': 'A cluster.\n' });
  const person = await startNewUser({
    home: join(folder, 'home'),
    repository: { url: own.folder },
    gitEnv: {
      GIT_CONFIG_COUNT: '1',
      GIT_CONFIG_KEY_0: `url.${source.folder}.insteadOf`,
      GIT_CONFIG_VALUE_0: chartUrl,
    },
    env,
  });
  return { person, commit };
}

/** Returns the chart values that connect the bot to the mock Slack. The doctor only accepts one on a loopback port. */
export function mockSlackValues({ apiUrl }: SlackStandIn): object {
  const { hostname, port } = new URL(apiUrl);
  const forwarder = `import net from 'node:net';
    import { pipeline } from 'node:stream';
    if (process.pid === 1)
      net.createServer((from) => pipeline(from, net.connect(${port}, '${hostname}'), from, () => {}))
        .listen(${port}, '127.0.0.1').unref();`;
  return {
    env: [{ name: 'NODE_OPTIONS', value: `--import=data:text/javascript;base64,${btoa(forwarder)}` }],
    config: { slack: { apiUrl: apiUrl.replace(hostname, '127.0.0.1') } },
  };
}
