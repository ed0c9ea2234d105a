/** Finds the Vault keys that an ExternalSecret's template needs from the paths that it extracts. */

import {
  type Operand,
  type Pipeline,
  parseTemplate,
  type TemplateNode,
} from '../../../core/formats/go-template.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { prefixOf } from '../effects/rewrite.ts';
import type { SecretSummary } from '../external-secret.ts';
import { explainFailure } from '../sync/explain-failure.ts';
import type { TemplateTexts } from './keys.ts';

export function templateInputsOf(
  summary: SecretSummary,
  reads: readonly SecretRead[],
): Pick<SyncedSecret, 'templateInputs' | 'prefixedInputs' | 'hasUnknownInputs'> {
  const { templateTexts, ready, isCurrent } = summary;
  const extracts = reads.filter(({ how, selector }) => how === 'extract' && selector === undefined);
  if (templateTexts === undefined || extracts.length === 0) return {};
  const { keys, isPartial } = findInputs(summary, templateTexts, extracts.length);
  // If this spec has synced, a key that it lacks may be a lost one, which no guard could name.
  const isUnknown = isPartial && !isCurrent && ready.status === 'False' && !explainFailure(ready.message);
  const field = extracts.some(({ prefix }) => prefix) ? 'prefixedInputs' : 'templateInputs';
  return { ...(keys.length > 0 && { [field]: keys }), ...(isUnknown && { hasUnknownInputs: true }) };
}

/** Names no key if a value could come from anywhere but an `extract` of the bot's mount, at most with a prefix. */
function findInputs(
  { references, generatorSources }: SecretSummary,
  { data, maps, metadata, loaded }: TemplateTexts,
  extracts: number,
): { readonly keys: readonly KeyName[]; readonly isPartial: boolean } {
  const sources = references.filter(({ how }) => how !== 'data');
  const isRenamed = sources.some((each) => each.rewrite !== undefined && prefixOf(each) === undefined);
  if (generatorSources || extracts !== sources.length || isRenamed) return { keys: [], isPartial: true };
  const parsed = [...Object.values(data), ...maps, ...metadata].map((text) =>
    text === null ? undefined : parseTemplate(text),
  );
  const supplied = new Set(references.map((each) => (each.how === 'data' ? each.secretKey : undefined)));
  const inputs = parsed
    .flatMap((nodes = []) => nodes.flatMap((node) => inputsOf(node, ['.', '$'])))
    .filter(({ name }) => !supplied.has(name));
  // An offer's ID depends on this order.
  const { plain = [], guarded = [], possible = [] } = Object.groupBy(inputs, ({ use }) => use);
  const names = new Set([...plain, ...guarded].map(({ name }) => name));
  const keys = [...names].flatMap((name) => KeyName.safeParse(name).data ?? []);
  const isPartial =
    loaded !== undefined || parsed.includes(undefined) || possible.some(({ name }) => !names.has(name));
  return { keys, isPartial };
}

interface Input {
  readonly name: string;
  /**
   * guarded: it looks optional, but External Secrets renders with `missingkey=error`, which only `index` and `get`
   * escape. possible: another value decides whether it is read.
   */
  readonly use: 'plain' | 'guarded' | 'possible';
}

/** The variables that stand for all the values. */
type Roots = readonly ('.' | '$')[];

function inputsOf(node: TemplateNode, roots: Roots): readonly Input[] {
  if (node.kind === 'text') return [];
  if (node.kind === 'action') return readBy(node.pipeline, roots, 'plain');
  const condition = readBy(node.pipeline, roots, 'guarded');
  const body = node.body.flatMap((each) => inputsOf(each, node.kind === 'if' ? roots : ['$']));
  const otherwise = node.otherwise.flatMap((each) => inputsOf(each, roots));
  // A first value is never empty, so `if .KEY` takes its first branch.
  const [only, another] = node.pipeline.flat();
  const isTaken =
    another === undefined && only?.kind === 'field' && only.fields.length === 1 && condition.length === 1;
  return [...condition, ...weaken(body, isTaken ? 'guarded' : 'possible'), ...weaken(otherwise, 'possible')];
}

function weaken(inputs: readonly Input[], use: Input['use']): readonly Input[] {
  return inputs.map((each) => (each.use === 'possible' ? each : { ...each, use }));
}

function readBy(pipeline: Pipeline, roots: Roots, outer: Input['use']): readonly Input[] {
  const use = pipeline.some(([head]) => isCall(head, ['default', 'coalesce', 'or'])) ? 'guarded' : outer;
  const fieldsIn = (operand: Operand): readonly Input[] => {
    if (operand.kind !== 'field') return [];
    if (typeof operand.from !== 'string') return readBy(operand.from, roots, use);
    return isRoot({ ...operand, fields: [] }, roots)
      ? operand.fields.slice(0, 1).map((name) => ({ name, use }))
      : [];
  };
  return pipeline.flatMap((command) => {
    const [head, from, key] = command;
    if (isCall(head, ['index', 'get']) && isRoot(from, roots) && key?.kind === 'literal')
      return use === 'plain' ? { name: key.text, use } : [];
    const isLazy = isCall(head, ['and', 'or']);
    return command.flatMap((each, at) =>
      isLazy && at > 1 ? weaken(fieldsIn(each), 'possible') : fieldsIn(each),
    );
  });
}

function isCall(operand: Operand | undefined, names: readonly string[]): boolean {
  return operand?.kind === 'function' && names.includes(operand.name);
}

function isRoot(operand: Operand | undefined, roots: Roots): boolean {
  return (
    operand?.kind === 'field' && operand.fields.length === 0 && roots.some((each) => each === operand.from)
  );
}
