/** An in-memory fake of an issuer that replaces `api-key` of media/jellyfin in the server of the fake login checks. */

import { KeyName, VaultPath } from '../../src/core/names/names.ts';
import { issueReceipt, receiptKey } from '../../src/core/ports/issuer-job.ts';
import type { IssuerEntry, IssuerOutcome, IssuerRequest, Issuers } from '../../src/core/ports/issuers.ts';
import type { WorkerFailure } from '../../src/core/ports/worker.ts';
import { type FakeLogins, openWithLogins } from './fake-logins.ts';
import { newestValue } from './fake-worker.ts';
import { canary } from './harness.ts';

const path = VaultPath.parse('media/jellyfin');
const secretKey = KeyName.parse('api-key');

class FakeAppIssuer implements Issuers {
  readonly entries: IssuerEntry[] = [
    { issuer: 'jellyfin', method: 'replace', path, secretKey, identity: 'admin' },
  ];
  readonly jobs = new Map<string, IssuerOutcome>();
  /** How far the next Jobs get, and how they end. */
  readonly faults: (readonly ['nothing' | 'stored' | 'set' | 'reverted', WorkerFailure])[] = [];
  logins!: FakeLogins;

  async start({ id, action }: IssuerRequest): Promise<void> {
    if (action !== 'replace') throw new Error(`unexpected action: ${action}`);
    if (!this.jobs.has(id)) this.jobs.set(id, this.#run());
  }

  async awaitOutcome({ id }: IssuerRequest): Promise<IssuerOutcome> {
    return this.jobs.get(id) ?? { state: 'failed', reason: 'job-deleted' };
  }

  #run(): IssuerOutcome {
    const { vault, valid } = this.logins;
    const [reached, reason] = this.faults.shift() ?? ['set'];
    const current = (): number => vault.store.entry(path)?.current ?? 0;
    const data = vault.store.read(path, current())?.data;
    const store = (value: unknown): void => vault.overwrite(path, { ...data, [secretKey]: String(value) });
    const [working] = valid;
    const value = `${canary}-${this.jobs.size}`;
    if (reached !== 'nothing' && data?.[secretKey] !== working) store(working);
    if (reached !== 'nothing') store(value);
    if (reached === 'reverted') store(working);
    if (reached === 'set') this.logins.valid = new Set([value]);
    if (reason !== undefined) return { state: reached === 'nothing' ? 'failed' : 'unconfirmed', reason };
    Object.assign(vault.secrets.get(path)?.custom ?? {}, {
      [receiptKey]: issueReceipt(secretKey, current()),
    });
    return { state: 'done' };
  }
}

export function openWithApp(options: Parameters<typeof openWithLogins>[1] = {}) {
  const app = new FakeAppIssuer();
  const opened = openWithLogins('ignores', options, app);
  app.logins = opened.logins;
  /** Whether the app accepts the newest value in Vault. */
  const isInStep = (): boolean => opened.logins.valid.has(newestValue(opened.harness, path));
  return { ...opened, app, isInStep };
}
