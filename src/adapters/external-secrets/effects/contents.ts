/** Works out which keys an ExternalSecret's Secret will have, from its spec and Vault's key names. */

import type { ObjectName } from '../../../core/names/names.ts';
import type { KeysAt, SecretContents } from '../../../core/ports/secret-sync.ts';
import type { Reference, SecretSummary } from '../external-secret.ts';
import { rawPath } from '../key-paths.ts';
import { parsePath } from '../names.ts';
import type { SecretIndex } from '../secret-index.ts';
import { findUpdateBlocker, noNewValueReason } from '../sync/rules.ts';
import { mayChangeMetadata, traceSecretData } from '../template/keys.ts';
import { pinOf } from './read-values.ts';
import { applyRenaming } from './rewrite.ts';
import { mergeObjects, objectOf, type TracedValue, unchanged } from './traced-value.ts';

/** Implements `SecretSync.secretContents`. */
export function findContents(index: SecretIndex, reader: ObjectName, keysAt: KeysAt): SecretContents {
  const summary = index.summary(reader);
  if (summary === undefined) return { keys: [], readKeys: [], isComplete: false, ignoresValues: false };
  const { references, referencesWithMetadata = references, generatorSources = [], templateTexts } = summary;
  const values = mergeObjects([
    ...referencesWithMetadata.map((each) => traceKeys(index, summary, each, keysAt)),
    // A generator's own settings can name its keys.
    ...generatorSources.map(() => unchanged),
  ]);
  const data = traceSecretData(templateTexts, values);
  const keys = namesOf(data);
  const anything = { change: 'yes' } as const;
  return {
    keys,
    readKeys: namesOf(values),
    isComplete:
      data.otherFields === undefined &&
      templateTexts?.loaded === undefined &&
      !keys.some((key) => key.includes('{{')) &&
      isOnlyWriter(index, summary),
    ignoresValues:
      traceSecretData(templateTexts, anything).change === 'no' && !mayChangeMetadata(templateTexts, anything),
  };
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
  { name }: SecretSummary,
  reference: Reference,
  keysAt: KeysAt,
): TracedValue {
  if (reference.how === 'find') return unchanged;
  if (reference.how === 'data') return objectWith([reference.secretKey ?? '']);
  const layout = index.layoutOf(reference.store, name.namespace);
  const isWholePath = [reference.property, reference.isMetadata, pinOf(reference)].every((each) => !each);
  if (!isWholePath || layout?.version !== 'v2') return unchanged;
  const path = parsePath(rawPath(reference, layout, index.mount) ?? '');
  const names = path && keysAt(path);
  return names ? applyRenaming(objectWith(names), reference) : unchanged;
}

function objectWith(names: readonly string[]): TracedValue {
  // A value may be an object, whose own keys a `merge` rewrite would take.
  return objectOf(new Map(names.map((name) => [name, unchanged])));
}
