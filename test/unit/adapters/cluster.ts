import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import {
  type KubernetesSeed,
  type KubernetesStandIn,
  type KubernetesOptions as StandInOptions,
  startKubernetes,
} from '../../../playground/kubernetes/stand-in.ts';
import {
  connectKubernetes,
  type KubernetesAdapter,
  type KubernetesOptions,
} from '../../../src/adapters/cluster/connect.ts';
import type { Call } from '../../../src/core/async/call.ts';
import { ChatelaineError, type ErrorCode } from '../../../src/core/errors.ts';
import { silentLog } from '../../../src/core/log.ts';
import { Namespace, type ObjectName, ResourceName } from '../../../src/core/names/names.ts';
import { timeoutSignal } from '../../support/fast-clock.ts';
import { SyncedVault } from '../../support/synced-vault.ts';
import { waitFor } from '../../support/until.ts';
import { identity } from './manifests.ts';

type Manifest = KubernetesSeed['objects'][number];

export interface TestCluster {
  readonly standIn: KubernetesStandIn;
  readonly adapter: KubernetesAdapter;
  readonly vault: SyncedVault;
  /** Every request that the API server received. */
  readonly received: Received[];
  /** Another adapter, as a second bot pod would have. */
  connect(options?: Partial<KubernetesOptions>): Promise<KubernetesAdapter>;
}

interface Setup {
  readonly objects?: readonly object[];
  readonly standIn?: Partial<StandInOptions>;
  readonly options?: Partial<KubernetesOptions>;
  /** Don't wait for the caches. */
  readonly impatient?: boolean;
  /** The Events of External Secrets have the whole error, as before 2.14. */
  readonly oldEvents?: boolean;
}

export const vaultStore = {
  apiVersion: 'external-secrets.io/v1',
  kind: 'ClusterSecretStore',
  metadata: { name: 'vault' },
  spec: { provider: { vault: { server: 'http://vault.security.svc:8200', path: 'kv', version: 'v2' } } },
};

/** An ExternalSecret to put into the cluster. */
export function manifest(name: string, spec: object = {}, metadata: object = {}): Manifest {
  const [namespace = '', object = ''] = name.split('/');
  const made = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: object, namespace, ...metadata },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      refreshInterval: '1h',
      data: [{ secretKey: 'api-key', remoteRef: { key: `kv/data/${name}`, property: 'api-key' } }],
      ...spec,
    },
  };
  return made;
}

/** A cluster with a connected adapter; both are closed when the test ends. */
export async function startCluster({
  objects = [],
  standIn,
  options,
  impatient,
  oldEvents,
}: Setup = {}): Promise<TestCluster> {
  const received: Received[] = [];
  const vault = new SyncedVault();
  vault.write('media/jellyfin', { 'api-key': 'one' });
  const server = await startKubernetes({
    vault,
    seed: { objects: [vaultStore, ...objects] as Manifest[] },
    timing: { reconcileMs: 20, spreadMs: 0, backoffMs: 100, rolloutMs: 50, progressDeadlineMs: 150 },
    record: (each) => received.push(each),
    oldEvents,
    ...standIn,
  });
  onTestFinished(() => server.close());
  const connect = (more: Partial<KubernetesOptions> = {}) => connectTo(server, { ...options, ...more });
  const adapter = await connect();
  if (impatient !== true) await adapter.ready(timeoutSignal(10_000));
  return { standIn: server, adapter, vault, received, connect };
}

async function connectTo(
  server: KubernetesStandIn,
  options: Partial<KubernetesOptions>,
): Promise<KubernetesAdapter> {
  const folder = mkdtempSync(join(tmpdir(), 'chatelaine-'));
  const tokenFile = join(folder, 'token');
  writeFileSync(tokenFile, `${server.botToken}\n`);
  const adapter = await connectKubernetes({
    access: { how: 'server', server: server.url, tokenFile },
    namespace: 'chatelaine',
    version: '1.2.3',
    vault: identity,
    snapshots: name('vault-snapshots/vault-snapshots'),
    log: silentLog,
    timing: { failureGraceMs: 150, fallbackPollMs: 60 },
    ...options,
  });
  onTestFinished(async () => {
    await adapter.close();
    rmSync(folder, { recursive: true });
  });
  return adapter;
}

/** A call that times out after this many milliseconds, as an operation step does. */
export function call(milliseconds = 10_000): Call {
  return {
    signal: timeoutSignal(milliseconds, fault('deadline-passed')),
    requestId: '7f3a9c01',
    actor: { id: 'U024BE7LH', name: 'requester', surface: 'slack' },
  };
}

export function fault(code: ErrorCode): ChatelaineError {
  return new ChatelaineError({
    code,
    activity: 'testing',
    problem: code,
    state: 'Nothing was changed.',
    next: 'Nothing.',
  });
}

export function name(text: string): ObjectName {
  const [namespace = '', object = ''] = text.split('/');
  return { namespace: Namespace.parse(namespace), name: ResourceName.parse(object) };
}

/** Throws after ten seconds. */
export async function until(holds: () => boolean | Promise<boolean>, what: string): Promise<void> {
  await waitFor(holds, what, 10_000, 5);
}

/** The code of the error that a promise rejects with. */
export async function codeOf(promise: Promise<unknown>): Promise<string> {
  const error: unknown = await promise.then(
    () => 'no error',
    (thrown: unknown) => thrown,
  );
  return error instanceof ChatelaineError ? error.code : String(error);
}
