import { expect, test } from 'vitest';
import { contentsOf } from './generate/contents.ts';
import { generateHomelabs } from './generate/generate.ts';
import { parts, variants } from './generate/variants.ts';

const homelabs = generateHomelabs(1, 1000);
const apps = homelabs.flatMap((homelab) => homelab.apps);

test('a seed always gives the same homelabs, and another seed gives others', () => {
  expect(generateHomelabs(1, 1000)).toEqual(homelabs);
  expect(generateHomelabs(2, 1000)).not.toEqual(homelabs);
});

test.each(parts)('every variant of %s is drawn', (part) => {
  expect(new Set(apps.map((app) => app[part]))).toEqual(new Set(Object.keys(variants[part])));
});

test('every mistake changes the manifests or Vault, at its own time', () => {
  for (const app of apps.filter(({ mistake }) => mistake !== 'none')) {
    const right = contentsOf({ namespace: 'lab', apps: [{ ...app, mistake: 'none' }] }, 'after');
    const homelab = { namespace: 'lab', apps: [app] };
    expect(contentsOf(homelab, 'after')).not.toEqual(right);
    expect(contentsOf(homelab, 'before')).toEqual(
      app.timing === 'after' ? right : contentsOf(homelab, 'after'),
    );
  }
});
