import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { externalSecret, objectName } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { gitSource, kustomization, sightOf } from '../../../../support/flux-objects.ts';
import { type GitHarness, openGitHarness, readByName, readWhole } from '../../../../support/git-harness.ts';
import { admin, mediaPerson, shownText } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const ask = 'secret new media/jellyfin another-key --category application';
const lastOf = (harness: GitHarness): Card => harness.messages.at(-1)?.at(-1) as Card;
const stepsOf = (card: Card): readonly string[] =>
  (card.steps ?? []).map(({ state, text }) => `${state} ${plainText(text)}`);
const branchOf = (harness: GitHarness): string =>
  harness.gitHost.branches().find((each) => each !== 'main') ?? '';
const fileOf = (app: string): string => `kubernetes/apps/media/${app}/app/externalsecret.yaml`;

/** Simulates Flux applying the change, so that the ExternalSecret also reads the new key. */
function applied(harness: GitHarness): void {
  harness.cluster.add(
    externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#another-key']),
  );
}

describe('a new key for an existing secret', () => {
  test('is proposed by an edit that keeps every other byte, and is not written before the merge', async () => {
    const harness = openGitHarness();
    const card = await harness.ask(ask);
    expect(plainText(card.title)).toBe('Add another-key to media/jellyfin: waiting for approval');
    expect(stepsOf(card)).toEqual([
      'done pull request #1 opened',
      'working needs approval from someone other than the requester',
      'waiting merge the pull request',
      'waiting write another-key to kv/media/jellyfin',
      'waiting deploy to the cluster',
      'waiting verify media/jellyfin in the cluster',
    ]);
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.fileAt(branchOf(harness), fileOf('jellyfin'))).toBe(
      `${readByName}    - secretKey: another-key\n      remoteRef:\n        key: kv/data/media/jellyfin\n        property: another-key\n`,
    );
    expect(harness.gitHost.did[0]).toBe(`commit ${fileOf('jellyfin')}`);
  });

  test('is refused if its name refers to a nested key', async () => {
    const harness = openGitHarness();
    harness.vault.put('media/jellyfin', { 'api-key': 'a', smtp: { password: 'b' } });
    const card = await harness.ask('secret new media/jellyfin smtp.password --category application');
    expect(wordsOf(card)).toContain('already has a nested object named smtp');
    expect(harness.gitHost.did).toEqual([]);
  });

  test.each([
    ['doesn’t use the value', ['claim']],
    ['uses the value under another key', ['claim', 'token']],
  ])('isn’t reported as live while the old template %s', async (_, takesBefore) => {
    const harness = openGitHarness();
    const plex = (takes: string[], templateKeys: string[]) =>
      externalSecret('media/plex', ['media/plex'], { template: { takes, settled: true }, templateKeys });
    harness.vault.put('media/plex', { claim: 'x' });
    harness.cluster.add(plex(takesBefore, ['CLAIM']));
    const card = await harness.ask('secret new media/plex token --category application');
    expect(wordsOf(card)).not.toContain('pick up the new keys');
    harness.gitHost.merge(1);
    // A chart's Kustomization is applied before its HelmRelease is upgraded, which may never happen.
    const { externalSecret: read } = harness.cluster;
    let reads = 0;
    harness.cluster.externalSecret = (name) => {
      if (/… waiting for ExternalSecret/.test(shownText(lastOf(harness))) && ++reads === 3)
        harness.cluster.add(plex(['claim', 'token'], ['CLAIM', 'token']));
      return read.call(harness.cluster, name);
    };
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(harness.cluster.externalSecret(objectName('media/plex')).templateKeys).toContain('token');
  });

  test.each([
    ['a rewritten key', { state: 'unchanged' }, 'extract'],
    ['a key that it can’t follow', { state: 'unknown', doubt: { code: 'template-unclear' } }, 'extract'],
    ['a `data` entry next to `dataFrom.find`', { state: 'changed' }, 'find'],
  ])('isn’t reported as live until the ExternalSecret has %s', async (_, effectBefore, how) => {
    const harness = openGitHarness();
    const plex = externalSecret('media/plex', ['media/plex']);
    harness.vault.put('media/plex', { claim: 'x' });
    harness.cluster.add(plex);
    await harness.ask('secret new media/plex token --category application');
    harness.cluster.add({ ...plex, reads: [{ path: 'media/plex', how }] });
    const { externalSecret: read } = harness.cluster;
    let reads = 0;
    harness.cluster.externalSecret = (name) => {
      if (/… waiting for ExternalSecret/.test(shownText(lastOf(harness))) && ++reads === 3)
        harness.cluster.add(plex);
      return read.call(harness.cluster, name);
    };
    harness.cluster.predictEffects = async () => [
      { reader: plex, ...(reads < 3 ? effectBefore : { state: 'changed' }) },
    ];
    harness.gitHost.merge(1);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(reads).toBeGreaterThanOrEqual(3);
  });

  test.each([
    [' --location vault-only', 'another-key=vault-only'],
    [' --location shared', 'another-key=shared'],
  ])('gets a location with its value%s', async (flags, entry) => {
    const harness = openGitHarness();
    expect(JSON.stringify(await harness.ask(`${ask}${flags} --dry-run`))).toContain(
      `location: ${entry.split('=')[1]}`,
    );
    await harness.ask(`${ask}${flags}`);
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-locations']).toContain(entry);
  });

  test.each([
    ['v7', 'v8'],
    ['v6', 'v6'],
  ])('counts as verified only if the bot’s previous write was (%s becomes %s)', async (before, after) => {
    const harness = openGitHarness();
    harness.cluster.external.delete('home/homarr');
    const { workload } = harness.cluster.workloads.find(({ secret }) => secret === 'jellyfin');
    workload.references = [{ use: 'env', keys: ['api-key'] }];
    const custom = { 'chatelaine-versions': 'v7=U1|abc|2026-01-01T00:00:00Z', 'chatelaine-proven': before };
    harness.vault.put('media/jellyfin', { 'api-key': 'old' }, custom);
    await harness.ask(ask);
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-proven']).toBe(after);
  });

  test('is generated after the merge next to the existing keys, and goes live', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    const before = harness.vault.secrets.get('media/jellyfin')?.versions.at(-1)?.get('api-key');
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(stepsOf(lastOf(harness)).slice(2)).toEqual([
      expect.stringMatching(/^done merged by kim as [0-9a-f]{7}$/),
      'done wrote v8 of kv/media/jellyfin to Vault',
      expect.stringMatching(/^done Flux applied [0-9a-f]{7} \(flux-system\/jellyfin\)$/),
      'done media/jellyfin has v8',
    ]);
    const now = harness.vault.secrets.get('media/jellyfin')?.versions.at(-1);
    expect(now?.get('api-key')).toBe(before);
    expect(now?.get('another-key')).toMatch(/^[A-Za-z0-9]{32}$/);
    expect(harness.vault.writes).toEqual([
      'patch media/jellyfin another-key',
      'annotate media/jellyfin chatelaine-versions,chatelaine-changes,chatelaine-rotated,chatelaine-replaced,chatelaine-recipes',
    ]);
    // Other readers of the path were not checked, so the version is not marked as verified.
    expect(harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-proven']).toBe('v6');
    const value = now?.get('another-key') ?? '';
    const everywhere = JSON.stringify([
      harness.gitHost.texts,
      harness.messages,
      harness.log,
      [...harness.leases.stored.values()],
    ]);
    expect(everywhere).not.toContain(value);
  });

  test('is applied by Flux if the cluster only refers to a shared base', async () => {
    const harness = openGitHarness();
    harness.gitHost.put(
      'apps/house/kustomization.yaml',
      'resources: [../../kubernetes/apps/media/jellyfin/app]\n',
    );
    const inventory = [
      { ...objectName('media/jellyfin'), kind: 'ExternalSecret', group: 'external-secrets.io' },
    ];
    harness.flux.sight = sightOf(
      [kustomization('flux-system/apps', { path: 'apps/house', inventory })],
      [gitSource('flux-system/home-ops')],
    );
    await harness.ask(ask);
    harness.gitHost.merge(1);
    applied(harness);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(stepsOf(lastOf(harness))[4]).toMatch(/^done Flux applied [0-9a-f]{7} \(flux-system\/apps\)$/);
  });

  test('does not go live before Flux has applied it', async () => {
    const harness = openGitHarness();
    harness.flux.outcome = { state: 'suspended', what: 'flux-system/jellyfin' };
    await harness.ask(ask);
    harness.gitHost.merge(1);
    const written = (): boolean => harness.vault.writes.length === 3;
    await harness.follow(written);
    expect(harness.cluster.marks).toEqual([]);
  });

  test('lets the path be rotated while Flux is suspended, and keeps the newer verification', async () => {
    const harness = openGitHarness();
    harness.cluster.add(externalSecret('home/homarr', ['home/homarr']));
    const resumed = Promise.withResolvers<void>();
    harness.flux.held = resumed.promise;
    harness.flux.delay = { what: 'it is suspended', needsPerson: true };
    const shows = (text: string) => () =>
      harness.messages.flat().some((card) => shownText(card).includes(text));
    await harness.ask(ask);
    harness.gitHost.merge(1);
    await harness.follow(shows('is suspended'));
    expect(harness.flux.asked[0]?.wanted.waitsForResume).toBe(true);
    expect((await harness.ask('secret rotate media/jellyfin api-key')).state).toBe('success');
    const mark = () => harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-proven'];
    const rotated = mark();
    applied(harness);
    resumed.resolve();
    await harness.follow(shows('has been added'));
    expect(mark()).toBe(rotated);
  });

  test('leaves nothing behind after a close', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    await harness.gitHost.closeProposal(1);
    await harness.follow(() => plainText(lastOf(harness).title).includes('was not added'));
    expect(harness.vault.writes).toEqual([]);
    expect(harness.gitHost.branches()).toEqual(['main']);
    expect(stepsOf(lastOf(harness))).toEqual([
      'done pull request #1 opened',
      'skipped not approved by a second person',
    ]);
  });

  test('is added to the template of an ExternalSecret that reads the whole path, and names all such readers', async () => {
    const harness = openGitHarness();
    harness.vault.put('media/plex', { claim: 'x' });
    harness.cluster.add(
      externalSecret('media/plex', ['media/plex']),
      externalSecret('home/board', ['find:media']),
    );
    const card = await harness.ask('secret new media/plex token --category application');
    expect(harness.gitHost.fileAt(branchOf(harness), fileOf('plex'))).toBe(
      readWhole.replace('"{{ .claim }}"\n', '"{{ .claim }}"\n        token: "{{ .token }}"\n'),
    );
    expect(JSON.stringify(card.lines)).toContain('home/board and media/plex sync every key in kv/media/plex');
    expect(harness.gitHost.texts.join('\n')).toContain('home/board and media/plex sync every key in');
    expect(harness.vault.writes).toEqual([]);
    harness.gitHost.merge(1);
    await harness.follow(() => lastOf(harness).state === 'success');
    expect(harness.vault.secrets.get('media/plex')?.versions.at(-1)?.has('token')).toBe(true);
  });
});

