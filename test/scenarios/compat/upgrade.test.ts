/* The current bot starts on the data that a release left behind, and still obeys it. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { addExternalSecret } from './support/apps.ts';
import { addApp, openHoldsWorld } from './support/holds.ts';
import { alertsChannel, eventually, Installation } from './support/installation.ts';
import { journalOf, roleOf } from './support/leases.ts';
import { sampledReleases } from './support/releases.ts';
import { deleteSecret, Restorer, setMetadata } from './support/restore.ts';
import { pullRequests } from './support/scenario.ts';

const patiently = { timeout: 50_000 };

describe.each(sampledReleases)('after an upgrade from $name', (release) => {
  let installation: Installation;
  /** The original text of each restored message, by its ID. */
  const oldMessages = new Map<string, string>();

  beforeAll(async () => {
    installation = await Installation.open(release);
    const restorer = new Restorer(installation.world, release);
    await restorer.metadata();
    await restorer.pullRequests();
    for (const message of release.read('stored/messages'))
      oldMessages.set(await restorer.message(message), message.text);
    for (const lease of Object.values(release.read('stored/leases')))
      if (roleOf(lease) !== 'leader') restorer.lease(lease);
    addExternalSecret(installation.world, 'key-pair', {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: 'home/homarr' } }],
    });
    await installation.startBot();
  });
  afterAll(() => installation.close());

  const valueOf = (path: string, key: string): unknown => installation.world.vault.read(path)?.data[key];

  /** The state of the first operation of this kind. */
  const stateOf = (kind: string): object | undefined =>
    installation
      .leases()
      .filter((lease) => roleOf(lease) === 'journal')
      .map(journalOf)
      .find((journal) => journal.kind === kind)?.state;

  /** Runs a command and returns a function that reads the messages posted since. */
  async function answerTo(line: string): Promise<() => string> {
    const before = new Set(installation.messages().map(({ ts }) => ts));
    await installation.run(line);
    return () => {
      const answers = installation.messages().filter(({ ts }) => !before.has(ts));
      return JSON.stringify(answers.map(({ text, blocks }) => [text, blocks]));
    };
  }

  describe('records', () => {
    test('a freeze stops a rotation', async () => {
      const result = await installation.run('/secret rotate observability/grafana admin-password');
      expect(result.errorCode).toBe('frozen');
    });

    test('a confirmation is still valid', async () => {
      const answer = await answerTo('/vault readiness');
      await expect.poll(answer).toContain('vault confirm shares');
      expect(answer()).not.toContain('vault confirm age-key');
    });

    test('the policy of a static role applies', async () => {
      await expect.poll(await answerTo('/secret status home/miniflux')).toMatch(/\b47 ?d/);
    });

    test('an open incident continues in its message', async () => {
      const alert = () => installation.messages().find(({ ts }) => oldMessages.get(ts)?.includes('vault-2'));
      await expect.poll(() => alert()?.version, patiently).toBeGreaterThan(1);
    });
  });

  describe('Vault metadata', () => {
    test('names the author of each version', async () => {
      await expect.poll(await answerTo('/secret history media/jellyfin')).toMatch(/U0ROBIN01.*U0ADA0001/);
    });

    test('sets the policy of a key, and of a whole secret', async () => {
      await expect.poll(await answerTo('/secret status media/jellyfin')).toMatch(/\b91 ?d/);
      await expect.poll(await answerTo('/secret status home/home-assistant')).toMatch(/\b83 ?d/);
    });

    test('protects shared and external values', async () => {
      const read = (): readonly unknown[] => [
        valueOf('home/home-assistant', 'mqtt-password'),
        valueOf('network/cloudflared', 'tunnel-token'),
      ];
      const before = read();
      const unprotected = valueOf('home/home-assistant', 'recorder-key');
      await installation.run(
        '/secret leaked home/home-assistant network/cloudflared --location vault-only --confirm',
      );
      expect(read()).toEqual(before);
      expect(valueOf('home/home-assistant', 'recorder-key')).not.toBe(unprotected);
    });

    test('protects half of a key pair', async () => {
      const result = await installation.run('/secret rotate home/key-pair deploy --location vault-only');
      expect(result.errorCode).toBe('not-rotatable');
    });

    test('decides which version an undo restores', async () => {
      const { vault } = installation.world;
      const previous = (vault.versions('media/jellyfin')[0]?.version ?? 0) - 1;
      await installation.resultOf('the undo', async () => {
        await installation.send('/secret undo media/jellyfin');
        await expect.poll(() => stateOf('set-by-hand')).toMatchObject({ restores: previous });
        vault.write('media/jellyfin', { 'api-key': 'restored' }, 'ada');
      });
    });

    test('keeps the format of a rotated value', async () => {
      await installation.run('/secret rotate media/jellyfin api-key');
      expect(valueOf('media/jellyfin', 'api-key')).toMatch(/^[0-9a-f]{48}$/);
    });

    test('stops a return to a login whose password was being changed', async () => {
      const custom = installation.world.vault.custom('home/wallabag');
      await setMetadata(installation.world, 'home/wallabag', {
        ...custom,
        'chatelaine-login-changing': 'wallabag-a',
      });
      const result = await installation.run('/secret undo home/wallabag --overlap');
      await setMetadata(installation.world, 'home/wallabag', custom);
      expect(result.errorCode).toBe('not-rotatable');
    });

    test('shows that the idle login is unused, so it can be rotated', async () => {
      await installation.run('/secret rotate home/wallabag');
      expect(installation.world.vault.custom('home/wallabag')['active']).toBe('a');
    });

    test('lets a sync check the database of an unfinished rotation', async () => {
      const { 'chatelaine-proven': _proven, ...custom } = installation.world.vault.custom('home/paperless');
      // The mock servers assign the same resourceVersions in every run, so the frozen one is also the current one.
      const before = '424242';
      const databases = (custom['chatelaine-databases'] ?? '').replace(/(?<=\|)\d+$/, before);
      await setMetadata(installation.world, 'home/paperless', {
        ...custom,
        'chatelaine-databases': databases,
      });
      await installation.send('/secret sync home/paperless');
      await expect.poll(() => stateOf('sync')).toMatchObject({ databaseUsers: [{ before }] });
    });
  });

  test('a one-time link accepts a value', async () => {
    await installation.enterValue(release.read('stored/link'), 'entered-later');
    await expect.poll(() => valueOf('network/cloudflared', 'tunnel-token')).toBe('entered-later');
  });

  describe('a pull request', () => {
    /** Merges, and waits until the bot has applied the change. */
    async function merge(number: number): Promise<void> {
      const { branch } = release.read('stored/pull-requests')[number - 1] ?? { branch: '' };
      const id = branch.slice(-8);
      await installation.approveAndMerge(number);
      const journal = () =>
        installation.leases().find(({ metadata }) => metadata.name.startsWith(`op-${id}`));
      await eventually(`#${number} to be applied`, () => {
        const lease = journal();
        return lease !== undefined && journalOf(lease).phase === 'closed';
      });
      expect(journalOf(journal() as never)).not.toHaveProperty('fault');
    }

    test('for a new secret gets its value', async () => {
      await merge(pullRequests.newSecret);
      expect(valueOf('media/jellyseerr', 'api-key')).toMatch(/^[0-9a-f]{44}$/);
    });

    test('for a new key gets its value', async () => {
      await merge(pullRequests.newKey);
      expect(valueOf('prowlarr', 'EXTRA_KEY')).toBeTypeOf('string');
    });

    test('for a removal deletes the path', async () => {
      await merge(pullRequests.removal);
      expect(installation.world.vault.versions('media/tautulli')[0]?.state).toBe('deleted');
    });

    test('for an adoption is applied', async () => {
      const { kubernetes } = installation.world;
      await merge(pullRequests.adoption);
      const password = kubernetes.secretValue('home', 'home-assistant-secret', 'HASS_RECORDER_KEY');
      await expect.poll(() => kubernetes.canLogIn('home/paperless-db', 'hass', password)).toBe(true);
    });

    test('for an encrypted file is applied', async () => {
      await merge(pullRequests.encrypted);
      const secrets = installation.world.kubernetes.objects('Secret', 'home');
      expect(secrets.map(({ metadata }) => metadata.name)).toContainEqual(expect.stringContaining('restic'));
    });

    test('that is closed loses its branch', async () => {
      const { gitHost } = installation.world;
      const { branch } = release.read('stored/pull-requests')[pullRequests.certificate - 1] ?? {};
      expect(gitHost.branches()).toContain(branch);
      gitHost.as('robin').close(pullRequests.certificate);
      await expect.poll(() => gitHost.branches(), patiently).not.toContain(branch);
    });
  });

  test('incidents and freezes were not announced again', () => {
    const alerts = installation
      .messages()
      .filter(({ channel, ts, threadTs }) => channel === alertsChannel && !oldMessages.has(ts) && !threadTs);
    // Today's External Secrets reports another error for mealie than older samples hold, and a new error is news.
    const hasNewError = installation
      .messages()
      .some(({ ts, text }) => oldMessages.has(ts) && /mealie.*the error has changed/.test(text));
    const known = hasNewError ? /grafana-is-moving|vault-2/ : /mealie|grafana-is-moving|vault-2/;
    expect(alerts.map(({ text }) => text).filter((text) => known.test(text))).toEqual([]);
  });
});

