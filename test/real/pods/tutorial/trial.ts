/** Runs `chatelaine try` from the installed package, before the bot is installed. */

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { app } from '../../../../playground/slack/seed.ts';
import { startSlack } from '../../../../playground/slack/stand-in.ts';
import { startTrial, type TrialDriver } from '../../../support/trial.ts';
import { auditedUser } from '../../servers/control-plane.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import { until } from '../../servers/until.ts';
import { vaultCall } from '../../support.ts';
import { scripts } from '../app-manifests.ts';
import { type App, openApps } from '../apps.ts';
import { readEvents } from './look-first.ts';

const vendorKey = 'CLOUDFLARE_API_TOKEN';
const vendorTokens = ['vendor-token-one-A7', 'vendor-token-two-B8'];

/** `login` has the variables for Vault. It seals Vault, so nothing else can run meanwhile. */
export async function tryInSlack(
  cluster: PodCluster,
  { program, folder, login }: { program: string; folder: string; login: Readonly<Record<string, string>> },
): Promise<void> {
  const [slack, apps] = await Promise.all([
    startSlack({ rateLimits: false, timeScale: 20 }),
    openApps(cluster),
  ]);
  const [healthy, crashing, vendor] = await Promise.all([
    apps.start({ name: 'healthy', probe: true }),
    apps.start({ name: 'crashing', probe: true, script: scripts.crashesAtOnce }),
    apps.start({ name: 'dns', probe: true, values: { [vendorKey]: 'the-first-vendor-token' } }),
  ]);
  const home = join(folder, 'trial');
  await mkdir(home);
  const admin = await readFile(cluster.adminFile, 'utf8');
  await writeFile(join(home, 'kubeconfig'), admin.replace(cluster.token, auditedUser.token(cluster.token)));
  const auditLog = join(dirname(cluster.adminFile), auditedUser.log);
  const auditedBefore = (await readEvents(auditLog).catch(() => [])).length;
  const trial = startTrial({
    program,
    slack,
    home,
    env: { ...login, KUBECONFIG: 'kubeconfig' },
    deadlineMs: 180_000,
  });
  onTestFinished(async () => {
    trial.kill();
    if (process.env['SHOW_CHAT']) console.log(trial.screen(), trial.chat());
    await slack.close();
  });

  await trial.answer(/Paste the bot token/, app.botToken);
  await trial.answer(/Paste the app-level token/, app.appToken);
  await trial.pair();
  expect((await trial.say('/secret list')).text).toContain(healthy.id);

  expect((await rotate(trial, healthy, 'Rotated')).state).toBe('success');
  expect(await healthy.runningValues()).toEqual([await healthy.valueInVault(2)]);
  expect((await rotate(trial, crashing, 'Undid the rotation')).text).toContain('healthy again');
  expect(await crashing.runningValues()).toEqual([crashing.initialValue]);
  for (const token of vendorTokens) await replaceVendorToken(trial, vendor, token);
  await sealAndUnseal(trial, cluster);

  trial.type('\u0003');
  expect(await trial.exited).toBe(0);
  const shown = trial.screen() + JSON.stringify(slack.history);
  const tokens = [app.botToken, app.appToken, login['VAULT_TOKEN'] ?? expect.fail('no Vault token')];
  for (const secret of [...(await apps.allValues()), ...vendorTokens, ...tokens])
    expect(shown).not.toContain(secret);

  const writes = (await readEvents(auditLog))
    .slice(auditedBefore)
    .filter(({ verb = '' }) => !['get', 'list', 'watch'].includes(verb))
    .map(({ verb, objectRef }) => `${verb} ${objectRef?.resource}`);
  expect(new Set(writes)).toEqual(
    new Set(['create selfsubjectaccessreviews', 'patch externalsecrets', 'patch deployments']),
  );
  for (const [group, resource] of [
    ['apps', 'deployments'],
    ['external-secrets.io', 'externalsecrets'],
  ]) {
    const path = `/apis/${group}/v1/namespaces/${apps.namespace}/${resource}`;
    const { items } = await cluster.adminApi.need('GET', path);
    const owned = items.flatMap(({ metadata }) =>
      metadata.managedFields.filter(({ manager }) => manager === 'chatelaine'),
    );
    expect(owned).toHaveLength(3);
    for (const { fieldsV1 } of owned)
      expect(JSON.stringify(fieldsV1)).toMatch(
        /^(?:\{"f:spec":\{"f:template":)?\{"f:metadata":\{"f:annotations":\{(?:"[^"]+":\{\},?)+\}+$/,
      );
  }
  await apps.remove();
  // `init` runs next, and would propose a check for the vendor's token.
  const namespace = `/api/v1/namespaces/${apps.namespace}`;
  await until(async () => (await cluster.adminApi.call('GET', namespace)).status === 404, {
    what: 'the trial’s apps to be deleted',
  });
}

async function rotate(trial: TrialDriver, { id }: App, title: string) {
  const result = trial.expectMessage(title);
  await trial.say(`/secret rotate ${id} TOKEN --location vault-only`);
  await trial.answer(/Run this plan/, 'y');
  await trial.shows(/Waiting for the next command/);
  return result();
}

async function replaceVendorToken(trial: TrialDriver, vendor: App, token: string): Promise<void> {
  const result = trial.expectMessage(`Set ${vendorKey}`);
  await trial.say(`/secret rotate ${vendor.id} ${vendorKey}`);
  await trial.answer(/You enter the value next/, 'y');
  await trial.answer(new RegExp(`Enter ${vendorKey}`), token);
  await trial.shows(/Waiting for the next command/);
  expect((await result()).state).toBe('success');
  expect(await vendor.valueInVault(undefined, vendorKey)).toBe(token);
}

async function sealAndUnseal(trial: TrialDriver, { vault }: PodCluster): Promise<void> {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  const [, key] = /Unseal Key: (\S+)/.exec(await readFile(vault.log, 'utf8')) ?? [];
  const [alert, allClear] = [trial.expectMessage('is sealed'), trial.expectMessage('is unsealed again')];
  await asRoot('PUT', 'sys/seal');
  try {
    expect((await alert()).text).toContain('vault operator unseal');
  } finally {
    await asRoot('PUT', 'sys/unseal', { key });
  }
  expect((await allClear()).state).toBe('success');
}
