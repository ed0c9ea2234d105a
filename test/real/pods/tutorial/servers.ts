/** The cluster that `init` has to understand: five real servers, and the clients of two of them. */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { programPath } from '../../servers/locate.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import { runtimeProgram } from '../../servers/pods/runtime.ts';
import { serveServices } from '../../servers/pods/service-network.ts';
import { canLogIn, findPostgresPrograms } from '../../servers/postgres.ts';
import { s3Status } from '../../servers/s3.ts';
import { until } from '../../servers/until.ts';
import { type ChartLike, deployLikeChart, podAddress } from './chart-like.ts';

type Values = Readonly<Record<string, string>>;

export interface ProvableSecret {
  /** The name of the ExternalSecret, and its Vault path. */
  readonly id: string;
  /** Asks the real server. Throws if it gives no answer. */
  accepts(values: Values): Promise<boolean>;
}

const run = promisify(execFile);

const random = (bytes = 16): string => randomBytes(bytes).toString('hex');

const idle = "trap 'exit 0' TERM; sleep 86400 & wait";

export async function deployServers(cluster: PodCluster): Promise<readonly ProvableSecret[]> {
  const all = await Promise.all(
    [gitea, valkey, postgresql, rabbitmq, garage].map((deploy) => deploy(cluster)),
  );
  await serveServices(cluster.adminApi);
  return all;
}

async function acceptsBasic(url: string, user = '', password = ''): Promise<boolean> {
  const { status } = await fetch(url, { headers: { authorization: `Basic ${btoa(`${user}:${password}`)}` } });
  if (status !== 200 && status !== 401) throw new Error(`${url}: ${status}`);
  return status === 200;
}

async function gitea(cluster: PodCluster): Promise<ProvableSecret> {
  const first = { username: 'gitea_admin', password: random() };
  const command = 'gitea -w /data -c /data/app.ini';
  const admin = '--admin --email admin@example.test --must-change-password=false';
  const app: ChartLike = {
    id: 'git/gitea',
    kind: 'Deployment',
    image: 'docker.gitea.com/gitea:1.25.5-rootless',
    programs: { '/bin/gitea': await programPath('gitea') },
    files: {
      '/etc/app.ini':
        '[database]\nDB_TYPE=sqlite3\n[server]\nOFFLINE_MODE=true\nDISABLE_SSH=true\n[security]\nINSTALL_LOCK=true\n[cron.update_checker]\nENABLED=false\n',
    },
    values: first,
    init: {
      name: 'configure-gitea',
      env: {
        GITEA_ADMIN_USERNAME: '{username}',
        GITEA_ADMIN_PASSWORD: '{password}',
        GITEA_ADMIN_PASSWORD_MODE: 'initialOnlyNoReset',
      },
      script: `[ ! -e app.ini ] || exit 0; cp /etc/app.ini .; ${command} migrate
        ${command} admin user create ${admin} --username "$GITEA_ADMIN_USERNAME" --password "$GITEA_ADMIN_PASSWORD"`,
    },
    script: `exec ${command} web`,
    ports: { http: 3000, ssh: 2222 },
    services: {
      'gitea-http': { ports: { 3000: 'http' }, isHeadless: true },
      'gitea-ssh': { ports: { 22: 'ssh' }, isHeadless: true },
    },
  };
  await deployLikeChart(cluster, app);
  const accepts: ProvableSecret['accepts'] = async ({ username, password }) =>
    acceptsBasic(`http://${await podAddress(cluster, app)}:3000/api/v1/user`, username, password);
  return { id: app.id, accepts };
}

