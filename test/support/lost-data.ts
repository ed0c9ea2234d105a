/** Stores the incident of a Vault that has lost data. */

import { dataRecord, updateData } from '../../src/workflows/lost-data/record.ts';
import type { Harness } from './harness.ts';
import { recordsIn } from './records.ts';

export const lostAt = '2021-01-01T00:00:00.000Z';

export function openLoss({ leases }: Harness, instance?: string) {
  const state = updateData(dataRecord.empty, { code: 'other-cluster' }, Date.parse(lostAt));
  return recordsIn(leases)
    .of({ ...dataRecord, instance })
    .save(undefined, state, { signal: new AbortController().signal, requestId: 'test' });
}
