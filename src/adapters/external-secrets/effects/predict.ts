/** Predicts which keys of each Kubernetes Secret a write to Vault changes. */

import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../../../core/async/call.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import type {
  OutlineSource,
  SecretEffect,
  SyncedSecret,
  VaultWrite,
} from '../../../core/ports/secret-sync.ts';
import type { KeyPath, KeyTree } from '../../../core/ports/vault.ts';
import type { SyncDoubt } from '../../../core/reasons/external-secrets.ts';
import type { GeneratorSource, Reference, SecretSummary } from '../external-secret.ts';
import { rawPath, type VaultLayout } from '../key-paths.ts';
import { parsePath } from '../names.ts';
import type { SecretIndex } from '../secret-index.ts';
import { withV2Property } from '../stores/kv-v1.ts';
import { mayChangeMetadata, traceSecretData } from '../template/keys.ts';
import {
  pinOf,
  refersTo,
  type TracedWrite,
  traceData,
  traceDataFrom,
  traceGenerator,
} from './read-values.ts';
import { type Change, mergeObjects, objectOf, type TracedValue, traceSecret } from './traced-value.ts';
import { VaultOutline } from './vault-outline.ts';

/** An ExternalSecret as it was cached when the prediction started. */
interface Subject {
  readonly reader: SyncedSecret;
  readonly summary: SecretSummary;
  readonly index: SecretIndex;
}

/** Implements `SecretSync.predictEffects`. */
export async function predictEffects(
  index: SecretIndex,
  { path, keys, tree: known }: VaultWrite,
  vault: OutlineSource,
  call: Call,
): Promise<readonly SecretEffect[]> {
  const outline = new VaultOutline(vault, call);
  const tree = known ?? (await outline.keys(path, 'current'));
  const write = { mount: vault.mount, path, outline, secret: traceWrite(tree, keys) };
  const subjects = index.readersOf(path).flatMap((reader) => {
    const summary = index.summary(reader);
    return summary === undefined ? [] : { reader, summary, index };
  });
  return Promise.all(subjects.map((subject) => predictEffect(subject, write)));
}

function traceWrite(tree: KeyTree | undefined, keys: VaultWrite['keys']): TracedValue {
  if (tree === undefined) return { change: 'yes', isNew: true };
  const secret = traceSecret(tree, keys?.map((name) => resolveKey(tree, name)) ?? [[]]);
  return tree.size === 0 ? { ...secret, isNew: true } : secret;
}

/**
 * Splits a name such as `smtp.password` into the path of a nested key, unless the secret has a top-level key with
 * exactly that name.
 */
function resolveKey(tree: KeyTree, name: string): KeyPath {
  const segments = name.split('.');
  return !tree.has(name) && tree.get(segments[0] ?? '') instanceof Map ? segments : [name];
}

async function predictEffect(subject: Subject, write: TracedWrite): Promise<SecretEffect> {
  const all = await traceEntries(subject, write);
  const entries = all.filter((each) => !isUnknownStore(each, all[0]));
  const effect = await effectOf(subject, entries, write);
  const [certain, assumed] = [valuesOf(all), valuesOf(entries)];
  const isCertain =
    certain.change === assumed.change && keysWith(certain, 'yes').length === keysWith(assumed, 'yes').length;
  return isCertain ? effect : { ...effect, mayBeOverridden: true };
}

/** Whether an entry gets unknown keys from another store than `first`, which reads the written path. */
function isUnknownStore({ source, value }: Entry, first: Entry | undefined): boolean {
  if (!('how' in source) || first === undefined || !('how' in first.source)) return false;
  const isUnknown = value.fields === undefined && value.change === 'no';
  return isUnknown && !isDeepStrictEqual(source.store, first.source.store);
}

function valuesOf(entries: readonly Entry[]): TracedValue {
  return mergeObjects(entries.map(({ value }) => value));
}

async function effectOf(
  subject: Subject,
  entries: readonly Entry[],
  write: TracedWrite,
): Promise<SecretEffect> {
  const { reader, summary } = subject;
  const values = valuesOf(entries);
  const data = traceSecretData(summary.templateTexts, values);
  const isRead = entries.some(({ value }) => value.change !== 'no');
  const doubt = findDoubt(subject, { isRead, values, data });
  if (doubt !== undefined) return { reader, state: 'unknown', doubt };
  if (data.change === 'yes') {
    const possibleKeys = (data.otherFields ?? 'no') === 'no' ? keysWith(data, 'maybe') : undefined;
    return { reader, state: 'changed', keys: keysWith(data, 'yes'), possibleKeys };
  }
  const versions = await blockingPins(subject, entries, write);
  if (versions.length > 0) return { reader, state: 'pinned', versions };
  if (!isRead || values.change !== 'no') return { reader, state: 'unchanged' };
  const unreplaced = traceSecretData(summary.templateTexts, mergeObjects(changedEntries(entries)));
  if (unreplaced.change === 'no') return { reader, state: 'unchanged' };
  return { reader, state: 'overridden', by: overridingPath(subject, entries, write) };
}

