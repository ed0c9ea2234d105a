import { expect, onTestFinished, test } from 'vitest';
import { startAppLogins } from '../../../../../playground/app-logins.ts';
import { backupsIssuer } from '../../../../../playground/issuers/backups.ts';
import { startGarageStandIn } from '../../../../../playground/issuers/garage.ts';
import { installWorker } from '../../../../../playground/kubernetes/worker/install.ts';
import { channels, people } from '../../../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../../../playground/text-client.ts';
import { startBotWorld } from '../../../../support/bot-world.ts';

async function open() {
  const [garage, logins] = await Promise.all([startGarageStandIn(), startAppLogins()]);
  const issuer = backupsIssuer(garage);
  const check = logins.checkOf('media/sonarr', 'sonarr', 'SONARR_API_KEY');
  const world = await startBotWorld({
    issuers: [issuer],
    checks: [],
    configuration: { alerts: { channel: channels.platform } },
  });
  onTestFinished(async () => void (await Promise.all([world.close(), garage.close(), logins.close()])));
  logins.serve(world.kubernetes);
  const reports = () =>
    world.slack
      .conversation(people.admin, channels.platform)
      .map((entry) => showEntry(entry, namesOf(world.slack)))
      .filter((text) => text.includes('new or changed'));
  const deploy = (worker: object) => {
    installWorker(world.kubernetes, { ...world.configuration, worker });
    return world.restart({ worker });
  };
  return { world, deploy, garage, issuer, check, reports };
}

test('new and changed entries are reported once, and each failure gets its fix', async () => {
  const { world, deploy, garage, issuer, check, reports } = await open();
  const record = () => JSON.stringify(world.kubernetes.objects('Lease').map(({ metadata }) => metadata.name));
  await expect.poll(record).toContain('welcome-entries');
  expect(reports(), 'working entries that an earlier release already had').toEqual([]);

  // Nobody has run `init vault` for the check.
  await deploy({ issuers: [issuer.settings], checks: [check] });
  await expect.poll(() => reports()[0]).toMatch(/1 new or changed entry.*1 failed.*chatelaine init vault/s);
  expect(reports()[0]).not.toContain('backups');
  const doctor = async () => (await world.say('/vault doctor', people.admin)).text;
  expect(await doctor()).toContain('no recent test of SONARR_API_KEY in kv/sonarr');

  await deploy({ issuers: [{ ...issuer.settings, secretName: 'late' }] });
  await expect.poll(() => reports()[1]).toMatch(/admin Secret doesn’t exist.*gives you the commands/s);
  // The next leader continues in the same message.
  await deploy({ issuers: [{ ...issuer.settings, secretName: 'late' }] });
  const metadata = { namespace: 'chatelaine-worker', name: 'late' };
  world.kubernetes.put({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata,
    data: { token: btoa(garage.adminToken) },
  });
  await expect.poll(() => reports().slice(1)).toEqual([expect.stringMatching(/no problems.*backups/s)]);
  expect([garage.keys().length, world.vault.versions('storage/backups').length]).toEqual([1, 1]);
});
