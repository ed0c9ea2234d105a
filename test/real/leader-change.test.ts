import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channels, people } from '../../playground/slack/seed.ts';
import { stateOf } from '../../playground/text-client.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { sample } from '../support/sample.ts';
import type { BotProcess } from '../support/start-bot.ts';
import { addApp, appSynced, type BotSite, startSite, valuesOf } from './bot-world.ts';
import { bot } from './servers/cluster.ts';
import { startKubelet } from './servers/kubelet.ts';
import type { Replica } from './servers/raft-vault.ts';
import { until } from './servers/until.ts';
import { policyInForce, writeBotFiles } from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

/*
 * Takes the active Vault node down during a rotation, either before the write or between the write and its
 * response. Another node takes over, and the rotation must finish automatically with one new version.
 */

/** How and when the active node fails, and whether its response is lost. */
interface Loss {
  readonly name: string;
  readonly app: string;
  readonly how: 'seal' | 'kill';
  readonly moment: 'received' | 'done';
}

const allLosses: readonly Loss[] = [
  { name: 'sealed before it has the write', app: 'sealed-before', how: 'seal', moment: 'received' },
  { name: 'sealed when it has the write', app: 'sealed-after', how: 'seal', moment: 'done' },
  { name: 'killed before it has the write', app: 'killed-before', how: 'kill', moment: 'received' },
  { name: 'killed when it has the write', app: 'killed-after', how: 'kill', moment: 'done' },
];
const losses = sample(allLosses, ({ app }) => app === 'sealed-before' || app === 'killed-after');

const cluster = useClusterWith({ vault: 'raft' }, async (made) => {
  const media = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } };
  await made.adminApi.need('POST', '/api/v1/namespaces', media);
  await Promise.all(losses.map(({ app }) => addApp(made, app, { 'api-key': `first-of-${app}` })));
});

describe('losing the active node of a real Raft cluster during a rotation', () => {
  let bundle: Bundle;
  let site: BotSite;
  let process: BotProcess;
  let kubelet: ReturnType<typeof startKubelet>;
  let trap: Loss | undefined;
  let lost: Replica | undefined;

  beforeAll(async () => {
    kubelet = startKubelet(cluster().adminApi, ['media']);
    bundle = await buildBundle();
    await policyInForce(await cluster().apiOf(bot));
    site = await startSite({
      cluster: cluster(),
      files: await writeBotFiles(cluster()),
      bundle,
      // Without them, the bot couldn't tell whether a standby has served the sync.
      replicas: cluster().vault.replicas,
      async gate(moment, { server, method, url }) {
        const isWrite = server === 'vault' && method === 'PATCH' && url.startsWith('/v1/kv/data/');
        if (!isWrite || trap?.moment !== moment) return;
        const { how } = trap;
        trap = undefined;
        lost = await cluster().vault.active();
        await cluster().vault[how](lost);
        // A killed node's response is lost.
        if (moment === 'done') throw new Error('the answer is lost');
      },
    });
    process = await site.start();
    await process.ready;
    const allSynced = async (): Promise<boolean> =>
      (await Promise.all(losses.map(({ app }) => appSynced(cluster(), app)))).every(Boolean);
    await until(allSynced, { what: 'the first syncs' });
  });
  afterAll(async () => {
    await site?.close();
    await kubelet?.();
    await bundle?.remove();
  });

  /** Restores the lost node and waits for two followers. Otherwise the next failure would lose the quorum. */
  async function fix(how: Loss['how']): Promise<void> {
    const { vault } = cluster();
    if (lost === undefined) throw new Error('nothing was lost');
    if (how === 'kill') await vault.start(lost);
    await vault.unseal(lost);
    await until(async () => (await vault.standbys()).length === 2, { what: 'the two others to follow' });
  }

  it.each(losses)('$name', async (loss) => {
    await until(async () => site.slack.connections >= 2, { what: 'the bot to connect' });
    const before = site.slack.history.length;
    const last = (): readonly string[] =>
      site.slack.history
        .slice(before)
        .map(({ versions }) => versions.at(-1)?.text ?? '')
        .filter((text) => !text.startsWith('🔄'));
    trap = loss;
    await site.slack.say({
      user: people.admin,
      channel: channels.platform,
      text: `/secret rotate media/${loss.app} api-key`,
    });
    await until(async () => last().length > 0, { what: 'the end', deadlineMs: 60_000 }).catch(
      (error: Error) => {
        throw new Error(`${error.message}; the bot said ${process.output().slice(-3_000)}`);
      },
    );
    await fix(loss.how);
    const [card = '', ...more] = last();
    expect(more).toEqual([]);
    // A node that doesn't respond to the bot may still serve the old value to External Secrets.
    expect(card).toMatch(
      loss.how === 'kill'
        ? RegExp(`Version 2 is in Vault.*had reached ${lost.name}\\.`, 's')
        : /Version 2 is live in media\/[\w-]+\. Restarted the workload\./,
    );
    // Without the response, the bot can't know who wrote the next version.
    expect(stateOf(card)).toBe(loss.moment === 'done' || loss.how === 'kill' ? 'warning' : 'success');
    // An open connection to the Service may still lead to the restored node, which serves outdated reads until it has caught up.
    const { vault } = cluster();
    const { address } = await vault.active();
    const { version, inVault, inSecret } = await valuesOf(
      { ...cluster(), vault: { ...vault, address } },
      loss.app,
    );
    expect(version).toBe(2);
    expect(inVault).toMatch(/^[A-Za-z0-9]{32}$/);
    expect(inSecret).toBe(inVault);
  });
});
