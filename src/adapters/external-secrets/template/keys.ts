/** Works out which keys of a Secret an ExternalSecret's template builds, and from which values. */

import { z } from 'zod';
import { templateActions } from '../../../core/formats/go-template.ts';
import { copyOf } from '../../clients/kubernetes/fields.ts';
import { derivedFrom, mergeObjects, objectOf, type TracedValue, unchanged } from '../effects/traced-value.ts';
import { findOtherAction } from './constructs.ts';
import { isUnderstood, traceTemplate } from './flow.ts';
import { definesKeys, maxReferences, type SecretTemplate } from './template.ts';

/** The cached part of a template. A text is null if it is in another object or too long to cache. */
export interface TemplateTexts {
  /** Whether the Secret also gets the values as they were read. */
  readonly keepsValues: boolean;
  readonly data: Readonly<Record<string, string>>;
  /** The `templateFrom` entries, each of which yields a YAML map of keys. */
  readonly maps: readonly (string | null)[];
  /**
   * The Secret keys that templates in other objects fill. null stands for a template that also names its keys.
   * Absent if there are none.
   */
  readonly loaded?: readonly (string | null)[];
  /** The templates of labels and annotations. */
  readonly metadata: readonly (string | null)[];
}

const TemplateFrom = z.object({ literal: z.string().optional(), target: z.string().default('Data') });

const Items = z.object({ items: z.array(z.object({ key: z.string(), templateAs: z.string().optional() })) });

const InOtherObject = z.object({ configMap: Items.optional(), secret: Items.optional() });

/**
 * The most template text to cache for one ExternalSecret. Threat: many objects with a megabyte of templates each fill
 * the cache of every bot pod.
 */
const maxCachedLength = 32_768;

/**
 * If a template is longer than this, only its `{{…}}` actions are cached. Such a template is usually a configuration
 * file, whose literal text doesn't matter here.
 */
const maxVerbatimLength = 512;

/** Returns undefined if the template has no effect on where the values go. */
export function readTemplateTexts(template: SecretTemplate | undefined): TemplateTexts | undefined {
  if (template === undefined) return undefined;
  const sources = template.templateFrom.map(readTemplateFrom);
  const forData = sources.filter(({ isData }) => isData);
  const maps = forData.filter(({ keys }) => keys.length === 0).map(({ text }) => text);
  const loaded = forData.flatMap(({ keys }) => keys);
  const metadata = [
    ...metadataTemplates(template),
    ...sources.filter(({ isData }) => !isData).map(({ text }) => text),
  ];
  if (!definesKeys(template) && metadata.length === 0) return undefined;
  const data = Object.entries(template.data ?? {}).map(([key, text]) => [key, shorten(text)] as const);
  const texts = [...data.flat(), ...maps, ...loaded, ...metadata];
  const length = texts.reduce((sum, text) => sum + (text?.length ?? 0), 0);
  const keepsValues = template.mergePolicy === 'Merge' || !definesKeys(template);
  if (length > maxCachedLength || texts.length > 2 * maxReferences)
    return { keepsValues, data: {}, maps: [null], metadata: [] };
  return {
    keepsValues,
    data: Object.fromEntries(data),
    maps,
    metadata,
    ...(loaded.length > 0 && { loaded }),
  };
}

function metadataTemplates({ metadata }: SecretTemplate): readonly string[] {
  const texts = [metadata?.labels, metadata?.annotations].flatMap((each) => Object.values(each ?? {}));
  return texts.filter((text) => text.includes('{{') || findOtherAction(text) !== undefined);
}

function readTemplateFrom(entry: unknown): {
  readonly text: string | null;
  readonly isData: boolean;
  readonly keys: readonly (string | null)[];
} {
  const { literal = null, target = 'Data' } = TemplateFrom.safeParse(entry).data ?? {};
  const isInOtherObject = ['configMap', 'secret'].some((key) => key in Object(entry));
  const { configMap, secret } = InOtherObject.safeParse(entry).data ?? {};
  const keys = [configMap, secret]
    .flatMap((each) => each?.items ?? [])
    .map(({ key, templateAs }) => (templateAs === 'KeysAndValues' ? null : key));
  return { text: isInOtherObject ? null : literal, isData: target.toLowerCase() === 'data', keys };
}

function shorten(text: string): string {
  if (text.length <= maxVerbatimLength) return text;
  // A long constant must not look like an empty one.
  return copyOf([...templateActions(text), findOtherAction(text)].join('')) || '…';
}

/** Returns the Secret's data. `data` takes precedence over `templateFrom`, and both over the values that were read. */
export function traceSecretData(template: TemplateTexts | undefined, values: TracedValue): TracedValue {
  if (template === undefined) return values;
  return mergeObjects([
    ...(template.keepsValues ? [values] : []),
    ...template.maps.map((text) => (text === null ? derivedFrom([values]) : traceMap(text, values))),
    ...(template.loaded ?? []).map((key) => traceLoaded(key, values)),
    traceEntries(Object.entries(template.data), values),
  ]);
}

/** The bot can't read such a template, and assumes that it uses the values. A needless restart beats a missing one. */
function traceLoaded(key: string | null, { change }: TracedValue): TracedValue {
  return key === null ? { change } : objectOf(new Map([[key, { change }]]));
}

/** Whether a label or annotation of the Secret may contain the changed value. */
export function mayChangeMetadata(template: TemplateTexts | undefined, values: TracedValue): boolean {
  return (template?.metadata ?? []).some(
    (text) => (text === null ? values : traceTemplate(text, values)).change !== 'no',
  );
}

function traceEntries(entries: readonly (readonly [string, string])[], values: TracedValue): TracedValue {
  return objectOf(new Map(entries.map(([key, text]) => [key, traceTemplate(text, values)])));
}

/**
 * Works out which Secret keys a `templateFrom` template produces, and whether they change. The template yields a YAML
 * map. The bot can name its keys only if each unindented line starts with a key, and no block or variable spans
 * several keys.
 */
function traceMap(text: string, values: TracedValue): TracedValue {
  if (!isUnderstood(text)) return derivedFrom([values]);
  const withoutComments = text.replace(/^#.*$/gm, '').trimEnd();
  const entries = withoutComments
    .split(/\n(?=\S)/)
    .filter((entry) => entry.trim() !== '')
    .map((entry) => [/^([\w.-]+):\s/.exec(entry)?.[1] ?? '', entry] as const);
  const hasBlocks = templateActions(text).some((action) => /\$|\bend\b/.test(action));
  const hasComments = /(?:^|\s)#/.test(withoutComments);
  if (!hasBlocks && !hasComments && entries.every(([key]) => key !== ''))
    return traceEntries(entries, values);
  const output = traceTemplate(withoutComments, values);
  if (output.change === 'no') return unchanged;
  return hasComments ? derivedFrom([output]) : { change: output.change };
}
