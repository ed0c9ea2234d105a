/** Checks that the revision that Flux has now still has the merged ciphertexts. A later pod proves nothing without that. */

import { afterDelivery } from '../../../changes/delivery/after-delivery.ts';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import { type CommitId, formatObjectName } from '../../../core/names/names.ts';
import type { OperationWatch, StepContext, WatchContext } from '../../../engine/operation.ts';
import { unverifiedStep } from '../../../workflows/proposals/proposal.ts';
import { requireGitHost } from '../../../workflows/proposals/services.ts';
import { isWhole, readFileAt } from './compare.ts';
import { recordFailure } from './failures.ts';
import { findRoute } from './route.ts';
import type { ReplaceState } from './state.ts';

type Reader = Pick<WatchContext<ReplaceState>, 'state' | 'deployer' | 'gitHost'>;

/** Whether Flux applied the change, and then a revert or another edit. */
export function isSuperseded({ progress, readers }: ReplaceState): boolean {
  return readers.length > 0 && progress.applied?.state !== 'done';
}

/** Returns the change to the state if the ciphertexts are gone. Adds the commits that have them to `checked`. */
export async function findSuperseded(
  context: Reader,
  call: Call,
  checked = new Set<CommitId>(),
): Promise<Pick<ReplaceState, 'progress'> | undefined> {
  const { object, commit, encrypted, merged, progress } = context.state;
  const keys = merged?.secrets.flatMap((each) => each.keys) ?? [];
  const digestsAt = async (at: CommitId): Promise<string> => {
    const file = await readFileAt(requireGitHost(context), object.path, at, call);
    const values = file !== undefined && 'values' in file ? file.values : [];
    return values
      .flatMap(({ key, digest }) => (keys.includes(key) ? digest : []))
      .toSorted()
      .join();
  };
  for (const at of await appliedCommits(context, call)) {
    if (at === commit || checked.has(at)) continue;
    const [wanted, found] = await Promise.all([digestsAt(commit), digestsAt(at)]);
    if (found !== wanted) {
      const isRevert = encrypted !== undefined && found === (await digestsAt(encrypted.base));
      const code = isRevert ? 'applied-without-change' : 'edited-again';
      const applied = unverifiedStep('unverifiable', { code, file: object.path, commit: at.slice(0, 7) });
      return { progress: { ...progress, applied } };
    }
    checked.add(at);
  }
  return undefined;
}

/** Flux may have skipped the merge commit, and applied a later one with other settings. Returns the change to the state. */
export async function findLateOverride(
  context: StepContext<ReplaceState>,
  call: Call,
): Promise<Pick<ReplaceState, 'merged'>> {
  const { object, merged } = context.state;
  if (merged === undefined) return {};
  const keys = merged.secrets.flatMap((each) => each.keys);
  for (const commit of await appliedCommits(context, call)) {
    const file = await readFileAt(requireGitHost(context), object.path, commit, call);
    if (!isWhole(file)) continue;
    const { manual, source } = await findRoute(context, { path: object.path, commit, file, keys }, call);
    if (manual === 'skipped' || manual === 'kept' || manual === 'patched')
      return { merged: { ...merged, lateOverride: { source } } };
  }
  return {};
}

async function appliedCommits(
  { state: { object }, deployer }: Reader,
  call: Call,
): Promise<readonly CommitId[]> {
  const unit = object.builtBy;
  const commits = (unit && (await deployer.deployments(call)).commitsOf?.(unit)) ?? [];
  if (commits.length > 0) return commits;
  throw errorBeforeChange({
    code: 'manifest-missing',
    activity: `checking which revision of ${object.path} is applied`,
    problem: `Flux no longer reports a revision for the Kustomization of ${formatObjectName(object)}`,
    next: 'Check that the Kustomization still exists.',
  });
}

const checkEveryMs = 30_000;

/** Watches the pods, and checks the revision in between, and before it blames a failure on the value. */
export const replacementWatch: OperationWatch<ReplaceState> = {
  durationMs: (state) => (isSuperseded(state) ? 0 : afterDelivery.watch.durationMs(state)),
  verdicts: (state) => [
    ...afterDelivery.watch.verdicts(state),
    ...(isSuperseded(state) ? ['superseded'] : []),
  ],
  async findChange(context, timeoutMs) {
    if (isSuperseded(context.state)) return undefined;
    const { clock, call } = context;
    const [end, checked] = [clock.monotonic() + timeoutMs, new Set<CommitId>()];
    for (;;) {
      const leftMs = Math.max(0, end - clock.monotonic());
      const ofPods = await afterDelivery.watch.findChange(context, Math.min(leftMs, checkEveryMs));
      const superseded = await attempt(call, () =>
        findSuperseded(context, context.within(checkEveryMs), checked),
      ).recover(() => void context.onGap?.('unreadable'));
      if (superseded) return superseded;
      if (ofPods)
        return {
          ...ofPods,
          ...(await recordFailure({ ...context, state: { ...context.state, ...ofPods } }, call)),
        };
      if (leftMs <= checkEveryMs) return undefined;
    }
  },
};