/** Returns the versions to which the path is pinned, if removing the pins might let the write change the Secret. */
async function blockingPins(
  subject: Subject,
  entries: readonly Entry[],
  write: TracedWrite,
): Promise<readonly string[]> {
  const versions = entries.flatMap(({ source }) =>
    'how' in source && refersTo(source, layoutOf(subject, source), write) ? (pinOf(source) ?? []) : [],
  );
  if (versions.length === 0 || write.ignoresPins === true) return [];
  const { state } = await predictEffect(subject, { ...write, ignoresPins: true });
  return state === 'changed' || state === 'unknown' ? versions : [];
}

function keysWith({ fields }: TracedValue, change: Change): readonly string[] {
  return [...(fields ?? [])].filter(([, value]) => value.change === change).map(([name]) => name);
}

interface Trace {
  /** Whether an entry reads the changed value, even if it doesn't reach the Secret. */
  readonly isRead: boolean;
  /** The values before the template is applied. */
  readonly values: TracedValue;
  readonly data: TracedValue;
}

/** Returns why the bot can't tell whether the Secret changes, or undefined if it can. */
function findDoubt({ summary, index }: Subject, { isRead, values, data }: Trace): SyncDoubt | undefined {
  if (isRead && summary.targetKind !== undefined)
    return { code: 'target-not-a-secret', kind: summary.targetKind };
  if (summary.isTruncated === true) return { code: 'too-many-entries' };
  if (data.change === 'yes') return undefined;
  if (data.change === 'maybe') return explainMaybe(summary, values);
  if (mayChangeMetadata(summary.templateTexts, values)) return { code: 'value-in-metadata' };
  return index.unsupportedReason(summary) ?? (isRead ? outdatedSpecReason(summary) : undefined);
}

function outdatedSpecReason({ isCurrent, syncedResourceVersion }: SecretSummary): SyncDoubt | undefined {
  if (isCurrent || !syncedResourceVersion) return undefined;
  return { code: 'spec-outdated' };
}

function explainMaybe({ templateTexts }: SecretSummary, values: TracedValue): SyncDoubt {
  if (values.change === 'maybe') return { code: 'keys-unknown' };
  return templateTexts?.maps.includes(null) === true
    ? { code: 'template-unreadable' }
    : { code: 'template-unclear' };
}

interface Entry {
  readonly source: Reference | GeneratorSource;
  readonly value: TracedValue;
}

function layoutOf({ index, summary }: Subject, { store }: Reference): VaultLayout | undefined {
  return index.layoutOf(store, summary.name.namespace);
}

/**
 * Works out how the write affects each entry, in the order in which External Secrets merges them: `dataFrom`, then
 * `data`. Entries before the first one that reads the written path can't override the new value, so they are skipped,
 * which saves requests to Vault.
 */
async function traceEntries(subject: Subject, write: TracedWrite): Promise<readonly Entry[]> {
  const { summary, index } = subject;
  const { references, referencesWithMetadata = references, generatorSources = [] } = summary;
  const sources: Entry['source'][] = referencesWithMetadata.filter(({ how }) => how !== 'data');
  for (const source of generatorSources) sources.splice(source.position, 0, source);
  sources.push(...referencesWithMetadata.filter(({ how }) => how === 'data'));
  const first = sources.findIndex((each) => 'how' in each && refersTo(each, layoutOf(subject, each), write));
  const trace = (source: Entry['source']): TracedValue | Promise<TracedValue> => {
    if (!('how' in source)) return traceGenerator(source, index.generatesLogin(summary, source));
    const layout = layoutOf(subject, source);
    const entry = withV2Property(source, layout, write.mount);
    return entry.how === 'data' ? traceData(entry, layout, write) : traceDataFrom(entry, layout, write);
  };
  const relevant = first < 0 ? [] : sources.slice(first);
  return Promise.all(relevant.map(async (source) => ({ source, value: await trace(source) })));
}

/** Reduces each entry to the keys that the write may change. */
function changedEntries(entries: readonly Entry[]): readonly TracedValue[] {
  return entries.map(({ value }) =>
    objectOf(new Map([...(value.fields ?? [])].filter(([, { change }]) => change !== 'no'))),
  );
}

/** The path of the last entry that replaces a changed key, if that entry names one. */
function overridingPath(
  subject: Subject,
  entries: readonly Entry[],
  { mount }: TracedWrite,
): VaultPath | undefined {
  const names = changedEntries(entries).flatMap(({ fields }) => [...(fields?.keys() ?? [])]);
  const source = entries.findLast(({ value }) => names.some((name) => value.fields?.has(name)))?.source;
  if (source === undefined || !('how' in source) || source.how === 'find') return undefined;
  const layout = layoutOf(subject, source);
  return layout && parsePath(rawPath(source, layout, mount) ?? '');
}
