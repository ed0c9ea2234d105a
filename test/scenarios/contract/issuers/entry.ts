/** Runs the real worker for one entry, behind proxies that let a test act between any two of its HTTP calls. */

import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { request } from 'undici';
import { expect, onTestFinished } from 'vitest';
import { type Received, type Reply, startHttpStandIn } from '../../../../playground/http-stand-in.ts';
import { type Clock, systemClock } from '../../../../src/core/clock.ts';
import { describeWorkerFailure } from '../../../../src/core/ports/worker.ts';
import { failureOfExitCode } from '../../../../src/core/ports/worker-job.ts';
import { runWorker } from '../../../../src/worker/run.ts';
import { answerCalls, type CommandResult, type IssuerCommand } from './answer-calls.ts';

export interface TestVault {
  readonly address: string;
  readonly rootToken: string;
  /** The token that the worker's login returns. */
  readonly workerToken: string;
}

export interface TestIssuer {
  readonly type: string;
  readonly url: string;
  /** Follows the URL in the settings. */
  readonly urlPath?: string;
  readonly options?: object;
  readonly caCertificates?: string;
  /** The data of the admin Secret. */
  readonly admin: Readonly<Record<string, string>>;
  /** Runs a custom issuer's command. */
  readonly command?: IssuerCommand;
}

/** Called for each request. `forward` passes the request on. */
export type Intercept = (call: Received, forward: () => Promise<Reply>) => Promise<Reply> | Reply;

export interface RunOptions {
  /** Default: the newest version. */
  readonly current?: number;
  readonly version?: number;
  readonly confirmed?: boolean;
  readonly intercept?: Intercept;
  /** These replace parts of the issuer's settings, the entry and the environment. */
  readonly issuer?: Partial<TestIssuer>;
  readonly entry?: object;
  readonly env?: object;
  readonly otherEntries?: readonly object[];
  readonly worker?: typeof runWorker;
}

export const dropped: Reply = { take: (_, { socket }) => socket.destroy() };

export function uniqueName(): string {
  return `app${randomBytes(5).toString('hex')}`;
}

export async function openEntry(vault: TestVault, issuer: TestIssuer, fields: object) {
  const entry = { vault: 'vault', mount: 'kv', path: uniqueName(), secretKey: 'secret', ...fields };
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-issuer-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const tokenFile = join(folder, 'service-account');
  await writeFile(tokenFile, 'a-service-account-token');
  const clock = skippingClock();

  async function kv(method: string, area: string, body?: object) {
    const headers = { 'x-vault-token': vault.rootToken, 'content-type': 'application/json' };
    const response = await request(`${vault.address}/v1/kv/${area}/${entry.path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    });
    if (method !== 'GET') expect(response.statusCode).toBeLessThan(300);
    return JSON.parse((await response.body.text()) || '{}').data;
  }
  const version = async (): Promise<number> => (await kv('GET', 'metadata'))?.current_version ?? 0;

  /** Returns `ok` or the reason for the failure. */
  async function run(action: string, options: RunOptions = {}): Promise<string> {
    const { admin, url, urlPath = '', command, ...settings } = { ...issuer, ...options.issuer };
    const credentialDirectory = await mkdtemp(join(folder, 'admin-'));
    for (const [key, value] of Object.entries(admin))
      await writeFile(join(credentialDirectory, key), `${value}\n`);
    const { intercept = (_, forward) => forward(), worker = runWorker } = options;
    const login = {
      status: 200,
      body: { auth: { client_token: vault.workerToken, lease_duration: 600, renewable: false } },
    };
    const toVault = await startHttpStandIn('vault', (call) =>
      call.url.endsWith('/login') ? login : intercept(call, () => pass(vault.address, call)),
    );
    const toIssuer = await startHttpStandIn('issuer', (call) => intercept(call, () => pass(url, call)));
    const vaults = [{ name: 'vault', address: toVault.url, login: 'kubernetes', mounts: ['kv'] }];
    const entries = [{ ...entry, ...options.entry }, ...(options.otherEntries ?? [])];
    const parameters = {
      ISSUER_ACTION: action,
      ISSUER_VAULT: entry.vault,
      ISSUER_MOUNT: entry.mount,
      ISSUER_PATH: entry.path,
      ISSUER_KEY: entry.secretKey,
      ISSUER_CURRENT: String(options.current ?? (await version())),
      ISSUER_VERSION: String(options.version ?? 0),
      ISSUER_CONFIRMED: String(options.confirmed ?? false),
    };
    const env = {
      WORKER_SETTINGS: JSON.stringify({ role: 'issuer', tokenFile, vaults }),
      ISSUER_SETTINGS: JSON.stringify({
        ...settings,
        name: 'test',
        url: url.startsWith('http') ? toIssuer.url + urlPath : url,
        credentialDirectory,
        callDirectory: credentialDirectory,
        entries,
      }),
      ...(action !== 'scheduled' && parameters),
      ...options.env,
    };
    const output: string[] = [];
    const ended = new AbortController();
    const answering =
      command &&
      answerCalls(credentialDirectory, intercepted(command, intercept, credentialDirectory), ended.signal);
    const code = await worker({ args: ['issuer'], env, clock, print: (line) => void output.push(line) });
    ended.abort();
    await Promise.all([toVault.close(), toIssuer.close(), answering]);
    const failure = failureOfExitCode(code);
    // Every run checks that the worker prints neither a value nor a server's text.
    const subject =
      /^(?:The worker|Checking the entries of test|The action "[a-z]+" for secret2? in kv\/app\w{10}) /;
    expect(output.join('\n').replace(subject, '')).toBe(
      failure ? `failed: ${describeWorkerFailure(failure)}.` : 'succeeded.',
    );
    return failure ?? 'ok';
  }

  return {
    entry,
    clock,
    kv,
    run,
    version,
    read: async (): Promise<{ id: string; secret: string }> => (await kv('GET', 'data')).data,
    write: async (data: object): Promise<unknown> =>
      kv('POST', 'data', { data, options: { cas: await version() } }),
  };
}

/** Shows each call of the command to `intercept` as a request, whose URL is the verb. */
function intercepted(command: IssuerCommand, intercept: Intercept, adminDirectory: string): IssuerCommand {
  return async (verb, variables) => {
    const method = ['list', 'test'].includes(verb) ? 'GET' : 'POST';
    let result: CommandResult = {};
    const reply = await intercept(
      { server: 'issuer', method, url: verb, headers: {}, body: '' },
      async () => {
        result = await command(verb, { ...variables, ISSUER_ADMIN: adminDirectory });
        return { status: 200 };
      },
    );
    return reply === dropped ? { code: 10 } : result;
  };
}

/** Keeps the Host header, which a signature covers. */
export async function pass(target: string, { method, url, headers, body }: Received): Promise<Reply> {
  const response = await request(target + url, {
    method,
    headers: { ...headers, connection: undefined },
    body: body || undefined,
  });
  const date = String(response.headers['date']);
  return { status: response.statusCode, headers: { date }, body: (await response.body.text()) || undefined };
}

/** Skips the pauses between retries. Timeouts never fire, so that a busy machine can't change a result. */
export function skippingClock(): Clock & { skip(ms: number): void } {
  let skipped = 0;
  return {
    now: () => Date.now() + skipped,
    monotonic: () => skipped,
    skip: (ms) => void (skipped += ms),
    async sleep(ms, signal) {
      // The worker is waiting for a custom issuer's command.
      if (ms <= 10) return systemClock.sleep(ms, signal);
      if (ms > 3_000) await systemClock.sleep(600_000, signal);
      skipped += ms;
    },
  };
}
