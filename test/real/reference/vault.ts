/** Installs and operates three Vault pods, as their admin would without the bot. */

import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { runHelm } from '../servers/chart.ts';
import { programPath } from '../servers/locate.ts';
import { addBusybox, addProgram, importImage } from '../servers/pods/images.ts';
import { until } from '../servers/until.ts';
import { healthOf } from '../servers/vault.ts';
import { vaultCall } from '../support.ts';
import { loseVolume, type Machine, provideVolume } from './machine.ts';
import { provideCertificate, type VaultCa } from './vault-tls.ts';

export const vaultChart = resolve(
  process.env['CHATELAINE_TEST_VAULT_CHART'] || join(import.meta.dirname, 'vault-chart'),
);
export const vaultImage = { repository: 'images.test/hashicorp/vault', tag: 'local' };
export const nodes = ['vault-0', 'vault-1', 'vault-2'] as const;
const namespace = '/api/v1/namespaces/security';

export interface Credentials {
  readonly rootToken: string;
  /** As many unseal keys as the threshold. */
  readonly keys: readonly string[];
}

/** Like the upstream chart's default, this has no `retry_join`. */
const configWith = (tls: string): string => `
disable_mlock = true
storage "raft" { path = "/vault/data" }
service_registration "kubernetes" {}
listener "tcp" {
  address     = "0.0.0.0:8200"
  ${tls}
}
`;
export const serverConfig = configWith('tls_disable = true');

/** With a CA, Vault uses TLS. `program` is `bao` for OpenBao. Returns the URL of the Service `vault-active`. */
export async function installVault(machine: Machine, ca?: VaultCa, program = 'vault'): Promise<string> {
  await importImage(
    `${vaultImage.repository}:${vaultImage.tag}`,
    { Env: ['PATH=/bin', 'HOME=/tmp'] },
    async (root) => {
      await addBusybox(root);
      await addProgram(root, await programPath(program), `/bin/${program}`);
      if (program !== 'vault') await symlink(program, join(root, 'bin/vault'));
      // Vault needs the dynamic loader, which `ldd` only lists for a program that has libraries.
      await addProgram(root, '/bin/true', '/usr/bin/true');
      // The upstream chart starts Vault through this script.
      await mkdir(join(root, 'usr/local/bin'), { recursive: true });
      await writeFile(join(root, 'usr/local/bin/docker-entrypoint.sh'), '#!/bin/sh\nexec "$@"\n', {
        mode: 0o755,
      });
    },
  );
  await Promise.all(nodes.map((node) => provideVolume(machine, 'security', `data-${node}`)));
  const tls = ca && (await provideCertificate(machine, ca));
  await applyVaultValues(machine, {
    global: { tlsDisable: !tls },
    injector: { enabled: false },
    server: {
      ...tls?.serverValues,
      ...(program === 'bao' && { activeLabel: 'openbao-active' }),
      image: vaultImage,
      affinity: '',
      // A probe over the network fails when the pod is cut off, so the pod becomes unready as on a dead node.
      readinessProbe: { path: '/v1/sys/health?standbyok=true' },
      ha: { enabled: true, raft: { enabled: true, config: tls ? configWith(tls.listener) : serverConfig } },
    },
  });
  const { spec } = await machine.adminApi.need('GET', `${namespace}/services/vault-active`);
  return `${spec.ports[0].name}://${spec.clusterIP}:8200`;
}

export async function applyVaultValues(
  { adminFile }: Machine,
  values: object,
  ...flags: readonly string[]
): Promise<void> {
  const release = ['vault', vaultChart, '--namespace=security', `--kubeconfig=${adminFile}`];
  await runHelm(
    ['upgrade', '--install', '--create-namespace', '--reuse-values', ...release, ...flags],
    values,
  );
}

/** Turns empty nodes into a cluster that External Secrets can log in to. */
export async function initialise(
  machine: Machine & { readonly vaultCa?: VaultCa | undefined },
): Promise<Credentials> {
  const [first, ...others] = nodes;
  const url = await urlOf(machine, first);
  const answer = await write(url, undefined, 'sys/init', { secret_shares: 3, secret_threshold: 2 });
  const credentials = { rootToken: answer.root_token, keys: answer.keys_base64.slice(0, 2) };
  await unseal(machine, first, credentials);
  await until(async () => (await healthOf(url)) === 200, { what: 'the first node to be active' });
  const settings = {
    'sys/mounts/kv': { type: 'kv-v2' },
    'sys/auth/kubernetes': { type: 'kubernetes' },
    'auth/kubernetes/config': { kubernetes_host: 'https://kubernetes.default.svc' },
    'sys/policies/acl/reader': { policy: 'path "kv/data/*" { capabilities = ["read"] }' },
    'auth/kubernetes/role/external-secrets': {
      bound_service_account_names: 'external-secrets',
      bound_service_account_namespaces: 'external-secrets',
      token_policies: 'reader',
    },
  };
  for (const [path, body] of Object.entries(settings)) await write(url, credentials.rootToken, path, body);
  const leader = machine.vaultCa
    ? { leader_api_addr: `https://${first}.vault-internal:8200`, leader_ca_cert: machine.vaultCa.cert }
    : { leader_api_addr: url };
  for (const node of others) {
    await write(await urlOf(machine, node), undefined, 'sys/storage/raft/join', leader);
    await unseal(machine, node, credentials);
  }
  return credentials;
}

/** Returns the response's body, or throws Vault's error. */
export async function write(url: string, token: string | undefined, path: string, data: object) {
  const { status, body } = await vaultCall(url, token)('POST', path, data);
  if (status >= 300) throw new Error(`writing ${path}: ${status} ${body?.errors}`);
  return body;
}

async function unseal(machine: Machine, node: string, { keys }: Credentials): Promise<void> {
  for (const key of keys) await write(await urlOf(machine, node), undefined, 'sys/unseal', { key });
}

/** Waits until the node answers. */
export function urlOf({ adminApi }: Machine, node: string): Promise<string> {
  const find = async (): Promise<string | false> => {
    const { metadata, spec, status } = await adminApi.need('GET', `${namespace}/pods/${node}`);
    if (metadata.deletionTimestamp || !status.podIP) return false;
    // The chart names the port after its scheme.
    const url = `${spec.containers[0].ports[0].name}://${status.podIP}:8200`;
    await healthOf(url);
    return url;
  };
  return until(find, { what: `${node} to answer`, pollMs: 1_000 });
}

export async function ipOf(machine: Machine, node: string): Promise<string> {
  return new URL(await urlOf(machine, node)).hostname;
}

/** Waits until all nodes are unsealed and one is active. */
export function findRoles(machine: Machine) {
  const find = async () => {
    const codes = await Promise.all(nodes.map(async (node) => healthOf(await urlOf(machine, node))));
    const active = nodes[codes.indexOf(200)];
    const [standby, otherStandby] = nodes.filter((_, index) => codes[index] === 429);
    return active && standby && otherStandby && { active, standby, otherStandby };
  };
  return until(find, { what: 'a leader and two standbys', pollMs: 1_000 });
}

export async function restart({ adminApi }: Machine, node: string): Promise<void> {
  await adminApi.need('DELETE', `${namespace}/pods/${node}`);
}

export async function restartEmpty(machine: Machine, node: string): Promise<void> {
  await loseVolume(`data-${node}`);
  await restart(machine, node);
  await urlOf(machine, node);
}
