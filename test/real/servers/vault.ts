/** Runs a real OpenBao or HashiCorp Vault in dev mode. */

import { join } from 'node:path';
import { fetch } from 'undici';
import { freePort } from '../../../playground/free-port.ts';
import { programPath } from './locate.ts';
import type { Processes, Running } from './processes.ts';
import { until } from './until.ts';

/** An unsealed Vault with a known root token. */
export interface Vault {
  readonly address: string;
  readonly rootToken: string;
  /** The log file. It includes the audit records, which manifests/ sends to standard output. */
  readonly log: string;
  /** The path of the server binary, which is also the CLI. */
  readonly program: string;
}

const rootToken = 'root';

/** Starts OpenBao in memory with the configuration from manifests/. Resolves when it is unsealed. */
export async function startVault(processes: Processes, configuration: string, host?: string): Promise<Vault> {
  const program = await programPath('bao');
  return startDev(processes, { name: 'openbao', program, host, args: [`-config=${configuration}`] });
}

/** Starts HashiCorp Vault in memory with the audit log that manifests/ requires. Resolves when it is unsealed. */
export async function startHashicorpVault(processes: Processes, host?: string): Promise<Vault> {
  const program = await programPath('vault');
  const vault = await startDev(processes, { name: 'vault', program, host, args: [] });
  // HashiCorp Vault can't enable an audit device from a configuration file, whereas OpenBao allows no other way.
  const body = JSON.stringify({ type: 'file', options: { file_path: 'stdout' } });
  const headers = { 'x-vault-token': rootToken };
  const answer = await fetch(`${vault.address}/v1/sys/audit/stdout`, { method: 'PUT', headers, body });
  if (!answer.ok) throw new Error(`enabling the audit log of HashiCorp Vault: ${answer.status}`);
  return vault;
}

/** Asks a Vault for its state: 200 active, 429 standby, 501 not initialised, 503 sealed. */
export async function healthOf(address: string): Promise<number> {
  return (await fetch(`${address}/v1/sys/health`)).status;
}

interface Dev {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
  readonly host?: string | undefined;
}

async function startDev(
  processes: Processes,
  { name, program, args, host = '127.0.0.1' }: Dev,
): Promise<Vault> {
  const port = await freePort();
  const server: Running = processes.start({
    name,
    program,
    args: [
      'server',
      '-dev',
      `-dev-root-token-id=${rootToken}`,
      `-dev-listen-address=${host}:${port}`,
      '-dev-no-store-token',
      ...args,
    ],
  });
  const address = `http://${host}:${port}`;
  const isUnsealed = async (): Promise<boolean> => (await healthOf(address)) === 200;
  await until(isUnsealed, { what: `${name} to be unsealed`, check: server.check });
  return { address, rootToken, log: join(processes.folder, `${name}.log`), program };
}
