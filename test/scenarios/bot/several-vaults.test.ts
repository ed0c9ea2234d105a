/** Commands in a fleet with a Vault for each cluster. */

import { expect, onTestFinished, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import { labelsFor } from '../../../src/engine/records/records.ts';
import { confirmable } from '../../../src/workflows/health/confirmations.ts';
import { dataRecord, updateData } from '../../../src/workflows/lost-data/record.ts';
import { sealVault, startFleetWorld } from '../../support/fleet-world.ts';
import { until } from '../../support/until.ts';
import { ask, buttonsOf } from './ask.ts';

async function start(options = {}) {
  const world = await startFleetWorld({ shape: 'vault-per-cluster', ...options });
  onTestFinished(() => world.close());
  return world;
}

test('activity lists the changes in every Vault', async () => {
  const world = await start();
  await ask(world, '/secret rotate media/jellyfin api-key');
  const { text } = await ask(world, '/secret activity');
  expect(text).toContain('in staging:media/jellyfin (v4)');
  expect(text).toContain('in production:media/jellyfin (v8)');
  expect(text.match(/issued the certificate production:network/g)).toHaveLength(1);
});

test('commands to run by hand, and errors, name their Vault', async () => {
  const world = await start();
  expect((await ask(world, '/secret get media/preview')).text).toMatch(/kv get[^]*the staging Vault/);
  void ask(world, '/secret set staging:media/jellyfin api-key').catch(() => undefined);
  await expect
    .poll(() =>
      JSON.stringify(
        world.slack.channelsOf(people.admin).map(({ id }) => world.slack.conversation(people.admin, id)),
      ),
    )
    .toMatch(/chatelaine write[^]*the staging Vault/);

  sealVault(world.staging.vault);
  const refused = await ask(world, '/secret history media/preview', { about: 'history' });
  expect(refused.text).toContain('[staging]');
  expect(buttonsOf(refused.entry).map(({ value }) => value)).toContain('vault status --vault staging');
});

test('confirming the data of the main Vault names another Vault that is on hold', async () => {
  const world = await start();
  const record = JSON.stringify(updateData(dataRecord.empty, { code: 'other-cluster' }, Date.now()));
  world.kubernetes.put({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: {
      namespace: 'chatelaine',
      name: 'incident-data-staging',
      labels: labelsFor(dataRecord.name),
      annotations: { 'chatelaine.dev/record': record },
    },
    spec: {},
  });
  expect((await world.say('/vault confirm data')).text).toContain('/vault confirm data --vault staging');
});

test('a certificate is found without its cluster', async () => {
  const world = await start();
  for (const command of ['status', 'rotate']) {
    const answer = await ask(world, `/secret ${command} network/envoy-gateway`);
    expect(answer.state, answer.text).toBe('success');
    expect(answer.text).toContain('production:network/envoy-gateway');
  }
});

test('vault status shows only the stores of clusters that the user may read', async () => {
  const world = await start({ shape: 'shared-vault' });
  const bot = await world.restart({
    grants: [{ to: ['*'], may: ['read'], namespaces: ['media'], clusters: ['staging'] }],
  });
  await until('the bot to be ready', () => bot.problems().length === 0);
  const status = async () => (await ask(world, '/vault status')).text;
  await expect.poll(status).toContain('staging:vault');
  expect(await status()).not.toContain('production:');
});

test('an unreachable cluster is mentioned once', async () => {
  const world = await start({ shape: 'shared-vault' });
  world.staging.link.cut('refused');
  for (const command of ['status', 'uses']) {
    const mentions = async () =>
      (await ask(world, `/secret ${command} media/prowlarr`)).text.match(/cluster staging/g);
    await expect.poll(mentions).toHaveLength(1);
  }
});

test('a suggested kubectl command selects its cluster', async () => {
  const world = await start();
  world.production.kubernetes.faults.jobsFail = true;
  expect((await ask(world, '/vault snapshot')).text).toContain('kubectl --context production logs');
  const { text } = await ask(world, '/vault doctor --all');
  expect(text).toContain('kubectl --context');
  expect(text).not.toMatch(/kubectl (?!--context)/);
});

test('snapshots, readiness and lease say that they cover only the main Vault', async () => {
  const world = await start();
  expect((await ask(world, '/vault snapshot')).text).toMatch(
    /\[production\] Took a Vault snapshot[^]*doesn’t back up the other Vaults/,
  );
  expect((await ask(world, '/secret lease database/nope --reason test')).text).toContain(
    'only uses the main Vault (production)',
  );
  for (const item of confirmable) {
    for (const vault of ['staging', 'production'])
      await ask(world, `/vault confirm ${item} --vault ${vault}`);
  }
  expect((await ask(world, '/vault readiness --vault production')).state).toBe('success');
  const all = await ask(world, '/vault readiness');
  expect([all.state, all.text]).toEqual([
    'warning',
    expect.stringContaining('you need to back up this one yourself'),
  ]);

  const bot = await world.restart({ grants: [{ to: ['*'], may: ['read'], namespaces: ['*'] }] });
  await until('the bot to be ready', () => bot.problems().length === 0);
  const limited = await ask(world, '/vault readiness');
  expect([limited.state, limited.text]).toEqual(['warning', expect.stringContaining('1 other Vault')]);
});
