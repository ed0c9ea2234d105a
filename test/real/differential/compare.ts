/** Compares the bot's predictions with the Secret keys that really changed. */

import { hash } from 'node:crypto';
import { unverifiableFor } from '../../../src/adapters/external-secrets/pins.ts';
import type { Case } from './run-rounds.ts';

function changedKeys({ secret }: Case): readonly string[] {
  const { before = {}, after = {} } = secret ?? {};
  return Object.keys({ ...before, ...after })
    .filter((key) => before[key] !== after[key])
    .toSorted();
}

/** The bot overlooks a changed key, or reports a delivery to a Secret that didn't change. */
function isFalseSuccess(each: Case): boolean {
  const { effect } = each;
  const changed = changedKeys(each);
  if (effect?.state === 'unknown') return false;
  if (effect?.state !== 'changed') return changed.length > 0;
  const expected = [...effect.keys, ...(effect.possibleKeys ?? changed)];
  return changed.length === 0 || changed.some((key) => !expected.includes(key));
}

/** The bot would restart the workloads that use a key that didn't change. */
function isNeedlessRestart(each: Case): boolean {
  return each.effect?.state === 'changed' && each.effect.keys.some((key) => !changedKeys(each).includes(key));
}

/** The bot can't tell whether the Secret changes, or can't tell that for one of its keys. */
function isUnverifiable({ effect, write }: Case): boolean {
  if (effect?.state !== 'changed') return effect?.state === 'unknown';
  return effect.possibleKeys?.length !== 0 || unverifiableFor(effect.reader, write).length > 0;
}

function describeCase(each: Case): string {
  const { name, write, spec, effect } = each;
  const predicted = { ...effect, reader: undefined, unverifiable: effect?.reader.unverifiable };
  return JSON.stringify({ name, write, spec, predicted, changed: changedKeys(each) });
}

export function comparePredictions(cases: readonly Case[]) {
  const synced = cases.filter(({ secret }) => secret !== undefined);
  const ordinary = synced.filter(({ isOrdinary }) => isOrdinary);
  return {
    falseSuccesses: synced.filter(isFalseSuccess).map(describeCase),
    needlessRestarts: synced.filter(isNeedlessRestart).map(describeCase),
    unverifiableOrdinary: ordinary.filter(isUnverifiable).map(describeCase),
    counts: {
      generated: cases.length,
      synced: synced.length,
      changed: synced.filter((each) => changedKeys(each).length > 0).length,
      pinned: synced.filter(({ effect }) => effect?.state === 'pinned').length,
      unverifiable: synced.filter(isUnverifiable).length,
      ordinary: ordinary.length,
    },
  };
}

/** One line per case, with its changed keys and a hash of its Secret, for comparing two operators. */
export function summarizeSecrets(cases: readonly Case[]): readonly string[] {
  return cases
    .filter(({ isUnstable }) => !isUnstable)
    .map((each) => {
      if (each.secret === undefined) return `${each.name} failed`;
      const entries = Object.entries(each.secret.after).map(([key, value]) => `${key}=${value}`);
      return [each.name, hash('sha256', entries.toSorted().join()).slice(0, 8), ...changedKeys(each)].join(
        ' ',
      );
    });
}

/** The run whose Secrets are recorded in `real-secrets.txt`. */
export const recordedRun = { seed: '1', count: 300, file: new URL('real-secrets.txt', import.meta.url) };
