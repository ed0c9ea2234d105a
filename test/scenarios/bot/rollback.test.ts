/** Rollbacks through the whole bot and the worker's own code, on the mock servers. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startReplicaOf } from '../../support/bot-world.ts';
import { startConnectProxy } from '../../support/connect-proxy.ts';
import { appState, type FleetWorldOptions, startFleetWorld } from '../../support/fleet-world.ts';
import { ask, cardsOf, pressAndSee } from './ask.ts';
import { keepObjects, keptPlaces, receivedPlaces, secretValues } from './everywhere.ts';
import { findLeaks } from './find-leaks.ts';
import { openShell, type Shell } from './run-terminal.ts';

const app = 'media/jellyfin';
const rotate = `/secret rotate ${app} api-key`;
const rejects = { crashes: 'on new value' } as const;
const limits = { rolloutSeconds: 120, syncSeconds: 120 };

async function open(options: FleetWorldOptions = {}) {
  const world = await startFleetWorld({ worker: true, limits, ...options });
  onTestFinished(() => world.close());
  return world;
}

describe('with several clusters', () => {
  test.each([
    ['shared-vault', 'staging', { versions: [9, 9], restarts: [2, 0] }],
    ['shared-vault', 'production', { versions: [9, 9], restarts: [2, 2] }],
    ['vault-per-cluster', 'staging', { versions: [5, 7], restarts: [2, 0] }],
    ['mount-per-cluster', 'production', { versions: [4, 9], restarts: [1, 2] }],
  ] as const)(
    '%s: a crash in %s is rolled back wherever that value went',
    async (shape, broken, expected) => {
      const world = await open({ shape });
      const objects = keepObjects(world);
      const { kubernetes } = world[broken];
      const value = () => kubernetes.secretValue('media', 'jellyfin-secret', 'api-key');
      const old = value();
      kubernetes.setBehavior(app, rejects);
      expect((await ask(world, rotate)).text).toMatch(/^🟠 Undid the rotation of api-key.*healthy again/s);
      expect(value()).toBe(old);
      expect([appState(world.staging), appState(world.production)]).toEqual(
        expected.versions.map((version, at) => ({ version, synced: true, restarts: expected.restarts[at] })),
      );
      const places = [
        ...receivedPlaces(world.transcript.filter(({ server }) => !server.startsWith('vault'))),
        ...keptPlaces(world),
        ...objects.places(),
        { at: 'logs', text: world.log() + world.kubernetes.workerOutput.join('\n') },
      ];
      expect(findLeaks([...secretValues(world), { name: 'old', value: old! }], places)).toEqual([]);
    },
  );

  test('a failed Job leaves commands for that Vault and cluster, and a button that works', async () => {
    const world = await open({ shape: 'vault-per-cluster' });
    world.staging.kubernetes.setBehavior(app, rejects);
    world.kubernetes.faults.workerKills.push('before-write', 'before-write');
    const failed = await ask(world, rotate);
    expect(failed.text).toMatch(/-version=3 .*sync staging:media\/jellyfin --restart.*the staging Vault/s);
    const preview = await pressAndSee(world, failed.entry, 'Undo', { about: 'since v3?' });
    const done = await pressAndSee(world, preview.entry, 'Undo changes since v3', { about: 'Undid' });
    expect(done.state).toBe('success');
    expect(done.text).not.toMatch(/\bwill\b/);
    expect([appState(world.staging).version, appState(world.production).version]).toEqual([5, 7]);
  });

  test('failed Jobs for two Vaults leave no command that could run against the wrong one', async () => {
    const world = await open({ shape: 'vault-per-cluster', limits: { ...limits, watchSeconds: 600 } });
    const { entry } = await ask(world, rotate);
    world.kubernetes.faults.workerKills.push(...Array(4).fill('before-write'));
    for (const { kubernetes } of [world.staging, world.production])
      kubernetes.setBehavior(app, { crashes: 'always' });
    const text = () => JSON.stringify(cardsOf(world).find(({ ts }) => ts === entry.ts));
    await world.slack.until(() => /--own-login.*--own-login/.test(text()), 'both commands', 45_000);
    expect(text()).not.toContain('kv rollback');
  });
});

describe('in the CLI', () => {
  let shell: Shell;

  beforeAll(async () => {
    shell = await openShell({
      worker: true,
      timing: { reconcileMs: 20, spreadMs: 10, rolloutMs: 50, reloaderMs: 20 },
      configuration: { limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 } },
    });
  });

  afterAll(() => shell.close());

  test('a rotation that was rolled back doesn’t exit with 0', async () => {
    shell.world.kubernetes.setBehavior('media/sonarr', rejects);
    const { code, out } = await shell.run(
      'secret rotate media/sonarr SONARR_API_KEY --output json'.split(' '),
    );
    expect(JSON.parse(out).result).toMatchObject({ rollbacks: [{ state: 'recovered' }] });
    expect(code).toBe(3);
  });

  test('a bot watches a rotation after the CLI has exited, and reports its rollback in the alerts channel', async () => {
    const limits = { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 3600 };
    const own = await openShell({
      worker: true,
      configuration: { limits, operations: { leaseSeconds: 10 } },
    });
    onTestFinished(() => own.close());
    const { world } = own;
    const old = world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key');
    expect(await own.run(['secret', 'rotate', app, 'api-key'])).toMatchObject({ code: 0 });
    const bot = await startReplicaOf(world);
    onTestFinished(() => bot.close());
    world.kubernetes.setBehavior(app, { crashes: (values) => values['api-key'] !== old });
    const alert = await world.slack.until(
      () => world.slack.history.find(({ versions }) => versions[0]?.text.includes('Undid')),
      'the alert',
      120_000,
    );
    expect(alert.channel).toBe(world.configuration.alerts.channel);
    expect(world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key')).toBe(old);
  });

  test('--own-login restores without the worker, and sends the token only to its own Vault', async () => {
    const { vault, kubernetes } = shell.world;
    const old = String(vault.read(app)?.data['api-key']);
    vault.write(app, { 'api-key': 'a-value-to-take-back' }, 'test');
    const undo = (env: Record<string, string>, proxy?: object) =>
      shell.run(`secret undo ${app} --version 7 --own-login --confirm`.split(' '), {
        over: { worker: undefined, proxy },
        env: { DEBUG: '*', ...env },
      });
    const refused = await undo({ VAULT_TOKEN: vault.rootToken, VAULT_ADDR: 'https://other.invalid' });
    expect(refused.out + refused.err).toContain('may be for another Vault');
    expect([refused.code, vault.read(app)?.version]).toEqual([1, 8]);
    const login = { VAULT_TOKEN: vault.rootToken, VAULT_ADDR: vault.url };
    const stopped = await undo({ ...login, VAULT_PROXY_ADDR: (await startConnectProxy('hang up')).url });
    expect(stopped.out + stopped.err).toContain('through the proxy in VAULT_PROXY_ADDR');
    expect([stopped.code, vault.read(app)?.version]).toEqual([1, 8]);
    const proxy = await startConnectProxy();
    expect(await undo(login, { url: proxy.url, for: ['vault'] })).toMatchObject({ code: 0 });
    expect(proxy.traffic().includes(vault.rootToken)).toBe(true);
    expect(vault.read(app)).toMatchObject({ version: 9, data: { 'api-key': old } });
    expect(kubernetes.secretValue('media', 'jellyfin-secret', 'api-key')).toBe(old);
    for (const secret of [old, vault.rootToken]) expect(shell.printed.join()).not.toContain(secret);
  });
});
