import { describe, expect, test } from 'vitest';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { canary, mediaPerson, openHarness } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { limitVersions } from '../../../workflows/gate/findings.ts';

// In the harness, home/homarr reads Jellyfin's API key from kv/media/jellyfin.
describe.each(['rotate home/*', 'leaked home/homarr'])('%s', (line) => {
  test('previews the path and the other app', async () => {
    const words = wordsOf(await openHarness().ask(`secret ${line}`));
    expect(words).toContain('New values in: kv/media/jellyfin.');
    expect(words).toMatch(/Restarts: .*Deployment media\/jellyfin/);
  });

  test('names them in its result', async () => {
    const words = wordsOf(await openHarness().runAnyway(`secret ${line}`));
    expect(words).toContain('Wrote kv/media/jellyfin for home/homarr.');
    expect(words).toContain('Restarted Deployment media/jellyfin.');
  });
});

test('a single rotation names a path that has another name', async () => {
  const harness = openHarness();
  expect(wordsOf(await harness.ask('secret rotate home/homarr api-key'))).toContain(
    'stored in kv/media/jellyfin',
  );
  expect(wordsOf(await harness.ask('secret rotate media/jellyfin api-key'))).not.toContain('stored in');
});

test('a leak’s result names the path whose versions were deleted', async () => {
  const harness = openHarness();
  const words = wordsOf(await harness.runAnyway('secret leaked home/homarr'));
  expect(words).toContain('The old versions of kv/media/jellyfin were deleted');
  expect(plainText([...harness.replies.values()][0].lines[1])).toContain('Wrote kv/media/jellyfin');
});

test.each(['vault-only', 'external'])(
  'a leak of a key that is %s previews an app that only reads another key of the path',
  async (location) => {
    const harness = openHarness();
    harness.vault.put(
      'shared/keys',
      { one: canary, two: canary },
      { 'chatelaine-locations': `one=${location}` },
    );
    harness.cluster.add(
      externalSecret('shop/web', ['shared/keys#one']),
      externalSecret('lab/api', ['shared/keys#two']),
    );
    const words = wordsOf(await harness.ask('secret leaked shop/web one'));
    expect(words).toContain('Old versions to delete, unless still needed: kv/shared/keys.');
    expect(words).toContain('Other apps that lose those versions: lab/api.');
  },
);

test('what the requester may not see is counted', async () => {
  const harness = openHarness();
  harness.cluster.run(workload('home/dashboard', { restartedBy: { who: 'reloader' } }), 'homarr');
  const preview = await harness.ask('secret leaked media/jellyfin', mediaPerson);
  const result = await harness.ask(preview.actions[0].command, mediaPerson);
  expect(wordsOf(preview)).toContain(
    'Restarts: Deployment media/jellyfin and 1 workload that you don’t have access to.',
  );
  expect(wordsOf(preview)).toContain('lose those versions: 1 app that you don’t have access to.');
  expect(wordsOf(result)).toContain('Restarted 1 other workload.');
  expect(JSON.stringify([preview, result, [...harness.replies.values()]])).not.toMatch(/homarr|dashboard/);
});

function withApps(amount) {
  const harness = openHarness();
  const names = Array.from({ length: amount }, (_, index) => `shop/app-${index}`);
  for (const name of names) {
    harness.vault.put(name, { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
    harness.cluster.add(externalSecret(name, [name]));
    harness.cluster.run(workload(name));
  }
  return { harness, names };
}

test('the details have the whole of a long list', async () => {
  const { harness, names } = withApps(9);
  const card = await harness.ask('secret rotate shop/*');
  expect(wordsOf(card)).toContain('Deployment shop/app-5 and 3 more (see Details).');
  const restarts = card.details.map(plainText).find((line) => line.startsWith('Restarts'));
  for (const name of names) expect(restarts).toContain(name);
});

test('a caution names the secrets that it is about', async () => {
  const { harness } = withApps(2);
  limitVersions(harness, 1);
  expect(wordsOf(await harness.ask('secret rotate shop/*'))).toContain(
    'shop/app-0 and shop/app-1: Vault keeps only one version',
  );
});

test('a schedule’s caution names its secret, in the preview and in the result', async () => {
  const { harness } = withApps(1);
  harness.vault.put(
    'shop/ci',
    { GITHUB_TOKEN: canary },
    { 'chatelaine-locations': 'GITHUB_TOKEN=vault-only' },
  );
  harness.cluster.add(externalSecret('shop/ci', ['shop/ci']));
  const line = 'secret policy shop/* --every 90d --auto';
  expect(wordsOf(await harness.ask(line))).toContain('shop/ci: GITHUB_TOKEN looks like');
  expect(wordsOf(await harness.runAnyway(line))).toContain('shop/ci: GITHUB_TOKEN looks like');
});
