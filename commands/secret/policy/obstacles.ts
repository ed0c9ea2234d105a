/** Finds out whether the schedule could keep the promise of `--auto`, or a Rotate button its own. */

import { capitalise, formatMarkup, type Text } from '../../../src/core/cards/card.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import type { CommandContext } from '../../../src/dispatcher/command.ts';
import type { RefusalCode } from '../../../src/refusals/refusal.ts';
import { RefusalError } from '../../../src/refusals/refusal-error.ts';
import { waitingItem } from '../../../src/rotation/batch/item.ts';
import type { PlannedRole } from '../../../src/rotation/batch/selection.ts';
import { type ItemRotation, isRoleItem } from '../../../src/rotation/batch/state.ts';
import { forecast } from '../../../src/rotation/schedule/forecast.ts';
import { findKnownRefusal, type KnownKey } from '../../../src/secrets/checks/known-refusals.ts';
import { issuerEntriesAt, splitByIssuer } from '../../../src/secrets/keys/issuer-entries.ts';

/**
 * The refusals that last until someone changes a manifest or the path's setup. Those about a key's location are left to
 * `findReplaceable`, which also knows the location that the same request is about to save.
 */
const lasting: readonly RefusalCode[] = [
  'managed-elsewhere',
  'pinned-version-dropped',
  'no-reader-updates',
  'server-not-restartable',
  'no-first-credential',
  'earlier-cluster-blocked',
  'would-regenerate',
  'value-decoded',
  'password-decoded',
  'restart-would-revert',
  'restart-denied',
  'operator-blocked',
  'reader-keeps-password',
  'workload-keeps-password',
  'password-not-set-in-cluster',
  'login-template-unsupported',
  'logins-differ',
  'username-not-switched',
  'reader-not-switched',
];

export interface Obstacle {
  /** Undefined for a static role. */
  readonly keys: readonly KeyName[] | undefined;
  readonly error: RefusalError;
}

type Scheduled =
  | PlannedRole
  | { readonly target: string; readonly path: VaultPath; readonly keys: readonly KeyName[] };

export async function findObstacles(
  context: CommandContext,
  scheduled: Scheduled,
): Promise<readonly Obstacle[]> {
  const items: readonly ItemRotation[] = isRoleItem(scheduled)
    ? [{ target: scheduled.target, role: scheduled.role, state: 'waiting' }]
    : splitByIssuer(context, scheduled.path, scheduled.keys).map((properties) =>
        waitingItem(context, { ...scheduled, properties }),
      );
  // The pause after a recent write would hide every later check.
  const planning = { ...context, settings: { ...context.settings, pauseSeconds: 0 } };
  const forecasts = await Promise.all(items.map((item) => forecast(planning, item)));
  return forecasts
    .flat()
    .flatMap(({ item, error }) =>
      error instanceof RefusalError && lasting.includes(error.refusal.code)
        ? { keys: isRoleItem(item) ? undefined : item.properties, error }
        : [],
    );
}

export function obstacleLines(obstacles: readonly Obstacle[]): readonly Text[] {
  const texts = new Set(obstacles.map(({ error }) => `${capitalise(error.problem)}. ${error.next}`));
  return [...texts].slice(0, 5).map((text) => formatMarkup(text));
}

export function blockedTitle(what: string): string {
  return `Saved the schedule, but ${what} can’t be rotated yet`;
}

export function isKnownToBeRefused(
  context: CommandContext,
  secret: Pick<KnownKey, 'target' | 'path' | 'metadata' | 'existing'>,
  keys: readonly KeyName[],
): boolean {
  const { vault, secretSync } = context;
  const known = {
    ...secret,
    mount: vault.mount,
    readers: secretSync.readersOf(secret.path),
    issuers: issuerEntriesAt(context, secret.path),
  };
  return keys.some((key) => findKnownRefusal({ ...known, key }, 'rotate') !== undefined);
}
