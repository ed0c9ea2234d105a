import { describe, expect, test, vi } from 'vitest';
import { dayMs } from '../../../../../src/core/time.ts';
import { renderCard } from '../../../../../src/interfaces/slack/render/render.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import {
  admin,
  canary,
  type Harness,
  mediaPerson,
  openHarness,
  stranger,
} from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

describe('secret list', () => {
  test('doesn’t wait for a Vault that hangs', async () => {
    const harness = openHarness();
    const check = vi.spyOn(harness.vault, 'fault').mockReturnValue(Promise.withResolvers<never>().promise);
    expect((await harness.ask('secret list')).title).toBe('1 of 8 secrets isn’t syncing');
    expect(check).toHaveBeenCalled();
  });

  test('answers from its caches if the Events can’t be read, and says so', async () => {
    const harness = openHarness();
    vi.spyOn(harness.cluster, 'failures').mockRejectedValue(fault('kubernetes-unreachable'));
    const card = await harness.ask('secret list');
    expect(card.title).toBe('1 of 8 secrets isn’t syncing');
    expect(card.lines).toContainEqual(expect.stringContaining('Couldn’t check why syncs fail'));
  });

  test('lists the secrets that the user can see, failing ones first', async () => {
    const card = await openHarness().ask('secret list');
    expect(card.title).toBe('1 of 8 secrets isn’t syncing');
    expect(card.state).toBe('info');
    expect([...(card.table?.rows ?? [])][0]).toEqual([
      'security/dex !',
      '0d',
      '–',
      'no',
      '0',
      'SecretSyncedError',
    ]);
  });

  test('can be limited to a namespace, or to failing secrets', async () => {
    const harness = openHarness();
    expect((await harness.ask('secret list media')).title).toBe('All 3 secrets in media are Ready');
    expect((await harness.ask('secret list --failing')).table?.rows).toHaveLength(1);
    const none = await harness.ask('secret list media', stranger);
    expect(none.title).toBe('You don’t have permission to view secrets');
  });

  test('hides secrets that no grant covers', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret list', mediaPerson);
    const names = [...(card.table?.rows ?? [])].map(([name]) => name);
    expect(names).toEqual(['media/jellyfin', 'media/sonarr', 'media/web']);
    expect(wordsOf(await harness.ask('secret list home', mediaPerson))).toContain(
      'No secrets in home are visible to you',
    );
  });

  test('says first that Vault is sealed, although the secrets are still Ready', async () => {
    const harness = openHarness();
    harness.vault.seen = harness.vault.seen.map((each) => ({ ...each, state: 'sealed' }));
    const card = await harness.ask('secret list media');
    expect(card).toMatchObject({
      state: 'warning',
      title: 'Vault is sealed and can’t serve secrets',
    });
    expect(card.lines?.[0]).toBe(
      'Running apps keep their current secrets. Last known state: All 3 secrets in media are Ready.',
    );
  });

  test('names a sealed node, although the others still serve', async () => {
    const harness = openHarness();
    harness.vault.seen[1].state = 'sealed';
    expect((await harness.ask('secret list media')).lines).toContain(
      'vault-1 is sealed, but Vault is still serving secrets.',
    );
  });

  test('says first that Vault fails although it is unsealed', async () => {
    const harness = openHarness();
    harness.vault.failing = { cause: 'requests-failing', why: 'Vault answered with HTTP 500' };
    expect(await harness.ask('secret list media')).toMatchObject({
      state: 'warning',
      title: expect.stringMatching(/^Vault /),
    });
  });

  test('says first that External Secrets is stopped, if that affects a listed secret', async () => {
    const harness = openHarness();
    harness.cluster.outages = [
      { problem: { code: 'controller-down' }, secrets: [{ namespace: 'media', name: 'sonarr' }] },
    ];
    expect((await harness.ask('secret list media')).title).toBe(
      'The External Secrets controller isn’t running',
    );
    expect((await harness.ask('secret list home')).title).toBe('All 4 secrets in home are Ready');
  });

  test('only mentions a stopped webhook, because the secrets still refresh', async () => {
    const harness = openHarness();
    harness.cluster.outages = [
      { problem: { code: 'webhook-down' }, secrets: [{ namespace: 'media', name: 'sonarr' }] },
    ];
    const card = await harness.ask('secret list media');
    expect(card.state).toBe('info');
    expect(card.lines?.[0]).toContain('The External Secrets webhook isn’t running');
  });

  test('shows a state below its row in Slack', async () => {
    expect(JSON.stringify(renderCard(await openHarness().ask('secret list')))).toContain(
      '0\\n  └ SecretSyncedError\\n',
    );
  });

  test('reports that the cache hasn’t loaded yet', async () => {
    const harness = openHarness();
    harness.cluster.fails.set(
      'externalSecrets',
      fault('cache-not-ready', 'ExternalSecrets are still being listed'),
    );
    expect(wordsOf(await harness.ask('secret list'))).toContain(
      'Can’t list secrets\nExternalSecrets are still being listed.',
    );
  });
});

