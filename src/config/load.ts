/** Loads the configuration file, reporting all its errors at once. */

import { readFileSync } from 'node:fs';
import { type Document, LineCounter, parseDocument } from 'yaml';
import { ChatelaineError } from '../core/errors.ts';
import type { Grant } from '../permissions/permissions.ts';
import { Configuration, type SecretSource } from './schema.ts';

export interface Environment {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly readFile: (path: string) => string;
  /** For terminal commands: tokens are not checked at startup, because a command may not need them. */
  readonly terminal?: boolean;
}

export interface LoadedConfiguration {
  readonly configuration: Configuration;
  readonly grants: readonly Grant[];
  readonly secret: (source: SecretSource) => ReadSecret;
}

/**
 * Reads one of the bot's own secrets when it is needed, so that it is never part of an object that could be printed.
 */
export type ReadSecret = () => string;

const defaultEnvironment: Environment = { env: process.env, readFile: (path) => readFileSync(path, 'utf8') };

/**
 * Reads and checks a configuration file. Throws config-invalid with all errors at once, each with its key and line.
 * Also tries to read the secrets that it names, so that a wrong path shows at startup and not at the first use.
 */
export function loadConfiguration(path: string, environment: Partial<Environment> = {}): LoadedConfiguration {
  const all = { ...defaultEnvironment, ...environment };
  return readConfiguration(readText(path, all), path, all);
}

/** Like `loadConfiguration`, for text that is already read. `path` is only used in messages. */
export function readConfiguration(
  text: string,
  path: string,
  environment: Environment = defaultEnvironment,
): LoadedConfiguration {
  const { loaded, faults } = checkConfiguration(text, environment);
  if (loaded === undefined || faults.length > 0) throw invalid(path, faults);
  return loaded;
}

/** The usable part of a configuration, with all its errors. */
export interface CheckedConfiguration {
  /** Also set if a secret can't be read or a grant names nobody: everything else can still be inspected. */
  readonly loaded?: LoadedConfiguration;
  /** The errors, one line each, with line number and key. */
  readonly faults: readonly string[];
}

interface Problem {
  readonly key: readonly PropertyKey[];
  /** Never quotes the value: somebody may have put a secret where its name belongs. */
  readonly wrong: string;
}

function checkConfiguration(text: string, environment: Environment): CheckedConfiguration {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false });
  const [broken] = document.errors;
  if (broken !== undefined) {
    return { faults: [`line ${lines.linePos(broken.pos[0]).line}: it is not YAML (${broken.code})`] };
  }
  const plain = plainObject(document);
  if (plain === undefined) return { faults: ['an alias in it has no anchor, or there are too many of them'] };
  const describe = (faults: readonly Problem[]): readonly string[] =>
    faults.map(({ key, wrong }) => `${linePrefix(document, lines, key)}${formatKey(key)} ${wrong}`);
  const result = Configuration.safeParse(plain);
  if (!result.success) {
    return {
      faults: describe(
        result.error.issues.map((issue) => ({ key: issue.path, wrong: describeIssue(issue) })),
      ),
    };
  }
  const secrets = environment.terminal === true ? [] : secretProblems(result.data, environment);
  const loaded: LoadedConfiguration = {
    configuration: result.data,
    grants: toGrants(result.data),
    secret: (source) => () => readSecret(source, environment),
  };
  return {
    loaded,
    faults: describe([...secrets, ...groupProblems(result.data), ...peopleProblems(result.data)]),
  };
}

/**
 * Converts the document to plain data. Threat: nested YAML aliases that expand without limit. The library counts them
 * and throws, and this function then returns undefined.
 */
function plainObject(document: Document): unknown {
  try {
    return document.toJS() ?? {};
  } catch {
    return undefined;
  }
}

type Lines = Pick<LineCounter, 'linePos'>;

function linePrefix(document: Document, lines: Lines, key: readonly PropertyKey[]): string {
  for (let length = key.length; length > 0; length -= 1) {
    const node = document.getIn(key.slice(0, length), true) as
      | { readonly range?: readonly [number, number, number] | null }
      | undefined;
    if (node?.range != null) return `line ${lines.linePos(node.range[0]).line}: `;
  }
  return '';
}

function formatKey(path: readonly PropertyKey[]): string {
  const key = path.reduce<string>(
    (text, part) =>
      typeof part === 'number'
        ? `${text}[${part}]`
        : `${text}${text === '' ? '' : '.'}${safeKey(String(part))}`,
    '',
  );
  return key === '' ? 'the file' : key;
}

/** Quotes a key only if it looks like a word, and not like a secret in the wrong place. */
function safeKey(key: string): string {
  return /^[A-Za-z]{1,24}(?:-[A-Za-z]{1,24}){0,3}$/.test(key) ? key : '(a key that is no word)';
}

interface Issue {
  readonly code: string | undefined;
  readonly message: string;
  readonly keys?: readonly string[];
}

function describeIssue(issue: Issue): string {
  if (issue.code === 'unrecognized_keys')
    return `has unknown keys: ${(issue.keys ?? []).map(safeKey).join(', ')}`;
  if (issue.code === 'invalid_key') return 'has a name that can’t be used: lower-case words joined by - can';
  return issue.message
    .replace(/^Invalid input: /, 'is wrong: ')
    .replace(/^Invalid option: /, 'is wrong: ')
    .replace(/^Too (?:small|big): /, 'is wrong: ')
    .replace(/, received .*$/, '');
}

