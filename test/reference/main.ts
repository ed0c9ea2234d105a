/** `npm run test:reference -- [VITEST ARGUMENTS]`: tests Vault's outages in the reference setup. */

import { existsSync } from 'node:fs';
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

async function whyNot(): Promise<string | false> {
  for (const program of ['iptables', 'ipset', 'nft', 'jq', 'script'])
    if (!(await onPath(program))) return `\`${program}\` is not on the PATH`;
  return existsSync(vaultChart) ? whyNoPods() : `there is no chart at ${vaultChart}`;
}

const reason = await whyNot();
if (reason) console.error(`Can't start the reference setup: ${reason}.`);
process.exitCode = reason
  ? 1
  : await runInSandbox(servers, [join(import.meta.dirname, 'inside.ts'), ...process.argv.slice(2)]);
