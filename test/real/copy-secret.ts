/** Runs a line of `chatelaine write` that copies values, as an admin's script would. */

import { accessSync } from 'node:fs';
import type { LineContext } from '../../src/changes/entry/command.ts';
import { lineIn } from '../support/run-line.ts';
import { runWriteLine } from '../support/run-write.ts';
import type { RealCluster } from './servers/cluster.ts';
import { vaultCall } from './support.ts';

/** Runs the last line in `message`. */
export async function runCopy(
  { vault, adminFile }: Pick<RealCluster, 'vault'> & { readonly adminFile: string },
  message: string,
) {
  accessSync(adminFile);
  const env = { KUBECONFIG: adminFile, BAO_ADDR: vault.address, BAO_TOKEN: vault.rootToken };
  const { code, text } = await runWriteLine(`${lineIn(message)} --yes`, { env });
  return { status: code, output: text };
}

/** Lets a test build a line without a bot. */
export function lineContextOf({ vault }: Pick<RealCluster, 'vault'>): LineContext {
  const get = async (path: string) => (await vaultCall(vault.address, vault.rootToken)('GET', path)).body;
  async function metadata(path: string) {
    const versions = Object.entries((await get(`kv/metadata/${path}`)).data.versions);
    return {
      versions: versions.map(([at, each]) => ({ version: Number(at), createdTime: each.created_time })),
    };
  }
  const clusterId = async () => (await get('sys/seal-status')).cluster_id;
  return { vault: { mount: 'kv', namespace: '', clusterId, metadata } };
}
