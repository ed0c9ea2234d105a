import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Manifest } from '../../../playground/kubernetes/api/kube-object.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { type App, withApps } from './apps.ts';
import { ask } from './ask.ts';
import {
  assertReadable,
  expectCard,
  expectNothingChanged,
  startFaultyWorld,
  storeIsReady,
} from './faulty.ts';

const apps: readonly App[] = [
  { name: 'unread' },
  { name: 'clash' },
  { name: 'frozen' },
  { name: 'late' },
  { name: 'stuck' },
  { name: 'quoted' },
  { name: 'immutable', spec: { target: { name: 'immutable-secret', immutable: true } } },
  { name: 'merged', spec: { target: { name: 'no-such-secret', creationPolicy: 'Merge' } }, uses: 'nothing' },
  { name: 'loose', alsoReadIn: 'home' },
];

let world: BotWorld;

beforeAll(async () => {
  world = await startFaultyWorld(apps);
  // This caches the admission policy check for a while, even if the permissions change.
  await ask(world, '/secret uses media/clash');
});

afterAll(() => world.close());

/** An Event in which External Secrets quotes the value that caused an error, as template errors can. */
function eventThatQuotes(value: string, count: number): Manifest {
  const { uid } = world.kubernetes.object('ExternalSecret', 'media', 'quoted')?.metadata ?? {};
  return {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name: 'quoting', namespace: 'media' },
    type: 'Warning',
    reason: 'UpdateFailed',
    message: `could not apply template: unable to execute template: error calling fromJson: "${value}"`,
    involvedObject: { kind: 'ExternalSecret', namespace: 'media', name: 'quoted', uid },
    lastTimestamp: new Date(Date.now() + 60_000).toISOString(),
    count,
  };
}

