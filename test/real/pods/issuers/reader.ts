/** Runs an app that reads an S3 object ten times a second, and records every result on the node. */

import { cp, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { imageWith } from '../../servers/pods/images.ts';
import { s3Status } from '../../servers/s3.ts';
import { until } from '../../servers/until.ts';
import type { App, Apps } from '../apps.ts';
import { type KeyAccount, keyValues } from './servers.ts';

const program = `
import { appendFileSync } from 'node:fs';
import { AwsClient } from './aws4fetch.mjs';
const [url, region] = process.argv.slice(2);
const { KEY_ID, TOKEN, HOSTNAME } = process.env;
const client = new AwsClient({ accessKeyId: KEY_ID, secretAccessKey: TOKEN, service: 's3', region, retries: 0 });
const read = async () => {
  const response = await client.fetch(url);
  await response.arrayBuffer();
  return response.status;
};
setInterval(async () => {
  appendFileSync('/state/results', KEY_ID + ' ' + (await read().catch((error) => error.cause ?? error)) + '\\n');
  appendFileSync('/state/' + HOSTNAME, '');
}, 100);
`;

export interface Reader extends App {
  /** Waits for ten more requests. Returns the distinct results of all pods so far, each as a key ID and a status. */
  results(): Promise<readonly string[]>;
}

/** `prelude` is a shell command that runs first. A pod is ready once it has made a request. */
export async function startReader(apps: Apps, { server, key }: KeyAccount, prelude = ':'): Promise<Reader> {
  const object = `${apps.namespace}/object`;
  await until(async () => (await s3Status(server, key, object, 'contents')) === 200, {
    what: 'the bucket to take an object',
  });
  const path = await mkdtemp(join(tmpdir(), 'reader-'));
  await writeFile(join(path, 'read.mjs'), program);
  await cp(fileURLToPath(import.meta.resolve('aws4fetch')), join(path, 'aws4fetch.mjs'));
  const read = `node /state/read.mjs ${server.s3Url}/${object} ${server.region}`;
  const app = await apps.start({
    image: await imageWith(process.execPath),
    script: `${prelude}; ${read} & until [ -e /state/$HOSTNAME ]; do sleep 0.2; done; serve; idle`,
    probe: true,
    state: { hostPath: { path } },
    values: keyValues(key),
  });
  const lines = async (): Promise<readonly string[]> =>
    (await readFile(join(path, 'results'), 'utf8')).split('\n').slice(0, -1);
  return {
    ...app,
    async results() {
      const { length } = await lines();
      await until(async () => (await lines()).length >= length + 10, { what: `${app.id} to go on reading` });
      return [...new Set(await lines())];
    },
  };
}
