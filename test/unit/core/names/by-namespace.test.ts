import { expect, test } from 'vitest';
import { groupByNamespace, inNamespaces } from '../../../../src/core/names/by-namespace.ts';

const list = ['home', 'home', 'hub', 'media'].map((namespace, at) => ({ namespace, at }));

test('selects each object once, in the order of the list', () => {
  expect(inNamespaces(list, ['media', 'home', 'media', 'other']).map(({ at }) => at)).toEqual([0, 1, 3]);
});

test('groups a list only once', () => {
  expect(groupByNamespace(list)).toBe(groupByNamespace(list));
});
