/** Reads the arguments of `chatelaine write`. No error repeats one, because it may be a value that was typed by mistake. */

import { z } from 'zod';
import { fingerprintPattern } from '../../changes/entry/fingerprint.ts';
import {
  encodings,
  type LineKey,
  type LineWrite,
  type SecretKey,
  type WriteLine,
} from '../../changes/entry/line.ts';
import { KeyName, Namespace, ResourceName, VaultMount, VaultPath } from '../../core/names/names.ts';
import { parseFlags } from '../../interfaces/terminal/command-line.ts';
import { maxValueLength, recipeProblem, StoredRecipe } from '../../keys/values/generate.ts';
import { refusal } from './errors.ts';

export interface WriteArguments {
  readonly line: WriteLine;
  /** The files that have entered values, by key. */
  readonly files: ReadonlyMap<LineKey, string>;
  readonly yes: boolean;
}

const repeatable = ['--from-secret', '--for', '--except', '--from-file', '--generate', '--all-of'];
const lineFlags = [
  '--from',
  '--from-version',
  '--mount',
  '--request',
  '--fingerprint',
  ...repeatable.slice(0, 4),
];
const pathFlags = ['--after', '--generate', '--all-of'];

interface Flags {
  readonly words: readonly string[];
  readonly all: (name: string) => readonly string[];
}

function wrong(problem: string): never {
  throw refusal(problem, 'Copy the whole line from Chatelaine’s message, or run `chatelaine write --help`.');
}

function parse<Schema extends z.ZodType>(schema: Schema, input: unknown, what: string): z.output<Schema> {
  const result = schema.safeParse(input);
  return result.success ? result.data : wrong(`${what} is missing or not valid`);
}

function readFlags(argv: readonly string[], names: readonly string[]): Flags {
  const { words, given, flagWithoutValue } = parseFlags(argv, names);
  if (flagWithoutValue !== undefined) wrong(`${flagWithoutValue} requires a value`);
  const all = (name: string): readonly string[] =>
    given.flatMap(([each, value]) => (each === name ? value : []));
  const repeated = names.find((name) => !repeatable.includes(name) && all(name).length > 1);
  return repeated === undefined ? { words, all } : wrong(`${repeated} is given twice`);
}

const Version = z
  .string()
  .regex(/^\d{1,9}$/)
  .transform(Number);
const Encoding = z.enum(encodings).optional();

/** Throws bad-argument. */
export function readWriteArguments(argv: readonly string[]): WriteArguments {
  const flags = readFlags(argv, lineFlags);
  const words = flags.words.filter((word) => word !== '--yes' && word !== '--repair');
  const groups: string[][] = [[]];
  for (const word of words) {
    if (word === '--and') groups.push([]);
    else groups.at(-1)?.push(word);
  }
  const paths = groups.map((group) => readFlags(group, pathFlags));
  const mount = parse(VaultMount, flags.all('--mount')[0] ?? paths[0]?.words[0]?.split('/')[0], 'the path');
  const source = readSource(flags, mount);
  const writes = paths.map((each) => readWrite(each, { mount, source }));
  const line = { mount, writes, source, isRepair: flags.words.includes('--repair'), ...readRequest(flags) };
  if (new Set(writes.map(({ path }) => path)).size < writes.length) wrong('a path is given twice');
  if (line.isRepair && source === undefined) wrong('--repair needs a source');
  return { line, files: readFiles(flags, line), yes: flags.words.includes('--yes') };
}

function readPath(word: string | undefined, mount: VaultMount): VaultPath {
  const path = word?.startsWith(`${mount}/`) ? word.slice(mount.length + 1) : undefined;
  return parse(VaultPath, path, 'a path, which must start with the mount,');
}

function readRequest({ all }: Flags): Pick<WriteLine, 'request' | 'fingerprint'> {
  const [[named], [alone]] = [all('--request'), all('--fingerprint')];
  if (named === undefined && alone === undefined) return {};
  const [, request, printed] = /^([\w-]{1,64})-(\w+)$/.exec(named ?? '') ?? [];
  const fingerprint = named === undefined ? alone : printed;
  return {
    request,
    fingerprint: parse(z.string().regex(fingerprintPattern), fingerprint, 'the fingerprint'),
  };
}

function readSource({ all }: Flags, mount: VaultMount): WriteLine['source'] {
  const secrets = all('--from-secret').map((name) => parse(ResourceName, name, 'the name in --from-secret'));
  const [from] = all('--from');
  if (secrets.length === 0) {
    if (all('--for').length + all('--except').length > 0) wrong('--for and --except need --from-secret');
    if (from === undefined && all('--from-version').length === 0) return undefined;
    const version = parse(Version.pipe(z.number().min(1)), all('--from-version')[0], '--from-version');
    return { kind: 'path', path: readPath(from, mount), version };
  }
  if (from !== undefined) wrong('a line can’t have both --from and --from-secret');
  const names = all('--for').map((each) =>
    parse(z.tuple([Namespace, ResourceName]), each.split('/'), '--for'),
  );
  const [namespace, another] = new Set(names.map(([each]) => each));
  if (namespace === undefined || another !== undefined)
    return wrong('--for must name ExternalSecrets of one namespace');
  const except = all('--except').flatMap((list) =>
    list.split(',').map((each) => readSecretKey(each, secrets)),
  );
  return { kind: 'secrets', namespace, externalSecrets: names.map(([, name]) => name), secrets, except };
}

