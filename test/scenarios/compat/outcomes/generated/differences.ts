/* Lists what differs between two observations, and groups equal differences. */
import { isDeepStrictEqual } from 'node:util';
import { isObject } from '../../support/json-schema.ts';
import type { Observation, Sequence } from './observe.ts';

export interface Change {
  /** Such as `exitCode`, `result.workloads[].state` or `deletions[]`. A list's order is `result.todo[order]`. */
  readonly field: string;
  /** Undefined if it is absent. A whole list entry is named by its kind or action. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  /** The list entry that it is in, if any. */
  readonly entry: string;
}

export interface Difference {
  readonly sequence: Sequence;
  /** The index of the command. */
  readonly step: number;
  readonly changes: readonly Change[];
}

/** Stops after a command that wrote, deleted or restarted something else, because the two worlds then differ. */
export function differencesOf(
  sequence: Sequence,
  before: readonly Observation[],
  after: readonly Observation[],
): readonly Difference[] {
  const all = before.map((each, step) => ({
    sequence,
    step,
    changes: changesOf({ ...each, log: [] }, { ...after[step], log: [] }),
  }));
  const last = all.findIndex(({ changes }) =>
    changes.some(({ field }) => /^(?:writes|deletions|restarts)/.test(field)),
  );
  return all.slice(0, last < 0 ? undefined : last + 1).filter(({ changes }) => changes.length > 0);
}

export function changesOf(before: unknown, after: unknown, field = '', entry = ''): readonly Change[] {
  if (isDeepStrictEqual(before, after)) return [];
  // The JSON output leaves out some empty lists.
  if ([before, after].every((each) => each === undefined || Array.isArray(each))) {
    const changes = listChanges((before ?? []) as unknown[], (after ?? []) as unknown[], field, entry);
    if (changes.length > 0) return changes;
  }
  if (isObject(before) && isObject(after))
    return Object.keys({ ...before, ...after }).flatMap((key) =>
      changesOf(before[key], after[key], field === '' ? key : `${field}.${key}`, entry),
    );
  return [{ field, before: textOf(before), after: textOf(after), entry }];
}

function listChanges(
  before: readonly unknown[],
  after: readonly unknown[],
  field: string,
  parent: string,
): readonly Change[] {
  const [old, now] = [byIdentity(before), byIdentity(after)];
  const changes = [...new Set([...old.keys(), ...now.keys()])].flatMap((name): readonly Change[] => {
    const entry = `${parent} ${name}`.trim();
    if (old.has(name) && now.has(name)) return changesOf(old.get(name), now.get(name), `${field}[]`, entry);
    return [{ field: `${field}[]`, before: kindOf(old.get(name)), after: kindOf(now.get(name)), entry }];
  });
  const [oldOrder, newOrder] = [old, now].map((list) =>
    [...list.keys()].filter((name) => old.has(name) && now.has(name)).join('; '),
  );
  if (oldOrder === newOrder) return changes;
  return [
    ...changes,
    { field: `${field}[order]`, before: 'one order', after: 'another', entry: newOrder ?? '' },
  ];
}

const identifyingFields = ['action', 'kind', 'code', 'id', 'name', 'secret', 'scope', 'path', 'key'];

/** Entries with the same identity are told apart by their position. */
function byIdentity(list: readonly unknown[]): ReadonlyMap<string, unknown> {
  const groups = Map.groupBy(list, (item) =>
    isObject(item) ? identifyingFields.flatMap((name) => textOf(item[name]) ?? []).join(' ') : String(item),
  );
  return new Map(
    [...groups].flatMap(([name, items]) =>
      items.map((item, index) => [index === 0 ? name : `${name} #${index + 1}`, item] as const),
    ),
  );
}

function kindOf(item: unknown): string | undefined {
  return isObject(item) ? textOf(item['action'] ?? item['kind'] ?? item['code'] ?? 'entry') : textOf(item);
}

function textOf(value: unknown): string | undefined {
  return value === undefined || typeof value === 'string' ? value : JSON.stringify(value);
}

export function describeChange({ field, before = '(none)', after = '(none)' }: Change): string {
  return `${field}: ${before} → ${after}`;
}

/** The first two words of its line, such as `secret rotate`. */
export function commandOf({ sequence, step }: Difference): string {
  return sequence.steps[step]?.line.split(' ', 2).join(' ') ?? '';
}

/** Differences are equal if one command has the same changes, whichever secrets and versions they are about. */
export function groupDifferences(differences: readonly Difference[]): readonly (readonly Difference[])[] {
  const general = (change: Change): string =>
    change.field === 'exitCode' ? describeChange(change) : describeChange(change).replaceAll(/\d+/g, 'N');
  const groups = Map.groupBy(differences, (each) =>
    [commandOf(each), ...new Set(each.changes.map(general).toSorted())].join('\n'),
  );
  return [...groups.values()].toSorted((one, other) => other.length - one.length);
}
