/** Scenarios in which an app logs in to the real PostgreSQL. */

import { join } from 'node:path';
import { expect } from 'vitest';
import { setUpDatabaseEngine } from '../database-world.ts';
import { startDatabases } from '../servers/cloudnative-pg.ts';
import { serviceAddress } from '../servers/control-plane.ts';
import { applyManifests, type Manifest } from '../servers/manifests.ts';
import { imageWith } from '../servers/pods/images.ts';
import { startPostgres, whyNoPostgres } from '../servers/postgres.ts';
import { openProcesses } from '../servers/processes.ts';
import { startService } from '../servers/service.ts';
import { until } from '../servers/until.ts';
import { vaultCall } from '../support.ts';
import { externalSecretManifest, scripts, workloadManifest } from './app-manifests.ts';
import { expectRolledBack } from './rollbacks.ts';
import { scenario } from './scenario.ts';

const user = 'shop';

/** An ExternalSecret whose Secret serves both the app and CloudNativePG. */
function passwordManifest(namespace: string): Manifest {
  const manifest = externalSecretManifest(namespace, 'web');
  const template = {
    type: 'kubernetes.io/basic-auth',
    metadata: { labels: { 'cnpg.io/reload': 'true' } },
    data: { username: user, password: '{{ .TOKEN }}', TOKEN: '{{ .TOKEN }}' },
  };
  return { ...manifest, spec: { ...(manifest['spec'] as object), target: { template } } };
}

export function database(): void {
  scenario(
    'a password that an app rejects goes back in PostgreSQL too',
    async ({ bot, apps, chat, skip }) => {
      const missing = whyNoPostgres();
      if (missing) skip(missing);
      const { adminApi } = bot.cluster;
      const processes = await openProcesses();
      const { postgres, cluster } = await startDatabases(processes, bot.cluster, adminApi, apps.namespace);
      const service = await startService(async () => `tcp://${postgres.address}`, serviceAddress);
      try {
        const image = await imageWith(join(postgres.programs, 'psql'));
        const app = await apps.declare();
        await applyManifests(adminApi, [passwordManifest(apps.namespace)]);
        const secret = `/api/v1/namespaces/${apps.namespace}/secrets/web`;
        await until(() => adminApi.need('GET', secret), { what: 'the password’s Secret' });
        const roles = [{ name: user, login: true, passwordSecret: { name: 'web' } }];
        await adminApi.patch('merge', cluster, { spec: { managed: { roles } } });
        await until(() => postgres.canLogIn(user, app.initialValue), {
          what: 'the role',
          deadlineMs: 90_000,
        });
        await postgres.sql(`create table logins (password text); grant all on logins to ${user}`);
        const url = `postgresql://${user}@${new URL(service.address).host}/postgres`;
        const logIn = `PGPASSWORD=$TOKEN psql ${url} -c "insert into logins values ('$TOKEN')" || crash`;
        const script = `${logIn}; ${scripts.crashesAtOnce}`;
        await applyManifests(adminApi, [workloadManifest(apps.namespace, { image, script, probe: true })]);
        await app.untilServing();

        await expectRolledBack(bot, app, await chat.ask(`/secret rotate ${app.id} TOKEN`));
        const rejected = (await app.valueInVault(2)) ?? '';
        expect(await postgres.sql('select password from logins')).toContainEqual({ password: rejected });
        expect(await postgres.canLogIn(user, rejected)).toBe(false);
        expect(await postgres.canLogIn(user, app.initialValue)).toBe(true);
      } finally {
        await service.close();
        await processes.stop();
      }
    },
  );

  scenario('an app logs in to PostgreSQL with its new password', async ({ bot, apps, chat, skip }) => {
    const missing = whyNoPostgres();
    if (missing) skip(missing);
    const { adminApi, vault } = bot.cluster;
    const asRoot = vaultCall(vault.address, vault.rootToken);
    const processes = await openProcesses();
    const postgres = await startPostgres(processes);
    const service = await startService(async () => `tcp://${postgres.address}`, serviceAddress);
    try {
      const image = await imageWith(join(postgres.programs, 'psql'));
      await setUpDatabaseEngine({ adminApi, vault, databases: { postgres } });
      await postgres.sql(
        `create role ${user} login; create table logins (pod text); grant all on logins to ${user}`,
      );
      const role = { db_name: 'postgres', username: user, rotation_period: '8760h' };
      expect((await asRoot('POST', `database/static-roles/${user}`, role)).status).toBeLessThan(300);

      const url = `postgresql://${user}@${new URL(service.address).host}/postgres`;
      const script = `PGPASSWORD=$TOKEN psql ${url} -c "insert into logins values ('$HOSTNAME')" || crash; serve; idle`;
      const app = await apps.declare();
      const source = { store: 'vault-database', key: `static-creds/${user}`, property: 'password' };
      await applyManifests(adminApi, [
        externalSecretManifest(apps.namespace, 'web', source),
        workloadManifest(apps.namespace, { image, script }),
      ]);
      await app.untilServing();
      const [old = ''] = await app.runningValues();

      expect((await chat.ask(`/secret rotate ${app.id} --confirm`)).state).toBe('success');
      const { password } = (await asRoot('GET', `database/static-creds/${user}`)).body.data;
      expect(await app.runningValues()).toEqual([password]);
      const [pod] = await app.pods();
      expect(await postgres.sql('select pod from logins')).toContainEqual({ pod: pod?.metadata.name });
      expect(await postgres.canLogIn(user, old)).toBe(false);
      expect(JSON.stringify(bot.sentToSlack) + chat.transcript()).not.toContain(password);
    } finally {
      await asRoot('DELETE', 'sys/mounts/database');
      await service.close();
      await processes.stop();
    }
  });
}
