/** A secret's way from `new` to `remove`, and back. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { requestReconcile } from '../../../playground/kubernetes/flux/reconcile.ts';
import { type BotWorld, type BotWorldOptions, startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { ask } from './ask.ts';
import { acceptOffer, ended, follow, goLive, merge } from './pull-requests.ts';

let world: BotWorld;

function useWorld(options: BotWorldOptions = {}): void {
  beforeAll(async () => {
    world = await startBotWorld(options);
  });
  afterAll(() => world.close());
}

const files = async () => new Map((await world.gitHost.tree('main')).files);
const valueOf = (namespace: string, name: string, key = 'api-key') =>
  world.kubernetes.secretValue(namespace, `${name}-secret`, key);

describe.each([
  ['flux', ['home/wiki']],
  // An ApplicationSet generates the Applications of `media`.
  ['argocd', ['home/wiki', 'media/ombi']],
])('with %s', (deployer, targets) => {
  useWorld({ deployer });

  test.each(targets)('%s is removed without a trace, and can be requested again', async (target) => {
    const [namespace, name] = target.split('/');
    const before = await files();
    await goLive(world, `/secret new ${target} api-key`);
    const value = valueOf(namespace, name);
    await goLive(world, `/secret remove ${target} --confirm`);
    expect(await files()).toEqual(before);
    expect(world.kubernetes.object('ExternalSecret', namespace, name)).toBeUndefined();

    const refusal = await ask(world, `/secret new ${target} api-key`, { about: 'Nothing was changed' });
    expect(refusal.text).toContain(`kv undelete -versions=1 kv/${target}`);
    world.vault.undelete(target, 1);
    const offer = await ask(world, `/secret new ${target} api-key`, { about: 'existing value' });
    await goLive(world, await acceptOffer(world, offer));
    expect(value).toHaveLength(32);
    expect(valueOf(namespace, name)).toBe(value);
  });
});

describe('after a removal or a revert', () => {
  useWorld();

  async function createAndRevert(line: string, name: string): Promise<void> {
    const before = await files();
    await goLive(world, line);
    const changed = [...(await files())].filter(([path, text]) => before.get(path) !== text);
    const reverted = Object.fromEntries(changed.map(([path]) => [path, before.get(path) ?? null]));
    await world.gitHost.as('ada').push('main', reverted, 'Revert');
    requestReconcile(world.kubernetes, world.kubernetes.objects('GitRepository')[0]);
    const isPruned = async () => !(await world.say('/secret list')).text.includes(name);
    await waitFor(isPruned, 'the ExternalSecret to be pruned', 45_000);
  }

  test('the certificate of a new app is removed with that app', async () => {
    const before = await files();
    await goLive(world, '/secret new network/web --dns web.example.org');
    await goLive(world, '/secret remove network/web --category certificate --confirm');
    expect(await files()).toEqual(before);
  });

  test('a reverted secret keeps its value, and only a further key gets a new one', async () => {
    await createAndRevert('/secret new media/jellyseerr api-key', 'jellyseerr');
    const value = world.vault.read('media/jellyseerr').data['api-key'];
    expect((await world.say('/secret todo')).text).not.toContain('jellyseerr');
    const offer = await ask(world, '/secret new media/jellyseerr api-key session-key', {
      about: 'existing value',
    });
    await goLive(world, await acceptOffer(world, offer));
    expect(valueOf('media', 'jellyseerr')).toBe(value);
    expect(valueOf('media', 'jellyseerr', 'session-key')).toHaveLength(32);
  });

  test('another secret doesn’t get the kept values', async () => {
    await createAndRevert('/secret new home/notes api-key', 'notes');
    const { text } = await ask(world, '/secret new home/other api-key --path home/notes', {
      about: 'Nothing',
    });
    expect(text).toContain('kv/home/notes already exists in Vault');
  });

  test('a removed key is named in the preview, and can be read again', async () => {
    await goLive(world, '/secret new media/jellyfin another-key');
    const value = valueOf('media', 'jellyfin', 'another-key');
    const preview = await ask(world, '/secret remove media/jellyfin another-key', { about: 'Removes' });
    expect(preview.text).toContain('another-key from ExternalSecret media/jellyfin');
    const removed = await goLive(world, '/secret remove media/jellyfin another-key --confirm');
    expect(preview.text + removed.text).not.toContain('without the Secret');
    const offer = await ask(world, '/secret new media/jellyfin another-key', { about: 'existing value' });
    await goLive(world, await acceptOffer(world, offer));
    expect(valueOf('media', 'jellyfin', 'another-key')).toBe(value);
  });

  test('the advice for a key that is in use names that key', async () => {
    const { text } = await ask(world, '/secret new media/jellyfin api-key', { about: 'Nothing was changed' });
    expect(text).toContain('/secret rotate media/jellyfin api-key');
  });

  test('an ExternalSecret that its deleted Kustomization leaves behind is deleted by a person', async () => {
    await goLive(world, '/secret new home/pad api-key');
    const unit = world.kubernetes.object('Kustomization', 'home', 'pad');
    const request = await ask(world, '/secret remove home/pad --confirm', { about: 'waiting for approval' });
    world.kubernetes.put({ ...unit, spec: { ...unit.spec, prune: false } });
    await merge(world, request, /kubectl delete externalsecret -n home pad/);
    expect(world.vault.versions('home/pad')[0].state).toBe('live');
    world.kubernetes.remove('ExternalSecret', 'home', 'pad');
    expect((await follow(world, request, ended)).state).toBe('success');
  });
});
