import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { Namespace } from '../../src/core/names/names.ts';
import { completeConfiguration } from '../../src/features/init/configuration.ts';
import { issuerVaultSettings } from '../../src/features/init/vault/required-settings.ts';
import { vaultTargetOf } from '../../src/features/init/vault/target.ts';
import { withVaultSession } from '../../src/worker/vault-session.ts';
import { patchCustomMetadata } from '../../src/worker/versions.ts';
import { contractIssuers, runJobCopies } from '../scenarios/contract/kubernetes/job-copies.ts';
import { at, externalSecret, mark, restart } from '../scenarios/contract/kubernetes/objects.ts';
import { type ContractServer, runKubernetesContract } from '../scenarios/contract/kubernetes/run-contract.ts';
import { compact } from './etcd.ts';
import { renderChart, sampleValues } from './servers/chart.ts';
import { bot } from './servers/cluster.ts';
import { applyManifests, parseManifests } from './servers/manifests.ts';
import { policyInForce, useCluster, vaultAsBot, vaultCall } from './support.ts';

let token = '';
const cluster = useCluster(async (made) => {
  const { vault } = made;
  const asRoot = vaultCall(vault.address, vault.rootToken);
  await asRoot('POST', 'kv/data/contract/app', { options: { cas: 0 }, data: { 'api-key': 'first' } });
  const values = {
    ...((await sampleValues()) as object),
    worker: { enabled: true, issuers: contractIssuers },
  };
  const worker = parseManifests(await renderChart({ name: 'chatelaine', namespace: bot.namespace, values }));
  await applyManifests(
    made.adminApi,
    worker.filter(
      ({ kind, metadata }) =>
        (metadata.namespace ?? metadata.name) === 'chatelaine-worker' ||
        kind.startsWith('ValidatingAdmission'),
    ),
  );
  token = await made.tokenOf(bot);
  await policyInForce(await made.apiOf(bot));
  // Compacts the history, as would happen after a few minutes.
  await compact(made);
});

function server(): ContractServer {
  const { url, ca, admin } = cluster();
  return { url, ca, tokens: { bot: token, admin: admin.getCurrentUser()?.token ?? '' } };
}

runKubernetesContract('a real API server', server);

// This only runs on the real server, because the mock has an unknown field, managers.
describe('a repeated apply by Flux', () => {
  const labels = { app: 'applied' };
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'applied' },
    spec: {
      replicas: 0,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels, annotations: { team: 'media' } },
        spec: { containers: [{ name: 'app', image: 'applied:1' }] },
      },
    },
  };

  test.each([
    [
      'the sync of an ExternalSecret',
      `${at.externalSecrets}/applied`,
      externalSecret('applied'),
      mark('op-1'),
    ],
    ['the restart of a workload', `${at.deployments}/applied`, deployment, restart('op-1')],
  ])('leaves %s unchanged', async (_what, path, manifest, change) => {
    const { adminApi, apiOf } = cluster();
    const apply = () =>
      adminApi.patch('apply', `${path}?fieldManager=kustomize-controller&force=true`, manifest);
    expect((await apply()).status).toBe(201);
    const asBot = await apiOf(bot);
    const marked = await asBot.patch('merge', `${path}?fieldManager=chatelaine`, change);
    expect(marked.status, JSON.stringify(marked.body)).toBe(200);
    const again = await apply();
    expect(again.status).toBe(200);
    expect(again.body).toMatchObject(change);
    const own = again.body.metadata.managedFields.find(
      ({ manager }: { manager: string }) => manager === 'chatelaine',
    );
    // The bot owns only one annotation.
    expect(JSON.stringify(own.fieldsV1).match(/"f:[^"]+":\{\}/g)).toHaveLength(1);
  });
});

test.each([
  ['garage', 'write', 'storage/backups', 'postgres', 'home/wiki'],
  ['postgres', 'read', 'home/wiki', 'garage', 'storage/backups'],
])(
  'only the issuer %s can use its Vault role, which can only %s %s',
  async (name, access, path, other, otherPath) => {
    const { vault, tokenOf } = cluster();
    const asRoot = vaultCall(vault.address, vault.rootToken);
    const env = {
      PATH: process.env['PATH'],
      BAO: vault.program,
      BAO_ADDR: vault.address,
      BAO_TOKEN: vault.rootToken,
    };
    const script = join(import.meta.dirname, '../../manifests/vault/add-issuer.sh');
    await promisify(execFile)('sh', [script, name, access, `kv:${path}`], { env });
    // `init vault` writes the same policy and role as the script.
    const configuration = completeConfiguration({
      worker: { issuers: contractIssuers.filter((each) => each.name === name) },
    });
    const settings = issuerVaultSettings(vaultTargetOf(configuration, Namespace.parse(bot.namespace)));
    const differences = settings.map(async (each) =>
      each.differences((await asRoot('GET', each.path)).body.data),
    );
    expect(await Promise.all(differences)).toEqual([[], []]);

    const accountOf = (account: string) => ({ namespace: 'chatelaine-worker', name: account });
    const logIn = async (account: ReturnType<typeof accountOf>, role = `chatelaine-restore-${name}`) =>
      vaultCall(vault.address)('POST', 'auth/kubernetes/login', {
        role,
        jwt: await tokenOf(account, 'vault'),
      });
    for (const account of [bot, accountOf('restore'), accountOf(`issuer-${other}`)])
      expect((await logIn(account)).status).toBe(403);
    expect((await logIn(accountOf(`issuer-${name}`), 'chatelaine-restore')).status).toBe(403);

    const token = (await logIn(accountOf(`issuer-${name}`))).body.auth.client_token;
    const asIssuer = vaultCall(vault.address, token);
    const write = (cas: number) => ({ options: { cas }, data: { key: 'value' } });
    await asRoot('POST', `kv/data/${path}`, write(0));
    const mayWrite = access === 'write';
    for (const [isAllowed, method, target, body] of [
      [true, 'GET', `data/${path}`],
      [mayWrite, 'POST', `data/${path}`, write(1)],
      [mayWrite, 'PATCH', `metadata/${path}`, { custom_metadata: { note: 'a' } }],
      [false, 'PATCH', `metadata/${path}`, { max_versions: 1 }],
      [false, 'GET', `metadata/${otherPath}`],
      [false, 'DELETE', `data/${path}`],
      [false, 'POST', `destroy/${path}`, { versions: [1] }],
      [false, 'GET', `data/${path}/below`],
      [false, 'GET', `data/${otherPath}`],
      [false, 'POST', 'data/contract/app', write(1)],
      [false, 'GET', 'metadata/?list=true'],
    ] as const)
      expect(isAllowed ? [200, 204] : [403], `${method} ${target}`).toContain(
        (await asIssuer(method, `kv/${target}`, body)).status,
      );
    expect((await (await vaultAsBot(cluster()))('GET', `kv/data/${path}`)).status).toBe(403);

    await asRoot('PATCH', `kv/metadata/${path}`, { metadata_cas_required: true });
    const login = { address: vault.address, auth: () => token };
    const noted = await withVaultSession(login, AbortSignal.timeout(60_000), (session) =>
      patchCustomMetadata(session, { mount: 'kv', path }, { note: 'b' }).then(() => 'saved'),
    );
    expect(noted, 'a note where metadata_cas is required').toBe(mayWrite ? 'saved' : 'vault-denied');
  },
);

// This runs last, because it gives the bot another role.
runJobCopies('a real API server', server);
