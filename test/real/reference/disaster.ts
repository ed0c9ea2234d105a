/** Tests the loss of all of Vault's volumes, and docs/runbooks/restore.md from start to end. */

import { join } from 'node:path';
import { expect } from 'vitest';
import { until } from '../servers/until.ts';
import { commandIn, enterKeys, readRunbook } from './instructions.ts';
import type { Setup } from './setup.ts';
import { chatOf, expectGreen, expectGreenRotation, watchAlerts } from './slack.ts';
import { findRoles, initialise, nodes, restart, restartEmpty, urlOf } from './vault.ts';

/** `page` is the runbook, with the variants that the setup needs as `sh` blocks. */
export async function disaster(setup: Setup, page?: string): Promise<void> {
  const { person, web, wiki } = setup;
  const secrets = () => person.type(`kubectl get secrets -n apps -o jsonpath='{.items[*].data}'`);
  const loseAllVolumes = () => Promise.all(nodes.map((node) => restartEmpty(setup, node)));
  const generated = () =>
    person.type(
      `kubectl get secrets -n apps generated-on-change generated-once -o jsonpath='{.items[*].data}'`,
    );
  await person.type(`kubectl apply -f '${join(import.meta.dirname, 'generators.yaml')}'`);
  const passwords = await until(generated, { what: 'the generated passwords', pollMs: 2_000 });
  await expectGreen(setup, '/vault snapshot');
  const rotated = await expectGreenRotation(setup);
  const before = await secrets();

  const alerts = watchAlerts(setup);
  await loseAllVolumes();
  const first = await alerts.announce(/^🔴 Vault is not initialised/);
  const later = watchAlerts(setup);
  await initialise(setup);
  const alert = await later.announce(/^🔴 Vault was replaced or initialised again/);
  const runbook = page ?? (await readRunbook('restore'));
  for (const each of [first, alert])
    expect(commandIn(each, /kubectl /)).toBe(commandIn(runbook, /kubectl scale/));
  await findRoles(setup);
  expect(alerts.all().join('\n')).not.toMatch(/✅|requires 0 keys/);

  await followRunbook(setup, runbook, loseAllVolumes);
  expect(await secrets()).toBe(before);
  expect([await web.valueInVault(), await wiki.valueInVault()]).toEqual([rotated, wiki.initialValue]);
  await expectGreenRotation(setup);
  await alerts.allClear();
  expect(await generated()).toBe(passwords);
  await until(() => expectThreeVoters(setup), { what: 'three voters', pollMs: 5_000 });
  await expectGreen(setup, '/vault snapshot');
}

async function expectThreeVoters(setup: Setup): Promise<boolean> {
  const { text } = await chatOf(setup).ask('/vault status');
  expect(text).toMatch(/Vault is up$/m);
  expect(text).toContain('3 voters; can tolerate 1 node failure');
  return true;
}

/** Otherwise, `type` would wait for the background jobs to close their output. */
const detached = 'exec 2>/dev/null; ';

/** Runs every shell block in order, and does what the text between them says. */
async function followRunbook(setup: Setup, page: string, emptyNodes: () => Promise<unknown>): Promise<void> {
  const { person } = setup;
  await person.write('variables', `export CLI=vault ADMIN_TOKEN=${setup.rootToken}`);
  const type = (script: string) => person.type(`set -e; . ./variables\n${script}\nexport -p >variables`);
  const steps = [...page.matchAll(/^```sh\n(.*?)^```$/gms)]
    .flatMap(([, block = '']) => block.split(/^(.* operator unseal .*)$/m))
    .filter((step) => step.trim() !== '');
  const withText: Record<string, (step: string) => Promise<unknown>> = {
    'values.sh save': (step) => type(`${commandIn(page, /chatelaine docs/)}\n${step}`),
    async 'port-forward'(step) {
      await emptyNodes();
      await type(detached + step);
    },
    'ls /snapshots': async (step) =>
      type(`export SNAPSHOT=${(await type(step)).match(/\S+\.snap$/gm)?.at(-1)}`),
    async 'operator unseal'(step) {
      const temporary = (
        await type(`[ ! -e throwaway.json ] || jq -r '.unseal_keys_b64[]' throwaway.json`)
      ).trim();
      await enterKeys({ person, keys: temporary ? [temporary] : setup.keys }, `. ./variables; ${step}`);
    },
    async 'snapshot restore'(step) {
      await type(step);
      if (!/^Threshold +1$/m.test(await type(`${commandIn(page, /"\$CLI" status/)} || true`))) return;
      await restart(setup, nodes[0]);
      await urlOf(setup, nodes[0]);
      const reconnect = `${detached}${commandIn(page, /for .* port-forward/)}; vault read -address=$VAULT_0 sys/init`;
      await until(() => type(reconnect), { what: 'a new port forward', pollMs: 3_000 });
    },
    async 'values.sh sync'(step) {
      await expectGreen(setup, commandIn(page, /\/vault confirm data/));
      await type(step);
    },
    'values.sh verify': (step) => until(() => type(step), { what: 'the Secrets to sync', pollMs: 3_000 }),
  };
  for (const step of steps) {
    const [, run = type] = Object.entries(withText).find(([part]) => step.includes(part)) ?? [];
    const output = await run(step);
    if (process.env['SHOW_CHAT']) console.log('%s', step, output ?? '');
  }
  // The runbook only needs this in a new cluster, but it must not break a login.
  await type(commandIn(page, /"\$CLI" write .* auth\/kubernetes\/config/));
}
