/** Tests the installation, and the steps that an admin takes before any outage. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parseDocument } from 'yaml';
import { ports } from '../pods/pod.ts';
import { chart } from '../servers/chart.ts';
import { commandIn, readRunbook } from './instructions.ts';
import { deployBot, type Setup } from './setup.ts';
import { expectGreen, expectGreenRotation } from './slack.ts';
import { vaultImage } from './vault.ts';

export async function networkPolicies({ person, web }: Setup): Promise<void> {
  const [pod] = await web.pods();
  const app = `http://${pod?.status.podIP}:${ports.value}/`;
  const fromBot = (url: string) =>
    person.type(
      `kubectl exec -n chatelaine deployment/chatelaine -- /nodejs/bin/node -e 'fetch("${url}").then(() => "open", () => "blocked").then(console.log)'`,
    );
  expect(await person.type(`kubectl exec -n apps deployment/wiki -- wget -qO- ${app}`)).toBe(
    await web.valueInVault(),
  );
  expect(await fromBot('http://vault.security.svc:8200/v1/sys/health')).toBe('open\n');
  expect(await fromBot(app)).toBe('blocked\n');
}

export function snapshotValues({ vaultCa }: Setup): object {
  return {
    enabled: true,
    address: `${vaultCa ? 'https' : 'http'}://vault-active.security.svc:8200`,
    image: `${vaultImage.repository}:${vaultImage.tag}`,
    program: 'vault',
    volume: { storageClassName: 'nas' },
  };
}

export async function enableSnapshots(setup: Setup): Promise<void> {
  const { person } = setup;
  const values = parseDocument(await readFile(join(person.clone, 'chatelaine-values.yaml'), 'utf8'));
  values.set('snapshots', snapshotValues(setup));
  await person.write('chatelaine-values.yaml', values.toString());
  await deployBot(setup);
  const fix = commandIn(await readRunbook('missing-snapshots'), /(?<=invalid role name.* Run `)/);
  await person.type(`${fix} --yes --answers answers.yaml`);
  await expectGreen(setup, '/vault snapshot');
}

export async function setupScript(setup: Setup): Promise<void> {
  const { person } = setup;
  const settings = () =>
    person.type('vault read kv/config && vault read auth/kubernetes/role/external-secrets');
  const before = await settings();
  expect(await person.type(`BAO=vault sh '${chart}/../vault/setup.sh'`)).toContain('audience');
  expect(await settings()).toBe(before);
  await expectGreenRotation(setup);
}
