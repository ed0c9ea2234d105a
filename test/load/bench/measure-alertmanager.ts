/** Measures the time from a seal of the mock Vault to the receiver of a real Alertmanager, with the sample routes. */

import { startHomelab } from '../../real/alertmanager-world.ts';
import { startAlertmanager } from '../../real/servers/alertmanager.ts';
import { openProcesses, type Processes } from '../../real/servers/processes.ts';
import { until } from '../../real/servers/until.ts';
import type { Row } from './report.ts';
import { pause } from './start-child.ts';

const rounds = 5;

/** The default of `alerts.pollSeconds`. The seals are spread over it. */
const pollMs = 1_500;

export async function measureAlertmanager(program: string): Promise<readonly Row[]> {
  const processes = await openProcesses();
  const samples: number[] = [];
  try {
    for (let round = 0; round < rounds; round += 1)
      samples.push(await sample(processes, program, (round * pollMs) / rounds));
  } finally {
    await processes.stop();
  }
  const seconds = samples.map((each) => each / 1_000).toSorted((a, b) => a - b);
  const [median = 0, most = 0] = [seconds[Math.floor(rounds / 2)], seconds.at(-1)];
  return [
    {
      what: 'a seal, until Alertmanager’s receiver has it, while another alert fires',
      measured: `${median.toFixed(1)} s, and ${most.toFixed(1)} s at most`,
      target: '≤ 5 s',
      met: most <= 5,
    },
  ];
}

/** Each round has new servers, so that its seal doesn't count as a part of a restart loop. */
async function sample(processes: Processes, program: string, delayMs: number): Promise<number> {
  const alertmanager = await startAlertmanager(processes);
  const lab = await startHomelab({ program, env: {} }, alertmanager.url);
  try {
    await lab.startBot();
    await until(async () => alertmanager.received[0], { what: 'the alert about the app without a value' });
    await pause(delayMs);
    const began = performance.now();
    lab.sealAll();
    const findSeal = async () =>
      alertmanager.received.find(({ labels }) => labels['severity'] === 'critical');
    return (await until(findSeal, { what: 'the seal' })).at - began;
  } finally {
    await Promise.all([lab.close(), alertmanager.close()]);
  }
}
