/** Checks the source against the rules in import-rules.ts and rules.ts. */

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { minNode } from '../../src/version.ts';
import { commandCases } from '../real/command-cases.ts';
import {
  circles,
  keepsToItsList,
  knowsListedSiblings,
  parts,
  pointsDown,
  type Rule,
} from './import-rules.ts';
import { readSources, sourceOf } from './read-source.ts';
import {
  importsPackagesInTheirPlace,
  leavesFluxToItsIntegration,
  namesExportedTwice,
  opensValues,
  printsNothing,
  readsNoEnvironment,
  standInsHoldNoSecretValue,
  takesClosuresFromTheEvidence,
  takesPermitsFromTheGate,
  takesSuccessFromTheVerdict,
} from './rules.ts';
import { shellProgramExceptions, shownCommands, showsShellProgram } from './shown-commands.ts';

const bot = readSources('src', 'commands');
const playground = readSources('playground');
const scripts = readSources('scripts');

const rules: Readonly<Record<string, Rule>> = {
  'a part imports only from those below it': pointsDown,
  'a folder imports only the siblings that it lists': knowsListedSiblings,
  'a restricted folder imports only what it lists': keepsToItsList,
  'libraries that speak to the outside have their place': importsPackagesInTheirPlace,
  'values are opened where they are written': opensValues,
  'stand-ins hold no SecretValue': standInsHoldNoSecretValue,
  'the environment is read where the program begins': readsNoEnvironment,
  'nothing is printed past the log': printsNothing,
  'features know Flux only through the ports': leavesFluxToItsIntegration,
  'only the module for evidence closes something': takesClosuresFromTheEvidence,
  'only the gate makes a permit': takesPermitsFromTheGate,
  'only the verdict turns a card about a value green': takesSuccessFromTheVerdict,
};