async function valkey(cluster: PodCluster): Promise<ProvableSecret> {
  const first = { 'valkey-password': random() };
  const app: ChartLike = {
    id: 'cache/valkey',
    kind: 'StatefulSet',
    image: 'docker.io/bitnami/valkey:9.1.0',
    programs: { '/bin/valkey-server': await programPath('valkey-server') },
    values: first,
    env: { VALKEY_REPLICATION_MODE: 'primary', VALKEY_PASSWORD: '{valkey-password}', VALKEY_PORT: '6379' },
    script: `exec valkey-server --save '' --requirepass "$VALKEY_PASSWORD"`,
    ports: { redis: 6379 },
    services: {
      'valkey-headless': { ports: { 6379: 'redis' }, isHeadless: true },
      'valkey-primary': { ports: { 6379: 'redis' } },
    },
  };
  await deployLikeChart(cluster, app);
  const accepts: ProvableSecret['accepts'] = async (values) => {
    const asking = run(runtimeProgram('busybox'), ['nc', await podAddress(cluster, app), '6379']);
    asking.child.stdin?.end(`AUTH ${values['valkey-password']}\r\nQUIT\r\n`);
    const { stdout } = await asking;
    if (!/^(?:\+OK|-WRONGPASS)/.test(stdout)) throw new Error(`Valkey answered ${stdout}`);
    return stdout.startsWith('+OK');
  };
  return { id: app.id, accepts };
}

/** The superuser's password is in Vault too, and must get no issuer. */
async function postgresql(cluster: PodCluster): Promise<ProvableSecret> {
  const first = { 'db-password': random() };
  const programs = ['initdb', 'postgres', 'psql'].map((name) => [
    `/bin/${name}`,
    join(findPostgresPrograms() ?? '', name),
  ]);
  const server: ChartLike = {
    id: 'databases/postgres',
    kind: 'StatefulSet',
    image: 'docker.io/library/postgres:15',
    programs: Object.fromEntries(programs),
    files: {
      '/etc/wiki.sql': `CREATE ROLE wiki LOGIN PASSWORD '${first['db-password']}'\nCREATE DATABASE wiki OWNER wiki\n`,
    },
    values: { 'postgres-password': random() },
    env: { POSTGRES_PASSWORD: '{postgres-password}', PGDATA: '/data/pgdata', PGHOST: '/tmp' },
    script: `echo "$POSTGRES_PASSWORD" >/tmp/password; initdb -U postgres --pwfile /tmp/password --no-sync
      echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf; postgres --single postgres </etc/wiki.sql
      exec postgres -h '*' -k /tmp --fsync=off --shared-buffers=16MB`,
    ports: { postgresql: 5432 },
    services: { postgres: { ports: { 5432: 'postgresql' } } },
  };
  const client: ChartLike = {
    id: 'docs/wiki',
    kind: 'Deployment',
    image: 'ghcr.io/requarks/wiki:2',
    values: first,
    env: {
      DB_TYPE: 'postgres',
      DB_HOST: 'postgres.databases.svc.cluster.local',
      DB_PORT: '5432',
      DB_NAME: 'wiki',
      DB_USER: 'wiki',
      DB_SSL: 'false',
      DB_PASS: '{db-password}',
    },
    script: idle,
  };
  await Promise.all([deployLikeChart(cluster, server), deployLikeChart(cluster, client)]);
  const accepts: ProvableSecret['accepts'] = async ({ 'db-password': password }) =>
    canLogIn({ host: await podAddress(cluster, server), port: 5432, user: 'wiki', password });
  return { id: client.id, accepts };
}

