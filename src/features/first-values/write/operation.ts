/** The operation that writes an app's first values, and waits until the app runs. */

import { afterDelivery } from '../../../changes/delivery/after-delivery.ts';
import { changeOfDelivery } from '../../../changes/delivery/change.ts';
import type { DeliveringOperation } from '../../../changes/delivery/deliveries.ts';
import { prepareClusters } from '../../../changes/delivery/pipeline.ts';
import { stepsOfDelivery } from '../../../changes/delivery/plan-steps.ts';
import { touchedByWrite } from '../../../changes/delivery/reach.ts';
import { isFailingConsumer } from '../../../changes/delivery/state.ts';
import { rememberUndelivered } from '../../../changes/entry/wait.ts';
import { testAtIssuer } from '../../../changes/operations/set/test-at-issuer.ts';
import { generatedKey, writeStep } from '../../../changes/operations/version/plan-steps.ts';
import {
  restartAndTest,
  syncAndTest,
  verifyVersion,
  writeVersion,
} from '../../../changes/operations/version/steps.ts';
import { failedWriteResult } from '../../../changes/write/pending-values.ts';
import { recordVersion } from '../../../changes/write/record.ts';
import { retractVerifiedVersion } from '../../../changes/write/record-version.ts';
import { watchVersion } from '../../../changes/write/watch-version.ts';
import { gatedProgress } from '../../../changes/write/write-step.ts';
import { noteSteps, type PlanStep } from '../../../core/plan.ts';
import type { MetadataPatch, SecretValues } from '../../../core/ports/vault.ts';
import type { Random } from '../../../core/secret-value.ts';
import {
  defineOperation,
  type OperationWatch,
  type PlanViewer,
  type StepContext,
} from '../../../engine/operation.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import { isStricter, locationsPatch, readLocations } from '../../../keys/metadata/locations.ts';
import { placeholdersPatch } from '../../../keys/metadata/placeholders.ts';
import { createValues, valueSourcesPatch } from '../../../keys/values/sources.ts';
import type { OperationSources } from '../../feature.ts';
import { isPlaceholder, locationToRecord, type OfferedKey } from '../offer/keys.ts';
import { firstValuesCard } from './cards.ts';
import { checkFirstValues, sourcesOfKeys, valuesAt } from './plan.ts';
import { recordRefusedKeys } from './refused.ts';
import {
  contextsOfPaths,
  enteredKeys,
  type FirstValuesState,
  firstValuesType,
  namesOfKeys,
  type PathWrite,
  versionOfPath,
} from './state.ts';
import { awaitEnteredValues } from './wait.ts';

type Context = StepContext<FirstValuesState>;

export function firstValuesOperation(sources: OperationSources): DeliveringOperation {
  return defineOperation({
    ...firstValuesType,
    card: firstValuesCard,
    check: checkFirstValues,
    // There is no earlier value to go back to.
    deliveries: () => [],
    planSteps,
    change: (state) =>
      changeOfDelivery(
        'first-values',
        state,
        state.paths.map(({ path, keys, write }) => ({
          path,
          generated: namesOfKeys(keys.filter((key) => key.recipe !== undefined && !isPlaceholder(key))),
          entered: namesOfKeys([...enteredKeys(keys), ...keys.filter(isPlaceholder)]),
          hasPlaceholder: keys.some(isPlaceholder),
          how: 'create',
          ...gatedProgress(write),
        })),
      ),
    touches: (state) => [...touchedByWrite(state), ...state.paths.map(({ path }) => path)],
    isPending: ({ paths, byHand }) =>
      byHand === undefined && paths.every(({ write }) => write.state === 'waiting'),
    ...afterDelivery,
    watch,
    async afterError(context) {
      if (context.state.byHand?.hasWritten !== true) await rememberUndelivered(context);
    },
    steps: [
      { name: 'prepare', run: (context) => prepareClusters(context, true) },
      { name: 'wait', run: (context) => awaitEnteredValues(context, keysPatch) },
      { name: 'write', run: (context) => writePaths(context, sources) },
      { name: 'sync', run: testAndSync },
      { name: 'restart', run: (context) => restartAndTest(context, undefined) },
      { name: 'verify', run: verifyPaths },
    ],
  });
}

