/** Parses the Go templates that External Secrets evaluates. */

export type TemplateNode =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'action'; readonly variables: readonly string[]; readonly pipeline: Pipeline }
  | TemplateBlock;

export interface TemplateBlock {
  readonly kind: 'if' | 'with' | 'range';
  readonly variables: readonly string[];
  readonly pipeline: Pipeline;
  readonly body: readonly TemplateNode[];
  readonly otherwise: readonly TemplateNode[];
}

/** Commands joined by `|`. Each command is a function with its arguments, or a single operand. */
export type Pipeline = readonly (readonly Operand[])[];

export type Operand =
  | { readonly kind: 'literal'; readonly text: string }
  | { readonly kind: 'function'; readonly name: string }
  /** `from` is `.`, a variable such as `$v`, or a pipeline in parentheses. */
  | { readonly kind: 'field'; readonly from: string | Pipeline; readonly fields: readonly string[] };

class UnsupportedSyntax extends Error {}

/** Returns undefined for invalid syntax, and for `define`, `template`, `break`, `continue` and reassignments. */
export function parseTemplate(source: string): readonly TemplateNode[] | undefined {
  try {
    const parser = new TemplateParser(source);
    const { nodes, closing } = parser.readNodes(0);
    return closing === undefined ? nodes : undefined;
  } catch (error) {
    if (error instanceof UnsupportedSyntax) return undefined;
    throw error;
  }
}

/** The deepest nesting that the parser accepts. Threat: a deeply nested template overflows the stack. */
const maxDepth = 20;

