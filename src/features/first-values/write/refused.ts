/** Finds the generated first values that no container has accepted, so that nothing runs with them. */

import { isValueSuspect } from '../../../changes/delivery/blame.ts';
import { inspectPods } from '../../../changes/delivery/pods/recheck.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { Container } from '../../../core/ports/pods.ts';
import { runsPods } from '../../../core/ports/workloads.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { findNamesInUse } from '../../../keys/selection/names-in-use.ts';
import { isPlaceholder } from '../offer/keys.ts';
import { contextsOfPaths, type FirstValuesState, namesOfKeys } from './state.ts';

/** Records none if the pods can't be listed, or if the path may have a newer version. */
export async function recordRefusedKeys(context: StepContext<FirstValuesState>): Promise<void> {
  const { state, vault, secretSync, call } = context;
  if (!isValueSuspect(state)) return;
  const started: Container[] = [];
  for (const consumer of state.consumers.filter(({ kind }) => runsPods(kind))) {
    const all = await inspectPods(context, consumer, (pods) => pods.flatMap(({ containers }) => containers));
    if ('code' in all) return;
    started.push(...all.filter(({ runningSince, lastExit }) => (runningSince ?? lastExit) !== undefined));
  }
  for (const part of contextsOfPaths(context)) {
    const { path, keys, write } = part.state;
    const metadata = await vault.metadata(path, call).catch(fallBackTo(undefined, call));
    if (metadata === undefined || metadata.currentVersion !== write.version) continue;
    const secrets = new Set<string>(secretSync.readersOf(path).map(({ targetSecret }) => targetSecret));
    const known = findNamesInUse(context, path, namesOfKeys(keys));
    // A Secret key that isn't known to be another value may contain this one, as a URL does.
    const mayHold = (name: string, key: KeyName): boolean => {
      const sources = known.filter(({ names }) => names.includes(name));
      return sources.length === 0 || sources.some((each) => each.key === key);
    };
    const refused = namesOfKeys(keys.filter((key) => key.recipe && !isPlaceholder(key))).filter((key) => {
      const users = started.filter(({ references }) =>
        references.some(
          (each) => secrets.has(each.secret) && (each.keys?.some((name) => mayHold(name, key)) ?? true),
        ),
      );
      return (
        users.length > 0 &&
        users.every(({ runningSince, lastExit }) => runningSince === undefined && lastExit?.exitCode !== 0)
      );
    });
    part.update({ refused });
  }
}
