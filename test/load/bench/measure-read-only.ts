/** Compares the CLI's first output for 10,000 ExternalSecrets with the time that a plain client needs to list them. */

import { type SpawnOptionsWithoutStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic } from '../../../playground/kubernetes/seed-synthetic.ts';
import { startWorld } from '../../../playground/world.ts';
import { quoteForShell } from '../../../src/interfaces/terminal/shell-commands.ts';
import { milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { median } from './statistics.ts';

/** Lists the ExternalSecrets in pages of 500, as kubectl does. */
const plainClient = `
  const [, url, token] = process.argv;
  let [count, next] = [0, ''];
  do {
    const query = new URLSearchParams({ limit: 500, ...(next && { continue: next }) });
    const headers = { authorization: 'Bearer ' + token };
    const page = await (await fetch(url + '/apis/external-secrets.io/v1/externalsecrets?' + query, { headers })).json();
    [count, next] = [count + page.items.length, page.metadata.continue];
  } while (next);
  console.log('listed ' + count);`;

/**
 * Runs Node.js in a pseudo-terminal, and returns when each text first appears. Then it stops the process, or waits for it
 * and appends its CPU time.
 */
async function timeTexts(
  args: readonly string[],
  texts: readonly string[],
  { stops, ...options }: SpawnOptionsWithoutStdio & { readonly stops?: true },
): Promise<readonly number[]> {
  const line = [process.execPath, ...args].map(quoteForShell).join(' ');
  const command = stops ? `exec ${line}` : `${line}; times`;
  const started = performance.now();
  const child = spawn('script', ['-qfec', command, '/dev/null'], options);
  const times: number[] = [];
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => {
    output += chunk.toString();
    for (const text of texts.slice(times.length)) {
      if (!output.includes(text)) return;
      times.push(performance.now() - started);
    }
    if (stops) child.kill('SIGKILL');
  });
  await once(child, 'close');
  if (times.length < texts.length) throw new Error(`unexpected output: ${output}`);
  const used = [...output.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
  const cpuMs = used.reduce(
    (sum, [, minutes, seconds]) => sum + Number(minutes) * 60_000 + Number(seconds) * 1000,
    0,
  );
  return stops ? times : [...times, cpuMs];
}

const measures = [
  { what: 'secret list, until its progress', hasTarget: true },
  { what: 'secret list, until it reads Vault', hasTarget: false },
  { what: 'secret status, until its progress', hasTarget: true },
  { what: 'secret status, until its answer', hasTarget: true },
  { what: 'secret status, CPU time', hasTarget: false, isCpu: true },
];

export async function measureReadOnly(bundle: string): Promise<readonly Row[]> {
  const objects = [...seedHomelab().objects, ...seedSynthetic(10_000).objects];
  const world = await startWorld({ seed: { objects } });
  const { kubernetes, vault } = world;
  const kubeconfig = join(dirname(world.config), 'kubeconfig');
  await writeFile(kubeconfig, kubernetes.kubeconfig(kubernetes.adminToken));
  const login = { KUBECONFIG: kubeconfig, VAULT_ADDR: vault.url, VAULT_TOKEN: vault.rootToken };
  const options = { cwd: dirname(bundle), env: { PATH: process.env['PATH'], ...login } };
  const plainArgs = ['--input-type=module', '-e', plainClient, kubernetes.url, kubernetes.adminToken];
  const loading = 'Reading the cluster';
  try {
    const samples: (readonly number[])[] = [];
    for (let round = 0; round < sampleSize(7, 1); round += 1)
      samples.push([
        ...(await timeTexts(plainArgs, ['listed 100'], options)),
        ...(await timeTexts([bundle, 'secret', 'list'], [loading, 'Reading Vault paths'], {
          ...options,
          stops: true,
        })),
        ...(await timeTexts(
          [bundle, 'secret', 'status', 'media/jellyfin'],
          [loading, 'every app has the newest version'],
          options,
        )),
      ]);
    const medianAt = (at: number): number => median(samples.map((each) => each[at] ?? Number.NaN));
    return measures.map(({ what, hasTarget, isCpu }, at) => {
      const time = medianAt(at + 2);
      const ratio = time / medianAt(isCpu ? 1 : 0);
      return {
        what: `${what}, as a ratio to a plain list`,
        measured: `${ratio.toFixed(2)} (${milliseconds(time)})`,
        ...(hasTarget && { target: '≤ 2', met: ratio <= 2 }),
      };
    });
  } finally {
    await world.close();
  }
}
