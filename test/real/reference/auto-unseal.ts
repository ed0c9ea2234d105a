/** Tests a migration to auto-unseal with another Vault's transit key, and the loss of that key. */

import { podNetwork } from '../servers/pods/isolate.ts';
import { until } from '../servers/until.ts';
import { startHashicorpVault } from '../servers/vault.ts';
import { commandIn, readRunbook, unsealAsTold } from './instructions.ts';
import { withPacketFilter } from './machine.ts';
import type { Setup } from './setup.ts';
import { expectGreenRotation, watchAlerts } from './slack.ts';
import { applyVaultValues, findRoles, restart, serverConfig, write } from './vault.ts';

export async function autoUnseal(setup: Setup): Promise<void> {
  const { address, rootToken } = await startHashicorpVault(setup.processes, podNetwork.gateway);
  await write(address, rootToken, 'sys/mounts/transit', { type: 'transit' });
  await write(address, rootToken, 'transit/keys/unseal', {});
  const seal = `seal "transit" { address = "${address}", token = "${rootToken}", mount_path = "transit", key_name = "unseal" }`;
  await applyVaultValues(setup, { server: { ha: { raft: { config: serverConfig + seal } } } });
  await migrate(setup);
  await loseTransitKey(setup, new URL(address).port);
}

async function migrate(setup: Setup): Promise<void> {
  const { person } = setup;
  const { active, standby, otherStandby } = await findRoles(setup);
  const alerts = watchAlerts(setup);
  for (const node of [standby, otherStandby]) {
    await restart(setup, node);
    if (node === standby) await alerts.announce(/A seal migration is pending/);
    await unsealAsTold(setup, alerts, node);
    await findRoles(setup);
  }
  await person.type(commandIn(await readRunbook('sealed-vault'), /vault operator step-down/));
  const isComplete = async (): Promise<boolean> =>
    (await person.type('kubectl logs -n security -l vault-active=true --tail=-1')).includes(
      'seal migration complete',
    );
  await until(isComplete, { what: 'the migration to complete', pollMs: 2_000 });
  await restart(setup, active);
  await findRoles(setup);
  await alerts.allClear();
  await expectGreenRotation(setup);
}

async function loseTransitKey(setup: Setup, port: string): Promise<void> {
  const { person } = setup;
  const { standby } = await findRoles(setup);
  const alerts = watchAlerts(setup);
  let alert = '';
  await withPacketFilter([`tcp dport ${port} reject with tcp reset`], async () => {
    await restart(setup, standby);
    alert = await alerts.announce(new RegExp(`${standby} likely can’t use the transit key`));
    await until(async () => (await person.type(commandIn(alert, /kubectl logs/))).includes(`:${port}`), {
      what: 'the cause in the log',
    });
  });
  await person.type(commandIn(alert, /kubectl delete pod/));
  await alerts.allClear();
  await expectGreenRotation(setup);
}