describe('Kubernetes', () => {
  afterEach(async () => {
    const { faults } = world.kubernetes;
    faults.down = false;
    faults.denied = false;
    faults.conflict = 0;
    faults.leaseWritesFail = false;
    faults.storeDenied = false;
    faults.frozenExternalSecrets.clear();
    faults.stuckRollouts.clear();
    await waitFor(() => world.bot.problems().length === 0 && storeIsReady(world), 'calm again', 30_000);
  });

  test('unreachable: starts no operation and marks cached data as stale', async () => {
    world.kubernetes.faults.down = true;
    await expectNothingChanged(
      world,
      'unread',
      'Can’t tell whether /secret rotate succeeded',
      'The request may still have been accepted',
      'Check that the API server is up',
    );
    await expectCard(
      world,
      '/secret sync media/unread',
      'failure',
      'Can’t tell whether /secret sync succeeded',
    );
    await expectCard(
      world,
      '/secret list media',
      'warning',
      'media/unread',
      'this information may be out of date',
    );
    await expectCard(
      world,
      '/vault status',
      'warning',
      'Vault is up, but Chatelaine can’t check the cluster',
      'the connection to the API server was lost',
    );
  });

  test('403: names the missing permission', async () => {
    world.kubernetes.faults.denied = true;
    await expectNothingChanged(
      world,
      'unread',
      'media/unread was not rotated',
      'The bot’s ServiceAccount doesn’t have permission to create leases in the chatelaine namespace. Nothing was changed.',
    );
  });

  test('starts no operation if its journal can’t be written', async () => {
    world.kubernetes.faults.leaseWritesFail = true;
    await expectNothingChanged(
      world,
      'unread',
      'Can’t tell whether /secret rotate succeeded',
      '(HTTP 500)',
      'The request may still have been accepted',
    );
  });

  test('409: reads the object again and retries', async () => {
    world.kubernetes.faults.conflict = 2;
    await expectCard(
      world,
      '/secret rotate media/clash',
      'success',
      'Version 2 is live in media/clash. Restarted the workload.',
    );
    expect(world.kubernetes.faults.conflict).toBe(0);
    expect(world.vault.read('media/clash')?.version).toBe(2);
  });

  test('reports what is and isn’t live if an ExternalSecret doesn’t become Ready in time', async () => {
    world.kubernetes.faults.frozenExternalSecrets.add('media/frozen');
    const secret = world.kubernetes.secretValue('media', 'frozen-secret', 'api-key');
    const generation = world.kubernetes.object('Deployment', 'media', 'frozen')?.metadata.generation;
    const card = await expectCard(
      world,
      '/secret rotate media/frozen',
      'warning',
      'media/frozen still has the old api-key',
      'Version 2 is in Vault. External Secrets hasn’t synced media/frozen yet.',
      '✗ media/frozen timed out: External Secrets hasn’t synced it yet',
      '– Deployment media/frozen was not restarted because its Secret has not synced the new version',
      '/secret sync media/frozen',
      'The previous version is v1.',
    );
    expect(card.text).toContain('[Sync]');
    expect(world.vault.custom('media/frozen')).not.toHaveProperty('chatelaine-proven');
    expect(world.kubernetes.secretValue('media', 'frozen-secret', 'api-key')).toBe(secret);
    expect(world.kubernetes.object('Deployment', 'media', 'frozen')?.metadata.generation).toBe(generation);
  });

  test('says what to check if External Secrets can’t read a path', async () => {
    world.kubernetes.faults.storeDenied = true;
    await expectCard(
      world,
      '/secret rotate media/late',
      'warning',
      'media/late still has the old api-key',
      'Version 2 is in Vault.',
      'check that kv/data/media/late exists and that External Secrets has permission to read it',
      '/secret sync media/late',
    );
  });

  test('explains a template error without quoting the value in its Event', async () => {
    const value = String(world.vault.read('media/quoted')?.data['api-key']);
    // This Event is always reported after External Secrets' own failure.
    let count = 0;
    const stop = world.kubernetes.onChange(({ object }) => {
      if (object.kind !== 'Event' || !object.metadata.name.startsWith('quoted.')) return;
      count += 1;
      queueMicrotask(() => world.kubernetes.put(eventThatQuotes(value, count)));
    });
    world.kubernetes.faults.storeDenied = true;
    const before = world.slack.history.length;
    await expectCard(
      world,
      '/secret sync media/quoted',
      'warning',
      'The ExternalSecret’s template failed. Check that spec.target.template works with the value.',
    );
    stop();
    expect(JSON.stringify(world.slack.history.slice(before))).not.toContain(value.slice(0, 12));
    expect(world.log()).not.toContain(value.slice(0, 12));
  });

  test('shows in the status that an ExternalSecret fails because of a renamed key', async () => {
    await expectCard(
      world,
      '/secret status home/mealie',
      'warning',
      'External Secrets can’t sync home/mealie',
      'home/mealie needs secret-key, which is missing from kv/home/mealie.',
    );
    await expectCard(
      world,
      '/secret rotate home/mealie secret-key',
      'success',
      'Version 3 is live in home/mealie.',
    );
  });

  test('reports a synced value but an outdated workload if a rollout hangs', async () => {
    world.kubernetes.faults.stuckRollouts.add('media/stuck');
    await expectCard(
      world,
      '/secret rotate media/stuck',
      'failure',
      'Deployment media/stuck is not ready with the new api-key',
      '✓ media/stuck has v2',
      '✗ Deployment media/stuck: ',
      'isn’t ready, and 1 other pod is still serving',
    );
    expect(world.kubernetes.secretValue('media', 'stuck-secret', 'api-key')).toBe(
      world.vault.read('media/stuck')?.data['api-key'],
    );
    // The workload has the restart annotation, but its old pods still run. It is red once the new pod is overdue.
    expect(['warning', 'failure']).toContain((await ask(world, '/secret status media/stuck')).state);
    await expectCard(world, '/secret sync media/stuck', 'failure', 'isn’t ready');
  });
});

