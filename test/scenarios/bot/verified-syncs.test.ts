import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { manifest, vaultStore } from '../../unit/adapters/cluster.ts';
import { data } from '../../unit/adapters/manifests.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld();
});

afterAll(() => world.close());

async function addSecret(at: string, spec: object): Promise<void> {
  world.vault.write(at, { 'api-key': 'first-value-0001' }, 'setup');
  world.kubernetes.put(manifest(at, spec));
  const isKnown = async () => (await world.say(`/secret status ${at}`)).text.includes(`${at}: Ready`);
  await waitFor(isKnown, at, 20_000);
}

async function rotate(at: string): Promise<string> {
  return (await world.say(`/secret rotate ${at} api-key --path ${at} --location vault-only`)).text;
}

test('a rotation through a store that standbys may serve is verified only if they have caught up', async () => {
  world.kubernetes.put({ ...vaultStore, metadata: { name: 'any-node' } });
  const spec = { secretStoreRef: { kind: 'ClusterSecretStore', name: 'any-node' } };
  await addSecret('media/current', spec);
  await addSecret('media/lagging', spec);
  const template = {
    metadata: { labels: { app: 'lagging' } },
    spec: { containers: [{ name: 'app', envFrom: [{ secretRef: { name: 'lagging' } }] }] },
  };
  world.kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace: 'media', name: 'lagging' },
    spec: { replicas: 1, selector: { matchLabels: template.metadata.labels }, template },
  });
  expect(await rotate('media/current')).toContain('✅');

  world.vault.faults.standbyLag = 1;
  onTestFinished(() => {
    world.vault.faults.standbyLag = 0;
  });
  const text = await rotate('media/lagging');
  expect(text).toContain('may have read the old value from an OpenBao standby');
  expect(text).not.toContain('✅');

  world.vault.faults.standbyLag = 0;
  const status = async () => (await world.say('/secret status media/lagging')).text;
  const podTemplate = () =>
    JSON.stringify(world.kubernetes.object('Deployment', 'media', 'lagging').spec.template);
  const before = podTemplate();
  expect(await status()).toContain('may have read the old value from an OpenBao standby');
  expect((await world.say('/secret sync media/lagging')).text).toContain('✅');
  expect(podTemplate()).not.toBe(before);
  expect(await status()).toContain('✅');
});

test('a rotation is verified although the ExternalSecret pins another path', async () => {
  world.vault.write('media/license', { license: 'first-value-0002' }, 'setup');
  const dataFrom = [{ extract: { key: 'media/license', version: '1' } }];
  await addSecret('media/licensed', { ...data('media/licensed#api-key'), dataFrom });
  expect(await rotate('media/licensed')).toContain('✅');
});
