/** Tests the outages in which Vault's nodes fail, but its data survives. */

import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'vitest';
import { until } from '../servers/until.ts';
import { commandIn, readRunbook, unsealAsTold } from './instructions.ts';
import { loseVolume, withPacketFilter } from './machine.ts';
import type { Setup } from './setup.ts';
import { type Alerts, ask, expectGreenRotation, watchAlerts } from './slack.ts';
import { applyVaultValues, findRoles, ipOf, nodes, restart, restartEmpty, urlOf } from './vault.ts';

export async function rollingUpgrade(setup: Setup): Promise<void> {
  const { active, standby, otherStandby } = await findRoles(setup);
  const alerts = watchAlerts(setup);
  for (const node of [standby, otherStandby, active]) {
    await restart(setup, node);
    if (node === standby) await alerts.announce(new RegExp(`^🟠 ${node} is sealed`));
    await unsealAsTold(setup, alerts, node);
    await findRoles(setup);
  }
  await alerts.allClear();
  await expectGreenRotation(setup);
}

export async function cutOffStandby(setup: Setup): Promise<void> {
  const { standby } = await findRoles(setup);
  const ip = await ipOf(setup, standby);
  const alerts = watchAlerts(setup);
  await withPacketFilter(
    [`ip saddr ${ip} tcp sport 8201 drop`, `ip saddr ${ip} tcp dport 8201 drop`],
    async () => {
      const alert = await alerts.announce(new RegExp(`^🟠 ${standby} is cut off from the leader`));
      expect(alert).toContain('8201');
      expect(await setup.person.type(commandIn(alert, /kubectl logs/))).toContain(':8201');
    },
  );
  await alerts.allClear();
  await expectGreenRotation(setup);
}

export async function emptyNode(setup: Setup): Promise<void> {
  const { standby } = await findRoles(setup);
  const alerts = watchAlerts(setup);
  await restartEmpty(setup, standby);
  await rejoinAsTold(setup, alerts, standby);
}

export async function removedNode(setup: Setup): Promise<void> {
  const { person, adminApi } = setup;
  const { standby } = await findRoles(setup);
  const alerts = watchAlerts(setup);
  const peers = await person.type('vault operator raft list-peers');
  const [id] = new RegExp(`^\\S+(?= +${standby}\\.)`, 'm').exec(peers) ?? expect.fail(peers);
  await person.type(`vault operator raft remove-peer ${id}`);
  const alert = await alerts.announce(new RegExp(`^🟠 ${standby} was removed from the Raft cluster`));
  expect(alert).not.toContain('operator unseal');
  const deletion = commandIn(await readRunbook('lost-node'), /kubectl delete -n security pvc/);
  await person.type(deletion.replaceAll('NODE', standby));
  // This stands for the provisioner, which gives the new claim an empty volume.
  await loseVolume(`data-${standby}`);
  const claimRef = { uid: null, resourceVersion: null };
  await adminApi.patch('merge', `/api/v1/persistentvolumes/data-${standby}`, { spec: { claimRef } });
  await urlOf(setup, standby);
  await rejoinAsTold(setup, alerts, standby);
}

async function rejoinAsTold(setup: Setup, alerts: Alerts, standby: string): Promise<void> {
  const { person } = setup;
  const runbook = await readRunbook('lost-node');
  const join = commandIn(
    await alerts.announce(new RegExp(`^🟠 ${standby} is not initialised`)),
    /kubectl exec/,
  );
  expect(await ask(setup, '/vault doctor --all')).toContain(join);
  await person.type(join);
  await unsealAsTold(setup, alerts, standby);
  await alerts.allClear();
  const hasThreeVoters = async (): Promise<boolean> => {
    const peers = await person.type(commandIn(runbook, /vault operator raft list-peers/));
    expect(peers.match(/(true|false)$/gm), peers).toEqual(['true', 'true', 'true']);
    return true;
  };
  await until(hasThreeVoters, { what: 'the node to vote again', pollMs: 3_000 });
  await expectGreenRotation(setup);
}

/** For this long, a command can still time out on a connection to the dead pod, as the runbook says. */
const keepAliveMs = 30_000;

export async function deadActiveNode(setup: Setup): Promise<void> {
  const { active } = await findRoles(setup);
  const doctor = await ask(setup, '/vault doctor --all');
  const alerts = watchAlerts(setup);
  await withPacketFilter([`ip saddr ${await ipOf(setup, active)} drop`], async () => {
    const alert = await alerts.announce(new RegExp(`^🟠 ${active} can’t be reached.*can stall`, 's'));
    const [value] = /server\.[\w.]+: \w+/.exec(alert) ?? expect.fail(alert);
    for (const earlier of [setup.initOutput, doctor]) expect(earlier.replace(/\s+/g, ' ')).toContain(value);
    await applyVaultValues(setup, {}, `--set=${value.replace(': ', '=')}`);
    await wait(keepAliveMs);
    // With the dead pod in the Services, about two of three rotations stall.
    for (let round = 0; round < 3; round += 1) await expectGreenRotation(setup);
  });
  await alerts.allClear();
  expect(await ask(setup, '/vault doctor --all')).not.toContain('publishNotReadyAddresses');
}

export async function powerCut(setup: Setup): Promise<void> {
  const alerts = watchAlerts(setup);
  await setup.cutPower();
  await alerts.announce(/^🔴 Vault is sealed/);
  await Promise.all(nodes.map((node) => urlOf(setup, node)));
  for (const node of nodes) await unsealAsTold(setup, alerts, node);
  await alerts.allClear();
  await expectGreenRotation(setup);
}
