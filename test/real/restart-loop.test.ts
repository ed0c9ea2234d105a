import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, test } from 'vitest';
import { freePort } from '../../playground/free-port.ts';
import { connectVault } from '../../src/adapters/clients/vault/connect.ts';
import { systemClock } from '../../src/core/clock.ts';
import { silentLog } from '../../src/core/log.ts';
import { says, startWatchWorld } from '../unit/features/alerts/watch-world.ts';
import { programPath } from './servers/locate.ts';
import { openProcesses } from './servers/processes.ts';
import { until } from './servers/until.ts';
import { healthOf, startHashicorpVault } from './servers/vault.ts';
import { vaultCall } from './support.ts';

/* Kills a real Vault again and again, while the bot's alerts watch it. */

let processes;
const opened = [];
beforeAll(async () => {
  processes = await openProcesses();
});
afterAll(async () => {
  await Promise.all(opened.map((each) => each.close()));
  await processes.stop();
});

async function transitSeal() {
  const { address, rootToken: token } = await startHashicorpVault(processes);
  await vaultCall(address, token)('POST', 'sys/mounts/transit', { type: 'transit' });
  await vaultCall(address, token)('POST', 'transit/keys/unseal', {});
  return { transit: { address, token, key_name: 'unseal', mount_path: 'transit/' } };
}

async function startNode(seal) {
  const [port, program] = [await freePort(), await programPath('vault')];
  const [address, file] = [`http://127.0.0.1:${port}`, join(processes.folder, `${port}.json`)];
  const storage = { file: { path: await mkdtemp(join(processes.folder, 'data-')) } };
  const listener = { tcp: { address: `127.0.0.1:${port}`, tls_disable: true } };
  await writeFile(file, JSON.stringify({ disable_mlock: true, storage, listener, seal }));
  let server;
  const start = async () => {
    server = processes.start({ name: `vault-${port}`, program, args: ['server', `-config=${file}`] });
    await until(() => healthOf(address), { what: 'Vault to answer', check: server.check });
  };
  await start();
  const kind = seal ? 'recovery' : 'secret';
  const { body } = await vaultCall(address)('PUT', 'sys/init', {
    [`${kind}_shares`]: 1,
    [`${kind}_threshold`]: 1,
  });
  const unseal = async () => {
    if (!seal) await vaultCall(address)('PUT', 'sys/unseal', { key: body.keys[0] });
    await until(async () => (await healthOf(address)) === 200, { what: 'Vault to be active' });
  };
  await unseal();
  return { address, start, unseal, kill: () => server.stop() };
}

async function watchNode(seal) {
  const node = await startNode(seal);
  const { address } = node;
  const auth = { kind: 'token-file', file: '/none' };
  const adapter = connectVault({
    address,
    mount: 'kv',
    auth,
    replicas: [{ name: 'vault-0', address }],
    log: silentLog,
  });
  const world = await startWatchWorld({
    watched: adapter.vault,
    clock: systemClock,
    pollMs: 300,
    stableMs: 1_000,
    leaseSeconds: 30,
  });
  opened.push(world, adapter);
  world.startReplica('first');
  const record = (name) => world.leases.real.stored.get(name)?.annotations['chatelaine.dev/record'];
  const seenAs = (state) =>
    until(async () => JSON.parse(record('incident-seals')).replicas[0].state === state, {
      what: `a node that is ${state}`,
    });
  const counted = () => {
    const { incidents, restarts } = JSON.parse(record('optional-incident-restarts'));
    return incidents[0]?.restarts ?? restarts.length;
  };
  await seenAs('active');
  return {
    node,
    warnings: () => world.messages.map(says).filter((text) => text.startsWith('vault-0 keeps restarting')),
    calls: () => world.messages.filter((each) => JSON.stringify(each).includes('"ada"')),
    async restart(number) {
      await node.kill();
      await seenAs('unreachable');
      await node.start();
      await node.unseal();
      await until(async () => counted() === number, { what: `restart ${number} to be counted` });
    },
  };
}

test.concurrent('with an unsealer, only a lasting seal calls the key holders after the third restart', async ({
  expect,
}) => {
  const { node, warnings, calls, restart } = await watchNode();
  for (const number of [1, 2, 3, 4]) await restart(number);
  await expect.poll(warnings).toEqual([expect.stringContaining('4 times')]);
  expect(calls()).toHaveLength(3);

  await node.kill();
  await node.start();
  const call = await until(async () => calls()[3], { what: 'a new alert', deadlineMs: 60_000 });
  expect(says(call)).toContain('Vault is sealed and can’t serve secrets');
});

test.concurrent('with auto-unseal, the third restart opens a warning', async ({ expect }) => {
  const { warnings, restart } = await watchNode(await transitSeal());
  for (const number of [1, 2]) await restart(number);
  expect(warnings()).toEqual([]);
  await restart(3);
  await expect.poll(warnings).toEqual([expect.stringContaining('3 times')]);
});
