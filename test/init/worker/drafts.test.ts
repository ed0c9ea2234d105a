import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { withDrafts, withoutDrafts } from '../../../src/init/worker/drafts.ts';

function write(text: string, user: string): string {
  const plan = { changes: [], values: { path: 'values.yaml', keys: ['config'] }, deploySteps: [] };
  const drafts = [{ entry: 'check', values: { user, url: 'FILL_IN' } }];
  return withDrafts({ files: new Map([['values.yaml', text]]) }, plan, drafts).changes[0]?.text ?? text;
}

test.each([
  ['flow style', 'worker: { enabled: true }', 'web'],
  ['CRLF', 'config: {}\r\nworker:\r\n  enabled: true\r\n', 'web'],
  ['a block scalar', 'vaultCa: |\n  text\nworker:\n  enabled: true\n', 'web'],
  ['a line break in a name', 'worker: {}\n', 'web\nimage: other'],
])('with %s, a draft changes no value, and can be removed again', (_, text, user) => {
  const written = write(text, user);
  expect(written).toContain('url: FILL_IN');
  expect(parse(written)).toEqual(parse(text));
  expect(withoutDrafts(written)).toBe(text);
});

test('a name that Helm would run as a template isn’t written', () => {
  expect(write('worker: {}\n', '{{ .Values }}')).toBe('worker: {}\n');
});
