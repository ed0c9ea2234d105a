/** Finds the values on whose format a template depends: those that it parses, and those that it puts into a URL. */

import {
  type Operand,
  type Pipeline,
  parseTemplate,
  type TemplateNode,
  templateActions,
} from '../../../core/formats/go-template.ts';
import { anyName, type TemplateUse } from '../../../core/ports/secret-sync.ts';
import { namesInAction } from '../../../core/text.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { copyOf } from '../../clients/kubernetes/fields.ts';
import { templateTexts } from '../generated-values.ts';
import { literalTextsOf } from './constructs.ts';
import type { SecretTemplate } from './template.ts';

/** The keys that lead from the template's input to a value. */
type ValuePath = TemplateUse['path'];

/** A text, made of literals and of values that are inserted as they are. */
type Parts = readonly (string | ValuePath)[];

interface Scope {
  readonly variables: Map<string, Parts>;
  readonly parsed: ValuePath[];
}

const parserNames =
  /(?:mustF|f)rom(?:Json|Yaml)(?:Array)?|split(?:List|n)?|(?:mustR|r)egexSplit|urlParse|filterPEM|filterCertChain|pkcs12(?:cert|key)(?:Pass)?|(?:fullP|p)emToPkcs12(?:Pass)?|jwkP(?:ublic|rivate)KeyPem/;

const parser = new RegExp(`^(?:${parserNames.source})$`);

const mentionsParser = new RegExp(`\\b(?:${parserNames.source})\\b`);

/** These functions leave the special characters of their last argument as they are. */
const passThrough = new Set(
  'toString trim trimAll trimPrefix trimSuffix default required quote squote upper lower b64dec indent nindent'.split(
    ' ',
  ),
);

/** Stands for text that the bot doesn't know. */
const unknown: Parts = ['x'];

/** Threat: templates that are built to fill the cache of every bot pod, or to grow exponentially when evaluated. */
const limits = { uses: 100, parts: 500, depth: 8, name: 253 };

export function findTemplateUses(template: SecretTemplate | undefined): readonly TemplateUse[] {
  const found = templateTexts(template)
    .filter((text) => text.includes('://') || mentionsParser.test(text))
    .flatMap(usesIn);
  const uses = uniqueBy(found, (use) => JSON.stringify(use));
  // With too many to keep, any value may be used in these ways.
  if (uses.length > limits.uses)
    return [...new Set(uses.map(({ as }) => as))].map((as) => ({ as, path: [anyName] }));
  return uses
    .filter(({ path }) => path.length <= limits.depth && path.every(({ length }) => length <= limits.name))
    .map(({ as, path }) => ({ as, path: path.map(copyOf) }));
}

/** Whether an action may output a value itself, at most trimmed, quoted or decoded, and not something computed from it. */
export function insertsValue(action: string, name: string): boolean {
  return guessOutput(action).some(
    (part) => typeof part === 'object' && [name, anyName].includes(part[0] ?? ''),
  );
}

function usesIn(text: string): readonly TemplateUse[] {
  const nodes = parseTemplate(text);
  if (nodes === undefined) return guessUses(text);
  const scope: Scope = { variables: rootVariables(), parsed: [] };
  const output = renderNodes(nodes, scope);
  return [...scope.parsed.map((path) => ({ as: 'structure' as const, path })), ...usesInUrls(output)];
}

/** The fallback for a template that can't be parsed as a whole. It looks at one action at a time. */
function guessUses(text: string): readonly TemplateUse[] {
  const actions = templateActions(text);
  const literals = literalTextsOf(text);
  const parts = actions.flatMap((action, at): Parts => [literals[at] ?? '', ...guessOutput(action)]);
  return [
    ...actions
      .filter((action) => mentionsParser.test(action))
      .flatMap(namesInAction)
      .map((name): TemplateUse => ({ as: 'structure', path: [name] })),
    // Calling any value a login would refuse entered values that have nothing to do with the URL.
    ...usesInUrls([...parts, ...literals.slice(-1)]).map(
      (use): TemplateUse => (use.path[0] === anyName ? { as: 'url', path: [anyName] } : use),
    ),
  ];
}

