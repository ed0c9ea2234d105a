/** Runs a real SeaweedFS, which serves AWS's IAM API on its S3 port. */

import { randomBytes } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { freePort } from '../../../playground/free-port.ts';
import { programPath } from './locate.ts';
import type { Processes } from './processes.ts';
import { bucketPolicy, type S3Server, s3Status } from './s3.ts';
import { until } from './until.ts';

export interface Seaweedfs extends S3Server {
  /** The IAM API. */
  readonly url: string;
  /** The data of the worker's admin Secret. */
  readonly admin: Readonly<Record<'access-key-id' | 'secret-access-key', string>>;
  /** Calls the IAM API as the admin, and returns the XML. */
  iam(action: string, parameters?: Readonly<Record<string, string>>): Promise<string>;
}

export async function startSeaweedfs(processes: Processes, host = '127.0.0.1'): Promise<Seaweedfs> {
  const folder = join(processes.folder, 'seaweedfs');
  await mkdir(folder);
  const root = { id: 'ADMIN', secret: randomBytes(16).toString('hex') };
  const port = await freePort();
  const ports = [
    'master.port',
    'master.port.grpc',
    'volume.port',
    'volume.port.grpc',
    'filer.port',
    'filer.port.grpc',
    's3.port.grpc',
  ];
  const { check } = processes.start({
    name: 'seaweedfs',
    program: await programPath('weed'),
    args: [
      'server',
      `-dir=${folder}`,
      `-ip=${host}`,
      `-ip.bind=${host}`,
      ...(await Promise.all(ports.map(async (name) => `-${name}=${await freePort()}`))),
      '-master.telemetry=false',
      '-master.volumeSizeLimitMB=8',
      '-volume.max=200',
      `-filer.localSocket=${folder}/filer.sock`,
      '-s3',
      `-s3.port=${port}`,
      '-s3.port.iceberg=0',
      `-s3.localSocket=${folder}/s3.sock`,
      '-s3.iam.readOnly=false',
    ],
    env: { AWS_ACCESS_KEY_ID: root.id, AWS_SECRET_ACCESS_KEY: root.secret },
  });
  const url = `http://${host}:${port}`;
  const s3 = { s3Url: url, region: 'us-east-1' };
  const client = new AwsClient({
    accessKeyId: root.id,
    secretAccessKey: root.secret,
    service: 'iam',
    region: s3.region,
    retries: 0,
  });
  const iam: Seaweedfs['iam'] = async (action, parameters) => {
    const body = new URLSearchParams({ Action: action, Version: '2010-05-08', ...parameters }).toString();
    const response = await client.fetch(url, {
      body,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
    });
    if (!response.ok) throw new Error(`SeaweedFS's ${action}: ${await response.text()}`);
    return response.text();
  };
  await until(() => iam('ListUsers'), { what: 'SeaweedFS to answer', check });
  const users = new Set<string>();
  return {
    ...s3,
    url,
    admin: { 'access-key-id': root.id, 'secret-access-key': root.secret },
    iam,
    async createKey(name) {
      if (!users.has(name)) {
        users.add(name);
        await s3Status(s3, root, name, '');
        await iam('CreateUser', { UserName: name });
        await iam('PutUserPolicy', { UserName: name, PolicyName: name, PolicyDocument: bucketPolicy(name) });
      }
      const xml = await iam('CreateAccessKey', { UserName: name });
      return {
        id: /<AccessKeyId>(.+?)</.exec(xml)?.[1] ?? '',
        secret: /<SecretAccessKey>(.+?)</.exec(xml)?.[1] ?? '',
      };
    },
  };
}