function secretProblems(configuration: Configuration, environment: Environment): readonly Problem[] {
  return namedSecrets(configuration).flatMap(([key, source]) => {
    if (source === undefined) return [];
    const what = 'env' in source ? 'names a variable that' : 'names a file that';
    try {
      return readSecret(source, environment) === '' ? [{ key, wrong: `${what} is empty` }] : [];
    } catch {
      return [{ key, wrong: `${what} can’t be read` }];
    }
  });
}

type NamedSecret = readonly [key: readonly PropertyKey[], source: SecretSource | undefined];

/** Every secret that the configuration names, with its key. */
function namedSecrets({ slack, git }: Configuration): readonly NamedSecret[] {
  return [
    [['slack', 'botToken'], slack?.botToken],
    [['slack', 'appToken'], slack?.mode === 'socket' ? slack.appToken : undefined],
    [['slack', 'signingSecret'], slack?.mode === 'http' ? slack.signingSecret : undefined],
    ...(git === undefined ? [] : [gitSecret(git.auth)]),
  ];
}

function gitSecret(auth: NonNullable<Configuration['git']>['auth']): NamedSecret {
  return 'token' in auth
    ? [['git', 'auth', 'token'], auth.token]
    : [['git', 'auth', 'app', 'privateKey'], auth.app.privateKey];
}

function readSecret(source: SecretSource, { env, readFile }: Environment): string {
  return ('env' in source ? (env[source.env] ?? '') : readFile(source.file)).trim();
}

function toGrants({ grants, groups }: Configuration): readonly Grant[] {
  return grants.map(({ to, may, namespaces, paths }, index) => ({
    key: `grants[${index}]`,
    to: to.map((name) => (Object.hasOwn(groups, name) ? `@${name}` : name)),
    actors: new Set(to.flatMap((name) => (Object.hasOwn(groups, name) ? (groups[name] ?? []) : [name]))),
    may: new Set(may),
    namespaces,
    paths,
  }));
}

const bareActor = /^(?:[UW][A-Z0-9]{2,20}|\*|terminal|agent)$/;

function groupProblems({ grants, groups }: Configuration): readonly Problem[] {
  return grants.flatMap(({ to }, index) =>
    to.flatMap((name, at) =>
      bareActor.test(name) || Object.hasOwn(groups, name)
        ? []
        : [
            {
              key: ['grants', index, 'to', at],
              wrong: 'is neither a group of this file nor a user id (U…), *, terminal or agent',
            },
          ],
    ),
  );
}

const slackUserId = /^[UW][A-Z0-9]{2,20}$/;

function peopleProblems({ alerts, recovery, groups }: Configuration): readonly Problem[] {
  const named: readonly (readonly [readonly string[], readonly string[] | undefined])[] = [
    [['alerts', 'mention'], alerts?.mention],
    [['recovery', 'shareHolders'], recovery?.shareHolders],
  ];
  return named.flatMap(([key, names = []]) =>
    names.flatMap((name, at) =>
      slackUserId.test(name) || Object.hasOwn(groups, name)
        ? []
        : [{ key: [...key, at], wrong: 'is neither a group of this file nor a user id (U…)' }],
    ),
  );
}

function invalid(path: string, faults: readonly string[]): ChatelaineError {
  return new ChatelaineError({
    code: 'config-invalid',
    doing: `reading the configuration ${path}`,
    wrong: `${faults.length} error${faults.length === 1 ? '' : 's'}\n${faults.map((fault) => `  ${fault}`).join('\n')}`,
    state: 'Chatelaine did not start.',
    next: 'Every key is described in docs/configuration.md.',
  });
}

function readText(path: string, { readFile }: Environment): string {
  try {
    return readFile(path);
  } catch {
    throw new ChatelaineError({
      code: 'config-invalid',
      doing: `reading the configuration ${path}`,
      wrong: 'the file can’t be read',
      state: 'Chatelaine did not start.',
      next: 'Name the file with --config FILE or CHATELAINE_CONFIG; docs/configuration.md has an example.',
    });
  }
}

/** Reads a file that may be invalid, to report on it. Throws config-invalid if there is no such file. */
export function checkConfigurationFile(
  path: string,
  environment: Partial<Environment> = {},
): CheckedConfiguration {
  const all = { ...defaultEnvironment, ...environment };
  return checkConfiguration(readText(path, all), all);
}

/** The IDs of the users to mention in an emergency. */
export function mentionedUsers({ alerts, groups }: Configuration): readonly string[] {
  return resolveUserIds(alerts?.mention ?? [], groups);
}

function resolveUserIds(names: readonly string[], groups: Configuration['groups']): readonly string[] {
  const ids = names.flatMap((name) => (Object.hasOwn(groups, name) ? (groups[name] ?? []) : [name]));
  return [...new Set(ids)].filter((id) => slackUserId.test(id));
}

export function shareHolderIds({ recovery, groups }: Configuration): readonly string[] {
  return resolveUserIds(recovery?.shareHolders ?? [], groups);
}

/** The age in milliseconds at which the last good snapshot counts as too old. */
export function maxSnapshotAge({ recovery }: Configuration): number {
  return (recovery?.snapshots.maxAgeHours ?? 13) * 3_600_000;
}
