/** Runs a real Garage with one node. */

import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../../../playground/free-port.ts';
import { programPath } from './locate.ts';
import type { Processes } from './processes.ts';
import type { S3Server } from './s3.ts';
import { until } from './until.ts';

export interface Garage extends S3Server {
  /** The admin API. */
  readonly url: string;
  /** The data of the worker's admin Secret, with the least privilege. */
  readonly admin: { readonly token: string };
  /** Calls the admin API with every permission. A call with a body is a POST. */
  api<Result>(endpoint: string, body?: object): Promise<Result>;
}

const scope = [
  'ListKeys',
  'GetKeyInfo',
  'CreateKey',
  'UpdateKey',
  'DeleteKey',
  'AllowBucketKey',
  'AddBucketAlias',
];

export async function startGarage(processes: Processes, host = '127.0.0.1'): Promise<Garage> {
  const [rpc, s3, admin] = [await freePort(), await freePort(), await freePort()];
  const rootToken = randomBytes(16).toString('hex');
  const file = join(processes.folder, 'garage.toml');
  await writeFile(
    file,
    `metadata_dir = "${processes.folder}/garage-metadata"
data_dir = "${processes.folder}/garage-data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:${rpc}"
rpc_public_addr = "127.0.0.1:${rpc}"
rpc_secret = "${randomBytes(32).toString('hex')}"
s3_api = { s3_region = "garage", api_bind_addr = "${host}:${s3}" }
admin = { api_bind_addr = "${host}:${admin}", admin_token = "${rootToken}" }
`,
  );
  const { check } = processes.start({
    name: 'garage',
    program: await programPath('garage'),
    args: ['-c', file, 'server'],
  });
  const url = `http://${host}:${admin}`;
  async function api<Result>(endpoint: string, body?: object): Promise<Result> {
    const headers = { authorization: `Bearer ${rootToken}` };
    const response = await fetch(`${url}/v2/${endpoint}`, {
      headers,
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(`Garage's ${endpoint}: ${await response.text()}`);
    return (await response.json()) as Result;
  }
  const node = await until(
    async () => (await api<{ nodes: { id: string }[] }>('GetClusterStatus')).nodes[0],
    { what: 'Garage to answer', check },
  );
  await api('UpdateClusterLayout', { roles: [{ id: node.id, zone: 'test', capacity: 1e9, tags: [] }] });
  await api('ApplyClusterLayout', { version: 1 });
  const { secretToken } = await until(
    () => api<{ secretToken: string }>('CreateAdminToken', { name: 'chatelaine', scope }),
    { what: 'Garage to apply its layout', check },
  );
  const buckets = new Map<string, string>();
  return {
    url,
    s3Url: `http://${host}:${s3}`,
    region: 'garage',
    admin: { token: secretToken },
    api,
    async createKey(name) {
      const bucketId =
        buckets.get(name) ?? (await api<{ id: string }>('CreateBucket', { globalAlias: name })).id;
      buckets.set(name, bucketId);
      const { accessKeyId, secretAccessKey } = await api<Record<'accessKeyId' | 'secretAccessKey', string>>(
        'CreateKey',
        { name },
      );
      await api('AllowBucketKey', { bucketId, accessKeyId, permissions: { read: true, write: true } });
      return { id: accessKeyId, secret: secretAccessKey };
    },
  };
}
