import { randomBytes } from 'node:crypto';
import { channels, people } from '../../../../playground/slack/seed.ts';
import { keepReplicas, startSite } from '../../../real/bot-world.ts';
import {
  addManagedRole,
  canLogInWithSecret,
  type DatabaseCluster,
  externalSecretAt,
} from '../../../real/database-world.ts';
import { bot, startCluster } from '../../../real/servers/cluster.ts';
import {
  forceSync,
  policyInForce,
  readSecretAsAdmin,
  vaultCall,
  writeBotFiles,
} from '../../../real/support.ts';
import { buildBundle } from '../../../support/bundle.ts';
import { milliseconds, type Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { median } from '../statistics.ts';

const role = 'bench';
const rounds = sampleSize(15, 3);

/** From the command until somebody can log in to PostgreSQL with the new password, and the same by bare calls in turn. */
export async function measureDatabases(): Promise<readonly Row[]> {
  const cluster = await startCluster({ databases: true });
  const bundle = await buildBundle();
  const replicas = keepReplicas();
  const configuration = {
    grants: [{ to: [people.admin], may: ['rotate'], namespaces: ['*'] }],
  };
  const site = await startSite({ cluster, files: await writeBotFiles(cluster), bundle, configuration });
  try {
    await addManagedRole(cluster, role, 'the-first');
    const asRoot = vaultCall(cluster.vault.address, cluster.vault.rootToken);
    await asRoot('POST', `kv/metadata/home/${role}`, { max_versions: 500 });
    await policyInForce(await cluster.apiOf(bot));
    await replicas.start(site);
    const line = `/secret rotate home/${role}-db db-password`;
    const byBot = (): Promise<unknown> =>
      site.slack.say({ user: people.admin, channel: channels.platform, text: line });
    const byHand = async (): Promise<void> => {
      const data = { 'db-password': randomBytes(24).toString('hex') };
      const { body } = await asRoot('GET', `kv/metadata/home/${role}`);
      const cas = body.data.current_version;
      await asRoot('PATCH', `kv/data/home/${role}`, { options: { cas }, data });
      await forceSync(cluster.adminApi, externalSecretAt(`${role}-db`));
    };
    const [took, bare]: [number[], number[]] = [[], []];
    for (let round = 0; round < rounds; round += 1) {
      bare.push(await untilLogin(cluster, byHand));
      took.push(await untilLogin(cluster, byBot));
      // Its card ends a little later; the next round is not to meet its lock.
      await site.slack.until(
        () => !site.slack.history.some(({ versions }) => versions.at(-1)?.text.startsWith('🔄')),
        'the card',
        20_000,
      );
    }
    const ratio = median(took) / median(bare);
    return [
      {
        what: 'database password, from command to login, relative to the plain calls',
        measured: `${ratio.toFixed(2)} (${milliseconds(median(took))} and ${milliseconds(median(bare))})`,
        figures: { 'database password, ratio': ratio },
        target: '≤ 1.3',
        met: ratio <= 1.3,
      },
    ];
  } finally {
    await site.close();
    await bundle.remove();
    await cluster.stop();
  }
}

async function untilLogin(cluster: DatabaseCluster, change: () => Promise<unknown>): Promise<number> {
  const secret = `${role}-db`;
  const { password: old } = await readSecretAsAdmin(cluster, 'home', secret);
  const began = performance.now();
  const changing = change();
  for (;;) {
    if (performance.now() - began > 60_000) throw new Error('nobody can log in with a new password');
    const { password } = await readSecretAsAdmin(cluster, 'home', secret);
    if (password !== old && (await canLogInWithSecret(cluster, secret))) break;
  }
  const took = performance.now() - began;
  await changing;
  return took;
}
