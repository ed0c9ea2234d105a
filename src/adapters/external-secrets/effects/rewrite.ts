/** Renames and merges keys like `dataFrom.rewrite` and `conversionStrategy` do. */

import { z } from 'zod';
import { replaceAllAsGo } from '../../../core/formats/go-regexp.ts';
import { boundedText } from '../../clients/kubernetes/fields.ts';
import { traceTemplate } from '../template/flow.ts';
import { derivedFrom, mergeObjects, objectOf, type TracedValue } from './traced-value.ts';

const maxSteps = 20;

const Merge = z.object({
  strategy: z.enum(['Extract', 'JSON']).default('Extract'),
  into: boundedText().default(''),
  priority: z.array(boundedText()).max(100).default([]),
});

const Steps = z
  .array(
    z.object({
      merge: Merge.optional(),
      regexp: z.object({ source: z.string().max(1_000), target: z.string().max(1_000) }).optional(),
      transform: z.object({ template: z.string().max(1_000) }).optional(),
    }),
  )
  .max(maxSteps);

/** `unreadable` stands for steps that are invalid or too long to cache. */
export type Rewrite = Readonly<z.infer<typeof Steps>> | 'unreadable';

export function readRewrite(steps: readonly unknown[]): Rewrite {
  return Steps.safeParse(steps).data ?? 'unreadable';
}

export interface Renaming {
  readonly rewrite?: Rewrite;
  /** Set for `conversionStrategy: Unicode`, which applies only without a rewrite. */
  readonly isUnicode?: true;
}

export function hasMerge({ rewrite }: Renaming): boolean {
  return rewrite !== 'unreadable' && rewrite?.some(({ merge }) => merge !== undefined) === true;
}

/** Returns undefined unless the rewrite only puts the same text before every key. */
export function prefixOf({ rewrite = [] }: Renaming): string | undefined {
  if (rewrite === 'unreadable' || rewrite.length !== 1) return undefined;
  const { regexp, transform } = rewrite[0] ?? {};
  const step = regexp === undefined ? transform?.template : `${regexp.source} → ${regexp.target}`;
  return prefixSteps.map((pattern) => pattern.exec(step ?? '')?.[1]).find(Boolean);
}

const prefixSteps = [
  /^\^?\(\.[*+]\)\$? → ([\w-]+)\$(?:1|\{1\})$/, // (.*) → app_$1
  /^\^ → ([\w-]+)$/, // ^ → app_
  /^([\w-]+)\{\{ *\.value *\}\}$/, // app_{{ .value }}
];

/** Returns the keys of one `dataFrom` entry under their final names. */
export function applyRenaming(source: TracedValue, { rewrite, isUnicode }: Renaming): TracedValue {
  if (rewrite === undefined) return renameKeys(source, (name) => convertName(name, isUnicode === true));
  if (rewrite === 'unreadable') return derivedFrom([source]);
  const renamed = rewrite.reduce((value, step) => applyStep(value, step), source);
  if (renamed.fields?.has('') !== true) return renamed;
  // External Secrets drops a key whose name is empty.
  return objectOf(new Map([...renamed.fields].filter(([name]) => name !== '')), renamed.otherFields);
}

function convertName(name: string, isUnicode: boolean): string {
  return name.replace(/[^\p{L}\p{N}._-]/gu, (character) =>
    isUnicode ? `_U${character.codePointAt(0)?.toString(16).padStart(4, '0')}_` : '_',
  );
}

function applyStep(
  source: TracedValue,
  { merge, regexp, transform }: z.infer<typeof Steps>[number],
): TracedValue {
  if (merge !== undefined) return mergeValues(source, merge);
  if (regexp !== undefined)
    return renameKeys(source, (name) => replaceAllAsGo(name, regexp.source, regexp.target));
  if (transform === undefined) return source;
  return renameKeys(
    source,
    (text) => traceTemplate(transform.template, objectOf(new Map([['value', { change: 'no', text }]]))).text,
  );
}

/**
 * The longest key name that the bot follows through a rewrite. Threat: a chain of rewrites grows a name
 * exponentially.
 */
const maxNameLength = 1_024;

function renameKeys(source: TracedValue, rename: (name: string) => string | undefined): TracedValue {
  if (source.fields === undefined) return source;
  const fields = new Map<string, TracedValue>();
  for (const [name, value] of source.fields) {
    const renamed = rename(name);
    if (renamed === undefined || renamed.length > maxNameLength) return derivedFrom([source]);
    const rival = fields.get(renamed);
    // If two keys get the same name, Go's random map order decides which value is kept.
    fields.set(renamed, rival === undefined ? value : derivedFrom([rival, value]));
  }
  return objectOf(fields, source.otherFields);
}

/** Each value is a JSON object. They are merged in the order of their names, and those in `priority` come last. */
function mergeValues(source: TracedValue, { strategy, into, priority }: z.infer<typeof Merge>): TracedValue {
  const { fields, otherFields } = source;
  if (fields === undefined || otherFields !== undefined) return derivedFrom([source]);
  const order = [...[...fields.keys()].filter((name) => !priority.includes(name)).toSorted(), ...priority];
  const merged = mergeObjects(order.flatMap((name) => fields.get(name) ?? []));
  return strategy === 'Extract' ? merged : objectOf(new Map([...fields, [into, merged]]));
}
