/** Tests a revert of Vault's volumes to a snapshot from before a leak, with and without docs/runbooks/revert-volumes.md. */

import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { type App, openApps } from '../pods/apps.ts';
import { leaked, rotate } from '../pods/commands.ts';
import { programPath } from '../servers/locate.ts';
import { scratch } from '../servers/pods/isolate.ts';
import { until } from '../servers/until.ts';
import { commandIn, enterKeys, readRunbook, unsealAsTold } from './instructions.ts';
import type { Setup } from './setup.ts';
import { type Alerts, ask, chatOf, expectGreen, watchAlerts } from './slack.ts';
import { findRoles, nodes, urlOf } from './vault.ts';

export async function plannedRevert(setup: Setup): Promise<void> {
  const { app, replacement, remove } = await replaceLeakAfterSnapshot(setup);
  const admin = await openAdmin(setup);
  const alerts = watchAlerts(setup);
  await admin.followLinksIn('1. Stop External Secrets');
  await admin.follow('2. Stop Vault');
  await revertVolumes();
  await admin.follow('4. Start and unseal Vault');
  const alert = await alerts.matching(namesLeak(app));
  expect(alert).not.toContain('synced');

  const output = await admin.followLinksIn('5. Recover the values');
  expect(output).toContain(`Wrote TOKEN in kv/data/${app.id}`);
  expect(output).toContain('Every Secret has its saved values.');
  expect(await valueInSecret(setup, app)).toBe(replacement);
  expect(await app.valueInVault()).toBe(replacement);
  await closeLeakAgain(setup, app, alerts, () => expectGreen(setup, rotate(app)));
  await remove();
}

