/** Learns how Vault paths are named from the ExternalSecrets that read them. It needs no file contents. */

import { type Example, isWeak, learn, type Score } from '../../core/leave-one-out.ts';
import { VaultPath } from '../../core/names/names.ts';
import { SecretPathTemplate } from '../../core/names/path-templates.ts';
import { count } from '../../core/text.ts';
import { fillParts, type Named, type NameParts, patternsOf, splitName } from './name-parts.ts';

export interface PathReader extends Named {
  readonly paths: readonly string[];
}

export interface PathConvention {
  readonly score: Score;
  /** The pattern for a secret without neighbours, such as `{app}/{purpose}`. */
  readonly pattern: string;
  /** A value for `gitops.secretPath` that matches as many secrets as their neighbours predict, if there is one. */
  readonly template: SecretPathTemplate | undefined;
  scoreOf(template: SecretPathTemplate): Score;
  guess(target: Named): PathGuess;
}

export interface PathGuess {
  /** Best first. */
  readonly candidates: readonly PathCandidate[];
  /** The score for secrets like this one. */
  readonly score: Score;
  readonly overall: Score;
}

export interface PathCandidate {
  readonly path: VaultPath;
  /** Whether the pattern gives other secrets of the app or namespace the same path. */
  readonly isForSeveral: boolean;
  /** Whether no existing secret is named like this, because the pattern had to be adapted. */
  readonly isAdapted: boolean;
}

/** `files` are the paths of the repository's manifests. Their directories show which names are those of apps. */
export function learnVaultPaths(readers: readonly PathReader[], files: Iterable<string>): PathConvention {
  const apps = appNames(readers, files);
  let learned: PathConvention | undefined;
  const fromAll = (): PathConvention => (learned ??= learnFrom(readers, apps));
  return {
    get score() {
      return fromAll().score;
    },
    get pattern() {
      return fromAll().pattern;
    },
    get template() {
      return fromAll().template;
    },
    scoreOf: (template) => fromAll().scoreOf(template),
    guess: (target) =>
      (readers.length > maxExamples ? learnFrom(sampleFor(target, readers), apps) : fromAll()).guess(target),
  };
}

/** One guess would otherwise take over a second in a cluster with ten thousand secrets. */
const maxExamples = 1_000;

/** The nearest secrets count most for a guess, so the target's app and namespace each get a share of the sample. */
function sampleFor(target: Named, readers: readonly PathReader[]): readonly PathReader[] {
  const [start = ''] = target.name.split('-');
  const neighbours = readers.filter(({ namespace }) => namespace === target.namespace);
  const namesakes = neighbours.filter(({ name }) => name.startsWith(start));
  const sample = new Set([
    ...spread(namesakes, maxExamples / 4),
    ...spread(neighbours, maxExamples / 4),
    ...spread(readers, maxExamples / 2),
  ]);
  return readers.filter((each) => sample.has(each));
}

function spread<T>(items: readonly T[], max: number): readonly T[] {
  const step = Math.ceil(items.length / max);
  return items.filter((_, at) => at % step === 0);
}

function learnFrom(readers: readonly PathReader[], apps: ReadonlySet<string>): PathConvention {
  const partsOf = (each: Named): NameParts => splitName(each, (prefix) => apps.has(prefix));
  const examples = withoutCoincidences(withoutForeignFolders(examplesOf(readers, partsOf)));
  const fallback = [...sharedPrefix(readers), '{namespace}/{name}'].join('/');
  const convention = learn(examples, fallback);
  const matching = (pattern: string): Score => ({
    matches: examples.filter(({ patterns }) => patterns.includes(pattern)).length,
    total: examples.length,
  });
  const [pattern = fallback] = convention.rank(['', '']);
  const isFixed =
    !/\{(?!namespace\}|name\})/.test(pattern) && matching(pattern).matches >= convention.score.matches;
  return {
    score: convention.score,
    pattern,
    template: isFixed ? SecretPathTemplate.safeParse(pattern.replaceAll('{name}', '{app}')).data : undefined,
    scoreOf: (template) => ({
      matches: examples.filter(({ parts, paths }) =>
        paths.includes(fillParts(template.replaceAll('{app}', '{name}'), parts) ?? ''),
      ).length,
      total: examples.length,
    }),
    guess(target) {
      const parts = partsOf(target);
      const groups = groupsOf(parts);
      const similar = new Set(
        examples.filter((each) => (each.parts.purpose === '') === (parts.purpose === '')),
      );
      const candidates = [...convention.rank(groups), fallback].flatMap((each) =>
        candidatesFor(each, parts, similar.size > 0),
      );
      return { candidates, score: convention.scoreFor(groups, similar), overall: convention.score };
    },
  };
}

/** Shows a pattern without the placeholders that only the learning uses. */
export function describePattern(pattern: string): string {
  const shown = pattern.replaceAll('{stem}', '{name}').replaceAll('{rest}', '{purpose}');
  return pattern.includes('{stem}') ? `${shown}, without a suffix such as -secret` : shown;
}

/** For example: `matches 41 of your 44 secrets`. */
export function describeScore({ matches, total }: Score, noun = 'secret'): string {
  return `${isWeak({ matches, total }) ? 'only ' : ''}matches ${matches} of your ${count(total, noun)}`;
}

function groupsOf({ namespace, app }: NameParts): readonly string[] {
  return [`${namespace}/${app}`, namespace];
}

