/** Decides whether the output of a Go template changes when some of its inputs do. */

import {
  type Operand,
  type Pipeline,
  parseTemplate,
  type TemplateBlock,
  type TemplateNode,
} from '../../../core/formats/go-template.ts';
import {
  type Change,
  combine,
  derivedFrom,
  fieldOf,
  type TracedValue,
  unchanged,
} from '../effects/traced-value.ts';
import { findOtherAction, isPureFunction } from './constructs.ts';

interface Scope {
  /** The variables by name, including `.` and `$`. */
  readonly variables: Map<string, TracedValue>;
  /** How many evaluation steps are left. Threat: without a limit, nested `range` blocks take exponential time. */
  readonly budget: { steps: number };
}

const maxSteps = 20_000;

/**
 * Works out whether a template's output changes with the given input. The result also has the output itself (`text`)
 * if all of it is known, as in a template that renames a key.
 */
export function traceTemplate(source: string, input: TracedValue): TracedValue {
  const nodes = parseTemplate(source);
  if (nodes === undefined || !isUnderstood(source, nodes)) return derivedFrom([input]);
  const variables = new Map(['.', '$'].map((name) => [name, input]));
  const budget = { steps: maxSteps };
  const output = traceNodes(nodes, { variables, budget });
  return budget.steps < 0 ? derivedFrom([input]) : output;
}

/** Whether a value can only reach the output in the ways that this file follows. */
export function isUnderstood(source: string, nodes = parseTemplate(source)): boolean {
  return nodes?.every(isPureNode) === true && findOtherAction(source) === undefined;
}

function isPureNode(node: TemplateNode): boolean {
  if (node.kind === 'text') return true;
  const inner = node.kind === 'action' ? [] : [...node.body, ...node.otherwise];
  return isPurePipeline(node.pipeline) && inner.every(isPureNode);
}

function isPurePipeline(pipeline: Pipeline): boolean {
  return pipeline.flat().every((operand) => {
    if (operand.kind === 'function') return isPureFunction(operand.name);
    return operand.kind === 'literal' || typeof operand.from === 'string' || isPurePipeline(operand.from);
  });
}

function traceNodes(nodes: readonly TemplateNode[], scope: Scope): TracedValue {
  scope.budget.steps -= nodes.length + scope.variables.size;
  if (scope.budget.steps < 0) return unchanged;
  return concatenate(nodes.map((node) => traceNode(node, scope)));
}

function concatenate(parts: readonly TracedValue[]): TracedValue {
  const isKnown = parts.every(({ text }) => text !== undefined);
  return {
    change: combine(parts.map(({ change }) => change)),
    text: isKnown ? parts.map(({ text }) => text).join('') : undefined,
  };
}

function traceNode(node: TemplateNode, scope: Scope): TracedValue {
  if (node.kind === 'text') return { change: 'no', text: node.text };
  const value = tracePipeline(node.pipeline, scope);
  if (node.kind === 'range') return { change: traceRange(node, value, scope) };
  if (node.kind !== 'action') return { change: traceCondition(node, value, scope) };
  for (const name of node.variables) scope.variables.set(name, value);
  return node.variables.length === 0 ? value : { change: 'no', text: '' };
}

function withVariables(scope: Scope, added: readonly (readonly [string, TracedValue])[]): Scope {
  return { ...scope, variables: new Map([...scope.variables, ...added]) };
}

function traceCondition(block: TemplateBlock, condition: TracedValue, scope: Scope): Change {
  const names = block.kind === 'with' ? ['.', ...block.variables] : block.variables;
  const bound = names.map((name) => [name, condition] as const);
  const body = traceNodes(block.body, withVariables(scope, bound));
  const otherwise = traceNodes(block.otherwise, withVariables(scope, []));
  // A new value is never empty, so `if .key` takes its first branch. The old value may have taken the other one.
  if (condition.change === 'yes') return body.change === 'yes' ? 'yes' : 'maybe';
  if (body.change === 'yes' && otherwise.change === 'yes') return 'yes';
  return derivedFrom([condition, body, otherwise]).change;
}

function traceRange(block: TemplateBlock, collection: TracedValue, scope: Scope): Change {
  const { fields, otherFields } = collection;
  const items: (readonly [string | undefined, TracedValue])[] = [...(fields ?? [])];
  if (fields === undefined) items.push([undefined, derivedFrom([collection])]);
  else if (otherFields !== undefined) items.push([undefined, { change: otherFields }]);
  const [valueName = '.', keyName = ''] = block.variables.toReversed();
  const outputs = items.map(([text, value]) => {
    const key = { change: 'no', text } as const;
    const bound = [['.', value] as const, [valueName, value] as const, [keyName, key] as const];
    const output = traceNodes(block.body, withVariables(scope, bound));
    // If the collection's keys are unknown, it may be empty or may change its length, so the most that can be said is
    // that the output may change.
    if (fields === undefined) return derivedFrom([output, value]);
    // A new key adds an iteration, which may print something even if it doesn't use the value.
    const mayBeNew = value.isNew === true || text === undefined;
    return mayBeNew ? { change: combine([output.change, derivedFrom([value]).change]) } : output;
  });
  const ifEmpty = derivedFrom([traceNodes(block.otherwise, withVariables(scope, []))]);
  return combine([...outputs, ifEmpty].map(({ change }) => change));
}

