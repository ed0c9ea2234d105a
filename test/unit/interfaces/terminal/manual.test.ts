import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { plainText } from '../../../../src/core/cards/card.ts';
import { errorCard } from '../../../../src/core/cards/error-card.ts';
import { packagedFilesNote } from '../../../../src/core/cards/packaged-files.ts';
import { amendError } from '../../../../src/core/errors.ts';
import { planCard } from '../../../../src/interfaces/dispatcher/plan/cards.ts';
import { renderCard, renderDetails } from '../../../../src/interfaces/slack/render/render.ts';
import { lookUpManual, readManual } from '../../../../src/interfaces/terminal/manual.ts';
import { searchHeadings } from '../../../../src/interfaces/terminal/manual-sections.ts';
import { toolResult } from '../../../../src/interfaces/terminal/mcp/tools.ts';
import { reportUsage } from '../../../../src/interfaces/terminal/result.ts';
import { RefusalError } from '../../../../src/keys/refusals/refusal-error.ts';

const root = join(import.meta.dirname, '../../../..');

test.each(['install', 'docs/install.md#prerequisites', join(root, 'docs/install.md')])(
  'prints %s',
  (name) => {
    expect(readManual(root, name)).toMatch(/^# Getting started/);
  },
);

test('lists the pages, or a directory', () => {
  expect(readManual(root)).toMatch(/\ndocs\/install.md +Getting started\n\nReference:\n/);
  expect(readManual(root)).toMatch(/^SECURITY.md +Security$/m);
  expect(readManual(root, 'manifests/slack/')).toContain('manifests/slack/app-manifest.yaml\n');
});

test.each([
  ['rotate', '# Rotating secrets'],
  ['secret undo', '# History and undo'],
  ['mark-revoked', '## Revoking the old value'],
  ['unseal', '# Vault is sealed'],
  ['status', '## Check one secret'],
  ['vault status', 'chatelaine vault status'],
  ['playground', 'chatelaine playground [flags]'],
  ['README.md', '# Chatelaine'],
  ['docs/README.md', '# The manual'],
  ['security', '# Security'],
  ['SECURITY.md', '# Security'],
  ['../SECURITY.md#the-worker', '# Security'],
])('finds %s', (name, expected) => {
  expect(lookUpManual(root, commands, name.split(' '))).toContain(expected);
});

test.each([
  ['upgrade', '## Upgrade the bot'],
  ['Uninstalling', '## Uninstall the bot'],
  ['teammates', '## Give a teammate a namespace'],
  ['setting', '## Change a setting'],
  ['one-time', '## Enable the one-time page'],
  ['approve', '## Approving a pull request'],
  ['branch protection', '## Branch protection'],
])('finds “%s” in a heading', (word, heading) => {
  expect(lookUpManual(root, commands, [word])?.split('\n')[0]).toBe(heading);
});

test('prints only the best section, and lists the other matches', () => {
  const text = lookUpManual(root, commands, ['signing key']);
  expect(text?.match(/^#+ /gm)).toHaveLength(1);
  expect(text).toMatch(/From docs\/upgrading.md. See also:\ndocs\/json-output.md +Without a signing key\n/);
});

test('a section includes its subsections, and a comment in a code block isn’t a heading', () => {
  const section = '## Setup\n```sh\n# comment\n```\n### Details\nText';
  const pages = [{ path: 'a.md', text: `# Title\n${section}\n\n## Next\n` }];
  expect(searchHeadings(pages, 'setup')).toBe(`${section}\n\nFrom a.md.\n`);
  expect(searchHeadings(pages, 'comment')).toBeUndefined();
});

test('the image has the listed pages that are outside docs', () => {
  const pages = readManual(root)?.match(/^\w+\.md/gm) ?? [];
  expect(readFileSync(join(root, 'Dockerfile'), 'utf8')).toContain(`COPY ${pages.join(' ')} /\n`);
  for (const page of pages) expect(readFileSync(join(root, '.dockerignore'), 'utf8')).toContain(`!${page}\n`);
});

test('a refusal links to its rule', () => {
  const error = new RefusalError({ code: 'password-decoded', reader: 'media/web' }, 'rotating');
  expect(errorCard(amendError(error, {})).details).toEqual([
    'For more information, see docs/special-cases.md#decoded-values.',
  ]);
});

test('a question links to its rule', () => {
  const plan = { steps: [], findings: [], questions: [], surprises: [{ code: 'read-by-vault' }] };
  expect(planCard(plan, { occasion: 'question' }).details).toEqual([
    'For more information, see docs/special-cases.md#values-that-vault-itself-reads.',
  ]);
});

test('lists the sections that mention a word, if no heading has it', () => {
  expect(lookUpManual(root, commands, ['Velero'])).toMatch(
    /:\ndocs\/upgrading.md +Restoring from a cluster backup\n$/,
  );
});

test.each(['nonsense', ' ', 'package.json', 'docs/../package.json', '../README', join(root, 'LICENSE')])(
  'doesn’t print %s',
  (name) => {
    expect(lookUpManual(root, commands, [name])).toBeUndefined();
  },
);

test('every file that the bot mentions gets a command that prints it', () => {
  // `init` only runs in a terminal, which has its own footnote.
  const sources = globSync('{src,commands}/**/*.ts', { cwd: root }).filter(
    (path) => !path.startsWith('src/features/init/'),
  );
  const mentioned = new Set(
    sources.flatMap((path) => {
      const code = readFileSync(join(root, path), 'utf8').replace(/^ *(?:\/?\*|\/\/).*/gm, '');
      return code.match(/(?<= )(?:docs|manifests)\/[\w/.-]*\w/g) ?? [];
    }),
  );
  const isPrinted = (file: string): boolean =>
    packagedFilesNote(file).some((note) => readManual(root, plainText(note).split(' ').at(-1)) !== undefined);
  expect(mentioned.size).toBeGreaterThan(10);
  expect([...mentioned].filter((file) => !isPrinted(file))).toEqual([]);
});

test('Slack and MCP show that command', () => {
  const card = {
    state: 'failure',
    title: 'No',
    lines: ['See docs/access.md#setup.'],
  } as const;
  const blocks = JSON.stringify(renderCard(card).blocks);
  expect(blocks).toContain('`chatelaine docs access`');
  expect(JSON.stringify(renderDetails('See docs/leaks.md.'))).toContain('`chatelaine docs leaks`');
  expect(JSON.stringify(toolResult(reportUsage(card)).content)).toContain('chatelaine docs access');
});

test.each(['Rotated docs/wiki', 'Adds manifests/vault/secret.yaml', 'https://example.org/docs/access.md'])(
  '"%s" gets no command',
  (text) => {
    expect(packagedFilesNote(text)).toEqual([]);
  },
);
