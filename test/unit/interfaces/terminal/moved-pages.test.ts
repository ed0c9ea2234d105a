import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { readManual } from '../../../../src/interfaces/terminal/manual.ts';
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
test.each([...movedPages].filter(([link]) => link.includes('#')))(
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
