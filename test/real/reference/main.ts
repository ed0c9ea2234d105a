/** `npm run test:reference -- [FILE] [VITEST ARGUMENTS]`: runs each test file here in a sandbox of its own. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { onPath } from '../servers/locate.ts';
import { whyNoPods } from '../servers/pods/requirements.ts';
import { runInSandbox } from '../servers/pods/sandbox.ts';
import { vaultChart } from './vault.ts';

const servers = [
  'kubernetes',
  'kubectl',
  'helm',
  'hashicorp-vault',
  'external-secrets',
  'coredns',
  'network-policies',
];

const withFlux = ['gitea', 'age', 'flux', 'helm-controller', 'source-controller', 'reloader'];

/** The servers that only one file needs. */
const moreServers: Readonly<Record<string, readonly string[]>> = {
  'whole-loop': withFlux,
  'without-slack': [...withFlux, 'openbao'],
};

/** Arguments without a file are for reference.test.ts. */
async function runFiles(args: readonly string[]): Promise<number> {
  const all = readdirSync(import.meta.dirname).flatMap((file) => /^(.*)\.test\.ts$/.exec(file)?.[1] ?? []);
  const named = all.find((name) => name === args[0]);
  const options = named ? args.slice(1) : args;
  let exitCode = 0;
  for (const name of args.length === 0 ? all : [named ?? 'reference']) {
    const script = [
      join(import.meta.dirname, 'inside.ts'),
      `test/real/reference/${name}.test.ts`,
      ...options,
    ];
    exitCode = (await runInSandbox([...servers, ...(moreServers[name] ?? [])], script)) || exitCode;
  }
  return exitCode;
}

async function whyNot(): Promise<string | false> {
  for (const program of ['iptables', 'ipset', 'nft', 'jq', 'script', 'strace'])
    if (!(await onPath(program))) return `\`${program}\` is not on the PATH`;
  return existsSync(vaultChart) ? whyNoPods() : `there is no chart at ${vaultChart}`;
}

const reason = await whyNot();
if (reason) console.error(`Can't start the reference setup: ${reason}.`);
process.exitCode = reason ? 1 : await runFiles(process.argv.slice(2));
