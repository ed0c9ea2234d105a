/** Checks whether the version that a person wrote can be the rollback that an undo asked for. */

import { isDeepStrictEqual } from 'node:util';
import { decisionCall } from '../../core/async/decision.ts';
import { attempt } from '../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import type { StepContext } from '../../engine/operation.ts';
import { type OtherHolder, unverifiableHolder } from '../delivery/state.ts';
import type { VersionState } from './state.ts';

const kind = 'Version';

/**
 * Compares the version that a person wrote with the one that they were asked to restore. Returns undefined if both
 * have the same keys, and otherwise an entry that keeps the undo from being reported as a success. The bot can't read
 * values, so the keys are all that it can compare.
 */
export async function compareRestored(
  context: StepContext<VersionState>,
  versions: { readonly written: number; readonly restores: number },
): Promise<OtherHolder | undefined> {
  const { written, restores } = versions;
  const { mount, path } = context.state;
  const call = decisionCall(context);
  const keysOf = async (version: number): Promise<ReadonlySet<string>> => {
    const list = () => context.vault.versionKeys(path, version, call);
    return new Set(
      (await retryWhileUnavailable(context.clock, call, list)).map((key) => JSON.stringify(key)),
    );
  };
  const entry = { kind, name: `${written} of ${mount}/${path}` };
  return attempt(context.call, async () => {
    const [actual, expected] = await Promise.all([keysOf(written), keysOf(restores)]);
    if (isDeepStrictEqual(actual, expected)) return undefined;
    return { ...entry, state: 'stale', reason: { code: 'rollback-differs', restores } };
  }).recover((error) =>
    unverifiableHolder({
      ...entry,
      reason: { code: 'rollback-unchecked', restores, error: error.problem },
    }),
  );
}

/** Whether the written version is known to differ from the one that the undo asked for. */
export function isOtherVersion({ others = [] }: Pick<VersionState, 'others'>): boolean {
  return others.some((each) => each.kind === kind && each.state === 'stale');
}
