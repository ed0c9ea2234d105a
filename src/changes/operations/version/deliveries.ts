/** Describes the delivery of a KV version. */

import {
  type DeliveredVersion,
  type Delivery,
  type DeliverySource,
  singleDelivery,
} from '../../delivery/deliveries.ts';
import type { CredentialProgress } from '../../issuers/state.ts';
import type { VersionState } from '../../write/state.ts';

interface VersionDeliveryState extends VersionState, Pick<Delivery, 'rollback'> {
  readonly credentials?: readonly CredentialProgress[] | undefined;
}

export function versionDelivery(state: VersionDeliveryState, source: DeliverySource): Delivery {
  const { path, properties, write, credentials, rollback } = state;
  // Nothing is left to roll back.
  if (state.replacedBy !== undefined)
    return singleDelivery({ ...state, consumers: [], loginChecks: undefined }, source);
  const written: DeliveredVersion | undefined =
    write.version === undefined
      ? undefined
      : {
          path,
          keys: properties.map(({ name }) => name),
          version: write.version,
          ...(write.state !== 'written' && { isUnconfirmed: true }),
          ...issuerFields(credentials),
        };
  return { ...singleDelivery(state, source), written, rollback };
}

export function issuerFields([credential]: readonly CredentialProgress[] = []): Pick<
  DeliveredVersion,
  'hasIssuer' | 'lockedOutAt'
> {
  if (credential === undefined) return {};
  return { hasIssuer: true, lockedOutAt: credential.gapMs === undefined ? credential.appliedAt : undefined };
}
