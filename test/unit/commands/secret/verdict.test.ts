import { describe, expect, test } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { mediaPerson, openHarness, shownText } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

describe('a successful rotation with no verified workload', () => {
  test.each([
    [
      'mounts the Secret as a file',
      [workload('media/radarr', { uses: ['volume'], reading: 'continuously' })],
      /can’t confirm when they get the new value/,
    ],
    ['doesn’t exist', [], /no workload that uses Secret media\/radarr/],
  ])('says so if the app %s', async (_case, workloads, caveat) => {
    const harness = openHarness();
    harness.vault.put('media/radarr', { token: 'old' });
    harness.cluster.add(externalSecret('media/radarr', ['media/radarr#token']));
    for (const each of workloads) harness.cluster.run(each);
    for (const command of [
      'secret rotate media/radarr --location vault-only',
      'secret status media/radarr',
    ]) {
      const card = await harness.ask(command);
      expect(card.state).toBe('success');
      expect(wordsOf(card)).toMatch(caveat);
      expect(wordsOf(card)).not.toMatch(/\blive\b|every app/i);
    }
  });
});

test('a rotation isn’t a success while the cluster can’t be watched', async () => {
  const harness = openHarness();
  harness.cluster.problems = ['deployments: the connection to the API server was lost'];
  const card = await harness.ask('secret rotate media/jellyfin');
  expect(card.state).toBe('warning');
  expect(wordsOf(card)).toContain('it may have missed some workloads that use this value');
  harness.cluster.problems = [];
  expect(shownText(await harness.ask('secret status media/jellyfin'))).not.toContain(
    'delivered version was v8',
  );
});

describe('secret status', () => {
  test.each([
    [
      'pins an older version',
      (each) => ({ reads: [{ ...each.reads[0], version: '7' }] }),
      'media/other is pinned to version 7',
    ],
    ['can’t be verified', () => ({ unverifiable: [{ code: 'target-immutable' }] }), 'is immutable'],
  ])('isn’t a success if an ExternalSecret %s', async (_case, change, reason) => {
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin');
    const other = externalSecret('media/other', ['media/jellyfin#api-key']);
    harness.cluster.add({ ...other, ...change(other) });
    const card = await harness.ask('secret status media/jellyfin');
    expect(card.state).not.toBe('success');
    expect(shownText(card).toLowerCase()).toContain(reason);
  });

  test('counts the ExternalSecrets that the requester can’t see, without naming them', async () => {
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin');
    const text = shownText(await harness.ask('secret status media/jellyfin', mediaPerson));
    expect(text).toContain('in namespaces that you don’t have access to');
    expect(text).not.toContain('homarr');
  });
});
