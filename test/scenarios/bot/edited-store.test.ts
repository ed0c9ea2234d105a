import { expect, onTestFinished, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import { startBotWorld } from '../../support/bot-world.ts';

const file = 'kubernetes/apps/media/jellyseerr/app/externalsecret.yaml';

test.each([
  ['gets the value', ['*'], /has been created/],
  ['gets no value without a grant for it', undefined, /can’t follow the edit/],
])('the mount of a store that the reviewer chose %s', async (_, clusters, outcome) => {
  const world = await startBotWorld({ otherMounts: { apps: [] } });
  onTestFinished(() => world.close());
  const { gitHost, kubernetes, slack, vault } = world;
  const { apiVersion, kind, spec } = kubernetes.object('ClusterSecretStore', '', 'vault');
  const provider = { vault: { ...spec.provider.vault, path: 'apps' } };
  kubernetes.put({ apiVersion, kind, metadata: { name: 'vault-apps' }, spec: { provider } });
  const bot = await world.restart({
    vault: { ...world.configuration.vault, otherMounts: ['apps'] },
    grants: [{ to: [people.requester], may: ['developer'], namespaces: ['media'], clusters }],
  });
  await expect.poll(() => bot.problems(), { timeout: 30_000 }).toEqual([]);
  await world.say('/secret new media/jellyseerr api-key', people.requester);
  const [{ number, branch }] = gitHost.pulls();
  const text = (await gitHost.tree(branch)).files.get(file);
  const ada = gitHost.as('ada');
  await ada.push(branch, { [file]: text.replace('name: vault', 'name: vault-apps').replace('kv/data/', '') });
  ada.review(number, 'approve');
  await ada.merge(number, 'squash');
  const untilShown = (text: RegExp) =>
    slack.until(
      () => slack.history.find(({ versions }) => text.test(versions.at(-1)?.text ?? '')),
      String(text),
      40_000,
    );
  if (clusters !== undefined) {
    // Ada has no grant, so she can't approve her own edit of the mount.
    await untilShown(/the edit is not approved/);
    expect(vault.mount('apps').read('media/jellyseerr')).toBeUndefined();
    const { revision } = await gitHost.tree(branch);
    await world.say(`/secret accept --pull-request ${number} --commit ${revision}`, people.requester);
  }
  await untilShown(outcome);
  const value = vault.mount('apps').read('media/jellyseerr')?.data['api-key'];
  expect(value !== undefined).toBe(clusters !== undefined);
  expect(kubernetes.secretValue('media', 'jellyseerr-secret', 'api-key')).toBe(value);
  expect(vault.read('media/jellyseerr')).toBeUndefined();
});
