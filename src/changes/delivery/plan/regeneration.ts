/** Stops a command whose sync would also replace generated values, unless the user has confirmed that. */

import { formatObjectName } from '../../../core/names/names.ts';
import type { GeneratedValue, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { Context } from '../../../engine/operation.ts';
import type { Refusal } from '../../../keys/refusals/refusal.ts';
import { assertNoRefusal, RefusalError } from '../../../keys/refusals/refusal-error.ts';
import type { ReaderProgress } from '../state.ts';
import type { DeliveryChoices } from './choices.ts';

type RegenerationContext = Pick<Context, 'actor' | 'permissions' | 'secretSync'>;

export interface RegenerationRequest extends Pick<DeliveryChoices, 'regenerate'> {
  /** The action in progress, such as `rotating media/jellyfin`. */
  readonly activity: string;
  /** The ExternalSecret whose dynamic database credentials the user asked to replace, as `namespace/name`. */
  readonly newCredentialsFor?: string;
}

interface Conflict {
  readonly secret: SyncedSecret;
  readonly values: readonly GeneratedValue[];
}

/**
 * Returns the planned ExternalSecrets, each with the generated values that its sync may replace. Throws
 * would-regenerate if there are such values and the user hasn't passed `--regenerate`, or doesn't have permission to
 * rotate in one of their namespaces.
 */
export function confirmRegeneration(
  context: RegenerationContext,
  readers: readonly ReaderProgress[],
  request: RegenerationRequest,
): ReaderProgress[] {
  assertNoRefusal([checkRegeneration(context, readers, request)], request.activity);
  const conflicts = readers.flatMap((reader) => conflictOf(context, reader, request) ?? []);
  const byName = new Map(conflicts.map(({ secret, values }) => [formatObjectName(secret), values]));
  return readers.map((reader) => {
    const regenerates = byName.get(formatObjectName(reader))?.map(({ name }) => name);
    return regenerates === undefined ? reader : { ...reader, regenerates };
  });
}

function conflictOf(
  { secretSync }: RegenerationContext,
  reader: ReaderProgress,
  { newCredentialsFor }: RegenerationRequest,
): Conflict | undefined {
  const secret = reader.state === 'skipped' ? undefined : secretSync.externalSecret(reader);
  const isRequested = ({ by }: GeneratedValue): boolean =>
    by === 'dynamic-role' && formatObjectName(reader) === newCredentialsFor;
  const values = secret?.generated?.filter((each) => !isRequested(each)) ?? [];
  return secret === undefined || values.length === 0 ? undefined : { secret, values };
}

/** Returns the refusal that `confirmRegeneration` would throw. */
export function checkRegeneration(
  context: RegenerationContext,
  planned: readonly ReaderProgress[],
  request: RegenerationRequest,
): Refusal | undefined {
  const { permissions, actor } = context;
  const conflicts = planned.flatMap((reader) => conflictOf(context, reader, request) ?? []);
  const isAllowed = conflicts.every(({ secret: { namespace } }) =>
    permissions.allows(actor, 'rotate', { namespace }),
  );
  if (conflicts.length === 0 || (request.regenerate === true && isAllowed)) return undefined;
  const readers = conflicts
    .filter(({ secret: { namespace } }) => permissions.allows(actor, 'read', { namespace }))
    .map(({ secret, values }) => ({ reader: formatObjectName(secret), values }));
  const isOnlyCredentials = conflicts.every(({ values }) => values.every(({ by }) => by === 'dynamic-role'));
  return {
    code: 'would-regenerate',
    readers,
    hidden: conflicts.length - readers.length,
    isOnlyCredentials,
    isAllowed,
  };
}

/**
 * Throws would-regenerate if an ExternalSecret that a pull request would edit has generated values. External Secrets
 * syncs as soon as the edit is applied, and that sync would replace them.
 */
export function assertEditKeepsValues(secret: SyncedSecret | undefined, activity: string): void {
  // The previous dynamic credentials stay valid until their lease ends, so nothing is lost.
  const values = secret?.generated?.filter(({ by }) => by !== 'dynamic-role') ?? [];
  if (secret === undefined || values.length === 0) return;
  throw new RefusalError(
    { code: 'edit-would-regenerate', reader: formatObjectName(secret), values },
    activity,
  );
}