/** Each path is recorded right after its write, so that its encryption keys are marked even if a later one fails. */
async function writePaths(context: Context, { random, pendingValues }: OperationSources): Promise<void> {
  const entered = pendingValues.get(context.id);
  for (const [index, part] of contextsOfPaths(context).entries()) {
    try {
      await writeVersion(part, await valuesOfPath(part.state, random, entered));
    } catch (error) {
      pendingValues.fail(
        context,
        index === 0 ? failedWriteResult(part.state.write, error) : { state: 'unknown' },
      );
      throw error;
    }
    const { isByHand, keys } = part.state;
    const byPerson = namesOfKeys(enteredKeys(keys));
    await recordVersion(part, isByHand ? 'set' : 'create', (metadata) => keysPatch(metadata, keys), byPerson);
  }
  const writes = context.state.paths.map(({ write }) => write);
  const version = writes.every(({ state }) => state === 'written') ? writes[0]?.version : undefined;
  pendingValues.finish(
    context.id,
    version === undefined ? { state: 'unknown' } : { state: 'written', version },
  );
}

/** Returns undefined if an entered value is missing, because only the bot pod that received it had it. */
async function valuesOfPath(
  { keys, properties }: PathWrite,
  random: Random,
  all: SecretValues = new Map(),
): Promise<SecretValues | undefined> {
  const open = keys.filter((key) => properties.some(({ name }) => name === key.name));
  const entered = valuesAt(open, all);
  if (entered.size < enteredKeys(open).length) return undefined;
  return (await createValues(sourcesOfKeys(open), random, entered)).values;
}

/** A location that someone has recorded stays, unless a person has now chosen a stricter one. */
function keysPatch(metadata: StoredEntries, keys: readonly OfferedKey[]): MetadataPatch {
  const recorded = readLocations(metadata, namesOfKeys(keys));
  const located = keys.flatMap((key) => {
    const { name, guess } = key;
    const location = locationToRecord(key);
    if (location === undefined) return [];
    const stored = recorded.get(name);
    const isSaved = stored === undefined || (guess === 'answered' && isStricter(location, stored));
    return isSaved ? [[name, location] as const] : [];
  });
  return {
    ...valueSourcesPatch(metadata, sourcesOfKeys(keys.filter((key) => !isPlaceholder(key)))),
    ...placeholdersPatch(metadata, namesOfKeys(keys.filter(isPlaceholder)), 'open'),
    ...(located.length > 0 && locationsPatch(metadata, new Map(located))),
  };
}

async function testAndSync(context: Context): Promise<void> {
  const { paths, loginChecks } = context.state;
  const versionAt = (path: string): number | undefined =>
    paths.find((each) => each.path === path)?.write.version;
  if (loginChecks !== undefined)
    context.update({
      loginChecks: loginChecks.map((each) => ({ ...each, version: versionAt(each.path) ?? each.version })),
    });
  for (const { path, write, keys } of paths)
    await testAtIssuer(context, { path, version: write.version, keys: namesOfKeys(enteredKeys(keys)) });
  await syncAndTest(context);
}

async function verifyPaths(context: Context): Promise<void> {
  for (const part of contextsOfPaths(context)) await verifyVersion(part);
  await recordRefusedKeys(context);
}

const watch: OperationWatch<FirstValuesState> = {
  ...afterDelivery.watch,
  async findChange(context, timeoutMs) {
    const { paths, consumers: watched } = context.state;
    const [first, ...others] = paths.map(({ path, write }) => ({ path, version: write.version }));
    const consumers = first && (await watchVersion(context, first, watched, timeoutMs));
    if (consumers?.some(isFailingConsumer))
      for (const written of others) await retractVerifiedVersion(context, written, { consumers });
    // A pod that has recovered runs with the values.
    return consumers && { consumers, paths: paths.map(({ refused: _refused, ...each }) => each) };
  },
};

function planSteps(state: FirstValuesState, viewer: PlanViewer): readonly PlanStep[] {
  return [
    ...state.paths.map((each) => ({
      ...writeStep(versionOfPath(state, each), viewer),
      keys: each.keys.map(({ name, recipe }) =>
        recipe ? generatedKey({ name, recipe }) : { name, kind: 'typed' },
      ),
    })),
    ...stepsOfDelivery(state, viewer),
    ...noteSteps(state.target, state.warnings),
  ];
}
