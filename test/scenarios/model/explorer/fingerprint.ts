/** Compares states, ignoring times, request IDs and the characters of generated values. */

import { hash } from 'node:crypto';
import { dayMs } from '../../../../src/core/time.ts';
import { works } from './servers.ts';
import { allPods, readableVersions, type State } from './state.ts';
import type { World } from './worlds.ts';

export interface Fingerprint {
  /** The values in Vault, the servers and the pods, and which have leaked. */
  readonly values: string;
  /** Also covers what the bot has stored, as text that isn't interpreted. */
  readonly whole: string;
}

export function fingerprintOf(world: World, state: State): Fingerprint {
  const { history, cluster, memory, vault } = state;
  const keys = world.keys.map((key) => {
    const values = history.map((data) => data[key.name] ?? '');
    const index = (data: State['history'][number]) => values.indexOf(data[key.name] ?? '');
    return [
      history.map(index),
      index(cluster.secret),
      allPods(state).map(({ data, phase }) => [index(data), phase]),
      [...state.servers[key.name]!.accessKeys.values()].map(({ expiration }) => expiration),
      state.servers[key.name]!.stored.length,
      values.map((value) => [
        works(state, key, value),
        memory.reports.filter((each) => each.values.includes(value)).length,
        memory.closed.includes(value),
        memory.seenWorking.includes(value),
        memory.seenRefused.includes(value),
      ]),
    ];
  });
  const values = JSON.stringify([
    world.name,
    keys,
    readableVersions(state),
    cluster.operator.isDown,
    state.upset,
    state.isUnread,
    state.isDeleted,
    state.vaultPath,
    state.earlierPaths.length,
    history.map((data) => Object.keys(data).length),
  ]);
  const stored = JSON.stringify([
    Object.entries(vault.custom ?? {}).toSorted(([a], [b]) => a.localeCompare(b)),
    state.leases.map(({ name }) => name),
  ])
    .replace(/\d{4}-\d\d-\d\d(?:T[\d:.]+Z)?/g, 'TIME')
    .replace(/\b(?:[0-9a-f]{8,}|GK[0-9a-f]+|[\w-]{40,})\b/g, 'ID');
  const isRecent = state.now - vault.updatedAt < dayMs;
  return { values: hash('sha1', values), whole: hash('sha1', `${values}${stored}${isRecent}`) };
}
