import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { BotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { runAnyway } from './ask.ts';
import { expectCard, expectNothingChanged, standing, startFaultyWorld, storeIsReady } from './faulty.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startFaultyWorld([
    { name: 'calm' },
    { name: 'shut' },
    { name: 'gone' },
    { name: 'deleted' },
    { name: 'first' },
    { name: 'lost' },
  ]);
});

afterAll(() => world.close());

async function vaultAsRoot(method: string, path: string): Promise<void> {
  const answer = await fetch(`${world.vault.url}/v1/${path}`, {
    method,
    headers: { 'x-vault-token': world.vault.rootToken },
  });
  expect(answer.status).toBeLessThan(300);
}

const lines = ['rotate', 'uses', 'policy'] as const;

describe('Vault', () => {
  afterEach(async () => {
    world.vault.faults.down = false;
    world.vault.faults.denied = false;
    world.vault.faults.slow = 0;
    for (const { name } of world.vault.replicas) world.vault.unseal(name);
    await waitFor(() => storeIsReady(world), 'the store to be ready again', 5_000);
  });

  test('sealed: changes nothing and says what to check', async () => {
    for (const { name } of world.vault.replicas) world.vault.seal(name);
    await expectNothingChanged(
      world,
      'calm',
      'media/calm was not rotated',
      'Vault is sealed. Nothing was changed.',
      'Run /vault status to see which nodes are sealed and how to unseal them.',
    );
    await expectCard(
      world,
      '/secret status media/calm',
      'warning',
      'Can’t read kv/media/calm: Vault is sealed.',
    );
    await expectCard(world, '/secret uses media/calm', 'failure', 'Vault is sealed', 'Nothing was changed');
    await expectCard(
      world,
      '/vault status',
      'failure',
      'Vault is sealed and can’t serve secrets',
      'Running apps keep their current secrets.',
      '3 key holders must each run this command to unseal vault-0, then do the same for each of the other nodes.',
      'sealed (0 of 3 keys)',
    );
    await expectCard(world, '/secret sync media/shut', 'failure', 'Vault is sealed', 'Nothing was changed');
    await expectCard(
      world,
      '/secret list media',
      'warning',
      'Vault is sealed and can’t serve secrets',
      'media/calm',
    );
  });

  test('one node sealed: names it in /vault status and keeps working', async () => {
    world.vault.seal('vault-0');
    await expectCard(
      world,
      '/vault status',
      'warning',
      'vault-0 is sealed, but Vault is still serving secrets',
    );
    await expectCard(
      world,
      '/secret status media/calm',
      'success',
      'media/calm: every app has the newest version (v1)',
    );
  });

  test('unreachable: is distinguished from sealed', async () => {
    world.vault.faults.down = true;
    await expectNothingChanged(
      world,
      'calm',
      'Vault closed the connection without responding',
      'Nothing was changed.',
      'Run /vault status to check the Vault nodes.',
    );
    await expectCard(world, '/vault status', 'failure', 'unreachable');
  });

  test('403: names the capability and the path that the policy lacks', async () => {
    world.vault.faults.denied = true;
    const before = standing(world, 'calm');
    for (const command of lines) {
      const more = command === 'policy' ? ' api-key --location external' : '';
      await expectCard(
        world,
        `/secret ${command} media/calm${more}`,
        'failure',
        'The bot’s Vault policy doesn’t grant read access to kv/',
        'Nothing was changed.',
        'Compare the policy in Vault with manifests/vault/chatelaine.hcl',
      );
    }
    expect(standing(world, 'calm')).toEqual(before);
  });

  test('slow: waits for the response', async () => {
    world.vault.faults.slow = 150;
    await expectCard(
      world,
      '/secret rotate media/calm',
      'success',
      'Version 2 is live in media/calm. Restarted the workload.',
    );
  });

  test('404: recreates a missing path, but not a path whose latest version is deleted', async () => {
    await vaultAsRoot('DELETE', 'kv/metadata/media/gone');
    const recreated = await runAnyway(world, '/secret rotate media/gone');
    expect(recreated.state).toBe('success');
    expect(recreated.text).toContain('Version 1 is live in media/gone. Restarted the workload.');
    await vaultAsRoot('DELETE', 'kv/data/media/deleted');
    await expectCard(
      world,
      '/secret rotate media/deleted',
      'failure',
      'The latest version of kv/media/deleted (v1) was deleted',
      'Nothing was changed.',
      'bao kv undelete',
    );
    expect(world.vault.versions('media/deleted')).toHaveLength(1);
  });

  test('stale cas: reports the other write’s version and time, and keeps its value', async () => {
    world.vault.faults.conflict = 1;
    const card = await expectCard(
      world,
      '/secret rotate media/first',
      'failure',
      'api-key in media/first was not rotated',
      'Someone else wrote v2 (20',
      'while this request was in progress. Nothing was changed.',
      'Check what changed, then try again if you still need to.',
    );
    expect(card.entry.ephemeral).toBe(false);
    expect(world.vault.versions('media/first').map(({ who }) => who)[0]).toBe('somebody else');
    expect(world.vault.read('media/first')?.version).toBe(2);
    expect(world.vault.custom('media/first')).not.toHaveProperty('chatelaine-versions');
  });

  test('lost response: reports that v2 may be someone else’s, and still delivers it', async () => {
    world.vault.faults.loseAnswer = 1;
    await expectCard(
      world,
      '/secret rotate media/lost',
      'warning',
      '▲ Vault has v2, but someone else may have written it',
      'api-key in media/lost has a new value, but someone else may have written it',
      'Version 2 is live in media/lost. Restarted the workload.',
      'If someone else may have changed the secret at the same time, rotate it again. Otherwise, no action is needed.',
    );
    expect(world.vault.read('media/lost')?.version).toBe(2);
    expect(world.vault.custom('media/lost')['chatelaine-versions']).toMatch(/^v2=\?\|/);
    expect(world.kubernetes.secretValue('media', 'lost-secret', 'api-key')).toBe(
      world.vault.read('media/lost')?.data['api-key'],
    );
  });
});

describe('names', () => {
  test.each([
    ['/secret rotate media/nothing', 'media/nothing was not rotated', '/secret list'],
    ['/secret status nothing', 'Can’t show the status of “nothing”', '/secret list'],
    ['/secret sync jelly', '“jelly” was not synced', 'Did you mean media/jellyfin?'],
    ['/secret uses home/jellyfin', 'Can’t show what uses home/jellyfin', 'Did you mean media/jellyfin?'],
  ])('%s', async (line, why, next) => {
    await expectCard(
      world,
      line,
      'info',
      why,
      'There is no secret with that name',
      'Nothing was changed.',
      next,
    );
  });
});