export async function unplannedRevert(setup: Setup): Promise<void> {
  const { person } = setup;
  const { app, replacement, remove } = await replaceLeakAfterSnapshot(setup);
  const [namespace, name] = app.id.split('/');
  const admin = await openAdmin(setup);
  await person.type(
    `kubectl patch externalsecret -n ${namespace} ${name} --type=merge -p '{"spec":{"refreshInterval":"10s"}}'`,
  );
  const alerts = watchAlerts(setup);
  await admin.follow('2. Stop Vault');
  await revertVolumes();
  await person.type('kubectl scale statefulset/vault -n security --replicas=3');
  await Promise.all(nodes.map((node) => urlOf(setup, node)));
  await alerts.matching(/^🔴 Vault is sealed.*before you unseal: see docs\/runbooks\/revert-volumes\.md/s);
  for (const node of nodes) await unsealAsTold(setup, alerts, node);
  await alerts.matching(namesLeak(app));
  await until(async () => (await valueInSecret(setup, app)) === app.initialValue, {
    what: 'the leaked value to reach the Secret',
    deadlineMs: 300_000,
    pollMs: 2_000,
  });
  await alerts.matching(new RegExp(`^🔴 Vault has lost.*Since then, [^\\n]*${app.id}[^\\n]* synced`, 's'));

  await admin.followLinksIn('1. Stop External Secrets');
  const output = await admin.followLinksIn('5. Recover the values', { mayList: app.id });
  expect(output).toMatch(new RegExp(`Check TOKEN in Secret ${app.id} .* synced after Vault lost data`));
  expect(output).not.toContain('Every Secret has its saved values.');
  expect(await ask(setup, `/secret status ${app.id}`)).toContain('running pods may have the only copy');
  await ask(setup, `/secret sync ${app.id}`);
  expect(await app.runningValues()).toEqual([replacement]);

  const recover = commandIn(await readRunbook('restore'), /value=\$\(kubectl exec/)
    .replace('security POD', `${namespace} deployment/${name}`)
    .replace('VARIABLE', 'TOKEN')
    .replace('MOUNT -cas=CURRENT_VERSION PATH KEY', `kv -cas=1 ${app.id} TOKEN`);
  await admin.type(recover);
  expect(await app.valueInVault()).toBe(replacement);
  await closeLeakAgain(setup, app, alerts, () => rotateAnyway(setup, app));
  await remove();
}

async function replaceLeakAfterSnapshot(setup: Setup) {
  const address = (await setup.person.type('echo "$VAULT_ADDR"')).trim();
  const { rootToken, keys, adminToken: token } = setup;
  const vault = { address, rootToken, keys, log: '', program: await programPath('vault') };
  const apps = await openApps({ ...setup, token, vault });
  const app = await apps.start();
  await expectGreen(setup, `/secret policy ${app.id} TOKEN --location vault-only`);
  await snapshotVolumes();
  await expectGreen(setup, leaked(app));
  expect(await ask(setup, `/secret todo ${apps.namespace}`)).not.toContain('leaked');
  const replacement = await app.valueInVault();
  expect(await app.runningValues()).toEqual([replacement]);
  // The bot only notices the loss of a version that it has seen.
  const hasSeen = async () =>
    (await setup.person.type('kubectl get lease -n chatelaine incident-data -o json')).includes(
      `${app.id}\\",\\"version\\":2`,
    );
  await until(hasSeen, { what: 'the bot to see the new version', pollMs: 2_000 });
  return { app, replacement, remove: () => apps.remove() };
}

function namesLeak({ id }: App): RegExp {
  return new RegExp(`^🔴 Vault has lost recent changes.*leaked or revoked: [^\\n]*TOKEN.? in kv/${id}`, 's');
}

async function closeLeakAgain(
  setup: Setup,
  app: App,
  alerts: Alerts,
  replace: () => Promise<void>,
): Promise<void> {
  const todo = () => ask(setup, `/secret todo ${app.id.split('/')[0]}`);
  await alerts.allClear();
  expect(await todo()).toMatch(/TOKEN.*leaked/);
  expect(await app.valueInVault(1)).toBe(app.initialValue);
  await replace();
  expect(await app.valueInVault(1)).toBeUndefined();
  expect(await app.runningValues()).toEqual([await app.valueInVault()]);
  expect(await todo()).not.toContain('leaked');
  await expectGreen(setup, `/secret status ${app.id}`);
}

/** The bot can't see that the pod's value is back in Vault, so it asks before the restart. */
async function rotateAnyway(setup: Setup, app: App): Promise<void> {
  const chat = chatOf(setup);
  const question = await chat.ask(rotate(app));
  expect(question.text).toContain('pods that may have the only copy');
  const earlier = new Set(chat.messages().map(({ entry }) => entry.ts));
  await chat.press(question, 'Run anyway');
  const { state, text } = await chat.message(
    'the result',
    (each) => !earlier.has(each.entry.ts) && each.text.includes(app.id) && each.state !== 'working',
  );
  expect(state, text).toBe('success');
}

function valueInSecret({ person }: Setup, { id }: App): Promise<string> {
  return person.type(`kubectl get secret -n ${id.replace('/', ' ')} -o jsonpath='{.data.TOKEN}' | base64 -d`);
}

const run = promisify(execFile);

const volumes = nodes.map((node) => join(scratch, `data-${node}`));

async function replaceFolder(target: string, source: string): Promise<void> {
  await rm(target, { recursive: true, force: true });
  await run('cp', ['-a', source, target]);
}

/** Like a volume snapshot, this copies each node's files while it runs. */
async function snapshotVolumes(): Promise<void> {
  for (const volume of volumes) await replaceFolder(`${volume}.snapshot`, volume);
}

async function revertVolumes(): Promise<void> {
  for (const volume of volumes) await replaceFolder(volume, `${volume}.snapshot`);
}

/** Returns the text from the first matching heading up to the next heading. */
function sectionOf(page: string, matches: (heading: string) => boolean): string {
  const sections = page.split(/^#+ /m);
  return sections.find((each) => matches(each.split('\n', 1)[0] ?? '')) ?? expect.fail('no such section');
}

function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');
}

/** Types the shell blocks of the runbook's sections, and of those that they link to. */
async function openAdmin(setup: Setup) {
  const { person } = setup;
  const [revert, restore] = await Promise.all([readRunbook('revert-volumes'), readRunbook('restore')]);
  await person.write('variables', `export CLI=vault ADMIN_TOKEN=${setup.rootToken}`);
  const type = (script: string) => person.type(`set -e; . ./variables\n${script}\nexport -p >variables`);

  /** `mayList` names a Secret because of which the script may fail. */
  async function typeBlock(block: string, mayList?: string): Promise<string> {
    if (block.includes('operator unseal')) {
      await Promise.all(nodes.map((node) => urlOf(setup, node)));
      for (const line of block.trim().split('\n')) await enterKeys(setup, line);
      await findRoles(setup);
      return '';
    }
    if (block.includes('port-forward')) {
      // An earlier forward ends at its first use after its pod has restarted.
      const connect = `exec 2>/dev/null; ${block}\nsleep 2; vault read -address=$VAULT_0 sys/init`;
      return until(() => type(connect), { what: 'a port forward', pollMs: 1_000 });
    }
    if (block.includes('values.sh save')) await type(commandIn(restore, /chatelaine docs/));
    if (block.includes('values.sh sync'))
      await expectGreen(setup, commandIn(restore, /\/vault confirm data/));
    const script = mayList && /values\.sh (write|verify)/.test(block) ? `${block.trim()} || true` : block;
    if (!block.includes('values.sh verify')) return type(script);
    const verify = async (): Promise<string> => {
      const output = await type(script);
      expect(output).toContain(mayList ?? 'Every Secret');
      expect(output).not.toMatch(/not synced yet|differs/);
      return output;
    };
    return until(verify, { what: 'the Secrets to sync', deadlineMs: 180_000, pollMs: 3_000 });
  }

  async function typeSection(section: string, mayList?: string): Promise<string> {
    let all = '';
    for (const [, block = ''] of section.matchAll(/^```sh\n(.*?)^```$/gms)) {
      const output = await typeBlock(block, mayList);
      if (process.env['SHOW_CHAT']) console.log('%s', block, output);
      all += output;
    }
    return all;
  }

  const step = (title: string) => sectionOf(revert, (heading) => heading.startsWith(title));
  return {
    type,
    follow: (title: string) => typeSection(step(title)),
    async followLinksIn(title: string, { mayList }: { readonly mayList?: string } = {}): Promise<string> {
      let all = '';
      for (const [, anchor] of step(title).matchAll(/\(restore\.md#([\w-]+)\)/g))
        all += await typeSection(
          sectionOf(restore, (heading) => anchorOf(heading) === anchor),
          mayList,
        );
      return all;
    },
  };
}
