import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { copyState } from '../../../../src/engine/journal/copy-state.ts';
import { jsonParts } from '../../../../src/engine/records/json-parts.ts';
import { formatRecordText } from '../../../../src/engine/records/text.ts';

function immutableItems(length: number): readonly object[] {
  const items = Array.from({ length }, (_, index) => ({ target: `média/"app-${index}"`, state: 'waiting' }));
  return copyState({ items }).items;
}

const textOf = (content: unknown): string =>
  jsonParts(content)
    .map(({ text }) => text)
    .join('');

test('the parts add up to the JSON after every kind of change to a list', () => {
  const items = immutableItems(300);
  const versions = [
    items,
    items.with(150, items[0] ?? {}),
    items,
    items.slice(0, 250),
    items.slice(0, 200),
    items,
    items.slice(100),
    items.toReversed(),
    [...items, undefined],
  ];
  for (const list of versions) {
    const content = { before: '$&', state: { list, other: items.slice(0, 60) }, after: [1] };
    expect(textOf(content)).toBe(JSON.stringify(content));
  }
});

test('an item that can still change is serialized again', () => {
  const item = { state: 'waiting' };
  const list = immutableItems(100).with(5, item);
  textOf(list);
  item.state = 'rotated';
  expect(textOf(list)).toContain('rotated');
});

test.each([200, 1_000])('changing one of %i items serializes only a hundred of them again', (length) => {
  const items = immutableItems(length);
  const before = jsonParts({ items });
  const fresh = jsonParts({ items: items.with(150, {}) }).filter((part) => !before.includes(part));
  expect(fresh.flatMap(({ text }) => text.match(/waiting/g) ?? [])).toHaveLength(99);
});

test('a record that is compressed in parts is one gzip file, as every release expects', () => {
  const content = { state: { items: immutableItems(1_000) } };
  const packed = formatRecordText({ format: 1, content }).replace(/^gzip:/, '');
  expect(gunzipSync(Buffer.from(packed, 'base64')).toString()).toBe(JSON.stringify(content));
  expect(packed.length).toBeLessThan(10_000);
});