test('reports that the cluster hasn’t loaded yet, and changes nothing', async () => {
  const early = await startBotWorld({
    outOfOrder: ({ kubernetes }) => {
      kubernetes.faults.down = true;
    },
  });
  try {
    // A write has to be journaled first.
    for (const command of ['rotate media/jellyfin', 'sync media/jellyfin']) {
      const card = await ask(early, `/secret ${command}`);
      expect(card.state).toBe('failure');
      expect(card.text).toContain(`Can’t tell whether /secret ${command.split(' ')[0]} succeeded`);
      expect(card.text).toContain('it will run in the background and post its progress');
      assertReadable(card);
    }
    for (const command of ['list', 'status media/jellyfin', 'uses plex']) {
      const card = await ask(early, `/secret ${command}`);
      expect(card.state).toBe('failure');
      expect(card.text).toContain('The bot can’t load Kubernetes resources, because the API server');
      expect(card.text).toContain('Nothing was changed.');
      expect(card.text).toContain('/vault doctor');
      assertReadable(card);
    }
    expect((await ask(early, '/vault status')).text).toContain('Vault is up');
    expect(early.vault.read('media/jellyfin')?.version).toBe(7);
    early.kubernetes.faults.down = false;
    await waitFor(() => early.bot.problems().length === 0, 'the bot to be ready', 30_000);
    expect((await ask(early, '/secret status media/jellyfin')).state).toBe('success');
  } finally {
    await early.close();
  }
});

describe('explains why a result can’t be verified', () => {
  test.each([
    [
      'media/merged',
      'the target Secret doesn’t exist (creationPolicy: Merge)',
      'Couldn’t verify the new api-key in media/merged',
    ],
  ])('%s', async (words, why, title) => {
    const card = await expectCard(world, `/secret rotate ${words}`, 'warning', why, title);
    expect(card.text).not.toContain('[Sync]');
    expect(world.vault.custom(words.split(' ')[0] ?? '')).not.toHaveProperty('chatelaine-proven');
  });
});

test.each([
  ['media/immutable', 'its Secret is immutable', 'remove spec.target.immutable'],
  ['media/tautulli', 'it is pinned to version 2', 'remove remoteRef.version'],
  [
    'security/oauth2-proxy cookie-secret',
    'its refreshPolicy is CreatedOnce',
    'set spec.refreshPolicy to Periodic',
  ],
])('doesn’t write a value that nothing would sync: %s', async (words, why, fix) => {
  const path = words.split(' ')[0] ?? '';
  const before = world.vault.read(path)?.version;
  await expectCard(world, `/secret rotate ${words}`, 'failure', why, fix, 'Nothing was changed.');
  expect(world.vault.read(path)?.version).toBe(before);
});

describe('without the admission policy', () => {
  test('skips the restart and the sync, and reports it', async () => {
    const loose = await startBotWorld(withApps(apps));
    try {
      loose.kubernetes.faults.noAdmissionPolicy = true;
      const before = JSON.stringify(
        loose.kubernetes.objects('ExternalSecret').map(({ metadata }) => metadata),
      );
      const uses = await ask(loose, '/secret uses media/loose');
      expect(uses.text).toContain('A rotation wouldn’t restart any workloads.');
      const card = await ask(loose, '/secret rotate media/loose --confirm');
      expect(card.state).toBe('warning');
      for (const words of [
        'home/loose and media/loose still have the old api-key',
        'Version 2 is in Vault. Chatelaine didn’t sync home/loose and media/loose',
        'because the bot’s required admission policy (annotations-only) is not enforced for ExternalSecret',
        'External Secrets will still refresh from Vault within 1h.',
        'Deployment media/loose was not restarted because the bot’s required admission policy (annotations-only) is not enforced',
      ]) {
        expect(card.text).toContain(words);
      }
      expect(card.text).not.toContain('[Sync]');
      expect((await ask(loose, '/secret sync media/loose')).state).toBe('warning');
      expect(JSON.stringify(loose.kubernetes.objects('ExternalSecret').map(({ metadata }) => metadata))).toBe(
        before,
      );
      expect(loose.kubernetes.object('Deployment', 'media', 'loose')?.metadata.generation).toBe(1);
    } finally {
      await loose.close();
    }
  });
});
