import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { commands } from '../../../../commands/index.ts';
import {
  configurationKeys,
  configurationSchema,
  exampleConfiguration,
} from '../../../../scripts/describe-configuration.ts';
import { constantValue } from '../../../../scripts/describe-limits.ts';
import { documents } from '../../../../scripts/docs.ts';
import { withShownName } from '../../../../src/core/cards/command-names.ts';
import { fieldsOf } from '../../../../src/interfaces/dispatcher/arguments/fields.ts';
import { anchorsOf } from '../../../support/anchors.ts';

const root = join(import.meta.dirname, '../../../..');
const pages = documents();

function fileText(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

test.each(Object.keys(pages))('%s is up to date (run `npm run docs` if not)', (path) => {
  expect(fileText(path)).toBe(pages[path]);
});

const readmes = globSync('{src/**,commands,scripts,test/scenarios/compat}/README.md', { cwd: root });
const besideCode = [
  ...readmes,
  'src/PROTECTIONS.md',
  'src/workflows/gate/RULES.md',
  'test/load/bench/README.md',
];

test('CONTRIBUTING.md links to every README next to the code', () => {
  expect(readmes).toContain('src/engine/README.md');
  expect(readmes.filter((path) => !fileText('CONTRIBUTING.md').includes(`(${path})`))).toEqual([]);
});

test('every file and name in the drawings of CONTRIBUTING.md exists', () => {
  const drawings = fileText('CONTRIBUTING.md').match(/```mermaid[^`]+/g) ?? [];
  const named = [...drawings.join('').matchAll(/([\w/-]+\.ts)(?:: (\w+))?/g)];
  expect(named.length).toBeGreaterThan(20);
  for (const [, path = '', name = ''] of named)
    expect(fileText(path.startsWith('commands/') ? path : `src/${path}`), path).toContain(name);
});

