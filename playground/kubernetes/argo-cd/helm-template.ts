/** Renders a chart template with a small subset of Helm: values, string literals, `if`, `quote` and `default`. */

import { valueAt } from '../api/kube-object.ts';

/** Matches a template action, `{{ … }}`. A string literal inside the action may contain braces. */
const action = /(\s*)\{\{(-\s)?((?:\/\*[\s\S]*?\*\/|`[^`]*`|"(?:[^"\\]|\\.)*"|[^`"])*?)(?:\s-\}\}\s*|\}\})/g;

const word = /`[^`]*`|"(?:[^"\\]|\\.)*"|\||[^\s|]+/g;

/** Renders a template against `.Values`, `.Release` and `.Chart`. Throws on any other Helm feature. */
export function renderHelmTemplate(template: string, root: object): string {
  /** For each enclosing `if`, whether its current branch is rendered. */
  const branches: boolean[] = [];
  const parts: string[] = [];
  const emit = (text: () => string): void => {
    if (branches.every(Boolean)) parts.push(text());
  };
  let position = 0;
  for (const match of template.matchAll(action)) {
    const [whole, space = '', trimsLeft, inside = ''] = match;
    emit(() => template.slice(position, match.index) + (trimsLeft === undefined ? space : ''));
    position = match.index + whole.length;
    const body = inside.trim();
    if (!followBranch(branches, body, root)) emit(() => textOf(evaluate(body, root)));
  }
  return parts.join('') + template.slice(position);
}

/** Handles `if`, `else`, `end` and comments. Returns false for an action that produces output. */
function followBranch(branches: boolean[], body: string, root: object): boolean {
  if (body.startsWith('if '))
    branches.push(branches.every(Boolean) && Boolean(evaluate(body.slice(3), root)));
  else if (body === 'else') branches.push(branches.pop() !== true);
  else if (body === 'end') branches.pop();
  else return body.startsWith('/*');
  return true;
}

function evaluate(pipeline: string, root: object): unknown {
  const [first = '', ...words] = pipeline.match(word) ?? [];
  let value = operand(first, root);
  while (words.length > 0) {
    const [pipe, name] = words.splice(0, 2);
    if (pipe === '|' && name === 'quote') value = JSON.stringify(textOf(value));
    else if (pipe === '|' && name === 'default')
      value = [value, operand(words.shift() ?? '', root)].find(Boolean);
    else throw unsupported(pipeline);
  }
  return value;
}

/**
 * Evaluates a literal or a field such as `.Values.name`. As in Helm, an unknown field renders as empty text. So if a
 * chart doesn't escape a `{{ .KEY }}` that is meant for an ExternalSecret's template, that placeholder disappears.
 */
function operand(text: string, root: object): unknown {
  if (text.startsWith('`')) return text.slice(1, -1);
  if (/^(?:"|\d+$)/.test(text)) return JSON.parse(text);
  if (/^(?:\.\w+)+$/.test(text)) return valueAt(root, ...text.split('.').slice(1));
  throw unsupported(text);
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : (JSON.stringify(value ?? undefined) ?? '');
}

function unsupported(text: string): Error {
  return new Error(`the simulated Helm doesn't support "${text}"`);
}