function tracePipeline(pipeline: Pipeline, scope: Scope): TracedValue {
  let piped: TracedValue[] = [];
  for (const [head, ...rest] of pipeline) {
    scope.budget.steps -= rest.length + 1;
    const args = [...rest.map((operand) => traceOperand(operand, scope)), ...piped];
    if (head?.kind === 'function') piped = [traceCall(head.name, args)];
    else if (head !== undefined) piped = [traceOperand(head, scope)];
  }
  return piped[0] ?? unchanged;
}

function traceOperand(operand: Operand, scope: Scope): TracedValue {
  if (operand.kind === 'literal') return { change: 'no', text: operand.text };
  if (operand.kind === 'function') return traceCall(operand.name, []);
  const { from, fields } = operand;
  const start =
    typeof from === 'string' ? (scope.variables.get(from) ?? unchanged) : tracePipeline(from, scope);
  return fields.reduce((value, name) => fieldOf(value, name), start);
}

/** These functions convert their argument to or from text, and keep its structure. */
const conversions = new Set(
  'fromJson mustFromJson fromYaml toJson mustToJson toRawJson toPrettyJson toYaml toString required'.split(
    ' ',
  ),
);

/** The result of these functions changes whenever their last argument does. */
const encodings = new Set(
  `b64enc b64dec b32enc upper lower trim trimPrefix trimSuffix trimAll replace indent nindent default
  sha1sum sha256sum sha512sum bcrypt`.split(/\s+/),
);

/** The result of these functions contains all their arguments. */
const formatters = new Set('print println cat quote squote urlquery html js htpasswd'.split(' '));

/** The functions that are commonly used to rename keys. */
const textFunctions = new Map<string, (...args: string[]) => string>([
  ['upper', (text) => text.toUpperCase()],
  ['lower', (text) => text.toLowerCase()],
  ['base', (text) => text.slice(text.lastIndexOf('/') + 1)],
  ['replace', (old, next, text = '') => text.split(old).join(next)],
  ['trimPrefix', (prefix, text = '') => (text.startsWith(prefix) ? text.slice(prefix.length) : text)],
  [
    'trimSuffix',
    (suffix, text = '') => (text.endsWith(suffix) ? text.slice(0, -suffix.length || undefined) : text),
  ],
]);

/**
 * The longest argument for which a text function is evaluated. Threat: a chain of `replace` calls grows a text
 * exponentially.
 */
const maxTextLength = 1_024;

function traceCall(name: string, args: readonly TracedValue[]): TracedValue {
  const text = evaluateCall(name, args);
  if (text !== undefined) return { change: 'no', text };
  const [first = unchanged, ...rest] = args;
  const last = rest.at(-1) ?? first;
  if (['index', 'get'].includes(name)) return rest.reduce((value, key) => lookUp(value, key), first);
  // This function reads another Kubernetes Secret, which may hold the value too.
  if (name === 'getSecretKey') return { change: 'maybe' };
  if (conversions.has(name)) return { ...last, text: undefined };
  if (encodings.has(name)) return { change: combine([last.change, derivedFrom(args).change]) };
  return printsEverything(name, first)
    ? { change: combine(args.map(({ change }) => change)) }
    : derivedFrom(args);
}

/** Returns undefined unless the function and all its arguments are known. */
function evaluateCall(name: string, args: readonly TracedValue[]): string | undefined {
  const texts = args.flatMap(({ text }) => (text !== undefined && text.length <= maxTextLength ? text : []));
  return args.length > 0 && texts.length === args.length ? textFunctions.get(name)?.(...texts) : undefined;
}

/**
 * Whether a function's output contains all of its arguments in full. For `printf` that depends on the format: a
 * precision such as `%.4s` or an index such as `%[1]s` leaves out part of the arguments.
 */
function printsEverything(name: string, { text: format }: TracedValue): boolean {
  if (name !== 'printf') return formatters.has(name);
  return format !== undefined && !/%[^a-z%]*[.[]|%[Tp]/.test(format);
}

function lookUp(object: TracedValue, key: TracedValue): TracedValue {
  return key.text === undefined ? derivedFrom([object, key]) : fieldOf(object, key.text);
}
