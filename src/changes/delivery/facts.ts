/** Describes a delivery for JSON output. */

import { sentence } from '../../core/cards/card.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { describeReason } from '../../core/reasons/reason.ts';
import type { ResultEntry, ResultFacts } from '../../core/result/schema.ts';
import type { Holder, Inventory } from '../verdict/inventory.ts';
import { consumerHolder, databaseUserHolder, otherHolder, readerHolder } from './inventory.ts';
import { loginCheckFacts } from './logins/facts.ts';
import type { ConsumerProgress, TargetedDelivery } from './state.ts';

export const writeStates = {
  waiting: 'not-written',
  intended: 'uncertain',
  unknown: 'uncertain',
  written: 'written',
  done: 'written',
} as const;

type ItemResult = Pick<ResultEntry<'workloads'>, 'state' | 'cause'>;

export function deliveryFacts({
  target,
  readers,
  consumers,
  databaseUsers,
  loginChecks,
  others = [],
}: TargetedDelivery): ResultFacts {
  return {
    secret: target,
    ...otherHolderFacts(others.map(otherHolder)),
    externalSecrets: readers.map((each) => ({
      name: formatObjectName(each),
      ...resultOf(readerHolder(each)),
    })),
    workloads: consumers.map(workloadFacts),
    ...loginCheckFacts({ loginChecks }),
    databaseUsers: databaseUsers.map((each) => ({
      kind: each.kind,
      name: formatObjectName(each),
      user: each.user,
      ...resultOf(databaseUserHolder(each)),
    })),
  };
}

export function otherHolderFacts(holders: Inventory): Pick<ResultFacts, 'otherHolders'> {
  if (holders.length === 0) return {};
  return {
    otherHolders: holders.map(({ name, namespace, state, reason }) => ({
      name,
      namespace,
      state,
      message: reason && sentence(describeReason(reason)),
    })),
  };
}

export function workloadFacts(consumer: ConsumerProgress): ResultEntry<'workloads'> {
  const { kind, by } = consumer;
  return {
    kind,
    name: formatObjectName(consumer),
    restartedBy: by === 'kubelet' ? 'nobody' : by,
    ...resultOf(consumerHolder(consumer)),
  };
}

function resultOf({ state, cause }: Holder): ItemResult {
  return { state, ...(cause && { cause }) };
}
