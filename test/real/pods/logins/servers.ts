/** Real servers that run in a pod and get their password from `$TOKEN`, each with a client of its own. */

import { execFile } from 'node:child_process';
import { chmod, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { installedProgram, programPath } from '../../servers/locate.ts';
import { addBusybox, addProgram, imageWith, importImage } from '../../servers/pods/images.ts';
import { s3Status } from '../../servers/s3.ts';
import type { Apps } from '../apps.ts';

export interface PodServer {
  readonly name: string;
  readonly port: number;
  readonly scheme?: string;
  readonly urlPath?: string;
  /** Set if it has a copy of the first value in a Secret of its own, so that the scenario's app is only its client. */
  readonly isSeparate?: true;
  /** The fields of its check, apart from the path, the key and the URL. */
  readonly check: object;
  options(): Promise<NonNullable<Parameters<Apps['start']>[0]>>;
  accepts(url: string, value: string): Promise<boolean>;
}

const images = new Map<string, Promise<string>>();

/** The programs keep their paths, because they find their libraries relative to them. */
function imageWithAll(program: string, ...more: readonly string[]): Promise<string> {
  const name = `images.test/${basename(program)}-server:1`;
  const fill = async (root: string): Promise<void> => {
    await addBusybox(root);
    for (const each of [program, ...more]) await addProgram(root, each, each);
  };
  const image = images.get(name) ?? importImage(name, { Env: ['PATH=/bin:/usr/bin'] }, fill).then(() => name);
  images.set(name, image);
  return image;
}

const serveOnce = (port: number) => `until nc 127.0.0.1 ${port} </dev/null; do sleep 0.2; done; serve; idle`;

/** Creates its admin at the first start, and ignores the password afterwards. */
export const gitea: PodServer = {
  name: 'Gitea',
  port: 3000,
  check: { type: 'gitea', user: 'owner' },
  async options() {
    const program = await programPath('gitea');
    const path = await mkdtemp(join(tmpdir(), 'gitea-'));
    await chmod(path, 0o777);
    const run = `${program} -c /state/app.ini`;
    const settings =
      '[database]\\nDB_TYPE=sqlite3\\n[server]\\nOFFLINE_MODE=true\\nDISABLE_SSH=true\\n[security]\\nINSTALL_LOCK=true\\n[cron.update_checker]\\nENABLED=false\\n';
    const admin = '--admin --username owner --email owner@example.test --must-change-password=false';
    const setUp = `printf '${settings}' >/state/app.ini; ${run} migrate; ${run} admin user create ${admin} --password "$GITEA_ADMIN_PASSWORD"`;
    const env = [
      { name: 'GITEA_ADMIN_PASSWORD', valueFrom: { secretKeyRef: { name: 'web', key: 'TOKEN' } } },
      ...['GITEA_WORK_DIR', 'HOME'].map((name) => ({ name, value: '/state' })),
      { name: 'USER', value: 'nobody' },
    ];
    return {
      image: await imageWithAll(program, installedProgram('git') ?? ''),
      script: `[ -e /state/app.ini ] || { ${setUp}; }; ${run} web & ${serveOnce(3000)}`,
      state: { hostPath: { path } },
      container: { env, securityContext: { runAsUser: 65534 } },
    };
  },
  async accepts(url, value) {
    const { status } = await fetch(`${url}/api/v1/user`, {
      headers: { authorization: `Basic ${btoa(`owner:${value}`)}` },
    });
    return status === 200;
  },
};

/** `passwords` are the ACL rules of the default user. `$FIRST` is the value of the first start. */
export function redis(name: string, passwords: string): PodServer {
  return {
    name,
    port: 6379,
    scheme: 'redis',
    check: { type: 'redis' },
    async options() {
      const program = await programPath('redis-server');
      const remember = '[ -e /state/first ] || printf %s "$TOKEN" >/state/first; FIRST=$(cat /state/first)';
      return {
        image: await imageWithAll(program),
        script: `${remember}; ${program} --save '' --protected-mode no --user default on ${passwords} +@all & ${serveOnce(6379)}`,
        state: { hostPath: { path: await mkdtemp(join(tmpdir(), 'redis-')) } },
        container: { ports: [{ containerPort: 6379 }] },
      };
    },
    async accepts(url, value) {
      const client = join(await programPath('redis-server'), '..', 'redis-cli');
      const { stdout } = await promisify(execFile)(client, ['-u', url, 'AUTH', 'default', value]);
      return stdout.trim() === 'OK';
    },
  };
}

/** Reads its password from a mounted file, once. Its image's name doesn't show that it is Redis. */
export const redisWithPasswordFile: PodServer = {
  ...redis('Redis with a password file', ''),
  async options() {
    const program = await programPath('redis-server');
    return {
      image: await imageWithAll(program),
      script: `TOKEN=$(cat /state/TOKEN); ${program} --save '' --protected-mode no --requirepass "$TOKEN" & ${serveOnce(6379)}`,
      state: { secret: { secretName: 'web' } },
      container: { envFrom: [], ports: [{ containerPort: 6379 }] },
    };
  },
};

export const minio: PodServer = {
  name: 'MinIO',
  port: 9000,
  check: { type: 's3', idKey: 'KEY_ID' },
  async options() {
    const program = await programPath('minio');
    const env = 'MINIO_ROOT_USER=$KEY_ID MINIO_ROOT_PASSWORD=$TOKEN MINIO_UPDATE=off MINIO_BROWSER=off';
    const isReady = 'wget -q -O /dev/null http://127.0.0.1:9000/minio/health/cluster';
    return {
      image: await imageWithAll(program),
      script: `${env} ${program} server /state & until ${isReady}; do sleep 0.2; done; serve; idle`,
      values: { KEY_ID: 'root' },
    };
  },
  accepts: async (s3Url, secret) =>
    (await s3Status({ s3Url, region: 'us-east-1' }, { id: 'root', secret }, '')) === 200,
};

const providerProgram = `
const client = { client_id: 'web', client_secret: process.env.TOKEN, redirect_uris: ['https://web.example.test/'] };
import('/modules/node_modules/oidc-provider/lib/index.js').then(({ Provider }) => new Provider('http://issuer.example.test', { clients: [client] }).listen(3000));
`;

export const oidcProvider: PodServer = {
  name: 'oidc-provider',
  port: 3000,
  urlPath: '/token',
  check: { type: 'oidc', user: 'web' },
  async options() {
    return {
      image: await imageWith(process.execPath),
      script: `node -e "${providerProgram}" & ${serveOnce(3000)}`,
      state: { hostPath: { path: join(import.meta.dirname, '../../../../node_modules') } },
      container: { volumeMounts: [{ name: 'state', mountPath: '/modules/node_modules', readOnly: true }] },
    };
  },
  async accepts(url, value) {
    const { status } = await fetch(url, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa(`web:${value}`)}` },
      body: new URLSearchParams({ grant_type: 'authorization_code', code: 'none' }),
    });
    return status === 400;
  },
};
