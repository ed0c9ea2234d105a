/** Runs an operation as part of another, with its state stored in the parent's journal. */

import type { z } from 'zod';
import type { Call } from '../core/async/call.ts';
import { copyState } from './journal/copy-state.ts';
import { changeOf, type Operation, type StepContext } from './operation.ts';
import type { Touched } from './permissions/freeze-scope.ts';

/** Selects part of an operation's state. */
interface StatePart<Whole, Part> {
  readonly read: (whole: Readonly<Whole>) => Part;
  /** Returns the change to the whole state that applies a change to the part. */
  readonly write: (whole: Readonly<Whole>, change: Partial<Part>) => Partial<Whole>;
}

/**
 * Returns a context that reads and changes only one part of the state. Each change is applied to the newest state
 * before anything is awaited, so contexts for different parts can be used at the same time.
 */
export function narrowContext<Whole, Part>(
  parent: StepContext<Whole>,
  { read, write }: StatePart<Whole, Part>,
  overrides: Partial<Omit<StepContext<Part>, 'state' | 'peek' | 'save' | 'update'>> = {},
): StepContext<Part> {
  return {
    ...parent,
    ...overrides,
    get state() {
      return read(parent.state);
    },
    peek: () => read(parent.state),
    save: (change) => parent.save(write(parent.state, change)),
    update: (change) => parent.update(write(parent.state, change)),
  };
}

interface Child<Whole, Schema extends z.ZodObject> {
  readonly operation: Operation<Schema>;
  /**
   * The child's position in its parent, from 0. It gives the child its own ID, because sync annotations and version
   * records identify an operation by its ID.
   */
  readonly index: number;
  /** Default: the parent's. */
  readonly call?: Call;
  /** Finds the child's state in the parent's. It is only parsed again if this returns another object. */
  read(whole: Readonly<Whole>): unknown;
  /** Returns the change to the parent's state that stores the child's new state. */
  replace(whole: Readonly<Whole>, state: z.infer<Schema>): Partial<Whole>;
}

/**
 * Returns the context for a child's steps. A freeze stops only the children whose changes it covers. The parent takes
 * the locks that its children need.
 */
export function childContext<Whole, Schema extends z.ZodObject>(
  parent: StepContext<Whole>,
  child: Child<Whole, Schema>,
): StepContext<z.infer<Schema>> {
  type State = z.infer<Schema>;
  let last: { readonly stored: unknown; readonly state: State } | undefined;
  // A step reads its state hundreds of times, and the parent's holds those of all other children.
  function peek(): State {
    const stored = child.read(parent.peek());
    if (last === undefined || last.stored !== stored)
      last = { stored, state: child.operation.state.parse(stored) };
    return last.state;
  }
  const inParent = (change: Partial<State>): Partial<Whole> =>
    child.replace(parent.peek(), { ...peek(), ...change });
  const id = `${parent.id}-${child.index + 1}`;
  return {
    ...parent,
    ...parent.portsFor(() => touchedByChild(child.operation, peek())),
    passGate: parent.gateFor(() => changeOf(child.operation, peek())),
    id,
    call: child.call ?? parent.call,
    // Two children may wait for the same workload, one after the other.
    within: (ms, name) => parent.within(ms, name && `${id} ${name}`),
    get state() {
      return copyState(peek());
    },
    peek,
    save: (change) => parent.save(inParent(change)),
    update: (change) => parent.update(inParent(change)),
  };
}

/** Where a parent stores the index of its child's next step. */
interface ChildProgress {
  readonly step: number;
  onStepEnd(next: number): void;
}

/** Runs a child's steps. Without `progress`, a child starts at its first step again after a crash. */
export async function runChild<Schema extends z.ZodObject>(
  { steps }: Operation<Schema>,
  context: StepContext<z.infer<Schema>>,
  progress?: ChildProgress,
): Promise<void> {
  for (const [index, step] of steps.entries()) {
    if (index < (progress?.step ?? 0)) continue;
    await step.run(context);
    progress?.onStepEnd(index + 1);
  }
}

/** Returns what a child changes, for its parent's `touches`. */
export function touchedByChild<Schema extends z.ZodObject>(
  { touches }: Operation<Schema>,
  state: z.infer<Schema>,
): Touched {
  return touches === 'no secret' ? [] : touches(state);
}
