import { describe, expect, test } from 'vitest';
import type { Card } from '../../../../../src/core/cards/card.ts';
import { VaultPath } from '../../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import { shownText } from '../../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const request = 'secret new media/jellyfin cookie --category application';
const unread = /cookie.*in the cluster doesn’t read it/;

async function open(): Promise<GitHarness> {
  const harness = openGitHarness({ page: true });
  expect((await harness.ask('secret sync media/jellyfin')).state).toBe('success');
  return harness;
}

async function enter(harness: GitHarness): Promise<void> {
  await harness.follow(() => [...harness.replies.keys()].some((name) => name.endsWith('needs values')));
  const card = await harness.ask('secret set media/jellyfin cookie');
  const found = await harness.store.find(card.links?.[0]?.url.split('/').at(-1) ?? '', call);
  if (found === undefined) throw new Error(`no link: ${shownText(card)}`);
  await harness.operations.claim({ id: found.request.requestId, ...found.request });
  const values = new Map(found.request.fields.map((name) => [name, new SecretValue('entered-value')]));
  await harness.take({ request: found.request, values }, call);
}

/** Merges a pull request that never reaches the cluster. An error ends the request, which would otherwise wait a minute. */
async function mergeUnapplied(harness: GitHarness, isEntered = false): Promise<void> {
  await harness.ask(isEntered ? `${request} --kind typed` : request);
  const versions = harness.messages.at(-1) ?? [];
  const { externalSecret: read } = harness.cluster;
  harness.cluster.externalSecret = (name) => {
    if (/… waiting for ExternalSecret/.test(shownText(versions.at(-1) as Card)))
      throw fault('kubernetes-denied');
    return read.call(harness.cluster, name);
  };
  harness.gitHost.merge(1);
  if (isEntered) await enter(harness);
  await harness.follow(() => versions.at(-1)?.state === 'warning');
}

function apply(harness: GitHarness): void {
  harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#cookie']));
}

async function expectOpen(harness: GitHarness): Promise<void> {
  for (const line of ['secret status media/jellyfin', 'secret sync media/jellyfin', 'secret todo']) {
    const card = await harness.ask(line);
    expect(card.state, line).toBe('warning');
    expect(shownText(card), line).toMatch(unread);
  }
}

async function expectSyncToClose(harness: GitHarness): Promise<void> {
  expect((await harness.ask('secret sync media/jellyfin')).state).toBe('success');
  expect((await harness.ask('secret todo')).title).toBe('No open items');
}

describe('a merged key that its ExternalSecret doesn’t read', () => {
  test.each([
    ['generated', false],
    ['entered', true],
  ])('is undelivered until it does and the pods have it, if it was %s', async (_, isEntered) => {
    const harness = await open();
    await mergeUnapplied(harness, isEntered);
    await expectOpen(harness);
    const before = harness.cluster.generations.get('media/jellyfin') ?? 0;
    apply(harness);
    expect((await harness.ask('secret status media/jellyfin')).state).toBe('warning');
    await expectSyncToClose(harness);
    expect(harness.cluster.generations.get('media/jellyfin')).toBe(before + 1);
  });

  test('isn’t said to have an old value', async () => {
    const harness = await open();
    await mergeUnapplied(harness);
    expect(shownText(await harness.ask('secret sync media/jellyfin'))).toContain(
      '“cookie” hasn’t been delivered',
    );
  });

  test('gets no Sync button from status', async () => {
    const harness = await open();
    await mergeUnapplied(harness);
    const { actions = [] } = await harness.ask('secret status media/jellyfin');
    expect(actions.map(({ label }) => label)).toEqual(['Show usage', 'History']);
  });

  test('isn’t delivered by another app that reads the whole path', async () => {
    const harness = await open();
    harness.cluster.add(externalSecret('home/homarr', ['media/jellyfin']));
    await mergeUnapplied(harness);
    await expectOpen(harness);
  });

  test('isn’t delivered by a rotation of another key, or by its restart', async () => {
    const harness = await open();
    await mergeUnapplied(harness);
    expect((await harness.ask('secret rotate media/jellyfin api-key')).state).toBe('success');
    expect(shownText(await harness.ask('secret todo'))).toMatch(unread);
    const before = harness.cluster.generations.get('media/jellyfin') ?? 0;
    apply(harness);
    await expectSyncToClose(harness);
    expect(harness.cluster.generations.get('media/jellyfin')).toBe(before + 1);
  });

  test('is no longer awaited once it is removed from Vault', async () => {
    const harness = await open();
    await mergeUnapplied(harness);
    harness.vault.overwrite('media/jellyfin', { 'api-key': 'kept' });
    await expectSyncToClose(harness);
  });

  test('is no longer awaited once a pull request has removed it', async () => {
    const harness = await open();
    await mergeUnapplied(harness);
    await harness.ask('secret remove media/jellyfin cookie --confirm');
    harness.gitHost.merge(2);
    await harness.follow(() => JSON.stringify(harness.messages).includes('has been removed'));
    await expectSyncToClose(harness);
  });
});

async function mergeApplied(harness: GitHarness): Promise<Card> {
  await harness.ask(request);
  const { externalSecret: read } = harness.cluster;
  const lastCard = (): Card => harness.messages.at(-1)?.at(-1) as Card;
  harness.cluster.externalSecret = (name) => {
    if (/… waiting for ExternalSecret/.test(shownText(lastCard()))) apply(harness);
    return read.call(harness.cluster, name);
  };
  harness.gitHost.merge(1);
  await harness.follow(() => lastCard().state === 'success');
  return lastCard();
}

test('a key that arrives in time leaves no record', async () => {
  const harness = await open();
  await mergeApplied(harness);
  expect((await harness.vault.metadata(VaultPath.parse('media/jellyfin'))).custom).not.toHaveProperty(
    'chatelaine-added',
  );
});

test.each([
  ['every key', undefined, 'warning'],
  ['another key', ['api-key'], 'success'],
])(
  'after a key is added, the status of an app that takes %s at startup says whether it has arrived',
  async (_, keys, state) => {
    const harness = await open();
    harness.cluster.external.delete('home/homarr');
    harness.cluster.workloads.find(({ secret }) => secret === 'jellyfin').workload.references = [
      { use: 'env', keys },
    ];
    const result = await mergeApplied(harness);
    expect(result.actions.some(({ label }) => label === 'Restart')).toBe(keys === undefined);
    const status = await harness.ask('secret status media/jellyfin');
    expect(status.state, shownText(status)).toBe(state);
    const before = harness.cluster.generations.get('media/jellyfin') ?? 0;
    await expectSyncToClose(harness);
    expect(harness.cluster.generations.get('media/jellyfin') ?? 0).toBe(before + Number(keys === undefined));
  },
);

test('an added key isn’t delivered just because its app has a Reloader annotation', async () => {
  const harness = await open();
  const { cluster, vault } = harness;
  cluster.external.delete('home/homarr');
  const { workload } = cluster.workloads.find(({ secret }) => secret === 'jellyfin');
  Object.assign(workload, { references: [{ use: 'env' }], restartedBy: { who: 'reloader' } });
  // This ends the check at once, which would otherwise wait a minute for Reloader.
  const [metadata, synced] = [vault.metadata.bind(vault), cluster.marks.length];
  vault.metadata = (...given) =>
    cluster.marks.length > synced ? Promise.reject(fault('vault-denied')) : metadata(...given);
  const result = await mergeApplied(harness);
  expect(result.actions.map(({ label }) => label)).toContain('Restart');
});
