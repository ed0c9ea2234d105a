/** Describes an automatic rollback for JSON output. */

import type { ResultEntry, ResultFacts } from '../../core/result/schema.ts';
import { deliveryFacts } from '../../delivery/facts.ts';
import { credentialFacts } from '../../secrets/credentials/state.ts';
import {
  failedForMs,
  mayBeRestored,
  openOrigin,
  type RollbackItem,
  type RollbackState,
  resultOfRollback,
} from './state.ts';

/** The result is the origin's, in which each object that the rollback reached has its newer state. */
export function rollbackFacts(rollback: RollbackState): ResultFacts {
  const { origin, state } = openOrigin(rollback);
  const restored = rollback.items.filter(mayBeRestored);
  const facts =
    origin.facts?.(
      state,
      restored.map(({ index }) => index),
    ) ?? {};
  const later = restored.flatMap(({ restore }) => (restore === undefined ? [] : deliveryFacts(restore)));
  const merged = (list: 'externalSecrets' | 'workloads' | 'databaseUsers'): ResultFacts => {
    const entries = [facts, ...later].flatMap(
      (each): readonly { name: string; kind?: string; user?: string }[] => each[list] ?? [],
    );
    return { [list]: lastOfEach(entries, ({ kind, name, user }) => `${kind} ${name} ${user}`) };
  };
  const credentials = [
    facts,
    ...restored.flatMap(({ restore }) => (restore === undefined ? [] : credentialFacts(restore))),
  ].flatMap((each) => each.credentials ?? []);
  return {
    operation: origin.kind,
    ...facts,
    ...(later.length > 0 && {
      ...merged('externalSecrets'),
      ...merged('workloads'),
      ...merged('databaseUsers'),
    }),
    ...(credentials.length > 0 && {
      credentials: lastOfEach(credentials, ({ issuer, path, key }) => `${issuer} ${path} ${key}`),
    }),
    rollbacks: rollback.items.map(itemFacts),
  };
}

function lastOfEach<T>(entries: readonly T[], identify: (entry: T) => string): T[] {
  return [...new Map(entries.map((each) => [identify(each), each])).values()];
}

function itemFacts(item: RollbackItem): ResultEntry<'rollbacks'> {
  const { target, path, version, restore, obstacle, fault } = item;
  const paused = restore?.recorded === true ? restore.effects.paused.map(({ property }) => property) : [];
  return {
    secret: target,
    path,
    state: resultOfRollback(item),
    reason: obstacle ?? fault?.code,
    failedVersion: version,
    restoredVersion: version - 1,
    version: restore?.write.version,
    failedForMs: failedForMs(item),
    ...(paused.length > 0 && { pausedKeys: paused }),
  };
}