describe('the structure', () => {
  test('is read completely', () => {
    expect(bot.length).toBeGreaterThan(100);
    expect(bot.flatMap(({ imports }) => imports).length).toBeGreaterThan(300);
  });

  test.each(Object.entries(rules))('%s', (_what, rule) => {
    expect([...bot, ...playground].flatMap((each) => rule(each))).toEqual([]);
  });

  test('every file begins with a comment that states its job', () => {
    const hasHeader = ({ text }) => /^\/\*\*(?:(?!\*\/)[^])+\*\/\n(?:\n|import )/.test(text);
    expect(
      [...bot, ...playground, ...scripts].filter((each) => !hasHeader(each)).map(({ path }) => path),
    ).toEqual([]);
  });

  test('CONTRIBUTING.md lists the parts in their order, each with its README', () => {
    const rows = readFileSync('CONTRIBUTING.md', 'utf8').match(/(?<=^\| \[`\w+`\]\()src\/\w+(?=\/README)/gm);
    expect(rows).toEqual(parts.filter((each) => each !== 'commands'));
  });

  test('there are no import cycles', () => {
    expect(circles([...bot, ...playground])).toEqual([]);
  });

  test('every command shown to users is run by a test on the real servers', () => {
    const shown = new Set(bot.flatMap(shownCommands));
    expect([...shown].toSorted()).toEqual(Object.keys(commandCases).toSorted());
  });

  test('no command that handles a value is shown as a shell program', () => {
    const files = bot.filter(showsShellProgram).map(({ path }) => path);
    expect(files.toSorted()).toEqual(Object.keys(shellProgramExceptions).toSorted());
  });

  test.each(['bash -c ask', 'kubectl get secret a | jq .data'])('`%s` is a shell program', (text) => {
    expect(showsShellProgram(sourceOf('src/x.ts', `const shown = '${text}';`))).toBe(true);
  });

  test('the image is built with a Node.js that `engines` allows', () => {
    const [, tag] = /^FROM .* node:([\d.]+)-/m.exec(readFileSync('Dockerfile', 'utf8'));
    expect(tag.localeCompare(minNode, 'en', { numeric: true })).toBeGreaterThanOrEqual(0);
  });

  test('each name is exported by only one domain file', () => {
    expect(namesExportedTwice(bot)).toEqual([]);
  });

  test('only tests and the playground itself import the playground', () => {
    expect(
      [...bot, ...scripts].flatMap(({ imports }) => imports.filter((each) => each.startsWith('playground'))),
    ).toEqual([]);
  });
});

describe('the rules detect violations', () => {
  test.each<[string, Rule, string, string]>([
    ['an import up', pointsDown, 'src/core/x.ts', "import type { A } from '../engine/a.ts';"],
    ['a fact that knows an operation', pointsDown, 'src/keys/x.ts', "import '../changes/operations/a.ts';"],
    ['a re-export of a workflow', pointsDown, 'src/engine/x.ts', "export * from '../workflows/todo/a.ts';"],
    ['an import that is loaded later', pointsDown, 'src/engine/x.ts', "await import('../keys/a.ts');"],
    ['a feature that knows an adapter', pointsDown, 'src/features/x.ts', "import '../adapters/flux/a.ts';"],
    [
      'a command that knows a client',
      pointsDown,
      'commands/x.ts',
      "import '../src/adapters/clients/http.ts';",
    ],
    ['a step that knows the worker', pointsDown, 'src/changes/x.ts', "import '../worker/versions.ts';"],
    ['a worker that knows the engine', pointsDown, 'src/worker/x.ts', "import '../engine/a.ts';"],
    ['the bot that knows the playground', pointsDown, 'src/app.ts', "import '../playground/a.ts';"],
    ['a loose file beside the entry points', pointsDown, 'src/x.ts', ''],
    ['an unlisted part', pointsDown, 'src/new/x.ts', ''],
    ['a name that knows a port', knowsListedSiblings, 'src/core/x.ts', "import './ports/a.ts';"],
    [
      'one workflow that knows another',
      knowsListedSiblings,
      'src/workflows/todo/x.ts',
      "import '../gate/a.ts';",
    ],
    ['an unlisted adapter', knowsListedSiblings, 'src/adapters/flux/x.ts', "import '../workloads/a.ts';"],
    [
      'an import of the assembly',
      knowsListedSiblings,
      'src/adapters/flux/x.ts',
      "import '../cluster/cache.ts';",
    ],
    ['an adapter without an entry', knowsListedSiblings, 'src/adapters/new/x.ts', ''],
    [
      'a way around the dispatcher',
      keepsToItsList,
      'src/interfaces/slack/x.ts',
      "import '../../engine/a.ts';",
    ],
    [
      'a worker that knows Kubernetes',
      keepsToItsList,
      'src/worker/x.ts',
      "import '../adapters/clients/kubernetes/a.ts';",
    ],
    [
      'a stand-in that knows a client',
      keepsToItsList,
      'playground/x.ts',
      "import '../src/adapters/clients/http.ts';",
    ],
    ['files in the domain', importsPackagesInTheirPlace, 'src/core/x.ts', "import 'node:fs';"],
    ['a library in the wrong part', importsPackagesInTheirPlace, 'src/core/x.ts', "import 'undici';"],
    ['part of a library', importsPackagesInTheirPlace, 'commands/x.ts', "import '@slack/web-api/dist/x';"],
    ['a value opened', opensValues, 'src/interfaces/slack/x.ts', 'const text = value.open();'],
    ['a value opened by a name', opensValues, 'src/interfaces/slack/x.ts', "const text = value['open']();"],
    [
      'the Secret writer outside init',
      opensValues,
      'src/app.ts',
      "import './adapters/clients/kubernetes/create-secret.ts';",
    ],
    [
      'a value opened beside its writer',
      opensValues,
      'src/adapters/clients/vault/x.ts',
      'log(value?.open());',
    ],
    [
      'a stand-in with a value',
      standInsHoldNoSecretValue,
      'playground/x.ts',
      "import '../src/core/secret-value.ts';",
    ],
    [
      'the environment',
      readsNoEnvironment,
      'src/adapters/clients/x.ts',
      "const token = process.env['VAULT_TOKEN'];",
    ],
    [
      'a green card',
      takesSuccessFromTheVerdict,
      'src/changes/x.ts',
      "({ state: ok ? 'success' : 'warning' });",
    ],
    ['console', printsNothing, 'src/adapters/clients/x.ts', 'console.error(error);'],
    ['a check for a Flux kind', leavesFluxToItsIntegration, 'src/changes/x.ts', "kind === 'HelmRelease';"],
    [
      'an import of a Flux type',
      leavesFluxToItsIntegration,
      'src/app.ts',
      "import type { A } from './adapters/flux/objects.ts';",
    ],
  ])('%s', (_what, rule, path, text) => {
    expect(rule(sourceOf(path, text))).toHaveLength(1);
  });

  test.each<[string, Rule, string, string]>([
    ['words in a comment', opensValues, 'src/interfaces/slack/x.ts', '// value.open() is for the vault only'],
    ['the environment in a comment', readsNoEnvironment, 'src/interfaces/slack/x.ts', '/* process.env */'],
    [
      'an import down',
      pointsDown,
      'src/engine/x.ts',
      "import '../core/a.ts';\nimport './b.ts';\nimport 'zod';",
    ],
  ])('and accept %s', (_what, rule, path, text) => {
    expect(rule(sourceOf(path, text))).toEqual([]);
  });

  test('import cycles of types, and names that are exported twice', () => {
    const one = sourceOf('src/core/one.ts', "import type { B } from './other.ts';\nexport type A = B;");
    const other = sourceOf('src/core/other.ts', "import type { A } from './one.ts';\nexport function A() {}");
    expect(circles([one, other])).toEqual(['src/core/one.ts ↔ src/core/other.ts']);
    expect(namesExportedTwice([one, other])).toEqual(['A: src/core/one.ts, src/core/other.ts']);
  });
});
