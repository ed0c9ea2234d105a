/** Runs a real MinIO. */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../../playground/free-port.ts';
import { programPath } from './locate.ts';
import type { Processes } from './processes.ts';
import { bucketPolicy, type S3Key, type S3Server, s3Status } from './s3.ts';
import { until } from './until.ts';

const run = promisify(execFile);

export interface Minio extends S3Server {
  readonly url: string;
  readonly root: S3Key;
  /** Runs `mc` as the root user, and returns its output. The server's alias is `minio`. */
  mc(...args: readonly string[]): Promise<string>;
}

export async function startMinio(processes: Processes, host = '127.0.0.1'): Promise<Minio> {
  const address = `${host}:${await freePort()}`;
  const root = { id: 'root', secret: randomBytes(16).toString('hex') };
  const { check } = processes.start({
    name: 'minio',
    program: await programPath('minio'),
    args: ['server', '--address', address, join(processes.folder, 'minio')],
    env: {
      MINIO_ROOT_USER: root.id,
      MINIO_ROOT_PASSWORD: root.secret,
      MINIO_UPDATE: 'off',
      MINIO_BROWSER: 'off',
    },
  });
  const s3 = { s3Url: `http://${address}`, region: 'us-east-1' };
  const client = await programPath('mc');
  const env = { HOME: processes.folder, MC_HOST_minio: `http://${root.id}:${root.secret}@${address}` };
  const mc: Minio['mc'] = async (...args) => (await run(client, args, { env })).stdout;
  await until(async () => (await s3Status(s3, root, '')) === 200, { what: 'MinIO to answer', check });
  await until(() => mc('admin', 'user', 'list', 'minio'), { what: 'MinIO to load its users', check });
  const users = new Set<string>();
  return {
    ...s3,
    url: s3.s3Url,
    root,
    mc,
    async createKey(name) {
      if (!users.has(name)) {
        users.add(name);
        const policy = join(processes.folder, `minio-${name}.json`);
        await writeFile(policy, bucketPolicy(name));
        await s3Status(s3, root, name, '');
        await mc('admin', 'user', 'add', 'minio', name, randomBytes(16).toString('hex'));
        await mc('admin', 'policy', 'create', 'minio', name, policy);
        await mc('admin', 'policy', 'attach', 'minio', name, '--user', name);
      }
      const output = await mc('--json', 'admin', 'user', 'svcacct', 'add', 'minio', name);
      const { accessKey, secretKey } = JSON.parse(output) as Record<'accessKey' | 'secretKey', string>;
      return { id: accessKey, secret: secretKey };
    },
  };
}
