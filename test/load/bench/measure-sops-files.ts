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
import { milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import type { Child } from './start-child.ts';
import { median } from './statistics.ts';
import { withBot } from './with-bot.ts';

const warmLists = 30;

export async function measureSopsFiles(bundle: string): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const size of [10, sampleSize(1_000, 100)]) {
    const { first, complete, coldRequests, warm, warmRequests, cpuRatio } = await sampleList(bundle, size);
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
      {
        what: '  CPU time, relative to as many ExternalSecrets',
        measured: cpuRatio.toFixed(2),
        target: '≤ 1.1',
        met: cpuRatio <= 1.1,
      },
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
    return { ...cold, warm, warmRequests, cpuRatio: await compareCpu(bundle, size, { slack, bot }) };
  });
}

interface Running {
  readonly slack: SlackStandIn;
  readonly bot: Child;
}

/** The two bots take turns, so that other load affects them alike. */
function compareCpu(bundle: string, size: number, withFiles: Running): Promise<number> {
  const options = {
    gitSeed: seedWithSopsFiles(0),
    seed: { objects: [...seedHomelab().objects, ...seedSynthetic(size).objects] },
    vaultSeed: [...homelab, ...syntheticPaths(size)],
  };
  return withBot(bundle, options, async ({ slack }, bot) => {
    await askOften(slack, '/secret list', 2 * warmLists);
    const ratios: number[] = [];
    for (let round = 0; round < warmLists; round += 1)
      ratios.push((await cpuOfList(withFiles)) / (await cpuOfList({ slack, bot })));
    return median(ratios);
  });
}

async function cpuOfList({ slack, bot }: Running): Promise<number> {
  const before = bot.cpuMs();
  await ask(slack, '/secret list');
  // The bot still reads Slack's response, and the Git host's.
  await sleep(25);
  return bot.cpuMs() - before;
}
