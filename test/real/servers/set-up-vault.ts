/** Configures a real Vault with the project's setup script. */

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { fetch } from 'undici';
import type { Received } from '../../../playground/http-stand-in.ts';
import type { ControlPlane } from './control-plane.ts';
import { startProxy } from './record-proxy.ts';
import { until } from './until.ts';
import type { Vault } from './vault.ts';

const run = promisify(execFile);

/** The cluster whose ServiceAccounts log in to Vault. */
type Plane = Pick<ControlPlane, 'url' | 'caFile' | 'adminFile'>;

/** Runs manifests/vault/setup.sh against a Vault, as an admin would. */
export async function setUpVault(
  script: string,
  { program, address, rootToken }: Vault,
  plane: Plane,
  reviewerToken: string,
): Promise<void> {
  await run('sh', [script], {
    env: {
      PATH: process.env['PATH'] ?? '',
      // HashiCorp's CLI keeps a cache in HOME. Without HOME, it would write to the working directory, inside the
      // repository.
      HOME: dirname(plane.adminFile),
      BAO: program,
      BAO_ADDR: address,
      BAO_TOKEN: rootToken,
      // HashiCorp's CLI reads these variables instead.
      VAULT_ADDR: address,
      VAULT_TOKEN: rootToken,
      KUBERNETES_HOST: plane.url,
      KUBERNETES_CA: plane.caFile,
      REVIEWER_JWT: reviewerToken,
      WORKER: 'true',
    },
  });
}

/** The requests with which the script configures an empty Vault, by CLI program. */
const changes = new Map<string, readonly Received[]>();

/**
 * A faster `setUpVault` for an empty Vault. The script starts the CLI twenty times, and each start takes as long as
 * all its requests. So the script runs only for the first Vault of this process, and its requests are replayed for
 * the others.
 */
export async function setUpNewVault(
  script: string,
  vault: Vault,
  plane: Plane,
  reviewerToken: string,
): Promise<void> {
  const known = changes.get(vault.program);
  if (known === undefined) {
    const made: Received[] = [];
    const record = (received: Received): void => void (received.method !== 'GET' && made.push(received));
    const proxy = await startProxy({ name: 'vault', to: vault.address, record });
    await setUpVault(script, { ...vault, address: proxy.url }, plane, reviewerToken);
    await proxy.close();
    changes.set(vault.program, made);
    return;
  }
  const cluster = {
    kubernetes_host: plane.url,
    kubernetes_ca_cert: await readFile(plane.caFile, 'utf8'),
    token_reviewer_jwt: reviewerToken,
  };
  for (const { method, url, body } of known) {
    const isLogin = url.endsWith('/auth/kubernetes/config');
    const sent = isLogin ? JSON.stringify({ ...JSON.parse(body), ...cluster }) : body;
    const headers = { 'x-vault-token': vault.rootToken };
    const change = async (): Promise<boolean> => {
      const answer = await fetch(`${vault.address}${url}`, { method, headers, body: sent });
      if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
      return true;
    };
    // A new mount rejects requests for a moment after it is created.
    await until(change, { what: `Vault to take ${method} ${url}` });
  }
}
