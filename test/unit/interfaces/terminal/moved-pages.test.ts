import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { lookUpManual, readManual } from '../../../../src/interfaces/terminal/manual.ts';
import { movedPages } from '../../../../src/interfaces/terminal/moved-pages.ts';
import { anchorsOf } from '../../../support/anchors.ts';

const root = join(import.meta.dirname, '../../../..');

/** The pages of release 0.6.0, and every page and heading that a release's messages or alerts name. Never remove one. */
const released = readFileSync(join(import.meta.dirname, 'moved-pages.txt'), 'utf8')
  .trim()
  .split('\n');

test.each([...new Set([...released, ...movedPages.keys()])])(
  '%s leads to a page with its heading',
  (link) => {
    const [path, heading] = (movedPages.get(link) ?? `docs/${link}`).split('#');
    const [title] = anchorsOf(readFileSync(join(root, path), 'utf8'));
    expect(anchorsOf(readManual(root, `docs/${link}`) ?? '')).toContain(heading ?? title);
  },
);

// Slack suggests `chatelaine docs PAGE`, without the heading.
test.each([...movedPages].filter(([link]) => link.includes('#') && released.includes(link)))(
  'the page of %s links to %s',
  (link, target) => {
    expect(readManual(root, link.replace(/\.md#.*/, ''))).toContain(basename(target).replace(/#.*/, ''));
  },
);

test.each(['doctor', 'doctor.md', 'docs/doctor.md#unknown', join(root, 'docs/doctor.md')])(
  '%s says where the page is now, and prints it',
  (name) => {
    expect(readManual(root, name)).toMatch(
      /^This is now in docs\/troubleshooting.md#.*\n\n# Troubleshooting/,
    );
  },
);

test('a package without the source says where to find a page for contributors', () => {
  expect(readManual(import.meta.dirname, 'design')).toContain(
    'src/DESIGN.md in Chatelaine’s source repository',
  );
});

test('the words of a former heading lead to its new place', () => {
  expect(lookUpManual(root, [], ['Load-balancers'])).toMatch(/^This is now in docs\/alerts.md#set-up-alerts/);
});

test('finds every word of a heading in release 0.6.0 (add a row to movedPages if not)', () => {
  const words = readFileSync(join(import.meta.dirname, 'heading-words.txt'), 'utf8')
    .trim()
    .split(/\s/);
  const text = globSync(['docs/**/*.md', 'README.md', 'SECURITY.md'], {
    cwd: root,
    exclude: ['docs/README.md'],
  })
    .map((page) => readFileSync(join(root, page), 'utf8').replace(/<a id=".*?">/g, ''))
    .join('\n');
  // Each search reads the whole manual, so skip the words that its text still has.
  const current = new Set(text.toLowerCase().match(/\w[\w-]*/g));
  expect(words.filter((word) => !current.has(word) && lookUpManual(root, [], [word]) === undefined)).toEqual(
    [],
  );
});
