/** Starts the real issuers on the node, where pods can reach them. */

import { randomBytes } from 'node:crypto';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { serviceAddress } from '../../servers/control-plane.ts';
import { type Garage, startGarage } from '../../servers/garage.ts';
import { installedProgram, programPath } from '../../servers/locate.ts';
import { startMariadb, whyNoMariadb } from '../../servers/mariadb.ts';
import { startMinio } from '../../servers/minio.ts';
import { addExampleAdmin, minioExample, whyNoMinioExample } from '../../servers/minio-example.ts';
import { addBusybox, addProgram, importImage } from '../../servers/pods/images.ts';
import { startPostgres, whyNoPostgres } from '../../servers/postgres.ts';
import type { Processes } from '../../servers/processes.ts';
import { firstUser, type Rabbitmq, startRabbitmq } from '../../servers/rabbitmq.ts';
import type { S3Key, S3Server } from '../../servers/s3.ts';
import { startSeaweedfs } from '../../servers/seaweedfs.ts';
import { startService } from '../../servers/service.ts';
import type { App } from '../apps.ts';
import type { TestIssuer } from './install.ts';

/** `Account` is what a scenario needs to know about its first, hand-made credential. */
export interface RunningIssuer<Account> extends Omit<TestIssuer, 'entries'> {
  addAccount(identity: string): Promise<{ readonly account: Account; readonly entry?: object }>;
}

export interface IssuerServer<Account> {
  readonly name: string;
  readonly whyMissing?: string | false;
  start(processes: Processes): Promise<RunningIssuer<Account>>;
}

export interface KeyAccount {
  readonly server: S3Server;
  readonly key: S3Key;
}

export interface LoginAccount {
  readonly password: string;
  /** The database's command-line client, and a shell command that logs in with it. */
  readonly client: string;
  readonly logIn: string;
  accepts(password: string): Promise<boolean>;
}

export function keyValues({ id, secret }: S3Key): Readonly<Record<string, string>> {
  return { KEY_ID: id, TOKEN: secret };
}

export async function keyInVault(app: App, version?: number): Promise<S3Key> {
  const [id, secret] = await Promise.all([app.valueInVault(version, 'KEY_ID'), app.valueInVault(version)]);
  if (id === undefined || secret === undefined) throw new Error(`${app.id} has no key in version ${version}`);
  return { id, secret };
}

function keysOf(server: S3Server): RunningIssuer<KeyAccount>['addAccount'] {
  return async (identity) => {
    const key = await server.createKey(identity);
    return { account: { server, key }, entry: { idKey: 'KEY_ID', initialId: key.id } };
  };
}

export function garageIssuer(server: Garage): RunningIssuer<KeyAccount> {
  const { url, s3Url, admin } = server;
  return { type: 'garage', settings: { url, options: { s3Url } }, admin, addAccount: keysOf(server) };
}

export const garage: IssuerServer<KeyAccount> = {
  name: 'Garage',
  start: async (processes) => garageIssuer(await startGarage(processes, serviceAddress)),
};

export const seaweedfs: IssuerServer<KeyAccount> = {
  name: 'SeaweedFS',
  async start(processes) {
    const server = await startSeaweedfs(processes, serviceAddress);
    return {
      type: 'aws-iam',
      settings: { url: server.url },
      admin: server.admin,
      addAccount: keysOf(server),
    };
  },
};

export const minio: IssuerServer<KeyAccount> = {
  name: 'the MinIO example',
  whyMissing: whyNoMinioExample(),
  async start(processes) {
    const server = await startMinio(processes, serviceAddress);
    const image = 'images.test/minio-issuer:1';
    // The programs that the example's Dockerfile installs.
    await importImage(image, { Env: ['PATH=/bin'], User: '65532' }, async (root) => {
      await addBusybox(root);
      await addProgram(root, installedProgram('jq') ?? '', '/bin/jq');
      await cp(await programPath('mc'), join(root, 'bin', 'mc'), { dereference: true });
      await cp(minioExample, join(root, 'bin', 'minio-issuer'));
    });
    const settings = { url: server.url, image, command: ['minio-issuer'] };
    return { type: 'custom', settings, admin: await addExampleAdmin(server), addAccount: keysOf(server) };
  },
};

const newPassword = (): string => randomBytes(16).toString('hex');

export const postgresql: IssuerServer<LoginAccount> = {
  name: 'PostgreSQL',
  whyMissing: whyNoPostgres(),
  async start(processes) {
    const server = await startPostgres(processes);
    const { address } = await startService(async () => `tcp://${server.address}`, serviceAddress);
    const url = `postgresql://${new URL(address).host}/postgres`;
    const admin = { username: 'chatelaine', password: newPassword() };
    await server.sql(`create role chatelaine login createrole noinherit password '${admin.password}'`);
    return {
      type: 'postgresql',
      settings: { url, options: { tls: 'disable' } },
      admin,
      async addAccount(user) {
        const password = newPassword();
        await server.sql(`create role "${user}" login password '${password}' admin chatelaine`);
        const logIn = `PGUSER=${user} PGPASSWORD=$TOKEN psql ${url} -c select`;
        return {
          account: {
            password,
            client: join(server.programs, 'psql'),
            logIn,
            accepts: (given) => server.canLogIn(user, given),
          },
        };
      },
    };
  },
};

export const mariadb: IssuerServer<LoginAccount> = {
  name: 'MariaDB',
  whyMissing: whyNoMariadb(),
  async start(processes) {
    const server = await startMariadb(processes, serviceAddress);
    const admin = { username: 'chatelaine', password: newPassword() };
    await server.sql(`GRANT CREATE USER ON *.* TO chatelaine IDENTIFIED BY '${admin.password}'`);
    return {
      type: 'mariadb',
      settings: { url: `mariadb://${server.address}`, options: { tls: 'disable' } },
      admin,
      async addAccount(user) {
        const password = newPassword();
        await server.sql(`CREATE USER '${user}' IDENTIFIED BY '${password}'`);
        const logIn = `MYSQL_PWD=$TOKEN mariadb --skip-ssl -h ${serviceAddress} -P ${server.port} -u ${user} -e 'SELECT 1'`;
        return {
          account: {
            password,
            client: installedProgram('mariadb') ?? '',
            logIn,
            accepts: (given) => server.canLogIn(user, given),
          },
        };
      },
    };
  },
};

/** Its only account is the administrator from its first start. */
export const rabbitmq: IssuerServer<Rabbitmq> = {
  name: 'RabbitMQ',
  async start(processes) {
    const server = await startRabbitmq(processes, serviceAddress);
    return {
      type: 'rabbitmq',
      settings: { url: server.url },
      addAccount: async () => ({ account: server, entry: { identity: firstUser.name } }),
    };
  },
};