/** Without the rest of the template, a variable, a dot or a named template may stand for any value. */
function guessOutput(action: string): Parts {
  const anyValue: Parts = [[anyName]];
  if (/^\{\{-?\s*(?:if|else|end|range|with|define|break|continue)\b/.test(action)) return [];
  const nodes = parseTemplate(action.replace(/^\{\{-?\s*\$\w+\s*:?=/, '{{'));
  if (nodes === undefined) return anyValue;
  const variables = new Map<string, Parts>([
    ...(action.match(/\$\w+/g) ?? []).map((name) => [name, anyValue] as const),
    ...rootVariables(),
  ]);
  return renderNodes(nodes, { variables, parsed: [] }).map((part) =>
    typeof part === 'object' && part.length === 0 ? [anyName] : part,
  );
}

function rootVariables(): Scope['variables'] {
  return new Map(['.', '$'].map((name) => [name, [[]]]));
}

function usesInUrls(parts: Parts): readonly TemplateUse[] {
  const textOf = (some: Parts): string =>
    some.map((part) => (typeof part === 'string' ? part : 'x')).join('');
  const uses: TemplateUse[] = [];
  let url: string | undefined;
  for (const [index, part] of parts.entries()) {
    if (typeof part === 'string') url = openUrl(`${url ?? ''}${part}`);
    else if (url !== undefined) {
      const rest = textOf(parts.slice(index + 1, index + 6));
      uses.push({ as: /^[^\s"'/?#]*@/.test(rest) ? 'url-login' : 'url', path: part });
    }
  }
  return uses;
}

/** Returns `://` if a text ends inside a URL. */
function openUrl(text: string): string | undefined {
  const start = text.lastIndexOf('://');
  return start < 0 || /[\s"']/.test(text.slice(start)) ? undefined : '://';
}

function renderNodes(nodes: readonly TemplateNode[], scope: Scope): Parts {
  return nodes.flatMap((node) => renderNode(node, scope));
}

/** Renders both branches of a condition, and the body of a loop once. */
function renderNode(node: TemplateNode, scope: Scope): Parts {
  if (node.kind === 'text') return [node.text];
  const value = evaluatePipeline(node.pipeline, scope);
  const item = node.kind === 'range' ? fieldOf(value, anyName) : value;
  const { variables } = scope;
  for (const name of node.variables) variables.set(name, name === node.variables.at(-1) ? item : unknown);
  if (node.kind === 'action') return node.variables.length === 0 ? value : [];
  const dot = variables.get('.') ?? unknown;
  if (node.kind !== 'if') variables.set('.', item);
  const body = renderNodes(node.body, scope);
  variables.set('.', dot);
  return [...body, ...renderNodes(node.otherwise, scope)];
}

function evaluatePipeline(pipeline: Pipeline, scope: Scope): Parts {
  let piped: Parts[] = [];
  for (const [head, ...rest] of pipeline) {
    const args = [...rest.map((operand) => evaluateOperand(operand, scope)), ...piped];
    if (head?.kind === 'function') piped = [evaluateCall(head.name, args, scope).slice(0, limits.parts)];
    else if (head !== undefined) piped = [evaluateOperand(head, scope)];
  }
  return piped[0] ?? unknown;
}

function evaluateOperand(operand: Operand, scope: Scope): Parts {
  if (operand.kind === 'literal') return [operand.text.slice(0, limits.name)];
  if (operand.kind === 'function') return unknown;
  const { from, fields } = operand;
  const start =
    typeof from === 'string' ? (scope.variables.get(from) ?? unknown) : evaluatePipeline(from, scope);
  return fields.reduce((value, name) => fieldOf(value, name), start);
}

function fieldOf([path]: Parts, name: string): Parts {
  return typeof path === 'object' && path.length <= limits.depth ? [[...path, name]] : unknown;
}

function evaluateCall(name: string, args: readonly Parts[], scope: Scope): Parts {
  const [first = unknown, ...rest] = args;
  const last = rest.at(-1) ?? first;
  if (parser.test(name)) {
    // The last argument of these functions is the password for a new archive, which may be any text.
    const inputs = name.endsWith('ToPkcs12Pass') ? args.slice(0, -1) : args;
    scope.parsed.push(...inputs.flat().filter((part) => typeof part === 'object'));
    return last;
  }
  if (name === 'index' || name === 'get')
    return rest.reduce((value, [key]) => fieldOf(value, typeof key === 'string' ? key : anyName), first);
  if (name === 'printf') return format(first, rest);
  if (name === 'print') return args.flat();
  return passThrough.has(name) ? last : unknown;
}

function format([pattern]: Parts, args: readonly Parts[]): Parts {
  if (typeof pattern !== 'string') return unknown;
  return pattern.split(/%[sv]/).flatMap((text, index) => [text, ...(args[index] ?? [])]);
}