async function rabbitmq(cluster: PodCluster): Promise<ProvableSecret> {
  const first = { 'rabbitmq-password': random() };
  const program = await programPath('rabbitmq-server');
  const app: ChartLike = {
    id: 'queue/rabbitmq',
    kind: 'StatefulSet',
    image: 'docker.io/bitnami/rabbitmq:4.2.5',
    programs: { '/bin/bash': '/usr/bin/bash' },
    files: { '/etc/plugins': '[rabbitmq_management].\n' },
    values: first,
    env: {
      RABBITMQ_USERNAME: 'user',
      RABBITMQ_PASSWORD: '{rabbitmq-password}',
      RABBITMQ_NODENAME: 'rabbit@localhost',
      RABBITMQ_ENABLED_PLUGINS_FILE: '/etc/plugins',
      RABBITMQ_MNESIA_BASE: '/data',
      RABBITMQ_LOG_BASE: '/data',
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '+S 1 +sbwt none +sbwtdcpu none +sbwtdio none',
    },
    script: `export PATH=${dirname(program)}:$PATH RABBITMQ_DEFAULT_USER=$RABBITMQ_USERNAME RABBITMQ_DEFAULT_PASS=$RABBITMQ_PASSWORD
      exec rabbitmq-server`,
    ports: { amqp: 5672, stats: 15_672 },
    services: {
      rabbitmq: { ports: { 5672: 'amqp', 15672: 'stats' } },
      'rabbitmq-headless': { ports: { 5672: 'amqp', 15672: 'stats' }, isHeadless: true },
    },
  };
  await deployLikeChart(cluster, app);
  const accepts: ProvableSecret['accepts'] = async (values) =>
    acceptsBasic(
      `http://${await podAddress(cluster, app)}:15672/api/whoami`,
      'user',
      values['rabbitmq-password'],
    );
  return { id: app.id, accepts };
}

async function garage(cluster: PodCluster): Promise<ProvableSecret> {
  const first = { 'access-key-id': `GK${random(12)}`, 'secret-access-key': random(32) };
  const server: ChartLike = {
    id: 'storage/garage',
    kind: 'StatefulSet',
    image: 'docker.io/dxflrs/amd64_garage:v2.2.0',
    programs: { '/garage': await programPath('garage') },
    files: {
      '/etc/garage.toml': `metadata_dir = "/data/meta"
        data_dir = "/data/data"
        db_engine = "sqlite"
        replication_factor = 1
        rpc_bind_addr = "127.0.0.1:3901"
        rpc_public_addr = "127.0.0.1:3901"
        rpc_secret = "${random(32)}"
        s3_api = { s3_region = "garage", api_bind_addr = "0.0.0.0:3900" }
        admin = { api_bind_addr = "0.0.0.0:3903" }`,
    },
    script: 'exec /garage server',
    ports: { 's3-api': 3900, 'web-api': 3902, admin: 3903 },
    services: {
      garage: { ports: { 3900: 's3-api', 3902: 'web-api' } },
      'garage-metrics': { ports: { 3903: 'admin' }, isHeadless: true },
    },
  };
  const client: ChartLike = {
    id: 'storage/backups',
    kind: 'Deployment',
    image: 'docker.io/restic/restic:0.18.0',
    values: first,
    env: {
      AWS_ENDPOINT_URL: 'http://garage:3900',
      AWS_DEFAULT_REGION: 'garage',
      AWS_ACCESS_KEY_ID: '{access-key-id}',
      AWS_SECRET_ACCESS_KEY: '{secret-access-key}',
    },
    script: idle,
  };
  await Promise.all([deployLikeChart(cluster, server), deployLikeChart(cluster, client)]);
  const exec = ['--kubeconfig', cluster.adminFile, 'exec', '-n', 'storage', 'garage-0', '--', 'sh', '-ec'];
  const setUp = `/garage layout assign -z home -c 1G "$(/garage node id -q | cut -d@ -f1)"; /garage layout apply --version 1
    /garage key import --yes -n backups ${Object.values(first).join(' ')}
    /garage bucket create backups; /garage bucket allow --read --write backups --key backups`;
  await until(async () => run(await programPath('kubectl'), [...exec, setUp]), {
    what: 'Garage to get a bucket',
  });
  const accepts: ProvableSecret['accepts'] = async ({
    'access-key-id': id = '',
    'secret-access-key': secret = '',
  }) => {
    const s3Url = `http://${await podAddress(cluster, server)}:3900`;
    return (await s3Status({ s3Url, region: 'garage' }, { id, secret }, 'backups')) === 200;
  };
  return { id: client.id, accepts };
}
