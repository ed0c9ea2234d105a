/**
 * Handles Helm's template syntax for manifests in a chart's `templates/` directory. Helm and External Secrets use the
 * same `{{ … }}` syntax. An expression meant for External Secrets, such as `{{ .KEY }}`, must therefore be escaped,
 * or Helm silently renders it as an empty string.
 */

import type { DeployUnit } from '../core/ports/deployer.ts';
import { quote } from '../core/sanitize.ts';
import { helmNotEditable } from './errors.ts';
import type { RepositoryReader } from './manifests.ts';
import { plainDocuments, recordAt } from './yaml.ts';

/** Whether Helm renders this file: it is somewhere under a `templates/` directory next to a Chart.yaml. */
export async function isChartTemplate(repository: RepositoryReader, path: string): Promise<boolean> {
  const folders = path.split('/').slice(0, -1);
  for (const [at, name] of folders.entries()) {
    if (name !== 'templates') continue;
    const entries = await repository.listFolder(folders.slice(0, at).join('/'));
    if (entries?.some((entry) => entry.name === 'Chart.yaml') === true) return true;
  }
  return false;
}

/** Returns a template that Helm renders as exactly this text. */
export function escapeForHelm(text: string): string {
  return text.split('\n').map(escapeLine).join('\n');
}

function escapeLine(line: string): string {
  const [start, end] = [line.indexOf('{{'), line.lastIndexOf('}}') + 2];
  if (start < 0) return line;
  const expression = line.slice(start, end);
  // A raw string can't contain a backtick, so in that case only the opening braces are escaped.
  if (end < start + 4 || expression.includes('`') || line.includes('{{', end))
    return line.replaceAll('{{', '{{ `{{` }}');
  return `${line.slice(0, start)}{{ \`${expression}\` }}${line.slice(end)}`;
}

/** An action that only prints a string: {{ `text` }}, {{ "text" }} or {{ printf "text" }}. */
const escapeAction = /\{\{[ \t]*(printf?[ \t]+)?(?:`([^`]*)`|("(?:[^"\\\n]|\\["\\])*"))[ \t]*\}\}/y;

/** An action that inserts one value, such as {{ .Release.Namespace }}. */
const valueAction = /^\{\{[ \t]*(\.[\w.]+)[ \t]*(?:\|[ \t]*quote[ \t]*)?\}\}$/;

const placeholderPrefix = 'chatelaine-helm-value-';

function placeholder(index: number): string {
  return `${placeholderPrefix}${index}-`;
}

interface Unescaped {
  readonly text: string;
  /** The actions whose output depends on the chart's values, in order. */
  readonly expressions: readonly string[];
}

/** Resolves the escapes, and replaces every other Helm action with the result of `replace`. */
function resolveEscapes(template: string, replace: (action: string, index: number) => string): Unescaped {
  const expressions: string[] = [];
  let [text, at] = ['', 0];
  for (let start = template.indexOf('{{'); start >= 0; start = template.indexOf('{{', at)) {
    text += template.slice(at, start);
    const escaped = readEscape(template, start);
    const close = template.indexOf('}}', start);
    at = escaped?.end ?? (close < 0 ? template.length : close + 2);
    const action = template.slice(start, at);
    text += escaped?.text ?? replace(action, expressions.push(action) - 1);
  }
  return { text: text + template.slice(at), expressions };
}

function readEscape(
  template: string,
  start: number,
): { readonly text: string; readonly end: number } | undefined {
  escapeAction.lastIndex = start;
  const match = escapeAction.exec(template);
  if (match === null) return undefined;
  const [whole, printer, raw, quoted = ''] = match;
  const text = raw ?? quoted.slice(1, -1).replace(/\\(.)/g, '$1');
  // A string with a percent sign isn't a plain escape, because printf would treat the sign as a format specifier.
  return printer !== undefined && text.includes('%') ? undefined : { text, end: start + whole.length };
}

/** Resolves the escapes in a template. Other Helm actions stay as they are. */
export function unescapeHelm(template: string): Unescaped {
  return resolveEscapes(template, (action) => action);
}

/**
 * Approximates Helm's output: resolves the escapes, and fills in the release's name and namespace if they are known.
 * Use the result to find objects, not to edit them.
 */
export function renderForReading(template: string, unit: DeployUnit | undefined): string {
  const known = new Map([
    ['.Release.Name', unit?.releaseName],
    ['.Release.Namespace', unit?.defaultNamespace],
  ]);
  return resolveEscapes(template, (action) => known.get(valueAction.exec(action)?.[1] ?? '') ?? action).text;
}

/**
 * Escapes a snippet that a message tells the user to paste into a chart. It avoids backticks, which would end the
 * message's code span.
 */
export function escapeSnippet(text: string): string {
  return text.replaceAll('{{', '{{ "{{" }}');
}

/** The fields of `spec` that an edit has to understand. */
const editedFields = ['data', 'dataFrom', 'target', 'managed'];

/**
 * Applies an edit to the manifest that Helm would render, and escapes the lines that the edit adds. Other lines
 * stay as they are. Throws manifest-not-editable if the result would depend on the chart's values.
 */
export function editChartTemplate(
  { path, text: template }: { readonly path: string; readonly text: string },
  documentIndex: number,
  edit: (text: string) => string,
): string {
  const render = (text: string): Unescaped => resolveEscapes(text, (_, index) => placeholder(index));
  const { text, expressions } = render(template);
  const spec = recordAt(plainDocuments(text)?.[documentIndex], 'spec');
  const fields = JSON.stringify(editedFields.map((name) => spec[name]));
  const blocking = expressions.find(
    (each, index) => !valueAction.test(each) || fields.includes(placeholder(index)),
  );
  if (blocking !== undefined) throw dependsOnValues(path, blocking);
  const edited = edit(text);
  const result = restoreLines({ template, text }, edited);
  const check = render(result);
  const placeholders = edited.split(placeholderPrefix).length - 1;
  if (
    check.text === edited &&
    placeholders === expressions.length &&
    check.expressions.length === placeholders
  )
    return result;
  throw helmNotEditable(
    path,
    'it is a Helm template, and the change would copy or alter one of its Helm expressions',
  );
}

function dependsOnValues(path: string, expression: string): Error {
  const shown = quote(expression.slice(0, 80));
  return helmNotEditable(
    path,
    `it is a Helm template, and Chatelaine can’t tell how Helm would render ${shown}`,
  );
}

/** Gives each unchanged line its original form from the template, and escapes the others. */
function restoreLines(before: { readonly template: string; readonly text: string }, edited: string): string {
  const originals = before.template.split('\n');
  const positions = Map.groupBy(before.text.split('\n').entries(), ([, line]) => line);
  return edited
    .split('\n')
    .map((line) => originals[positions.get(line)?.shift()?.[0] ?? -1] ?? escapeLine(line))
    .join('\n');
}