/** `KEY`, or `SECRET/KEY` if the line has several Secrets. */
function readSecretKey(word: string, secrets: readonly string[]): SecretKey {
  const parts = secrets.length === 1 ? [secrets[0], word] : word.split('/');
  const [secret, key] = parse(
    z.tuple([z.enum(secrets), z.string().regex(/^[\w.-]+$/)]),
    parts,
    'a Secret’s key',
  );
  return { secret, key };
}

function readWrite(
  { words: [where, ...named], all }: Flags,
  line: Pick<WriteLine, 'mount' | 'source'>,
): LineWrite {
  const { mount, source } = line;
  if ([where, ...named].some((word) => word?.startsWith('-'))) wrong('the line has an unknown flag');
  const [path, after] = [readPath(where, mount), parse(Version, all('--after')[0], '--after')];
  if (source !== undefined && all('--generate').length > 0) wrong('a copy can’t generate a value');
  if (source?.kind === 'secrets')
    return { path, after, ...readCopiedKeys(named, all('--all-of'), source.secrets) };
  if (all('--all-of').length > 0) wrong('--all-of needs --from-secret');
  const keys = [...named.map(readKey), ...all('--generate').map(readGeneratedKey)];
  assertValidKeys(keys, source !== undefined);
  return { path, after, keys };
}

function assertValidKeys(keys: readonly LineKey[], isCopy: boolean): void {
  if (keys.length === 0 && !isCopy) wrong('the line names no key');
  if (isCopy && keys.some(({ isNested }) => isNested)) wrong('a copy only takes top-level keys');
  const overlaps = (a: LineKey, b: LineKey): boolean =>
    a.name === b.name || (b.isNested === true && b.name.startsWith(`${a.name}.`));
  if (keys.some((a) => keys.some((b) => a !== b && overlaps(a, b)))) wrong('a key is given twice');
}

function readKey(word: string): LineKey {
  if (word.includes('='))
    wrong('a value can’t be an argument. If you typed one, remove it from your shell’s history');
  const isNested = word.includes('/');
  const name = isNested && word.includes('.') ? undefined : word.replaceAll('/', '.');
  return { name: parse(KeyName, name, 'a key’s name'), ...(isNested && { isNested }) };
}

function readGeneratedKey(word: string): LineKey {
  const [, key = '', kind, length, alphabet = 'alphanumeric'] =
    /^([^=]+)=(\w+):(\d+)(?::(.+))?$/.exec(word) ?? [];
  const recipe = parse(StoredRecipe, { kind, length: Number(length), alphabet }, '--generate');
  // Threat: a forged line generates a value that is easy to guess.
  const problem = recipe.length > maxValueLength ? 'a generated value is too long' : recipeProblem(recipe);
  return problem === undefined ? { ...readKey(key), recipe } : wrong(problem);
}

function readCopiedKeys(
  named: readonly string[],
  rest: readonly string[],
  secrets: readonly string[],
): Pick<LineWrite, 'keys' | 'allOf'> {
  const split = (word: string): readonly [string, LineKey['encoding']] => {
    const [text, encoding] = parse(z.tuple([z.string(), Encoding]), word.split(':'), 'an encoding');
    return [text, encoding];
  };
  const keys = named.map(split).map(([text, encoding]): LineKey => {
    const [name, from = name] = parse(
      z.tuple([KeyName, z.string().optional()]),
      text.split('='),
      'a key’s name',
    );
    return { name, from: readSecretKey(from, secrets), encoding };
  });
  const allOf = (named.length + rest.length === 0 ? secrets : rest)
    .map(split)
    .map(([secret, encoding]) => ({ secret: parse(z.enum(secrets), secret, '--all-of'), encoding }));
  return { keys, allOf };
}

/** `KEY=FILE`, or `PATH/KEY=FILE` if two paths have a key of that name. */
function readFiles({ all }: Flags, { mount, source, writes }: WriteLine): WriteArguments['files'] {
  const entered = writes.flatMap(({ path, keys }) =>
    keys.filter(({ recipe }) => !recipe && !source).map((key) => ({ key, where: `${mount}/${path}` })),
  );
  return new Map(
    all('--from-file').map((word) => {
      const [, name, file = ''] = /^([^=]+)=(.+)$/.exec(word) ?? [];
      const [found, another] = entered.filter(
        ({ key, where }) => name === key.name || name === `${where}/${key.name}`,
      );
      return found && !another
        ? [found.key, file]
        : wrong('--from-file takes KEY=FILE or PATH/KEY=FILE, for exactly one of the entered keys');
    }),
  );
}