test('every file that the docs mention exists', () => {
  const texts = ['README.md', 'CONTRIBUTING.md', 'SECURITY.md', 'docs', 'manifests', ...besideCode].flatMap(
    pagesBelow,
  );
  expect(texts.length).toBeGreaterThan(20);
  const missing = texts.flatMap((page) => {
    const text = fileText(page);
    const links = [...text.matchAll(/\]\((?!\w+:)([^)#\s]+)/g)].map(([, path = '']) =>
      join(dirname(page), path),
    );
    const paths = [...text.matchAll(/\b(?:manifests|docs|scripts|src)\/[\w./-]*\w/g)].map(([path]) => path);
    return [...links, ...paths]
      .filter((path) => !existsSync(join(root, path)))
      .map((path) => `${page}: ${path}`);
  });
  expect(missing).toEqual([]);
});

test('every heading link resolves', () => {
  const texts = [
    'README.md',
    'CHANGELOG.md',
    'CONTRIBUTING.md',
    'SECURITY.md',
    'docs',
    'manifests',
    ...besideCode,
  ].flatMap(pagesBelow);
  const links = texts.flatMap((page) =>
    [...fileText(page).matchAll(/\]\((?!\w+:)([^)#\s]+\.md)?(?:#([^)\s]+))?\)/g)].map(([, path, anchor]) => ({
      page,
      target: path === undefined ? page : join(dirname(page), path),
      anchor,
    })),
  );
  expect(links.length).toBeGreaterThan(100);
  const broken = links.filter(({ target, anchor }) => {
    const text = fileText(target);
    return anchor !== undefined && !anchorsOf(text).includes(anchor);
  });
  expect(broken).toEqual([]);
});

test('the index links to every page, and to no other', () => {
  const linked = fileText('docs/README.md').match(/(?<=\]\()[\w/-]+\.md/g) ?? [];
  const pages = pagesBelow('docs').map((page) => page.slice('docs/'.length));
  const current = pages.filter((page) => page !== 'README.md');
  expect([...new Set(linked)].toSorted()).toEqual(current.toSorted());
});

test('every page opens with a paragraph that introduces it', () => {
  expect(pagesBelow('docs').filter((page) => !/^# .+\n\n(?!#|\||```)/.test(fileText(page)))).toEqual([]);
});

/** Returns the page or top-level section that a link leads to, or an empty string if there is none. */
function textAt(link: string): string {
  const [page = '', anchor] = link.split('#');
  if (!existsSync(join(root, 'docs', page))) return '';
  const text = fileText(`docs/${page}`);
  if (anchor === undefined) return text;
  return text.split(/^(?=## )/m).find((section) => anchorsOf(section).includes(anchor)) ?? '';
}

test('messages, help and comments refer to current pages and headings', () => {
  const sources = globSync(['{src,commands}/**/*.ts', 'manifests/**/*.yaml'], { cwd: root });
  const links = sources.flatMap(
    (path) => fileText(path).match(/(?<=\bdocs\/|guide: ')[\w/-]+\.md(?:#[\w-]+)?/g) ?? [],
  );
  expect(links.length).toBeGreaterThan(40);
  expect(links.filter((link) => !textAt(link).startsWith('#'))).toEqual([]);
});

function pagesBelow(path: string): readonly string[] {
  if (path.endsWith('.md')) return [path];
  const names = readdirSync(join(root, path), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith('.md')).map((name) => join(path, name));
}

test('every SECURITY.md claim about a stolen key has a test', () => {
  const rows = fileText('SECURITY.md')
    .split('\n')
    .filter((line) => line.startsWith('| **'));
  expect(rows.length).toBeGreaterThan(5);
  for (const row of rows) {
    const named = [...row.matchAll(/`(test\/[\w/-]+\.test\.ts)`/g)].map(([, path = '']) => path);
    expect(named, row).not.toEqual([]);
    for (const path of named) expect(fileText(path)).toContain('test');
  }
});

describe('the configuration reference', () => {
  const keys = configurationKeys();

  test('describes every key', () => {
    expect(keys.length).toBeGreaterThan(40);
    const page = pages['docs/configuration.md'] ?? '';
    const repeated = page.match(/(?<=`)[\w.[\]]+(?=`.*: As in `)/g) ?? [];
    expect(repeated).toContain('vaults[].auth');
    for (const { path, schema } of keys) {
      if (!repeated.some((each) => path.startsWith(each))) expect(page).toContain(`\`${path}\``);
      if (!path.endsWith('auth.kubernetes'))
        expect(schema.description, `${path} has no description`).toBeDefined();
    }
  });

  test('has an example with every key, some of them commented out', () => {
    const example = exampleConfiguration();
    for (const { path } of keys) {
      const name = path.split('.').at(-1)?.replace('[]', '') ?? '';
      expect(example, `${path} is not in the example`).toMatch(new RegExp(`\\b${name}:`));
    }
  });
});

describe('the JSON schema for editors', () => {
  const validate = new Ajv2020({ strict: false, formats: { uri: true } }).compile(configurationSchema());

  test('accepts the example', () => {
    expect(validate(parse(exampleConfiguration()))).toBe(true);
  });

  test('refuses what the parser refuses', () => {
    for (const wrong of [{}, { vault: {} }, { ...parse(exampleConfiguration()), surprise: 1 }]) {
      expect(validate(wrong)).toBe(false);
    }
  });
});

test('the command reference lists every command and flag', () => {
  const page = pages['docs/commands.md'] ?? '';
  for (const command of commands) {
    const section = page.split(`\n## ${withShownName(command.name)}\n`)[1]?.split('\n## ')[0] ?? '';
    for (const { isPositional: byPosition, flag, label } of fieldsOf(command)) {
      expect(section).toContain(byPosition ? `\`${label.toUpperCase()}\`` : `\`--${flag}\``);
    }
    expect(page).toContain(`| ${command.summary} | \`${command.permission}\` |`);
    for (const example of command.examples) expect(section).toContain(`/${withShownName(example)}`);
  }
});

test('the limits page evaluates constants, and fails on one that it can’t find or evaluate', () => {
  const source = 'const waitMsLong = 1;\nexport const waitMs = 5 * 60_000;\nconst laterMs = 2 * dayMs;\n';
  expect(constantValue(source, 'waitMs')).toBe(300_000);
  expect(() => constantValue(source, 'laterMs')).toThrow('laterMs');
  expect(() => constantValue(source, 'missing')).toThrow('missing');
});
