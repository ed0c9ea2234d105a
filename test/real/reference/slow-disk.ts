/** Tests the bot while etcd's disk is as slow as an SD card. */

import { expect } from 'vitest';
import { rotate } from '../pods/commands.ts';
import { unsealAsTold } from './instructions.ts';
import type { Setup } from './setup.ts';
import { chatOf, expectGreenRotation, watchAlerts } from './slack.ts';
import { findRoles, restart } from './vault.ts';

/** The seal is the only outage, so it must get the only alert. */
export async function sealOnSlowDisk(setup: Setup): Promise<void> {
  const { standby } = await findRoles(setup);
  const alerts = watchAlerts(setup);
  await setup.withSlowDisk(500, async () => {
    await restart(setup, standby);
    await alerts.announce(new RegExp(`^🟠 ${standby} is sealed`));
    await unsealAsTold(setup, alerts, standby);
    await alerts.allClear();
    await expectGreenRotation(setup);
  });
  expect(alerts.all()).toHaveLength(1);
}

/** The owner sees no result while the disk stalls, and types the command again afterwards. */
export async function retypedAfterStall(setup: Setup): Promise<void> {
  const { person, web } = setup;
  const version = async (): Promise<number> =>
    JSON.parse(await person.type(`vault kv metadata get -format=json kv/${web.id}`)).data.current_version;
  const [before, chat, alerts] = [await version(), chatOf(setup), watchAlerts(setup)];
  const earlier = new Set(chat.messages().map(({ entry }) => entry.ts));
  const answers = () => chat.messages().filter(({ entry }) => !earlier.has(entry.ts));
  await setup.withSlowDisk(4_000, async () => {
    await chat.send(rotate(web));
    await chat.message('a notice', ({ entry }) => !earlier.has(entry.ts));
    expect(await version()).toBe(before);
  });
  await chat.send(rotate(web));
  await chat.message('a rotation', ({ entry, state }) => !earlier.has(entry.ts) && state === 'success');
  await expect.poll(() => answers().map(({ state }) => state), { timeout: 120_000 }).not.toContain('working');
  if (process.env['SHOW_CHAT'])
    console.log(
      answers()
        .map(({ text }) => text)
        .join('\n\n'),
    );
  expect(answers().filter(({ state }) => state === 'success')).toHaveLength(1);
  expect(await version()).toBe(before + 1);
  expect(await web.runningValues()).toEqual([await web.valueInVault()]);
  expect(alerts.all()).toEqual([]);
}
