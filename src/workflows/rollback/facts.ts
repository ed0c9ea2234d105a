/** Describes an automatic rollback for JSON output. */

import { deliveryFacts } from '../../changes/delivery/facts.ts';
import { credentialFacts } from '../../changes/issuers/state.ts';
import { joinFacts } from '../../core/result/facts.ts';
import type { ResultEntry, ResultFacts } from '../../core/result/schema.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import {
  failedForMs,
  mayBeRestored,
  type Origins,
  openOrigin,
  type RollbackItem,
  type RollbackState,
  restoredVersionOf,
  resultOfRollback,
} from './state.ts';

/** The result is the origin's, in which each object that the rollback reached has its newer state. */
export function rollbackFacts(rollback: RollbackState, origins: Origins): ResultFacts {
  const { origin, state } = openOrigin(rollback, origins);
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
    return {
      [list]: uniqueBy(entries, (each) => `${each.kind} ${each.name} ${each.user}`),
    };
  };
  return {
    operation: origin.kind,
    ...facts,
    ...(later.length > 0 && {
      ...merged('externalSecrets'),
      ...merged('workloads'),
      ...merged('databaseUsers'),
    }),
    ...joinFacts([
      // A batch lists the credentials of only the items that weren't rolled back.
      { credentials: facts.batch && facts.credentials },
      ...restored.flatMap(({ restore }) => (restore === undefined ? [] : credentialFacts(restore))),
    ]),
    rollbacks: rollback.items.map(itemFacts),
  };
}

function itemFacts(item: RollbackItem): ResultEntry<'rollbacks'> {
  const { target, path, version, restore, obstacle, fault } = item;
  const paused = restore?.recorded === true ? restore.effects.paused.map(({ property }) => property) : [];
  return {
    secret: target,
    path,
    state: resultOfRollback(item),
    reason: obstacle ?? fault?.code,
    ...(item.loginChecks !== undefined && { loginRefused: true }),
    failedVersion: version,
    restoredVersion: restoredVersionOf(item),
    version: restore?.write.version,
    failedForMs: failedForMs(item),
    ...(paused.length > 0 && { pausedKeys: paused }),
  };
}
