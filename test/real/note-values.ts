import { expect } from 'vitest';
import type { SearchedValue } from '../scenarios/bot/find-leaks.ts';
import { isAtHome } from './look-everywhere.ts';
import type { RealCluster } from './servers/cluster.ts';
import { vaultCall } from './support.ts';

/** Reads values from their allowed locations under `media/`, and records them for the leak search. */
export interface NotedValues {
  readonly all: readonly SearchedValue[];
  /** `mayBeAt` lists the prefixes of other allowed locations. */
  note(name: string, value: string, mayBeAt?: string): void;
  /** Reads and records the value of the latest Vault version, which must be the given version. */
  inVault(name: string, key: string, version?: number): Promise<string>;
  /** The value in the cluster's Secret, or an empty string if the key is missing. */
  inSecret(name: string, key: string): Promise<string>;
  /** The keys of the cluster's Secret, in order. */
  keysOf(name: string): Promise<readonly string[]>;
}

export function noteValues({ adminApi, vault }: RealCluster): NotedValues {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  const all: SearchedValue[] = [];
  const dataOf = async (name: string): Promise<Readonly<Record<string, string>>> =>
    (await adminApi.need('GET', `/api/v1/namespaces/media/secrets/${name}`)).data ?? {};

  function note(name: string, value: string, mayBeAt?: string): void {
    expect(value.length).toBeGreaterThanOrEqual(16);
    const isThere: NonNullable<SearchedValue['mayBeAt']> = (place) =>
      isAtHome(place) || (mayBeAt !== undefined && place.at.startsWith(mayBeAt));
    all.push({ name, value, mayBeAt: isThere });
  }

  return {
    all,
    note,
    async inVault(name, key, version = 1) {
      const { body } = await asRoot('GET', `kv/data/media/${name}`);
      expect(body.data.metadata.version).toBe(version);
      const value: string = body.data.data[key];
      note(`${key} of media/${name}`, value);
      return value;
    },
    inSecret: async (name, key) => Buffer.from((await dataOf(name))[key] ?? '', 'base64').toString(),
    keysOf: async (name) => Object.keys(await dataOf(name)).toSorted(),
  };
}
