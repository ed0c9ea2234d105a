/** The journal state of the operation that writes an app's first values. */

import { z } from 'zod';
import { deliveryFacts } from '../../../changes/delivery/facts.ts';
import { deliveryFields } from '../../../changes/delivery/state.ts';
import type { AwaitedWrite } from '../../../changes/entry/new-versions.ts';
import { EntryProgress } from '../../../changes/entry/progress.ts';
import { SetState } from '../../../changes/operations/set/state.ts';
import { type VersionState, versionFacts } from '../../../changes/write/state.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { narrowContext } from '../../../engine/child.ts';
import type { OperationType, StepContext } from '../../../engine/operation.ts';
import { OfferedKey } from '../offer/keys.ts';

/** The parts of a version's state that differ between the paths. */
export const PathVersion = SetState.pick({
  path: true,
  before: true,
  write: true,
  properties: true,
  expiries: true,
  lastProvenVersion: true,
  hasNoEarlierWrite: true,
  hasNoDefaultUndo: true,
  undoRestoresLeak: true,
  destroysPrevious: true,
  dropsWorking: true,
  confirms: true,
  unusedKeys: true,
  created: true,
  recorded: true,
  unrecorded: true,
  untracked: true,
});

const PathWrite = z.strictObject({
  ...PathVersion.shape,
  keys: z.array(OfferedKey),
  /** Set if the person's command also generates the other keys, because the app would start without them. */
  isGeneratedLocally: z.literal(true).optional(),
  /** Set if a person has written all the keys. */
  isByHand: z.literal(true).optional(),
  /** The generated keys with which every container that got them has failed. */
  refused: z.array(KeyName).optional(),
});

export type PathWrite = z.infer<typeof PathWrite>;

export const FirstValuesState = z.strictObject({
  target: z.string(),
  mount: z.string(),
  reason: z.string().optional(),
  paths: z.array(PathWrite),
  ...deliveryFields,
  /** Set if a person writes the entered values with the Vault CLI. */
  byHand: z
    .strictObject({
      command: z.string(),
      until: z.iso.datetime(),
      hasWritten: z.literal(true).optional(),
      /** Always set, because an earlier release that takes over only stops for a new reader if it is. */
      asksAgain: z.literal(true).optional(),
    })
    .optional(),
  entry: EntryProgress.optional(),
  warnings: z.array(z.string()),
});

export type FirstValuesState = z.infer<typeof FirstValuesState>;

export const firstValuesType: OperationType<typeof FirstValuesState> = {
  kind: 'first-values',
  state: FirstValuesState,
  facts: (state): ResultFacts => ({
    ...deliveryFacts(state),
    paths: state.paths.flatMap((each) => {
      const properties = each.keys.map(({ name }) => ({ name }));
      return versionFacts({ ...versionOfPath(state, each), properties }).paths ?? [];
    }),
  }),
};

export function versionOfPath(state: FirstValuesState, path: PathWrite): VersionState {
  return { ...state, ...path };
}

export function enteredKeys(keys: readonly OfferedKey[]): readonly OfferedKey[] {
  return keys.filter(({ recipe }) => recipe === undefined);
}

/** The paths that a person has to write, with the keys that they enter. */
export function enteredWrites({ paths }: FirstValuesState): readonly AwaitedWrite[] {
  return paths
    .map(({ path, before, keys }) => ({ path, before, keys: namesOfKeys(enteredKeys(keys)) }))
    .filter(({ keys }) => keys.length > 0);
}

export function namesOfKeys(keys: readonly OfferedKey[]): KeyName[] {
  return keys.map(({ name }) => name);
}

/** Returns a context for each path, in which the steps that write a single version can run. */
export function contextsOfPaths(
  context: StepContext<FirstValuesState>,
): readonly StepContext<VersionState & PathWrite>[] {
  return context.state.paths.map((planned, index) =>
    narrowContext<FirstValuesState, VersionState & PathWrite>(context, {
      read: (state) => ({ ...state, ...(state.paths[index] ?? planned) }),
      write({ paths }, change) {
        const { own = [], shared = [] } = Object.groupBy(Object.entries(change), ([field]) =>
          field in PathWrite.shape ? 'own' : 'shared',
        );
        const changed = { ...(paths[index] ?? planned), ...Object.fromEntries(own) };
        return { ...Object.fromEntries(shared), paths: paths.with(index, changed) };
      },
    }),
  );
}
