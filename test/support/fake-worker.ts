/** An in-memory fake of the Worker port, and an app that a rotation breaks. */

import type { AmbiguousPath, Issuers } from '../../src/core/ports/issuers.ts';
import type { LoginChecks } from '../../src/core/ports/login-checks.ts';
import type { Container } from '../../src/core/ports/pods.ts';
import type { RestoreOutcome, RestoreRequest, Worker } from '../../src/core/ports/worker.ts';
import type { FakeVault } from './fake-vault.ts';
import { canary, type Harness } from './harness.ts';

/** Runs each Job as soon as it is created. */
export class FakeWorker implements Worker {
  /** The outcome of each Job, by the ID of its request. */
  readonly jobs = new Map<string, RestoreOutcome>();
  /** Replaces what a Job does. `restore` is its normal work. */
  run: (restore: () => RestoreOutcome) => RestoreOutcome = (restore) => restore();
  issuers: Issuers | undefined;
  logins: LoginChecks | undefined;
  ambiguousPaths: readonly AmbiguousPath[] = [];
  #vault: FakeVault | undefined;

  useVault(vault: FakeVault): void {
    this.#vault = vault;
  }

  async startRestore(request: RestoreRequest): Promise<void> {
    if (!this.jobs.has(request.id))
      this.jobs.set(
        request.id,
        this.run(() => this.restore(request)),
      );
  }

  async awaitRestore({ id }: RestoreRequest): Promise<RestoreOutcome> {
    return this.jobs.get(id) ?? { state: 'not-written', reason: 'job-deleted' };
  }

  restore({ path, version, current }: RestoreRequest): RestoreOutcome {
    const store = this.#vault?.store;
    const old = store?.read(path, version);
    if (store === undefined || old?.data === undefined || old.deleted === true)
      return { state: 'not-written', reason: 'version-unavailable' };
    if (store.entry(path)?.current !== current) return { state: 'not-written', reason: 'conflict' };
    store.write(path, { data: old.data, cas: current, who: 'worker' });
    return { state: 'restored', version: current + 1 };
  }
}

export function crashedContainer(): Partial<Container> {
  const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: Date.now(), finishedAt: Date.now() };
  return { runningSince: undefined, restartCount: 1, lastExit };
}

/** The newest value of a key in Vault. */
export function newestValue({ vault }: Harness, path: string, key = 'api-key'): string | undefined {
  return vault.secrets.get(path)?.versions.at(-1)?.get(key);
}

/** Makes the workload that is named after a path crash whenever it starts with any value but the seeded one. */
export function rejectNewValues(harness: Harness, path = 'media/jellyfin', key = 'api-key'): void {
  const { cluster, vault } = harness;
  const entry = vault.store.entry(path);
  // The workload is known to work on the seeded version.
  if (entry !== undefined) entry.custom['chatelaine-healthy'] ??= `v${entry.current}`;
  cluster.onRollOut = (name) => {
    if (name === path)
      cluster.restartedContainers.set(
        name,
        newestValue(harness, path, key) === canary ? {} : crashedContainer(),
      );
  };
}
