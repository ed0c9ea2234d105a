/** Describes a value by whether a Vault write changes it, without knowing the value itself. */

import type { KeyPath, KeyTree } from '../../../core/ports/vault.ts';

export type Change = 'no' | 'maybe' | 'yes';

export interface TracedValue {
  readonly change: Change;
  /** The keys of an object, or of a string that holds an object as JSON. Absent if they are unknown. */
  readonly fields?: ReadonlyMap<string, TracedValue>;
  /** Set if there may be more keys than `fields` has. Says whether the write changes one of those. */
  readonly otherFields?: Change;
  /** Set if the write may add the key that holds this value, so that the list of key names changes too. */
  readonly isNew?: true | undefined;
  /** The text, if it is a literal in a template or the name of a key. */
  readonly text?: string;
}

export const unchanged: TracedValue = { change: 'no' };

/** Whether a value that is made of all these parts changes. */
export function combine(changes: readonly Change[]): Change {
  if (changes.includes('yes')) return 'yes';
  return changes.includes('maybe') ? 'maybe' : 'no';
}

/** A value that depends on these inputs in an unknown way. */
export function derivedFrom(inputs: readonly TracedValue[]): TracedValue {
  return inputs.some(({ change }) => change !== 'no') ? { change: 'maybe' } : unchanged;
}

export function objectOf(fields: ReadonlyMap<string, TracedValue>, otherFields?: Change): TracedValue {
  const changes = [...fields.values()].map(({ change }) => change);
  return { change: combine([...changes, otherFields ?? 'no']), fields, otherFields };
}

export function fieldOf(value: TracedValue, name: string): TracedValue {
  if (value.fields === undefined) return derivedFrom([value]);
  return value.fields.get(name) ?? derivedFrom([{ change: value.otherFields ?? 'no' }]);
}

/** Merges objects. Of two keys with the same name, the later one is kept. */
export function mergeObjects(objects: readonly TracedValue[]): TracedValue {
  const fields = new Map<string, TracedValue>();
  let otherFields: Change | undefined;
  for (const object of objects) {
    const unknown = object.fields === undefined ? object.change : object.otherFields;
    if (unknown !== undefined) {
      // An unknown key may replace any earlier one.
      for (const [name, value] of fields)
        fields.set(name, { ...derivedFrom([value, { change: unknown }]), isNew: value.isNew });
      otherFields = combine([derivedFrom([{ change: otherFields ?? 'no' }]).change, unknown]);
    }
    for (const [name, value] of object.fields ?? []) fields.set(name, value);
  }
  return objectOf(fields, otherFields);
}

/**
 * Describes a Vault secret after a write: the keys in `written` change, and the others don't. The written keys need
 * not exist in `tree` yet.
 */
export function traceSecret(tree: KeyTree, written: readonly KeyPath[]): TracedValue {
  const isReplaced = written.some(({ length }) => length === 0);
  const names = new Set([...tree.keys(), ...written.flatMap((key) => key.slice(0, 1))]);
  const trace = (name: string): TracedValue => {
    const inside = isReplaced ? [[]] : written.filter(([first]) => first === name).map((key) => key.slice(1));
    if (!tree.has(name)) return { change: 'yes', isNew: true };
    const child = tree.get(name) ?? null;
    if (child !== null) return traceSecret(child, inside);
    return inside.length > 0 ? { change: 'yes' } : unchanged;
  };
  return objectOf(new Map([...names].map((name) => [name, trace(name)])));
}

/** Applies `remoteRef.property`: a top-level key with that exact name, or else a GJSON path. */
export function selectKey(secret: TracedValue, property: string | undefined): TracedValue {
  if (property === undefined) return secret;
  const exact = secret.fields?.get(property);
  if (exact !== undefined) return exact;
  let value = secret;
  for (const segment of property.split(/(?<!\\)\./)) {
    if (/[*?#|@!{[]|^$/.test(segment)) return derivedFrom([value]);
    value = fieldOf(value, segment.replaceAll('\\', ''));
  }
  return value;
}
