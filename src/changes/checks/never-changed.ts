/** Offers to record that an encryption key has never changed. The bot can't see what a write outside it has replaced. */

import { fallBackTo } from '../../core/async/interruption.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { statementsPatch } from '../../keys/metadata/answers.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import { dottedNames } from '../../keys/selection/versions.ts';
import { findOwnReplacements } from '../../keys/state/statements.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { findDroppedVersion } from './dropped-versions.ts';
import { mayMakeStatement } from './may-state.ts';

export interface NeverChanged {
  readonly label: string;
  /** For a plan that doesn't ask about the dropped version itself. */
  readonly doubt: string;
  readonly path: VaultPath;
  /** The version up to which the statement holds. */
  readonly version: number;
  save(): Promise<void>;
}

type Context = Omit<PlanContext, 'secrets' | 'settings'>;

/** Returns undefined unless the next `count` writes would drop a version for that doubt, and the actor may settle it. */
export function offerNeverChanged(
  context: Context,
  path: VaultPath,
  count: number,
): Promise<NeverChanged | undefined> {
  // The question can still be answered for one run.
  return findOffer(context, path, count).catch(fallBackTo(undefined, context.call));
}

async function findOffer(
  context: Context,
  path: VaultPath,
  count: number,
): Promise<NeverChanged | undefined> {
  const { vault, call } = context;
  if (!mayMakeStatement(context, path)) return undefined;
  const metadata = await vault.metadata(path, call);
  const limit = await vault.versionLimit(metadata, call);
  const dropped = await findDroppedVersion(context, { path, metadata, limit, count });
  if (dropped?.protectsData !== true || dropped.removed !== undefined) return undefined;
  const [{ key }, version] = [dropped, metadata.currentVersion];
  // Either shows that the statement would be false.
  const isMissing = !dottedNames(await vault.versionKeys(path, version, call)).includes(key);
  if (isMissing || findOwnReplacements(metadata, key).length > 0) return undefined;
  return {
    label: `${key} has never changed`,
    doubt: `A write outside Chatelaine may have replaced ${key}, so the schedule won’t let Vault drop v${dropped.version}.`,
    path,
    version,
    save: () =>
      updateHistory(context, path, (newest) =>
        statementsPatch(newest, [{ says: 'same-until', key, version }]),
      ),
  };
}
