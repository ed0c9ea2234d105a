/** Measures `/secret list` in a repository with many SOPS files, and what it asks of the Git host. */

import { setTimeout as sleep } from 'node:timers/promises';
import { gitHostSeed, homelabFiles } from '../../../playground/git-host/seed.ts';
import { bootstrapFiles } from '../../../playground/git-host/sops-files.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic } from '../../../playground/kubernetes/seed-synthetic.ts';
import type { SlackStandIn } from '../../../playground/slack/stand-in.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { ask, askOften } from './ask.ts';
import { syntheticPaths } from './measure-inventory.ts';
import { judge, milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import type { Child } from './start-child.ts';
import { median, pairedRatio } from './statistics.ts';
import { withBot } from './with-bot.ts';

const warmLists = 30;

export async function measureSopsFiles(bundle: string): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const size of [10, sampleSize(1_000, 100)]) {
    const { first, complete, coldRequests, warm, warmRequests, toNone, toSecrets } = await sampleList(
      bundle,
      size,
    );
    rows.push(
      {
        what: `/secret list with ${size} SOPS files, cold`,
        measured: `answers in ${milliseconds(first)}, has every file after ${milliseconds(complete)}; ${coldRequests} Git requests`,
      },
      {
        what: '  warm',
        measured: `median ${milliseconds(warm)}; ${warmRequests.toFixed(2)} Git requests a list`,
        target: '≤ 1 request',
        met: warmRequests <= 1,
      },
      judge('  CPU time, relative to no SOPS files', toNone, 1.1),
      judge('  CPU time, relative to as many ExternalSecrets', toSecrets, 1.1),
    );
  }
  return rows;
}

/** The homelab's repository, with this many SOPS files that all differ. */
function seedWithSopsFiles(size: number): typeof gitHostSeed {
  const text = bootstrapFiles['bootstrap/github-deploy-key.sops.yaml'] ?? '';
  const files = Array.from({ length: size }, (_, index) => [
    `bootstrap/app-${index}/secret.sops.yaml`,
    text.replace('github-deploy-key', `app-${index}`),
  ]);
  return { ...gitHostSeed, files: { ...homelabFiles(), ...Object.fromEntries(files) } };
}

function sampleList(bundle: string, size: number) {
  let requests = 0;
  const record = ({ server }: { readonly server: string }): void => {
    if (server === 'git-host') requests += 1;
  };
  return withBot(bundle, { gitSeed: seedWithSopsFiles(size), record }, async ({ slack }, bot) => {
    requests = 0;
    const began = performance.now();
    let answer = await ask(slack, '/secret list');
    const first = answer.ms;
    // A list doesn't wait long for the Git host, and the read goes on after its answer.
    while (!answer.text.includes(`${size} bootstrap secrets`)) {
      if (performance.now() - began > 120_000) throw new Error(`the list stays incomplete: ${answer.text}`);
      await sleep(100);
      answer = await ask(slack, '/secret list');
    }
    const cold = { first, complete: performance.now() - began, coldRequests: requests };
    const warm = median(await askOften(slack, '/secret list', warmLists));
    requests = 0;
    for (let round = 0; round < warmLists; round += 1) await ask(slack, '/secret list');
    const warmRequests = requests / warmLists;
    const toNone = await compareCpu(bundle, 0, { slack, bot });
    return { ...cold, warm, warmRequests, toNone, toSecrets: await compareCpu(bundle, size, { slack, bot }) };
  });
}

interface Running {
  readonly slack: SlackStandIn;
  readonly bot: Child;
}

/** The other bot has `size` more ExternalSecrets, and no files. The two take turns, so that other load affects them alike. */
function compareCpu(bundle: string, size: number, withFiles: Running): Promise<number> {
  const options = {
    gitSeed: seedWithSopsFiles(0),
    seed: { objects: [...seedHomelab().objects, ...seedSynthetic(size).objects] },
    vaultSeed: [...homelab, ...syntheticPaths(size)],
  };
  return withBot(bundle, options, async ({ slack }, bot) => {
    await askOften(slack, '/secret list', 2 * warmLists);
    const [ours, theirs] = [[], []] as [number[], number[]];
    for (let round = 0; round <= warmLists; round += 1) {
      ours.push(await cpuBeforeList(withFiles));
      theirs.push(await cpuBeforeList({ slack, bot }));
    }
    return pairedRatio(differences(ours), differences(theirs));
  });
}

/** A list counts until the next one starts, because the bot still reads responses after its answer. */
async function cpuBeforeList({ slack, bot }: Running): Promise<number> {
  const before = bot.cpuMs();
  await ask(slack, '/secret list');
  return before;
}

function differences(readings: readonly number[]): readonly number[] {
  return readings.slice(1).map((each, at) => each - (readings[at] ?? Number.NaN));
}
