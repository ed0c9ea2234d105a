/** Renders an ExternalSecret's template without its values. */

import {
  type Operand,
  type Pipeline,
  parseTemplate,
  templateActions,
} from '../../core/formats/go-template.ts';
import { keysInParts, type Parts } from '../../core/ports/topology.ts';
import { namesInAction } from '../../core/text.ts';

/** After these functions, an app still gets the value itself. */
const keepsValue = new Set(['toString', 'trim', 'quote', 'squote', 'urlquery', 'toJson']);

const maxLength = 65_536;

/** A template with conditions, loops or variables yields unknown text. */
export function renderTemplate(text: string, input: (name: string) => Parts): Parts {
  const computed = (actions: readonly string[]): Parts => [
    { from: actions.flatMap(inputsOf).flatMap((name) => keysInParts(input(name))) },
  ];
  const actions = templateActions(text.slice(0, maxLength));
  const nodes = text.length > maxLength ? undefined : parseTemplate(text);
  if (!nodes?.every((node) => node.kind === 'text' || (node.kind === 'action' && !node.variables[0])))
    return computed(actions);
  // A comment is an action without a node.
  const sources = actions.filter((action) => !/^\{\{-?\s*\/\*/.test(action)).values();
  return nodes.flatMap((node): Parts => {
    if (node.kind === 'text') return [node.text];
    const source = sources.next().value ?? '';
    const name = insertedName(node.pipeline);
    return name === undefined ? computed([source]) : input(name);
  });
}

/** A string literal only names a key after `index .`. */
function inputsOf(action: string): readonly string[] {
  return namesInAction(action).filter(
    (name) => action.includes(`.${name}`) || action.includes(`. "${name}"`),
  );
}

function insertedName([command, ...rest]: Pipeline): string | undefined {
  const [first, ...args] = command ?? [];
  if (!rest.every(([head]) => head?.kind === 'function' && keepsValue.has(head.name))) return undefined;
  if (first?.kind === 'function' && first.name === 'index') return indexedName(args);
  return first?.kind === 'field' && first.from === '.' && first.fields.length === 1
    ? first.fields[0]
    : undefined;
}

function indexedName([root, name, another]: readonly Operand[]): string | undefined {
  const isRoot = root?.kind === 'field' && root.from === '.' && root.fields.length === 0;
  return isRoot && name?.kind === 'literal' && another === undefined ? name.text : undefined;
}
