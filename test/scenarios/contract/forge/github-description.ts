import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Transport } from '../../../../src/adapters/clients/http.ts';

/*
 * GitHub's OpenAPI description as `@octokit/openapi-types` has it: 5 MB, where the description itself comes with 400. It is
 * made of types, so the compiler is what compares. It knows parameters, bodies, values and statuses, and refuses what isn't
 * there.
 */

/** A request from the bot, and the mock's response. */
export interface Exchange {
  readonly method: string;
  readonly url: string;
  readonly body: string | undefined;
  readonly status: number;
  readonly answer: unknown;
}

/** A transport that records its traffic in `exchanges`. */
export function recordExchanges(
  transport: Pick<Transport, 'send' | 'close'>,
  exchanges: Exchange[],
): Pick<Transport, 'send' | 'close'> {
  return {
    async send(request) {
      const answer = await transport.send(request);
      const { method, url, body } = request;
      exchanges.push({ method, url, body, status: answer.status, answer: answer.body });
      return answer;
    },
    close: () => transport.close(),
  };
}

/**
 * Returns one line for each operation, parameter, body field, success status or mock response field
 * that GitHub's API description lacks. The mock may omit response fields.
 */
export async function findUndescribed(
  exchanges: readonly Exchange[],
  api: string,
): Promise<readonly string[]> {
  const require = createRequire(import.meta.url);
  const types = join(dirname(require.resolve('@octokit/openapi-types/package.json')), 'types.d.ts');
  const templates = readTemplates(await readFile(types, 'utf8'));
  const byCheck = new Map<string, string>();
  for (const exchange of exchanges) {
    const check = toCheck(exchange, api, templates);
    byCheck.set(check, `${exchange.method} ${exchange.url.slice(api.length)} (${exchange.status})`);
  }
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-description-'));
  try {
    const file = join(folder, 'exchanges.ts');
    const head = preamble(types);
    await writeFile(file, [head, ...byCheck.keys()].join('\n'));
    const first = head.split('\n').length + 1;
    const asked = [...byCheck.values()];
    const errors = await compile(dirname(require.resolve('typescript/package.json')), file);
    return errors.map(({ line, message }) => `${asked[line - first] ?? `line ${line}`}: ${message}`);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

interface Template {
  readonly path: string;
  readonly pattern: RegExp;
}

/**
 * The paths in the description, such as `/repos/{owner}/{repo}/pulls`, with the most specific
 * first.
 */
function readTemplates(types: string): readonly Template[] {
  const paths = types.slice(0, types.indexOf('export interface webhooks'));
  const parameter = /\{[^}]+\}/g;
  return [...paths.matchAll(/^ {2}"(\/[^"]*)": \{$/gm)]
    .map(([, path = '']) => ({ path, own: path.replace(parameter, '').length }))
    .toSorted((a, b) => b.own - a.own)
    .map(({ path }) => {
      // File, branch and label names can contain slashes.
      const pattern = path
        .replace(/\{(?:path|ref|branch|basehead|name)\}$/, '.+')
        .replace(parameter, '[^/]+');
      return { path, pattern: new RegExp(`^${pattern}$`) };
    });
}

function toCheck(
  { method, url, body, status, answer }: Exchange,
  api: string,
  templates: readonly Template[],
): string {
  const { pathname, searchParams } = new URL(url);
  const asked = decodeURIComponent(pathname.slice(new URL(api).pathname.length));
  const path = templates.find(({ pattern }) => pattern.test(asked))?.path ?? asked;
  const query = JSON.stringify(Object.fromEntries(searchParams));
  const operation = `${JSON.stringify(path)}, ${JSON.stringify(method.toLowerCase())}`;
  const request = `asked<${operation}>(${query}, ${body ?? 'undefined'});`;
  const isTold = status < 300 && answer !== undefined;
  return isTold ? `${request} told<${operation}, ${status}>(${JSON.stringify(answer)});` : request;
}

/** Converts the description's types into the types that `asked` and `told` accept. */
function preamble(types: string): string {
  return `import type { paths } from ${JSON.stringify(types)};
type Operation<Path, Method> = Path extends keyof paths ? (Method extends keyof paths[Path] ? paths[Path][Method] : never) : never;
type At<Whole, Key> = Key extends keyof Whole ? Whole[Key] : undefined;
type InUrl<Query> = { [Key in keyof Query]: NonNullable<Query[Key]> extends number ? \`\${number}\` : NonNullable<Query[Key]> extends boolean ? \`\${boolean}\` : Query[Key] };
type Query<Operation> = At<At<Operation, 'parameters'>, 'query'> extends infer Known ? ([Known] extends [undefined] ? Record<string, never> : InUrl<NonNullable<Known>>) : never;
type Json<Message> = [Message] extends [undefined] ? undefined : At<At<NonNullable<Message>, 'content'>, 'application/json'>;
type Some<Whole> = Whole extends readonly (infer Entry)[] ? readonly Some<Entry>[] : Whole extends object ? { readonly [Key in keyof Whole]?: Some<Whole[Key]> } : Whole;
declare function asked<Path, Method>(query: Query<Operation<Path, Method>>, body: Json<At<Operation<Path, Method>, 'requestBody'>>): void;
declare function told<Path, Method, Status>(answer: Some<Json<At<At<Operation<Path, Method>, 'responses'>, Status>>>): void;`;
}

interface CompilerError {
  readonly line: number;
  readonly message: string;
}

async function compile(typescript: string, file: string): Promise<readonly CompilerError[]> {
  const options = ['--ignoreConfig', '--noEmit', '--strict', '--skipLibCheck', '--pretty', 'false'];
  const modules = [
    '--allowImportingTsExtensions',
    '--module',
    'nodenext',
    '--target',
    'es2024',
    '--types',
    '',
  ];
  const compiler = spawn(process.execPath, [join(typescript, 'bin/tsc'), ...options, ...modules, file], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(compiler, 'close');
  const said = await text(compiler.stdout);
  const [code] = await closed;
  if (code !== 0 && said === '') throw new Error(`the compiler ended with ${code}`);
  return said.split('\n').flatMap((each) => {
    if (/^\s/.test(each) || each === '') return [];
    const [, line, message = each] = /\((\d+),\d+\): error \w+: (.*)$/.exec(each) ?? [];
    return [{ line: Number(line ?? 0), message: message.slice(0, 300) }];
  });
}