const tokenPattern =
  /\s*(-?\}\}|\/\*[\s\S]*?\*\/|"(?:[^"\\\n]|\\.)*"|`[^`]*`|:=|[|(,]|\)(?:\.\w+)*|\$\w*(?:\.\w+)*|(?:\.\w+)+|\.|-?\d[\d.]*|\w+|'\\?.'|[^\s"`/])/y;

/** Reads an action's tokens without its comments. Returns undefined if the action, a string or a comment isn't closed. */
function readTokens(source: string, from: number): { tokens: string[]; end: number } | undefined {
  tokenPattern.lastIndex = from;
  const tokens: string[] = [];
  for (;;) {
    const token = tokenPattern.exec(source)?.[1];
    if (token === undefined) return undefined;
    if (token.endsWith('}}')) return { tokens, end: tokenPattern.lastIndex };
    if (!token.startsWith('/*')) tokens.push(token);
  }
}

/** The actions (`{{ … }}`) of any template, in linear time. One that can't be read extends to the last `}}`. */
export function templateActions(source: string): readonly string[] {
  const actions: string[] = [];
  const last = source.lastIndexOf('}}');
  let start = source.indexOf('{{');
  while (start >= 0 && start < last) {
    const end = readTokens(source, start + 2)?.end ?? last + 2;
    actions.push(source.slice(start, end));
    start = source.indexOf('{{', end);
  }
  return actions;
}

const unsupportedKeywords = ['define', 'template', 'block', 'break', 'continue'];

class TemplateParser {
  readonly #source: string;
  #at = 0;

  constructor(source: string) {
    this.#source = source;
  }

  /** Reads up to the end of the template or the next `else` or `end`, whose tokens it returns as `closing`. */
  readNodes(depth: number): { nodes: TemplateNode[]; closing?: string[] } {
    if (depth > maxDepth) throw new UnsupportedSyntax();
    const nodes: TemplateNode[] = [];
    for (;;) {
      const text = this.#readText();
      if (text !== '') nodes.push({ kind: 'text', text });
      const tokens = this.#readAction();
      if (tokens === undefined) return { nodes };
      if (tokens[0] === 'end' || tokens[0] === 'else') return { nodes, closing: tokens };
      if (tokens.length > 0) nodes.push(this.#readNode(tokens, depth));
    }
  }

  #readNode(tokens: readonly string[], depth: number): TemplateNode {
    const [kind, ...rest] = tokens;
    if (kind !== 'if' && kind !== 'with' && kind !== 'range') return { kind: 'action', ...readHead(tokens) };
    const { nodes: body, closing } = this.readNodes(depth + 1);
    const block = { kind, ...readHead(rest), body } as const;
    if (closing === undefined) throw new UnsupportedSyntax();
    if (closing[0] === 'end') return { ...block, otherwise: [] };
    // `else if` shares its `end` with the first `if`.
    if (closing.length > 1) return { ...block, otherwise: [this.#readNode(closing.slice(1), depth + 1)] };
    const otherwise = this.readNodes(depth + 1);
    if (otherwise.closing?.[0] !== 'end') throw new UnsupportedSyntax();
    return { ...block, otherwise: otherwise.nodes };
  }

  #readText(): string {
    const next = this.#source.indexOf('{{', this.#at);
    const end = next < 0 ? this.#source.length : next;
    const text = this.#source.slice(this.#at, end);
    const trimmed = this.#source.endsWith('-}}', this.#at) ? text.trimStart() : text;
    this.#at = end;
    return this.#hasTrimMarker() ? trimmed.trimEnd() : trimmed;
  }

  #hasTrimMarker(): boolean {
    return /^\{\{-\s/.test(this.#source.slice(this.#at, this.#at + 4));
  }

  /** Returns the action's tokens without comments, or undefined at the end of the template. */
  #readAction(): string[] | undefined {
    if (this.#at >= this.#source.length) return undefined;
    const action = readTokens(this.#source, this.#at + (this.#hasTrimMarker() ? 3 : 2));
    if (action === undefined) throw new UnsupportedSyntax();
    this.#at = action.end;
    return action.tokens;
  }
}

/** Reads `$key, $value := pipeline`, where the declaration is optional. */
function readHead(tokens: readonly string[]): Pick<TemplateBlock, 'variables' | 'pipeline'> {
  const start = tokens.indexOf(':=') + 1;
  const variables = tokens.slice(0, start).filter((token) => token.startsWith('$'));
  const rest = tokens.slice(start).toReversed();
  const pipeline = readPipeline(rest, 0);
  if (rest.length > 0) throw new UnsupportedSyntax();
  return { variables, pipeline };
}

/** Pops tokens from the reversed list, and stops before a closing parenthesis. */
function readPipeline(tokens: string[], depth: number): Pipeline {
  if (depth > maxDepth) throw new UnsupportedSyntax();
  const commands: Operand[][] = [[]];
  while (tokens.at(-1)?.startsWith(')') === false) {
    const token = tokens.pop() ?? '';
    if (token === '|') commands.push([]);
    else commands.at(-1)?.push(token === '(' ? readGroup(tokens, depth) : toOperand(token));
  }
  if (commands.some(({ length }) => length === 0)) throw new UnsupportedSyntax();
  return commands;
}

function readGroup(tokens: string[], depth: number): Operand {
  const from = readPipeline(tokens, depth + 1);
  const closing = tokens.pop();
  if (closing === undefined) throw new UnsupportedSyntax();
  return { kind: 'field', from, fields: closing.split('.').slice(1) };
}

function toOperand(token: string): Operand {
  if (token.startsWith('`')) return { kind: 'literal', text: token.slice(1, -1) };
  if (token.startsWith('"')) return { kind: 'literal', text: unquote(token) };
  if (/^-?\d/.test(token)) return { kind: 'literal', text: token };
  if (/^[.$]/.test(token)) {
    const [from = '', ...fields] = token.split('.');
    return { kind: 'field', from: from || '.', fields: fields.filter((field) => field !== '') };
  }
  if (!/^\w+$/.test(token) || unsupportedKeywords.includes(token)) throw new UnsupportedSyntax();
  return { kind: 'function', name: token };
}

function unquote(token: string): string {
  try {
    return String(JSON.parse(token));
  } catch {
    throw new UnsupportedSyntax();
  }
}
