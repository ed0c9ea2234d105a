/** Compares the CLI's first output for 10,000 ExternalSecrets with the time that a plain client needs to list them. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { seedHomelab } from '../../playground/kubernetes/seed.ts';
import { seedSynthetic } from '../../playground/kubernetes/seed-synthetic.ts';
import { startWorld } from '../../playground/world.ts';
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
  console.log(count);`;

export async function measureReadOnly(bundle: string): Promise<readonly Row[]> {
  const world = await startWorld({
    seed: { objects: [...seedHomelab().objects, ...seedSynthetic(10_000).objects] },
  });
  const { kubernetes, vault } = world;
  const kubeconfig = join(dirname(world.config), 'kubeconfig');
  await writeFile(kubeconfig, kubernetes.kubeconfig(kubernetes.adminToken));
  const env = { KUBECONFIG: kubeconfig, VAULT_ADDR: vault.url, VAULT_TOKEN: vault.rootToken };
  const timeFirstOutput = async (args: readonly string[], expected: RegExp): Promise<number> => {
    const started = performance.now();
    const child = spawn(process.execPath, args, { cwd: dirname(bundle), env });
    const closed = once(child, 'close');
    const [output] = await Promise.race([once(child.stdout, 'data'), once(child.stderr, 'data')]);
    const time = performance.now() - started;
    child.kill('SIGKILL');
    await closed;
    if (!expected.test(String(output))) throw new Error(`unexpected output: ${output}`);
    return time;
  };
  try {
    const samples: (readonly number[])[] = [];
    for (let round = 0; round < sampleSize(7, 1); round += 1)
      samples.push([
        await timeFirstOutput(
          ['--input-type=module', '-e', plainClient, kubernetes.url, kubernetes.adminToken],
          /^100/,
        ),
        await timeFirstOutput([bundle, 'secret', 'list'], /^Reading 100\d\d Vault paths/),
        await timeFirstOutput([bundle, 'secret', 'status', 'media/jellyfin'], /newest version/),
      ]);
    const [plain = Number.NaN, ...times] = [0, 1, 2].map((at) =>
      median(samples.map((each) => each[at] ?? Number.NaN)),
    );
    return times.map((time, at) => ({
      what: `${['secret list, until its progress', 'secret status'][at]}, as a ratio to a plain list of 10,000 ExternalSecrets`,
      measured: `${(time / plain).toFixed(2)} (${milliseconds(time)})`,
      target: '≤ 2',
      met: time <= 2 * plain,
    }));
  } finally {
    await world.close();
  }
}
