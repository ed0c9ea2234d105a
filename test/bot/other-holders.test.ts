import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Manifest } from '../../playground/kubernetes/api/kube-object.ts';
import { waitFor } from '../../playground/wait-for.ts';
import { manifest } from '../integrations/cluster.ts';
import { annotating, deployment, ownedBy, podUsing } from '../integrations/other-holders/objects.ts';
import { type BotWorld, startBotWorld } from '../support/bot-world.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld();
});

afterAll(() => world.close());

/** Adds a secret that only Vault has, together with other objects, and waits until the bot knows it. */
async function addSecret(at: string, spec: object, objects: readonly object[]): Promise<void> {
  world.vault.write(at, { 'api-key': 'first-value-0001' }, 'setup');
  for (const object of [...objects, manifest(at, spec)]) world.kubernetes.put(object as Manifest);
  await waitFor(
    async () => (await world.say(`/secret status ${at}`)).text.includes(`${at}: Ready`),
    at,
    20_000,
  );
}

async function expectUnverified(at: string, holder: string): Promise<void> {
  expect((await world.say(`/secret uses ${at}`)).text).toContain(holder);
  for (const command of [`rotate ${at} api-key --location vault-only`, `sync ${at}`, `status ${at}`]) {
    const { text } = await world.say(`/secret ${command}`);
    expect(text, command).toContain(holder);
    expect(text, command).not.toContain('✅');
  }
  expect(world.vault.versions(at)).toHaveLength(2);
}

test('a Secret that Reflector copies is never reported as verified', async () => {
  const annotations = {
    'reflector.v1.k8s.emberstack.com/reflection-allowed': 'true',
    'reflector.v1.k8s.emberstack.com/reflection-auto-namespaces': 'spoke',
  };
  await addSecret('hub/bus', annotating(annotations), [deployment('spoke/worker', podUsing('bus'))]);
  await expectUnverified('hub/bus', 'Deployment spoke/worker');
});

test('a Flagger primary is never reported as verified', async () => {
  const metadata = ownedBy('flagger.app/v1beta1', 'Canary', 'front');
  await addSecret('store/front', {}, [
    deployment('store/front-primary', podUsing('front-primary'), { metadata }),
  ]);
  await expectUnverified('store/front', 'Deployment store/front-primary');
});
