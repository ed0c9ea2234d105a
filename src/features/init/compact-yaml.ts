/** Formats configuration compactly, as people write it by hand. */

import { Document, isCollection, isSeq, YAMLSeq } from 'yaml';
import { isRecord } from '../../repository/yaml.ts';

/** Formats lists of names and flat list items in flow style, as people write them: `may: [read, rotate]`. */
export function compactStyle(value: unknown): unknown {
  if (Array.isArray(value)) {
    return value.some(isRecord)
      ? value.map((each) => (isFlat(each) ? flowStyle(each) : compactStyle(each)))
      : flowStyle(value);
  }
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, compactStyle(each)]));
}

function isFlat(value: unknown): boolean {
  return isRecord(value) && Object.values(value).every((each) => typeof each !== 'object');
}

function flowStyle(value: unknown): unknown {
  const { contents } = new Document(value);
  if (isCollection(contents)) contents.flow = true;
  return isSeq(contents) ? Object.assign(new UnpaddedList(), contents) : contents;
}

/**
 * A flow list without padding. Linters expect `[read, rotate]` but `{ name: vault-0 }`, and the YAML library has one
 * padding setting for both.
 */
class UnpaddedList extends YAMLSeq {
  override toString(...[context, ...rest]: Parameters<YAMLSeq['toString']>): string {
    return super.toString(context && { ...context, flowCollectionPadding: '' }, ...rest);
  }
}