describe('the inventory', () => {
  const rotated = (key: string, days: number) =>
    `${key}=${new Date(Date.now() - days * dayMs - 60_000).toISOString()}|U0ADMIN`;
  const rowsOf = async (harness: Harness, words: string) => [
    ...((await harness.ask(`secret list ${words}`)).table?.rows ?? []),
  ];
  const factsOf = async (harness: Harness, words: string, actor = admin) =>
    (await harness.run(harness.read(`secret list ${words}`, actor), actor)).facts();

  async function withDates(): Promise<Harness> {
    const harness = openHarness();
    const { vault } = harness;
    vault.put(
      'media/jellyfin',
      { 'api-key': canary, user: canary },
      {
        'chatelaine-rotated': `${rotated('api-key', 40)},${rotated('user', 900)}`,
        'chatelaine-every': 'api-key=90d|U0ADMIN,user=1d',
        'chatelaine-locations': 'user=not-secret',
      },
    );
    vault.put(
      'media/sonarr',
      { token: canary },
      { 'chatelaine-rotated': rotated('token', 100), 'chatelaine-every': 'token=30d' },
    );
    vault.put(
      'security/dex',
      { secret: canary },
      { 'chatelaine-rotated': rotated('secret', 50), 'chatelaine-every': 'secret=30d' },
    );
    await harness.ask(
      'secret policy home/paperless smtp-password --expires 10d --renew-url https://mail.example.org/keys',
    );
    return harness;
  }

  test('shows the age of the oldest secret key, the next date, the schedule and the workloads', async () => {
    const harness = await withDates();
    const rows = await rowsOf(harness, 'media --sort age');
    expect(rows.filter(([name]) => name !== 'media/web')).toEqual([
      ['media/sonarr !', '100d', '70d ago', 'no', '0', 'overdue'],
      ['media/jellyfin', '40d', 'in 50d', 'yes', '1', ''],
      ['media/gallery', '0d', '–', 'no', '0', ''],
    ]);
    const home = await harness.ask('secret list home');
    expect(home).toMatchObject({
      state: 'warning',
      title: 'All 4 secrets in home are Ready, but 1 value needs attention',
    });
    expect(wordsOf(home)).not.toContain('Dates were read from Vault');
  });

  test('counts every value that it marks, if one of them is urgent', async () => {
    const card = await (await withDates()).ask('secret list');
    expect(card.title).toContain('3 values need attention');
    expect(wordsOf(card)).toContain('Rotate token in media/sonarr: overdue');
  });

  test.each([
    ['--overdue', 'security/dex media/sonarr'],
    ['--overdue --failing', 'security/dex'],
    ['--overdue --expiring', ''],
    ['--expiring', 'home/paperless'],
    ['media --unmanaged', 'media/gallery'],
    ['media --sort due', 'media/sonarr media/jellyfin media/gallery'],
    ['jelly', 'media/jellyfin'],
    ['*/sonarr --sort name', 'home/sonarr media/sonarr'],
    ['home/sonarr kv/shared/*', 'home/sonarr media/gallery'],
  ])('list %s', async (words, names) => {
    const { externalSecrets } = await factsOf(await withDates(), words);
    expect(externalSecrets.map(({ name }) => name).join(' ')).toBe(names);
  });

  test('shortens the other columns in Slack before it shortens a name', async () => {
    const harness = await withDates();
    harness.cluster.add(externalSecret('observability/alertmanager-slack', ['media/sonarr']));
    expect(JSON.stringify(renderCard(await harness.ask('secret list')))).toContain(
      '\\nobservability/alertmanager-slack ',
    );
  });

  test('exports each key once, with only the readers that the user may see', async () => {
    const harness = await withDates();
    const { keys } = await factsOf(harness, 'kv/media/jellyfin');
    expect(keys).toMatchObject([
      {
        key: 'api-key',
        ageDays: 40,
        rotation: 'automatic',
        externalSecrets: ['home/homarr', 'media/jellyfin'],
      },
      { key: 'user', location: 'not-secret', rotation: 'none', workloads: [] },
    ]);
    expect((await factsOf(harness, '--expiring')).keys).toMatchObject([
      {
        key: 'smtp-password',
        expiresOn: expect.any(String),
        renewUrl: 'https://mail.example.org/keys',
        todo: ['expiring'],
      },
      { problem: 'search', externalSecrets: ['home/search'] },
    ]);
    expect(JSON.stringify(await factsOf(harness, '', mediaPerson))).not.toContain('home');
  });

  test.each(['metadata', 'keys'] as const)(
    'doesn’t call a secret managed if Vault refuses %s',
    async (method) => {
      const harness = openHarness();
      harness.vault.fails.set(method, fault('vault-denied', 'permission denied'));
      expect(await rowsOf(harness, 'jelly')).toEqual([['media/jellyfin', '?', '?', '?', '1']]);
      expect((await harness.ask('secret list --unmanaged')).title).toBe(
        'Can’t tell whether any secrets are missing a policy',
      );
    },
  );

  test('reads Vault only once, and not at all while it is sealed', async () => {
    const harness = openHarness();
    const metadata = vi.spyOn(harness.vault, 'metadata');
    await harness.ask('secret list jelly');
    await harness.ask('secret list jelly --sort age');
    harness.vault.seen = harness.vault.seen.map((each) => ({ ...each, state: 'sealed' }));
    await harness.ask('secret list');
    expect(metadata).toHaveBeenCalledOnce();
  });

  test('counts the ExternalSecrets that the bot doesn’t manage, within the user’s grants', async () => {
    const harness = openHarness();
    harness.cluster.otherExternalSecrets = () => [
      { namespace: 'home', name: 'cloud', reason: 'other-provider' },
    ];
    expect(wordsOf(await harness.ask('secret list home'))).toContain(
      'All 4 managed secrets in home are Ready\nChatelaine doesn’t manage 1 ExternalSecret (home/cloud), because the store’s provider',
    );
    expect(wordsOf(await harness.ask('secret list media'))).not.toContain('cloud');
    expect(wordsOf(await harness.ask('secret list', mediaPerson))).not.toContain('cloud');
  });
});
