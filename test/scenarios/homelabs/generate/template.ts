/** Builds the template of an app's ExternalSecret. */

import type { App } from './variants.ts';

/** A key of the Secret, and its template. */
type Line = readonly [key: string, text: string];

export interface Template {
  readonly template: object | undefined;
  /** The keys that the app expects in its Secret. Mistakes concern the last. */
  readonly keys: readonly string[];
}

const field = (name: string): string => `{{ .${name} }}`;
const ownNames = (names: readonly string[]): Line[] => names.map((name) => [name, field(name)]);
const file = (names: readonly string[], text: string): Line[] => [
  ['config.yaml', [text, ...names.map((name) => `${name.toLowerCase()}: ${field(name)}`), ''].join('\n')],
];

const linesOf: Record<App['template'], (names: readonly string[]) => Line[]> = {
  none: () => [],
  'own names': ownNames,
  renamed: (names) => names.map((name) => [name.toLowerCase().replaceAll('_', '-'), field(name)]),
  constant: (names) => [['LOG_LEVEL', 'info'], ...ownNames(names)],
  file: (names) => file(names, 'listen: 0.0.0.0:8080'),
  'file with brackets': (names) => file(names, 'no_proxy: [.svc, .cluster.local]'),
  'file with braces': (names) => file(names, 'title: "[{{ "{{" }} .Status {{ "}}" }}]"'),
  url: (names) => [['SERVICE_URL', `https://service.example/${names.map(field).join('/')}`]],
  'merge policy': (names) => [['CALLBACK_URL', `https://hooks.example/${field(names.at(-1) ?? '')}`]],
  templateFrom: ownNames,
  set: (names) =>
    names.map((name) => [name, `{{ $all := dict }}{{ $_ := set $all "value" .${name} }}{{ $all.value }}`]),
  merge: (names) =>
    names.map((name) => [name, `{{ $all := merge (dict "value" .${name}) (dict) }}{{ $all.value }}`]),
};

/** What Helm leaves of a template whose braces weren't escaped. */
const consume = (text: string): string => text.replaceAll(/\{\{ (?:"[{}]+"|[^}]*) \}\}/g, '');

const mistakes: Partial<Record<App['mistake'], (last: Line, others: Line[], name: string) => Line[]>> = {
  'renamed key': ([key, text], others) => [...others, [renamed(key), text]],
  'dropped key': (_last, others) => (others.length > 0 ? others : [['LOG_LEVEL', 'info']]),
  'consumed line': ([key, text], others) => [...others, [key, text.replace(/[^\n]+\n?$/, consume)]],
  'consumed template': (last, others) => [...others, last].map(([key, text]) => [key, consume(text)]),
  'mistyped key': ([key, text], others, name) => [
    ...others,
    [key, text.replace(`.${name}`, `.${name.replace('HOOK', 'HOK')}`)],
  ],
};

/** The name that the mistake `renamed key` gives a key. It doesn't contain the old name. */
export function renamed(key: string): string {
  return `${key.slice(0, 3)}2${key.slice(3)}`;
}

/** `names` are the keys as the ExternalSecret has read them. */
export function templateOf({ template, mistake }: App, names: readonly string[]): Template {
  const right = linesOf[template](names);
  const last = right.at(-1);
  if (last === undefined) return { template: undefined, keys: names };
  const lines = mistakes[mistake]?.(last, right.slice(0, -1), names.at(-1) ?? '') ?? right;
  const isMerged = template === 'merge policy';
  const content =
    template === 'templateFrom'
      ? { templateFrom: [{ literal: lines.map(([key, text]) => `${key}: "${text}"\n`).join('') }] }
      : { data: Object.fromEntries(lines) };
  return {
    template: { engineVersion: 'v2', ...(isMerged && { mergePolicy: 'Merge' }), ...content },
    keys: [...(isMerged ? names : []), ...right.map(([key]) => key)],
  };
}
