/** An in-memory fake of the Issuers port, with an S3 key in media/backups and a database password in media/wiki. */

import { KeyName, VaultPath } from '../../src/core/names/names.ts';
import type { IssuerEntry, IssuerOutcome, IssuerRequest, Issuers } from '../../src/core/ports/issuers.ts';
import type { WorkerFailure } from '../../src/core/ports/worker.ts';
import { externalSecret, workload } from './fake-cluster.ts';
import type { FakeVault } from './fake-vault.ts';
import { FakeWorker } from './fake-worker.ts';
import { canary, openHarness } from './harness.ts';

const failed = (reason: WorkerFailure): IssuerOutcome => ({ state: 'failed', reason });
const done: IssuerOutcome = { state: 'done' };

/** Runs each Job as soon as it is created. */
export class FakeIssuers implements Issuers {
  readonly entries: IssuerEntry[] = [
    {
      issuer: 'garage',
      method: 'issue',
      path: VaultPath.parse('media/backups'),
      idKey: KeyName.parse('id'),
      secretKey: KeyName.parse('s3-key'),
      identity: 'backups',
      lifetimeMs: 90 * 86_400_000,
      deleteAfterMs: 7 * 86_400_000,
    },
    {
      issuer: 'postgres',
      method: 'apply',
      path: VaultPath.parse('media/wiki'),
      secretKey: KeyName.parse('db-password'),
      identity: 'wiki',
    },
  ];
  /** Each key is named after the version for which it was issued. */
  readonly keys: Record<string, 'active' | 'disabled'> = { k7: 'active' };
  password = canary;
  isFirstHandMade = false;
  /** The action of each Job, in order. */
  readonly actions: string[] = [];
  /** Replaces what the Jobs of an action do. `work` is their normal work. */
  readonly on: Partial<Record<IssuerRequest['action'], (work: () => IssuerOutcome) => IssuerOutcome>> = {};
  readonly #jobs = new Map<string, IssuerOutcome>();
  readonly #vault: () => FakeVault;

  constructor(vault: () => FakeVault) {
    this.#vault = vault;
  }

  fail(action: IssuerRequest['action'], reason: WorkerFailure): void {
    this.on[action] = () => failed(reason);
  }

  async start(request: IssuerRequest): Promise<void> {
    if (this.#jobs.has(request.id)) return;
    this.actions.push(request.action);
    const work = () => this.#run(request);
    this.#jobs.set(request.id, this.on[request.action]?.(work) ?? work());
  }

  async awaitOutcome({ id }: IssuerRequest): Promise<IssuerOutcome> {
    return this.#jobs.get(id) ?? failed('job-deleted');
  }

  #read(path: string, version: number): Record<string, string> {
    return this.#vault().store.read(path, version)?.data as Record<string, string>;
  }

  #run(request: IssuerRequest): IssuerOutcome {
    const {
      entry: { path },
      current,
    } = request;
    if (this.#vault().store.entry(path)?.current !== current) return failed('conflict');
    const stored = this.#read(path, current);
    switch (request.action) {
      case 'check':
        return stored['db-password'] === this.password ? done : failed('stored-invalid');
      case 'apply':
        this.password = stored['db-password']!;
        return done;
      case 'issue':
        this.keys[`k${current + 1}`] = 'active';
        this.#vault().overwrite(path, { ...stored, id: `k${current + 1}`, 's3-key': `${canary}-${current}` });
        return done;
      case 'enable':
        return this.#enable(this.#read(path, request.version)['id']!);
      default:
        return this.#revoke(request, stored['id']!);
    }
  }

  #enable(id: string): IssuerOutcome {
    if (this.keys[id] === undefined) return failed('credential-deleted');
    this.keys[id] = 'active';
    return done;
  }

  #revoke(
    { action, entry, version, isConfirmed }: Extract<IssuerRequest, { isConfirmed: boolean }>,
    stored: string,
  ): IssuerOutcome {
    if (version === undefined) return done;
    if (this.#vault().store.read(entry.path, version)?.deleted) return failed('version-unavailable');
    const id = this.#read(entry.path, version)['id']!;
    if (id === stored || (action === 'prune' && this.keys[id] === 'active')) return failed('still-in-use');
    if (id === 'k7' && this.isFirstHandMade && !isConfirmed) return failed('confirmation-required');
    if (action === 'disable') this.keys[id] = 'disabled';
    else delete this.keys[id];
    return done;
  }
}

export function openWithIssuers(options: Parameters<typeof openHarness>[0] = {}) {
  const worker = new FakeWorker();
  const issuers: FakeIssuers = new FakeIssuers(() => harness.vault);
  worker.issuers = issuers;
  const harness = openHarness({ worker, ...options });
  const verified = { 'chatelaine-proven': 'v7' };
  harness.vault.put('media/backups', { id: 'k7', 's3-key': canary }, verified);
  harness.vault.put('media/wiki', { 'db-password': canary }, verified);
  for (const name of ['media/backups', 'media/wiki']) {
    harness.cluster.add(externalSecret(name, [name]));
    harness.cluster.run(workload(name));
  }
  return { harness, worker, issuers };
}