/** A namespace's directory isn't an app's, if several secrets are in the namespace and none is named after it. */
function appNames(readers: readonly PathReader[], files: Iterable<string>): ReadonlySet<string> {
  const names = new Set([...files].flatMap((file) => file.split('/').slice(0, -1)));
  for (const [namespace, own] of Map.groupBy(readers, (each) => each.namespace)) {
    if (own.some(({ name }) => `${name}-`.startsWith(`${namespace}-`))) names.add(namespace);
    else if (own.length > 1) names.delete(namespace);
  }
  return names;
}

interface PathExample extends Example, Pick<PathReader, 'paths'> {
  readonly parts: NameParts;
}

/** A secret that only borrows paths from others, such as a shared SMTP login, says nothing about new paths. */
function examplesOf(
  readers: readonly PathReader[],
  partsOf: (each: Named) => NameParts,
): readonly PathExample[] {
  const uses = Map.groupBy(
    readers.flatMap(({ paths }) => [...new Set(paths)]),
    (path) => path,
  );
  return readers.flatMap((reader) => {
    const parts = partsOf(reader);
    const paths = [...new Set(reader.paths)].slice(0, maxPathsPerSecret);
    const patterns = paths.flatMap((path) => pathPatterns(path, parts));
    const isBorrower = patterns.length === 0 && paths.every((path) => (uses.get(path)?.length ?? 0) > 1);
    return isBorrower ? [] : { groups: groupsOf(parts), patterns, parts, paths };
  });
}

/** Fixed text in the last segment, as in `{app}-java` or `{app}/env`, is only a convention if several apps have it. */
function withoutCoincidences(examples: readonly PathExample[]): readonly PathExample[] {
  const apps = new Map<string, Set<string>>();
  for (const { patterns, parts } of examples)
    for (const pattern of patterns)
      apps.set(pattern, (apps.get(pattern) ?? new Set<string>()).add(parts.app));
  const isConvention = (pattern: string): boolean =>
    /(?:^|\/)\{\w+\}$/.test(pattern) || apps.get(pattern)?.size !== 1;
  return examples.map((each) => ({ ...each, patterns: each.patterns.filter(isConvention) }));
}

/** A folder that is named after one app or namespace is no place for others, unless most paths are in it. */
function withoutForeignFolders(examples: readonly PathExample[]): readonly PathExample[] {
  const foldersOf = (path: string): readonly string[] => path.split('/').slice(0, -1);
  const names = new Set(examples.flatMap(({ parts }) => [parts.app, parts.namespace]));
  const users = Map.groupBy(
    examples.flatMap(({ paths }) => [...new Set(paths.flatMap(foldersOf))]),
    (folder) => folder,
  );
  const isForeign = (folder: string): boolean =>
    names.has(folder) && (users.get(folder)?.length ?? 0) <= examples.length / 2;
  return examples.map((each) => ({
    ...each,
    patterns: each.patterns.filter((pattern) => !foldersOf(pattern).some(isForeign)),
  }));
}

const maxPathsPerSecret = 8;
const maxPatternsPerPath = 48;

/** Returns the patterns that give this path, and would give another app a different one. */
function pathPatterns(path: string, parts: NameParts): readonly string[] {
  const segments = path.split('/');
  const last = patternsOf(segments.pop() ?? '', parts, [
    'name',
    'stem',
    'purpose',
    'rest',
    'app',
    'namespace',
  ]);
  return segments
    .reduceRight(
      (endings, segment) =>
        patternsOf(segment, parts, ['namespace', 'app'])
          // One app's directory is no place for the secrets of another.
          .filter((start) => start !== parts.app)
          .flatMap((start) => endings.map((ending) => `${start}/${ending}`))
          .slice(0, maxPatternsPerPath),
      parts.purpose === '' && last.includes('{app}') ? [...last, '{app}/{purpose}'] : last,
    )
    .filter((pattern) => /\{(?:name|stem|app|namespace)\}/.test(pattern));
}

/** If a pattern gives several secrets the same path, the candidates after the first add the secret's own name. */
function candidatesFor(pattern: string, parts: NameParts, hasSimilar: boolean): readonly PathCandidate[] {
  const isOwn =
    /\{(?:name|stem)\}/.test(pattern) ||
    (pattern.includes('{app}') && (parts.purpose === '' || /\{(?:purpose|rest)\}/.test(pattern)));
  const longer = pattern.includes('{app}')
    ? [pattern.replace(/^(.*)\{app\}/, '$1{stem}'), `${pattern}/{purpose}`]
    : [`${pattern}/{name}`];
  return [pattern, ...(isOwn ? [] : longer)].flatMap((each, at) => {
    const path = VaultPath.safeParse(fillParts(each, parts)).data;
    const isShortened = !hasSimilar && parts.purpose === '' && each.includes('{purpose}');
    return path === undefined
      ? []
      : { path, isForSeveral: at === 0 && !isOwn, isAdapted: at > 0 || isShortened };
  });
}

/** The store's Vault policy may reach no further than the prefix that all paths share. */
function sharedPrefix(readers: readonly PathReader[]): readonly string[] {
  const [first = [], ...others] = readers.flatMap(({ paths, namespace, name }) =>
    paths.map((path) => {
      const folders = path.split('/').slice(0, -1);
      const own = folders.findLastIndex((each) => each === namespace || `${name}-`.startsWith(`${each}-`));
      return own < 0 ? folders : folders.slice(0, own);
    }),
  );
  const end = first.findIndex((folder, at) => others.some((each) => each[at] !== folder));
  return others.length === 0 ? [] : first.slice(0, end < 0 ? undefined : end);
}
