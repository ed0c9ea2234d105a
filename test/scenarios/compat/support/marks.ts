/* The samples of 85448be8 that `npm run freeze` doesn't record, and a world to put them back into. */

import { onTestFinished } from 'vitest';
import { signing } from '../../../../playground/configuration.ts';
import type { JsonObject, KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import { startWorld, type World, type WorldOptions } from '../../../../playground/world.ts';
import { buildBundle } from '../../../support/bundle.ts';
import { ada, quickServers } from './installation.ts';
import { openRelease } from './releases.ts';
import { setMetadata } from './restore.ts';
import { runForResult } from './terminal.ts';

export type Values = Readonly<Record<string, string>>;

/** Every version of a Vault path, with throw-away values, and its metadata. */
export interface PathSample {
  readonly path: string;
  readonly versions: readonly Values[];
  readonly custom: Values;
}

export interface GarageSample {
  readonly entry: JsonObject;
  readonly keys: readonly {
    readonly id: string;
    readonly name: string;
    readonly expiration?: string | null;
  }[];
  readonly stored: PathSample;
}

interface AwsKey {
  readonly id: string;
  readonly secret: string;
  readonly status: string;
  readonly created: string;
}

interface Marks
  extends Readonly<Record<'natures' | 'restored' | 'reverted', { readonly stored: PathSample }>> {
  readonly garage: Readonly<Record<'disabled' | 'unrevoked', GarageSample>>;
  readonly aws: Omit<GarageSample, 'keys'> & { readonly admin: AwsKey; readonly keys: readonly AwsKey[] };
  readonly bulk: GarageSample & { readonly capturedAt: string; readonly journal: KubeObject };
  readonly dismissed: { readonly on: string; readonly stored: PathSample };
}

export const release = openRelease('85448be8');

export const marks = JSON.parse(release.text('stored/issuers-and-marks.json')) as Marks;

export const todoMetadata = JSON.parse(release.text('stored/todo-metadata.json')) as Readonly<
  Record<string, { readonly key: string; readonly custom: Values }>
>;

interface Facts {
  readonly todo: readonly Readonly<Record<'secret' | 'kind' | 'key' | 'next', string>>[];
  readonly keys: readonly Readonly<Record<'key' | 'location', string>>[];
  readonly plan: {
    readonly steps: readonly { readonly action: string; readonly restoredVersion?: number }[];
  };
}

export interface MarkedWorld extends World {
  /** Runs a command in the CLI, and returns its `result`. */
  run(line: string): Promise<Partial<Facts> & { readonly outcome: string }>;
  exitCodeOf(line: string): Promise<number>;
  /** Writes the versions that the path lacks, and its metadata without the fields that start with these names. */
  restore(sample: PathSample, ...without: readonly string[]): Promise<void>;
}

export async function openMarkedWorld(options: WorldOptions = {}, signer = release): Promise<MarkedWorld> {
  const may = ['read', 'rotate', 'set', 'sync', 'policy', 'propose'];
  const configuration = {
    grants: [{ to: [ada, 'terminal'], may, namespaces: ['*'], paths: ['**'] }],
    limits: { pauseSeconds: 0, syncSeconds: 60, rolloutSeconds: 60, settleSeconds: 0, watchSeconds: 0 },
    operations: { leaseSeconds: 60 },
    signing: { ...signing, agentKeys: { env: 'AGENT_KEYS' } },
    alerts: undefined,
    ...options.configuration,
  };
  const bundle = await buildBundle();
  const servers = await startWorld({ ...quickServers, ...options, configuration });
  onTestFinished(() => servers.close());
  const world = { ...servers, env: { ...servers.env, ...signer.read('about').keys } };
  return {
    ...world,
    run: async (line) => (await runForResult<Facts>(bundle, world, line)).result,
    exitCodeOf: async (line) => (await runForResult(bundle, world, line)).exitCode,
    async restore({ path, versions, custom }, ...without) {
      const { vault } = world;
      for (const data of versions.slice(vault.versions(path)[0]?.version ?? 0))
        vault.write(path, data, 'chatelaine');
      const kept = Object.entries(custom).filter(
        ([field]) => !without.some((start) => field.startsWith(start)),
      );
      await setMetadata(world, path, Object.fromEntries(kept));
    },
  };
}
