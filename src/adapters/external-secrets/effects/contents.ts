/** Works out which keys an ExternalSecret's Secret will have, from its spec and Vault's key names. */

import { lettersOf } from '../../../core/closest-match.ts';
import type { ObjectName } from '../../../core/names/names.ts';
import type { EmptiedKey, KeysAt, SecretContents } from '../../../core/ports/secret-sync.ts';
import type { Reference, SecretSummary } from '../external-secret.ts';
import { rawPath } from '../key-paths.ts';
import { parsePath } from '../names.ts';
import type { SecretIndex } from '../secret-index.ts';
import { findUpdateBlocker, noNewValueReason } from '../sync/rules.ts';
import { mayChangeMetadata, traceSecretData } from '../template/keys.ts';
import { objectWith, pinOf } from './read-values.ts';
import { applyRenaming } from './rewrite.ts';
import { mergeObjects, type TracedValue, unchanged } from './traced-value.ts';

/** Implements `SecretSync.secretContents`. */
export function findContents(index: SecretIndex, reader: ObjectName, keysAt: KeysAt): SecretContents {
  const summary = index.summary(reader);
  if (summary === undefined) return { keys: [], readKeys: [], isComplete: false, ignoresValues: false };
  const known = lastTraced.get(summary);
  // Otherwise the spec names every value, so the last result still holds.
  const dependsOnVault = summary.skipsMissing || summary.references.some(({ how }) => how === 'extract');
  const contents = known && !dependsOnVault ? known.contents : traceContents(index, summary, keysAt);
  return contents.isComplete && !isOnlyWriter(index, summary) ? { ...contents, isComplete: false } : contents;
}

/** Tracing a template is slow, and each list asks about every ExternalSecret. */
const lastTraced = new WeakMap<
  SecretSummary,
  { readonly inputs: string; readonly contents: SecretContents }
>();

function traceContents(index: SecretIndex, summary: SecretSummary, keysAt: KeysAt): SecretContents {
  const { references, referencesWithMetadata = references, generatorSources = [] } = summary;
  const values = mergeObjects([
    ...referencesWithMetadata.map((each) => traceKeys(index, summary, each, keysAt)),
    // A generator's own settings can name its keys.
    ...generatorSources.map(() => unchanged),
  ]);
  if (summary.templateTexts === undefined) return applyTemplate(summary, values);
  const inputs = JSON.stringify([values.otherFields, namesOf(values)]);
  const known = lastTraced.get(summary);
  if (known?.inputs === inputs) return known.contents;
  const contents = applyTemplate(summary, values);
  lastTraced.set(summary, { inputs, contents });
  return contents;
}

function applyTemplate(summary: SecretSummary, values: TracedValue): SecretContents {
  const { templateTexts } = summary;
  const data = traceSecretData(templateTexts, values);
  const keys = namesOf(data);
  const anything = { change: 'yes' } as const;
  const ignoresValues =
    traceSecretData(templateTexts, anything).change === 'no' && !mayChangeMetadata(templateTexts, anything);
  const readKeys = namesOf(values);
  return {
    keys,
    readKeys,
    isComplete:
      data.otherFields === undefined &&
      templateTexts?.loaded === undefined &&
      !keys.some((key) => key.includes('{{')),
    ignoresValues,
    emptied: findEmptied(summary, data, readKeys, ignoresValues),
  };
}

/** What Helm leaves of a template line whose braces weren't escaped, in `data` or in a YAML map. */
const emptyLine = /^(?:[\w.-]+:\s)?\s*(?:""\s*|''\s*)?$/;

/** The same inside a file or a URL, as in `token: ""` or `user:@host`. */
const gapInText = /: (?:""|'')?$|:@/m;

/** Base64 can end in `=` too, so an assignment only counts with a value's name. */
function hasGapNamedAfter(text: string, inputs: readonly string[]): boolean {
  const names = new Set(inputs.map(lettersOf));
  return [...text.matchAll(/([\w.-]{1,253})(?:=|: )(?:""|'')?$/gm)].some(([, name = '']) =>
    names.has(lettersOf(name)),
  );
}

/** An empty line may be deliberate, unless a value of its name is read, or one that is read by name is never used. */
function findEmptied(
  { references, templateTexts, templateVaultKeys: used }: SecretSummary,
  data: TracedValue,
  readKeys: readonly string[],
  ignoresValues: boolean,
): readonly EmptiedKey[] {
  const empty = namesOf(data).filter((key) => emptyLine.test(data.fields?.get(key)?.text ?? '…'));
  if (ignoresValues)
    return (empty.length > 0 ? empty : namesOf(data)).map((key) => ({
      key,
      inputs: readKeys,
      isGuess: false,
    }));
  const unused = references
    .flatMap((each) => (each.how === 'data' ? (each.secretKey ?? []) : []))
    .filter((name) => used?.includes(name) === false && !empty.includes(name));
  const namesakesOf = (key: string): readonly string[] =>
    readKeys.filter(
      (name) => name === key || (used?.includes(name) === false && lettersOf(name) === lettersOf(key)),
    );
  return namesOf(data).flatMap((key) => {
    const isEmpty = empty.includes(key);
    const namesakes = isEmpty ? namesakesOf(key) : [];
    if (namesakes.length > 0) return { key, inputs: [...namesakes, ...unused], isGuess: false };
    if (unused.length === 0) return [];
    const text = templateTexts?.data[key] ?? '';
    const isNamed = hasGapNamedAfter(text, unused);
    return isEmpty || isNamed || gapInText.test(text) ? { key, inputs: unused, isGuess: !isNamed } : [];
  });
}

function namesOf({ fields }: TracedValue): readonly string[] {
  return [...(fields?.keys() ?? [])];
}

/** A sync removes every other key from a Secret that it owns. One that is never synced again keeps an earlier spec's keys. */
function isOnlyWriter(index: SecretIndex, summary: SecretSummary): boolean {
  const doubts = [
    summary.isTruncated,
    summary.targetKind,
    findUpdateBlocker(summary),
    noNewValueReason(summary),
    index.unsupportedReason(summary),
  ];
  return !index.hasSharedTarget(summary) && doubts.every((each) => each === undefined);
}

/** The result has no `fields` if the entry's keys are unknown. */
function traceKeys(
  index: SecretIndex,
  summary: SecretSummary,
  reference: Reference,
  keysAt: KeysAt,
): TracedValue {
  if (reference.how === 'find') return unchanged;
  const readNames = (): readonly string[] | undefined => {
    const layout = index.layoutOf(reference.store, summary.name.namespace);
    if (layout?.version !== 'v2' || reference.isMetadata || pinOf(reference)) return undefined;
    const path = parsePath(rawPath(reference, layout, index.mount) ?? '');
    return path && keysAt(path);
  };
  // External Secrets may skip a path that doesn't exist, but it fails for a key that a path lacks.
  if (reference.how === 'data')
    return objectWith(summary.skipsMissing && readNames()?.length === 0 ? [] : [reference.secretKey ?? '']);
  const names = reference.property ? undefined : readNames();
  return names ? applyRenaming(objectWith(names), reference) : unchanged;
}
