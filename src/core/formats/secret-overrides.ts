/**
 * Finds the settings of Flux and Kustomize that may keep or override the value that a file gives a Secret. Flux still
 * reports the commit as applied then, and lists the Secret (kustomize-controller 1.10).
 */

import { z } from 'zod';
import { parseYaml } from './yaml.ts';

export interface SecretOverride {
  /** The setting, as it is written in the manifest. */
  readonly field: string;
  /** With 'kept', Flux leaves the value in the cluster alone. */
  readonly effect: 'kept' | 'patched';
  /** The only Secret that it applies to. Absent if it may apply to any. */
  readonly name?: string | undefined;
}

const optionalText = z.string().optional().catch(undefined);

const Target = z.object({ kind: optionalText, name: optionalText }).optional().catch(undefined);

const Marks = z.record(z.string(), z.unknown()).catch({});

const listOf = <Item extends z.ZodType>(item: Item) => z.array(item).catch([]);

const Patch = z.object({ patch: optionalText, path: optionalText, target: Target }).catch({});

const FluxSpec = z.object({
  ignore: listOf(z.object({ paths: z.array(z.string()).catch(['']), target: Target }).catch({ paths: [''] })),
  commonMetadata: z.object({ labels: Marks, annotations: Marks }).catch({ labels: {}, annotations: {} }),
  patches: listOf(Patch),
});

const KustomizeFile = z.object({
  commonAnnotations: Marks,
  commonLabels: Marks,
  labels: listOf(z.object({ pairs: Marks })),
  patches: listOf(Patch),
  patchesJson6902: listOf(Patch),
  patchesStrategicMerge: listOf(z.string()),
  replacements: listOf(z.object({ targets: z.array(z.object({ select: Target })).catch([{}]) })),
  secretGenerator: listOf(z.object({ name: optionalText, behavior: optionalText })),
});

/** Whether these labels or annotations tell Flux not to update an object. */
export function isSkippedByFlux(...marks: readonly Readonly<Record<string, unknown>>[]): boolean {
  const says = (setting: string, words: RegExp): boolean =>
    marks.some((each) => words.test(String(each[`kustomize.toolkit.fluxcd.io/${setting}`])));
  return says('ssa', /^(?:IfNotPresent|Ignore)$/i) || says('reconcile', /^disabled$/i);
}

export function overridesInFluxSpec(spec: unknown): readonly SecretOverride[] {
  const read = FluxSpec.safeParse(spec).data;
  if (read === undefined) return [];
  const { labels, annotations } = read.commonMetadata;
  return [
    ...read.ignore
      .filter(({ paths }) => paths.some((path) => /^\/?$|^\/(?:data|stringData)(?:\/|$)/.test(path)))
      .flatMap(({ target }) => forTarget('spec.ignore', 'kept', target)),
    ...(isSkippedByFlux(labels, annotations) ? forTarget('spec.commonMetadata', 'kept') : []),
    ...read.patches.flatMap((each) => ofPatch('spec.patches', each)),
  ];
}

/** `readFile` gets a path relative to the kustomization file. */
export async function overridesInKustomization(
  text: string,
  readFile: (path: string) => Promise<string | undefined>,
): Promise<readonly SecretOverride[]> {
  const read = KustomizeFile.safeParse(parseYaml(text).documents[0]?.value).data;
  if (read === undefined) return [];
  const patches = Object.entries({
    patches: read.patches,
    patchesJson6902: read.patchesJson6902,
    patchesStrategicMerge: read.patchesStrategicMerge.map(
      (each): z.infer<typeof Patch> => (each.includes('\n') ? { patch: each } : { path: each }),
    ),
  }).flatMap(([field, all]) =>
    all.map(async ({ patch, path = '', target }) =>
      ofPatch(field, { patch: patch ?? (await readFile(path)), target }),
    ),
  );
  const marks = {
    commonAnnotations: [read.commonAnnotations],
    commonLabels: [read.commonLabels],
    labels: read.labels.map(({ pairs }) => pairs),
  };
  return [
    ...Object.entries(marks).flatMap(([field, all]) =>
      isSkippedByFlux(...all) ? forTarget(field, 'kept') : [],
    ),
    ...(await Promise.all(patches)).flat(),
    ...read.replacements
      .flatMap(({ targets }) => targets)
      .flatMap(({ select }) => forTarget('replacements', 'patched', select)),
    ...read.secretGenerator
      .filter(({ behavior }) => behavior === 'merge' || behavior === 'replace')
      .flatMap(({ name }) => forTarget('secretGenerator', 'patched', { name })),
  ];
}

const PatchedObject = z.object({ kind: optionalText, metadata: Target });

/** A patch that can't be read may do anything. One without a target names its own. */
function ofPatch(field: string, { patch, target }: z.infer<typeof Patch>): readonly SecretOverride[] {
  if (patch === undefined) return forTarget(field, 'patched', target);
  if (!/\b(?:data|stringData|ssa|reconcile)\b/.test(patch)) return [];
  if (target !== undefined) return forTarget(field, 'patched', target);
  return parseYaml(patch).documents.flatMap(({ value }) => {
    const { kind, metadata } = PatchedObject.safeParse(value).data ?? {};
    return forTarget(field, 'patched', { kind, name: metadata?.name });
  });
}

/** A target's kind and name are regular expressions. Any but the simplest is assumed to match. */
function forTarget(
  field: string,
  effect: SecretOverride['effect'],
  { kind = '', name = '' }: NonNullable<z.infer<typeof Target>> = {},
): readonly SecretOverride[] {
  if (/^[A-Za-z0-9|]+$/.test(kind) && !kind.split('|').includes('Secret')) return [];
  return [{ field, effect, name: /^[a-z0-9-]{1,253}$/.test(name) ? name : undefined }];
}
