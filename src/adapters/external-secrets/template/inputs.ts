/** Finds the Vault keys that an ExternalSecret's template needs from the paths that it extracts. */

import { type Operand, type Pipeline, parseTemplate } from '../../../core/formats/go-template.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { SecretSummary } from '../external-secret.ts';

/** Names no key if a value could come from anywhere but a plain `extract` of the bot's mount. */
export function templateInputsOf(
  { templateTexts, references, generatorSources }: SecretSummary,
  reads: readonly SecretRead[],
): Pick<SyncedSecret, 'templateInputs'> {
  const sources = references.filter(({ how }) => how !== 'data');
  const extracts = reads.filter(({ how, selector }) => how === 'extract' && selector === undefined);
  if (templateTexts === undefined || generatorSources !== undefined || extracts.length === 0) return {};
  if (extracts.length !== sources.length || sources.some(({ rewrite }) => rewrite !== undefined)) return {};
  const supplied = new Set(references.map((each) => (each.how === 'data' ? each.secretKey : undefined)));
  // A value inside `if`, `with` or `range` may be optional, so blocks are skipped.
  const names = [...Object.values(templateTexts.data), ...templateTexts.maps]
    .flatMap((text) => parseTemplate(text ?? '') ?? [])
    .flatMap((node) => (node.kind === 'action' ? requiredBy(node.pipeline) : []))
    .filter((name) => !supplied.has(name));
  const templateInputs = [...new Set(names)].flatMap((name) => KeyName.safeParse(name).data ?? []);
  return templateInputs.length === 0 ? {} : { templateInputs };
}

/** These functions have a fallback for a missing value. */
const fallbacks = ['default', 'coalesce', 'or'];

function requiredBy(pipeline: Pipeline): readonly string[] {
  if (pipeline.some(([head]) => isCall(head, fallbacks))) return [];
  return pipeline.flatMap((command) => {
    const [head, from, key] = command;
    if (isCall(head, ['index', 'get']) && isRoot(from) && key?.kind === 'literal') return key.text;
    return command.flatMap(fieldsIn);
  });
}

function fieldsIn(operand: Operand): readonly string[] {
  if (operand.kind !== 'field') return [];
  if (typeof operand.from !== 'string') return requiredBy(operand.from);
  return isRoot({ ...operand, fields: [] }) ? operand.fields.slice(0, 1) : [];
}

function isCall(operand: Operand | undefined, names: readonly string[]): boolean {
  return operand?.kind === 'function' && names.includes(operand.name);
}

function isRoot(operand: Operand | undefined): boolean {
  return (
    operand?.kind === 'field' && operand.fields.length === 0 && (operand.from === '.' || operand.from === '$')
  );
}
