/** The table of rotation kinds, used by `/secret rotate`, batches and the schedule. */

import type { z } from 'zod';
import { vaultLock } from '../../../changes/write/vault-lock.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import type { Lock, Operation } from '../../../engine/operation.ts';
import type { WorkerPort } from '../../../keys/selection/issuer-entries.ts';
import { credentialCard } from '../issuer/cards.ts';
import { credentialRotation } from '../issuer/rotation.ts';
import type { RotationDefinition, RotationKind, RotationRequest } from './definition.ts';
import { dynamicRoleRotation } from './dynamic-role.ts';
import { dynamicRoleCard } from './dynamic-role-cards.ts';
import { kvRotation } from './kv.ts';
import { kvCard } from './kv-cards.ts';
import { staticRoleRotation } from './static-role.ts';
import { staticRoleCard } from './static-role-cards.ts';
import { userPairRotation } from './user-pair.ts';
import { userPairCard } from './user-pair-cards.ts';

/** The first row that applies is used. KV applies to every request, so it stays last. */
const rotationKinds: readonly RotationKind[] = [
  row(userPairRotation, userPairCard),
  row(dynamicRoleRotation, dynamicRoleCard),
  row(staticRoleRotation, staticRoleCard),
  row(credentialRotation, credentialCard),
  row(kvRotation, kvCard),
];

function row<Schema extends z.ZodObject>(
  definition: RotationDefinition<Schema>,
  card: Operation<Schema>['card'],
): RotationKind<Schema> {
  return { ...definition, operation: { ...definition.operation, card } };
}

export const rotationOperations: readonly RotationKind['operation'][] = rotationKinds.map(
  ({ operation }) => operation,
);

export type BatchKind = RotationKind & Required<Pick<RotationKind, 'finishInBatch'>>;

export const batchKinds = rotationKinds.filter((kind): kind is BatchKind => kind.finishInBatch !== undefined);

export function kindFor(request: RotationRequest, ports: WorkerPort): RotationKind {
  return firstThatApplies(rotationKinds, request, ports);
}

export function batchKindFor(request: RotationRequest, ports: WorkerPort): BatchKind {
  return firstThatApplies(batchKinds, request, ports);
}

function firstThatApplies<Kind extends RotationKind>(
  kinds: readonly Kind[],
  request: RotationRequest,
  ports: WorkerPort,
): Kind {
  const kind = kinds.find((each) => each.applies(request, ports));
  if (kind === undefined) throw new Error('no kind of rotation applies');
  return kind;
}

/** Returns the kind of rotation whose operation has this name. */
export function kindNamed(name: string): RotationKind | undefined {
  return rotationKinds.find(({ operation }) => operation.kind === name);
}

/** Builds the locks for the paths that a kind's `locks` returned. */
export function rotationLocks(vault: Vault, target: string, paths: readonly string[]): readonly Lock[] {
  return paths.map((path) => vaultLock(vault, path, `rotating ${target}`));
}