test('the requester chooses a path if an ExternalSecret reads several', async () => {
  const harness = openGitHarness();
  harness.cluster.add(externalSecret('media/two', ['shared/a#x', 'shared/b#y']));
  for (const path of ['shared/a', 'shared/b']) harness.vault.put(path, { x: 'x' });
  harness.gitHost.put(
    fileOf('two'),
    readByName
      .replaceAll('jellyfin', 'two')
      .replace('media/two', 'shared/a')
      .concat('    - secretKey: y\n      remoteRef:\n        key: kv/data/shared/b\n        property: y\n'),
  );
  const card = await harness.ask(
    'secret new media/two token --category application --reason mail for the app',
  );
  expect(plainText(card.title)).toBe('Which Vault path of media/two should store token?');
  expect(card.actions?.map(({ label }) => label)).toEqual(['shared/a', 'shared/b']);
  expect(harness.gitHost.did).toEqual([]);
  await harness.ask(card.actions?.[1]?.command ?? '');
  expect(harness.gitHost.texts.join()).toContain('mail for the app');
  expect(harness.gitHost.fileAt(branchOf(harness), fileOf('two'))).toMatch(
    /secretKey: token\n {6}remoteRef:\n {8}key: kv\/data\/shared\/b\n/,
  );
});

describe('a key that can’t be added is refused before a pull request is opened:', () => {
  test.each([
    [
      'it exists already',
      'secret new media/jellyfin api-key --category application',
      'api-key already exists in kv/media/jellyfin',
    ],
    [
      'nothing in Git would change',
      'secret new home/paperless token --category application',
      'There is no ExternalSecret',
    ],
  ])('%s', async (_what, line, why) => {
    const harness = openGitHarness();
    const card = await harness.ask(line);
    expect(card.state).toBe('failure');
    expect(JSON.stringify(card)).toContain(why);
    expect([harness.vault.writes, harness.gitHost.did]).toEqual([[], []]);
  });

  test('a PushSecret would overwrite it', async () => {
    const harness = openGitHarness();
    harness.vault.put('media/jellyfin', { 'api-key': 'x' }, { 'managed-by': 'external-secrets' });
    expect(wordsOf(await harness.ask(ask))).toContain('kv/media/jellyfin is managed by a PushSecret');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('its Secret is never updated', async () => {
    const harness = openGitHarness();
    const updateBlocker = { code: 'created-once' } as const;
    harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key'], { updateBlocker }));
    expect(wordsOf(await harness.ask(ask))).toContain('media/jellyfin would not sync a new value');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('a whole path is read without a template, so there is nothing to approve', async () => {
    const harness = openGitHarness();
    harness.vault.put('media/plex', { claim: 'x' });
    harness.cluster.add(externalSecret('media/plex', ['media/plex']));
    harness.gitHost.put(fileOf('plex'), readWhole.replace(/ {4}template:\n.*\n.*\n/, ''));
    const text = shownText(await harness.ask('secret new media/plex token --category application'));
    expect(text).toContain(
      'There is nothing to change in Git, so you need to add this key directly in Vault',
    );
    // A mount with cas_required refuses commands without -cas.
    expect(text).toContain('chatelaine write kv/media/plex token --after 7 --fingerprint ');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('there is an open proposal, or the requester lacks the permission', async () => {
    const harness = openGitHarness();
    await harness.ask(ask);
    expect(JSON.stringify(await harness.ask(ask, admin))).toContain(
      'has already requested a change to media/jellyfin',
    );
    expect(JSON.stringify(await harness.ask(ask, mediaPerson))).toContain(
      'ou don’t have permission to add or edit secrets',
    );
  });
});

describe('a value that was approved but can’t be written', () => {
  test.each([
    [
      'somebody wrote it meanwhile',
      (harness: GitHarness) => harness.vault.overwrite('media/jellyfin', { 'another-key': 'theirs' }),
      'someone else has already written a value for another-key',
      'a value for another-key. Their value was not overwritten',
    ],
    [
      'Vault refuses it',
      (harness: GitHarness) =>
        harness.vault.fails.set('patch', fault('vault-denied', 'the policy does not allow it')),
      'the policy does not allow it',
      'may not have a value for another-key',
    ],
  ])('is reported if %s', async (_what, change, why, now) => {
    const harness = openGitHarness();
    await harness.ask(ask);
    change(harness);
    harness.gitHost.merge(1);
    await harness.follow(() => lastOf(harness).state === 'warning');
    expect(plainText(lastOf(harness).title)).toBe(
      'The change to another-key in media/jellyfin is merged, but hasn’t taken effect yet',
    );
    expect(wordsOf(lastOf(harness)).toLowerCase()).toContain(why);
    expect(wordsOf(lastOf(harness))).toContain(now);
    expect(harness.vault.writes).toEqual([]);
  });
});
