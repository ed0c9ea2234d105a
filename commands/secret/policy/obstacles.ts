/** Finds out whether the schedule could keep the promise of `--auto`. */

import { capitalise, formatMarkup, type Text } from '../../../src/core/cards/card.ts';
import type { ChatelaineError } from '../../../src/core/errors.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { splitByIssuer } from '../../../src/keys/selection/issuer-entries.ts';
import { waitingItem } from '../../../src/workflows/rotation/batch/item.ts';
import type { PlannedRole } from '../../../src/workflows/rotation/batch/selection.ts';
import { type ItemRotation, isRoleItem } from '../../../src/workflows/rotation/batch/state.ts';
import { forecast, isRefusedFor } from '../../../src/workflows/rotation/schedule/forecast.ts';

export interface Obstacle {
  /** Undefined for a static role. */
  readonly keys: readonly KeyName[] | undefined;
  readonly error: ChatelaineError;
}

export interface ScheduledKeys {
  readonly target: string;
  readonly path: VaultPath;
  readonly keys: readonly KeyName[];
}

export async function findObstacles(
  context: CommandContext,
  scheduled: PlannedRole | ScheduledKeys,
): Promise<readonly Obstacle[]> {
  const items: readonly ItemRotation[] = isRoleItem(scheduled)
    ? [{ target: scheduled.target, role: scheduled.role, state: 'waiting' }]
    : splitByIssuer(context, scheduled.path, scheduled.keys).map((properties) =>
        waitingItem(context, { ...scheduled, properties }),
      );
  // The pause after a recent write would hide every later check.
  const planning = { ...context, settings: { ...context.settings, pauseSeconds: 0 } };
  const forecasts = await Promise.all(items.map((item) => forecast(planning, item)));
  return forecasts.flat().flatMap(({ item, stop, error = stop?.error }) =>
    // These end before the key is due.
    error === undefined || isRefusedFor({ error }, 'too-soon', 'too-often')
      ? []
      : { keys: isRoleItem(item) ? undefined : item.properties, error },
  );
}

export function obstacleLines(obstacles: readonly Obstacle[]): readonly Text[] {
  const texts = new Set(obstacles.map(({ error }) => `${capitalise(error.problem)}. ${error.next}`));
  return [...texts].slice(0, 5).map((text) => formatMarkup(text));
}

export function blockedTitle(what: string): string {
  return `Saved the schedule, but ${what} can’t be rotated yet`;
}