describe.each(sampledReleases)('100 days after an upgrade from $name', (release) => {
  let installation: Installation;

  beforeAll(async () => {
    installation = await Installation.open(release);
    const restorer = new Restorer(installation.world, release, 100 * 24 * 60 * 60_000);
    await restorer.metadata();
    await deleteSecret(installation.world, 'home/plex');
    for (const lease of Object.values(release.read('stored/leases')))
      if (roleOf(lease) === 'deleted-path') restorer.lease(lease);
    await installation.startBot({ skipLongWaits: true });
  });
  afterAll(() => installation.close());

  test('a key with an automatic policy is rotated', async () => {
    const value = (): unknown => installation.world.vault.read('media/jellyfin')?.data['api-key'];
    await expect.poll(value, patiently).toMatch(/^[0-9a-f]{48}$/);
  });

  test('the requester is reminded to destroy a removed secret', async () => {
    const texts = (): string =>
      installation
        .messages()
        .map(({ text }) => text)
        .join('\n');
    await expect.poll(texts, patiently).toContain('kv/home/plex');
  });
});

describe.each(sampledReleases.filter((release) => 'home/archive' in release.read('stored/metadata')))(
  'the open work of $name',
  (release) => {
    test('is on the to-do list', async () => {
      const world = await openHoldsWorld();
      for (const path of ['home/archive', 'home/attic']) await addApp(world, { path, keys: ['token'] });
      await addApp(world, { path: 'home/cellar', keys: ['REDIS_PASSWORD', 'REDIS_URL'] });
      await new Restorer(world, release).metadata();
      await deleteSecret(world, 'home/attic');
      const { todo } = await world.run('secret todo');
      for (const item of [
        { secret: 'home/archive', kind: 'leaked', waitsFor: 'confirmation' },
        { secret: 'home/attic', kind: 'leaked' },
        { secret: 'home/cellar', kind: 'leaked', waitsFor: 'copy' },
        { secret: 'media/sonarr', kind: 'undelivered' },
      ])
        expect(todo).toContainEqual(expect.objectContaining(item));
    });
  },
);
