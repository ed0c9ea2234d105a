/** Finds the settings in a configuration file or a connection string. */

import { markParts, type Parts, type Setting } from '../../core/ports/topology.ts';

export const configFileName = /\.(?:ini|toml|json|ya?ml|conf|cfg|env|properties)$/;

const maxLines = 1_000;

/** Each setting is named after its section and its parents: `auth.generic_oauth_client_id`. */
export function settingsInText(name: string, value: Parts): readonly Setting[] {
  if (!value.some((part) => typeof part === 'string' && /[={\n]/.test(part))) return [];
  const { text, partsOf } = markParts(value);
  const pairs =
    pairsInJson(text) ??
    (text.trim().includes('\n') ? pairsInLines(text) : pairsInConnectionString(name, text));
  return pairs.map(([key, piece]) => ({ name: key, value: partsOf(piece) }));
}

type Pair = readonly [name: string, value: string];

/** Returns undefined unless the text is a JSON object. */
function pairsInJson(text: string): readonly Pair[] | undefined {
  const pairsUnder = (path: readonly string[], value: unknown): readonly Pair[] => {
    if (typeof value !== 'object')
      return [[path.join('_').slice(0, 500), typeof value === 'string' ? value : JSON.stringify(value)]];
    return path.length > 8
      ? []
      : Object.entries(value ?? {}).flatMap(([key, each]) => pairsUnder([...path, key], each));
  };
  try {
    return /^\s*\{/.test(text) ? pairsUnder([], JSON.parse(text)).slice(0, maxLines) : undefined;
  } catch {
    return undefined;
  }
}

/** Reads `host=db user=app` and `Host=db;Username=app`. */
function pairsInConnectionString(name: string, text: string): readonly Pair[] {
  const pairs = text.split(/[\s;]+/, 20).flatMap((word) => (word === '' ? [] : [/^(\w+)=(.*)$/.exec(word)]));
  // A quoted password could contain anything, including what looks like another setting.
  if (pairs.length < 2 || /['"]/.test(text)) return [];
  return pairs.flatMap((pair) => (pair === null ? [] : [[`${name}_db_${pair[1]}`, pair[2] ?? '']]));
}

/** Understands the common subset of INI, TOML, YAML and dotenv: one setting on each line. */
function pairsInLines(text: string): readonly Pair[] {
  const pairs: Pair[] = [];
  let parents: { readonly indent: number; readonly name: string }[] = [];
  for (const [at, line] of text.split('\n', maxLines).entries()) {
    const section = /^\s*\[+([\w. "-]{1,100})\]+\s*$/.exec(line)?.[1];
    if (section !== undefined) parents = [{ indent: -1, name: section.replace(/\W+/g, '_') }];
    const match = settingLine.exec(line);
    if (match === null) continue;
    const [, space, dash, key, rest] = match as unknown as readonly [string, string, string, string, string];
    const indent = space.length + dash.length;
    parents = parents.filter((each) => each.indent < (dash ? indent - 1 : indent));
    // The items of a list have the same keys, so each gets a name of its own.
    if (dash) parents.push({ indent: indent - 1, name: String(at) });
    if (rest === '') parents.push({ indent, name: key });
    else pairs.push([[...parents.map((each) => each.name), key].join('_'), unquote(rest)]);
  }
  return pairs;
}

const settingLine = /^( {0,40})(- +|)([\w.-]{1,100}) {0,40}(?:=|:(?= |$)) {0,40}(.{0,1000})$/;

function unquote(text: string): string {
  return /^(["'])(.*?)\1/.exec(text)?.[2] ?? text.replace(/ #.*/, '').trim();
}
