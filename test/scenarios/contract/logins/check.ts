/** Runs the real worker for login checks. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { startHttpStandIn } from '../../../../playground/http-stand-in.ts';
import type { LoginCheck } from '../../../../src/core/ports/login-checks.ts';
import { checkId, oldVersionId, readReport } from '../../../../src/core/ports/login-job.ts';
import { runWorker } from '../../../../src/worker/run.ts';
import { pass, skippingClock, type TestVault, uniqueName } from '../issuers/entry.ts';

export interface TestCheck {
  readonly type: string;
  readonly url: string;
  readonly [field: string]: unknown;
}

type Values = readonly (string | object)[];

/** Stores the versions at a new path. Text is the value of the key `secret`. */
export async function storeCheck({ address, rootToken }: TestVault, fields: TestCheck, versions: Values) {
  const check = { vault: 'vault', mount: 'kv', path: uniqueName(), key: 'secret', ...fields };
  for (const [cas, value] of versions.entries()) {
    const data = typeof value === 'string' ? { secret: value } : value;
    const { ok } = await fetch(`${address}/v1/kv/data/${check.path}`, {
      method: 'POST',
      headers: { 'x-vault-token': rootToken },
      body: JSON.stringify({ data, options: { cas } }),
    });
    expect(ok).toBe(true);
  }
  return { check, id: checkId(check as unknown as LoginCheck) };
}

/** Also checks that the worker prints nothing but its fixed sentence. */
export async function runChecks(vault: TestVault, checks: readonly object[], parameters: object) {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-checks-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const [tokenFile, file] = [join(folder, 'token'), join(folder, 'checks.json')];
  await Promise.all([
    writeFile(tokenFile, 'a-service-account-token'),
    writeFile(file, JSON.stringify(checks)),
  ]);
  const auth = { client_token: vault.workerToken, lease_duration: 600, renewable: false };
  const toVault = await startHttpStandIn('vault', (call) =>
    call.url.endsWith('/login') ? { status: 200, body: { auth } } : pass(vault.address, call),
  );
  const vaults = [{ name: 'vault', address: toVault.url, login: 'kubernetes', mounts: ['kv'] }];
  const env = {
    WORKER_SETTINGS: JSON.stringify({ role: 'checks', tokenFile, vaults }),
    LOGIN_CHECKS_FILE: file,
    LOGIN_VAULT: 'vault',
    LOGIN_MOUNT: 'kv',
    ...parameters,
  };
  const [output, reports]: [string[], string[]] = [[], []];
  await runWorker({
    args: ['login'],
    env,
    clock: skippingClock(),
    print: (line) => void output.push(line),
    report: (text) => void reports.push(text),
  });
  await toVault.close();
  expect(output).toEqual(['Running the login checks succeeded.']);
  return readReport(reports.join(''));
}

/** Tests the last version against the one before it, or a made-up value. Returns the answers for the new and the old one. */
export async function prove(vault: TestVault, fields: TestCheck, ...versions: Values): Promise<string> {
  const { check, id } = await storeCheck(vault, fields, versions);
  const report = await runChecks(vault, [check], {
    LOGIN_ACTION: 'test',
    LOGIN_CHECK: id,
    LOGIN_VERSION: String(versions.length),
    LOGIN_CONTROL: String(versions.length - 1 || 'made-up'),
  });
  return [report?.get(id), report?.get(oldVersionId)].filter(Boolean).join(' ');
}
