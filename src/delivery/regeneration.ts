/** Stops a command whose sync would also replace generated values, unless the user has confirmed that. */
import { ChatelaineError } from '../core/errors.ts';
import type { Actor } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { Permissions } from '../permissions/permissions.ts';
import type { GeneratedValue, SecretSync, SyncedSecret } from '../ports/secret-sync.ts';
import { describeGenerated } from '../ports/secret-sync.ts';
import type { ReaderProgress } from './state.ts';

interface RegenerationContext {
  readonly actor: Actor;
  readonly permissions: Permissions;
  readonly secretSync: Pick<SecretSync, 'externalSecret'>;
}

export interface RegenerationRequest {
  /** The action in progress, such as `rotating media/jellyfin`. */
  readonly doing: string;
  /** Whether the user passed `--regenerate`. */
  readonly regenerate?: boolean | undefined;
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
  const conflicts = readers.flatMap((reader) => conflictOf(context, reader, request) ?? []);
  if (conflicts.length === 0) return [...readers];
  const isAllowed = conflicts.every(({ secret: { namespace } }) =>
    context.permissions.allows(context.actor, 'rotate', { namespace }),
  );
  if (request.regenerate !== true || !isAllowed)
    throw wouldRegenerate(context, conflicts, request, isAllowed);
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

const maxNamed = 3;

const separateAdvice = 'move the generated values into a separate ExternalSecret';

function wouldRegenerate(
  { permissions, actor }: RegenerationContext,
  conflicts: readonly Conflict[],
  { doing }: RegenerationRequest,
  isAllowed: boolean,
): ChatelaineError {
  const named = conflicts
    .filter(({ secret: { namespace } }) => permissions.allows(actor, 'read', { namespace }))
    .slice(0, maxNamed)
    .map(({ secret, values }) => `${formatObjectName(secret)} (${describeGenerated(values)})`);
  const others = conflicts.length - named.length;
  const all = others === 0 ? named : [...named, `${others} other ExternalSecret${others === 1 ? '' : 's'}`];
  return new ChatelaineError({
    code: 'would-regenerate',
    doing,
    wrong: `the sync would also replace generated values in ${all.join(', ')}`,
    state: `${lossWarning(conflicts)} Nothing was changed.`,
    next: isAllowed
      ? `To keep them, ${separateAdvice}. To replace them as well, run the command again for this secret with \`--regenerate\`.`
      : `You don’t have permission to rotate those values. Ask an admin to ${separateAdvice}.`,
    ...(isAllowed ? { argument: 'regenerate' } : {}),
  });
}

function lossWarning(conflicts: readonly Conflict[]): string {
  return conflicts.every(({ values }) => values.every(({ by }) => by === 'dynamic-role'))
    ? 'The workloads would get new database credentials.'
    : 'Generated values exist only in the Kubernetes Secret, so the current ones would be lost.';
}

/**
 * Throws would-regenerate if an ExternalSecret that a pull request would edit has generated values. External Secrets
 * syncs as soon as the edit is applied, and that sync would replace them.
 */
export function assertEditKeepsValues(secret: SyncedSecret | undefined, doing: string): void {
  // The previous dynamic credentials stay valid until their lease ends, so nothing is lost.
  const values = secret?.generated?.filter(({ by }) => by !== 'dynamic-role') ?? [];
  if (secret === undefined || values.length === 0) return;
  throw new ChatelaineError({
    code: 'would-regenerate',
    doing,
    wrong: `changing ${formatObjectName(secret)} would also replace its generated values (${describeGenerated(values)})`,
    state: `${lossWarning([{ secret, values }])} Nothing was changed.`,
    next: `Edit the ExternalSecret in Git yourself, or ${separateAdvice}.`,
  });
}
