/** Prepares a real MinIO for the example issuer in manifests/issuers/minio. */

import { randomBytes } from 'node:crypto';
import { delimiter, dirname, join } from 'node:path';
import { installedProgram, programPath } from './locate.ts';
import type { Minio } from './minio.ts';

export const minioExample = join(import.meta.dirname, '../../../manifests/issuers/minio/minio-issuer');

export function whyNoMinioExample(): string | false {
  return installedProgram('jq') === undefined && 'jq is not installed';
}

/** The environment that the example's container has, except for the admin Secret. */
export async function exampleVariables(url: string, disables = true): Promise<Record<string, string>> {
  const PATH = [dirname(await programPath('mc')), process.env['PATH']].join(delimiter);
  return { PATH, ISSUER_URL: url, ISSUER_CA: '', ISSUER_DISABLES: String(disables) };
}

/** Creates a user with only the example's policy, and returns the data of the admin Secret. */
export async function addExampleAdmin({ mc }: Minio): Promise<Record<'username' | 'password', string>> {
  // The punctuation would break a script that put the password in a URL, or didn't quote it.
  const [username, password] = ['chatelaine', `${randomBytes(12).toString('hex')}@:/ "$x`];
  await mc('admin', 'user', 'add', 'minio', username, password);
  await mc('admin', 'policy', 'create', 'minio', username, join(minioExample, '..', 'policy.json'));
  await mc('admin', 'policy', 'attach', 'minio', username, '--user', username);
  return { username, password };
}
