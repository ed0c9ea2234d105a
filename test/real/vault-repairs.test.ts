/* Follows the alerts for a node that was removed from Raft, and for a migration, with a bot on real servers. */

import { copyFile, mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { controllerDeployment } from '../../playground/kubernetes/external-secrets/deployment.ts';
import { channels, people } from '../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../playground/text-client.ts';
import { ask } from '../scenarios/bot/ask.ts';
import { buildBundle } from '../support/bundle.ts';
import { isFullRun } from '../support/sample.ts';
import { addApp, appSynced, type BotSite, startSite, valuesOf } from './bot-world.ts';
import { openOutageSite, openShell } from './outage-site.ts';
import { commandIn } from './reference/instructions.ts';
import { readRestoreRunbook, sectionOf, shellBlocksOf } from './restore-runbook.ts';
import { type RealCluster, startCluster } from './servers/cluster.ts';
import { startKubelet } from './servers/kubelet.ts';
import { applyManifests } from './servers/manifests.ts';
import { openProcesses } from './servers/processes.ts';
import { setUpVault } from './servers/set-up-vault.ts';
import { until } from './servers/until.ts';
import { startVault } from './servers/vault.ts';
import { vaultCall, writeBotFiles } from './support.ts';

const root = join(import.meta.dirname, '../..');
const alerts = { pollSeconds: 0.5, calmSeconds: 1 };

function alertSaying({ slack }: Pick<BotSite, 'slack'>, pattern: RegExp): Promise<string> {
  const find = async (): Promise<string> => {
    const entries = slack.conversation(people.admin, channels.media).filter(({ threadTs }) => !threadTs);
    const texts = entries.map((entry) => showEntry(entry, namesOf(slack)));
    return texts.find((text) => pattern.test(text)) ?? expect.fail(texts.join('\n'));
  };
  return until(find, { what: `an alert that says ${pattern}` });
}

/** Starts a bot that uses the cluster's Vault, and waits until it leads. */
async function startBotOn(cluster: RealCluster): Promise<BotSite> {
  const [bundle, files] = await Promise.all([buildBundle(), writeBotFiles(cluster)]);
  const configuration = {
    grants: [{ to: [people.admin], may: ['read', 'rotate', 'confirm'], namespaces: ['*'], paths: ['**'] }],
    alerts: { channel: channels.media, ...alerts },
    operations: { leaseSeconds: 15 },
    log: { level: 'info' },
  };
  const site = await startSite({ cluster, bundle, files, configuration });
  onTestFinished(() => bundle.remove());
  const started = await site.start({ page: false });
  await started.ready;
  await until(async () => started.output().includes('"msg":"leading"'), { what: 'the bot to lead' });
  return site;
}

describe.runIf(isFullRun)('following the alert', () => {
  test('brings back a node that was removed from Raft', async () => {
    const site = await openOutageSite({ cli: 'vault', alerts });
    onTestFinished(() => site.close());
    const { vault, type, processes, tls } = site;
    await site.startBot();
    const [node = vault.replicas[2]] = await vault.standbys();
    await vault.kill(node);
    await type(`bao operator raft remove-peer ${node.name}`);
    await vault.start(node);
    // The node only learns of its removal once it is unsealed.
    await vault.unseal(node);

    const alert = await alertSaying(site, new RegExp(`^🟠 ${node.name} was removed from the Raft cluster`));
    expect(alert).not.toContain('operator unseal');
    await expect(vault.unseal(node)).rejects.toThrow('removed');
    expect(alert).toContain('docs/runbooks/lost-node.md#the-node-was-removed-from-raft');
    const page = await readFile(join(root, 'docs/runbooks/lost-node.md'), 'utf8');
    const listPeers = commandIn(sectionOf(page, 'The node was removed'), /bao operator/);
    expect(await type(listPeers)).not.toContain(node.name);

    const volume = join(processes.folder, `${node.name}-data`, 'raft');
    await vault.kill(node);
    await rm(volume, { recursive: true });
    await mkdir(volume);
    await vault.start(node);
    const rejoin = commandIn(
      await alertSaying(site, /has empty storage/),
      /(?:bao|vault) operator raft join/,
    );
    const withCa = `bao operator raft join -ca-cert=${tls.caFile} -leader-ca-cert=@${tls.caFile}`;
    await type(rejoin.replace(/^.* join/, withCa));
    await vault.unseal(node);
    await alertSaying(site, /^✅ Vault has recovered/);
    expect(await type(listPeers)).toContain(node.name);
  });

  test('completes a migration from Vault to OpenBao, whose copy lacks a value', async () => {
    const [old, processes] = await Promise.all([startCluster({ vault: 'hashicorp' }), openProcesses()]);
    const { adminApi, folder, operator } = old;
    const stopKubelet = startKubelet(adminApi, ['external-secrets', 'media']);
    let site: BotSite | undefined;
    onTestFinished(async () => {
      await Promise.all([site?.close(), stopKubelet()]);
      await Promise.all([old.stop(), processes.stop()]);
    });
    const media = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } };
    await applyManifests(adminApi, [media, controllerDeployment(2)]);
    const apps = ['copied', 'forgotten'];
    for (const app of apps) {
      await addApp(old, app, { 'api-key': `value-of-${app}` });
      await until(() => appSynced(old, app), { what: `${app} to sync` });
    }
    site = await startBotOn(old);
    const leases = '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases';
    await until(async () => JSON.stringify(await adminApi.need('GET', leases)).includes('clusterId'), {
      what: 'the bot to know the old Vault',
    });
    await site.close();

    const vault = await startVault(processes, join(root, 'manifests/vault/server.hcl'));
    const plane = {
      url: old.url,
      caFile: join(folder, 'ca.crt'),
      adminFile: join(folder, 'admin.kubeconfig'),
    };
    const reviewer = await old.tokenOf({ namespace: 'security', name: 'vault' });
    await setUpVault(join(root, 'manifests/vault/setup.sh'), vault, plane, reviewer);
    await vaultCall(vault.address, vault.rootToken)('POST', 'kv/data/media/copied', {
      options: { cas: 0 },
      data: { 'api-key': 'value-of-copied' },
    });
    await adminApi.patch('merge', '/apis/external-secrets.io/v1/clustersecretstores/vault', {
      spec: { provider: { vault: { server: vault.address } } },
    });
    const cluster = { ...old, vault };
    site = await startBotOn(cluster);

    expect(await alertSaying(site, /^🔴 Vault was replaced/)).toMatch(
      /If you meant to .*restore\.md#after-a-migration/,
    );
    const page = await readRestoreRunbook();
    const steps = [...sectionOf(page, 'After a migration').matchAll(/\[step (\d)\]/g)].map(
      ([, step]) => `${step}.`,
    );
    expect(steps).toEqual(['1.', '7.', '8.']);
    const type = await openShell(folder, vault, 'bao');
    await copyFile(join(root, 'manifests/vault/recover-values.sh'), join(folder, 'recover-values.sh'));
    for (const block of steps.flatMap((step) => shellBlocksOf(sectionOf(page, step)))) {
      const run = () => type(`export CLI=bao VAULT_0=${vault.address}\n${block}`);
      if (block.includes('values.sh sync')) {
        const confirm = commandIn(sectionOf(page, '8.'), /\/vault confirm/);
        expect((await ask(site, confirm)).state).toBe('success');
        await operator.start();
      }
      await (block.includes('values.sh verify') ? until(run, { what: 'the syncs', pollMs: 2_000 }) : run());
      if (block.includes('--replicas=0')) await operator.stop();
    }
    for (const app of apps)
      expect(await valuesOf(cluster, app)).toMatchObject({
        inVault: `value-of-${app}`,
        inSecret: `value-of-${app}`,
      });
    expect(await alertSaying(site, /Resumed syncs/)).toContain('--replicas=2');
  });
});
