import { describe, expect, test } from 'vitest';
import type { KeyName } from '../../../../../src/core/names/names.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { mediaPerson, openHarness, shownText } from '../../../../support/harness.ts';
import { expectUntouched } from '../../../../support/read-card.ts';

describe('secret uses', () => {
  test('answers for a path whose newest version is deleted', async () => {
    const harness = openHarness();
    harness.vault.fails.set('keys', fault('vault-deleted'));
    const card = await harness.ask('secret uses media/jellyfin');
    expect(card.title).toContain('media/jellyfin is used by ');
    expect(shownText(card)).toContain('Couldn’t read the key names');
  });

  test('shows ExternalSecrets, workloads and planned restarts without changing anything', async () => {
    const harness = openHarness();
    harness.cluster.run(workload('media/sidecar', { restartedBy: { who: 'reloader' } }), 'jellyfin');
    harness.cluster.run(workload('media/report', { kind: 'CronJob' }), 'jellyfin');
    expect(shownText(await harness.ask('secret uses media/jellyfin'))).toMatchInlineSnapshot(`
      "· media/jellyfin is used by 4 workloads
        A rotation would restart Deployment media/jellyfin and Deployment media/sidecar.
        kv/media/jellyfin
        ├─ Secret home/homarr
        │  └─ Deployment home/homarr (volume): doesn’t need a restart, because its mounted file updates within a few minutes
        └─ Secret media/jellyfin
           ├─ Deployment media/jellyfin (env): would be restarted
           ├─ Deployment media/sidecar (env): would be restarted by Reloader
           └─ CronJob media/report (env): reads the new value on its next run
        ExternalSecret home/homarr (data): would be synced and verified
        ExternalSecret media/jellyfin (data): would be synced and verified
        This list doesn’t include apps that read from Vault without External Secrets, or apps in clusters that Chatelaine doesn’t manage.
        Status: /secret status media/jellyfin
        Request ID
      "
    `);
    expectUntouched(harness);
  });

  test('warns that a rotation would be refused if the database wouldn’t get the new password', async () => {
    const harness = openHarness();
    harness.cluster.readOnce.push('token' as KeyName);
    expect(shownText(await harness.ask('secret uses media/sonarr'))).toContain(
      'The “token” key would not be rotated, because the database only reads it during initial setup.',
    );
  });

  test('leaves the objects outside the grant out of its JSON', async () => {
    const harness = openHarness();
    const { facts } = await harness.run(harness.read('secret uses media/jellyfin', mediaPerson), mediaPerson);
    expect(facts?.()).toMatchObject({
      externalSecrets: [{ name: 'media/jellyfin' }],
      workloads: [{ name: 'media/jellyfin' }],
    });
    expect(JSON.stringify(facts?.())).not.toContain('homarr');
  });

  test('reports a key that nothing reads', async () => {
    expect(shownText(await openHarness().ask('secret uses media/jellyfin api-kye'))).toMatchInlineSnapshot(`
      "· No ExternalSecret reads api-kye in media/jellyfin
        Check the key name. To list the keys, run /secret status media/jellyfin
        A rotation wouldn’t restart any workloads.
        kv/media/jellyfin
        This list doesn’t include apps that read from Vault without External Secrets, or apps in clusters that Chatelaine doesn’t manage.
        Status: /secret status media/jellyfin
        Request ID
      "
    `);
  });
});

test.each([
  ['session', [{ path: 'home/notes', keys: ['session'] }]],
  [
    'session admin',
    [
      { path: 'home/database', keys: ['admin'] },
      { path: 'home/notes', keys: ['session'] },
    ],
  ],
])('shows each key only at the extracted path that supplies it: %s', async (keys, paths) => {
  const harness = openHarness();
  harness.vault.put('home/database', { admin: 'one' }, {});
  harness.vault.put('home/notes', { session: 'two' }, {});
  harness.cluster.add(externalSecret('home/notes', ['home/database', 'home/notes']));
  const { facts } = await harness.run(harness.read(`secret uses home/notes ${keys}`));
  expect(facts?.().paths).toMatchObject(paths);
});
