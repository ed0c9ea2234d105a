import { expect, test } from 'vitest';
import { collectNotes } from '../../../../../src/core/request-notes.ts';
import { chooseSources } from '../../../../../src/features/pull-requests/new-command/sources.ts';

const target = 'home/notebook';

test.each([
  ['OPENAI_API_KEY', {}, 'person', []],
  ['OPENAI_API_KEY', { location: 'vault-only' }, 'recipe', []],
  ['OPENAI_API_KEY', { source: ['OPENAI_API_KEY=generate'] }, 'recipe', ['generated-anyway']],
  ['OPENAI_API_KEY', { isAddedInReview: true }, 'person', []],
  ['DB_USER', {}, 'person', []],
  ['DB_USER', { database: 'db' }, 'person', []],
  ['SMTP_PORT', {}, 'person', []],
  ['SMTP_PORT', { isAddedInReview: true }, 'recipe', ['generated-anyway']],
  ['DB_PASSWORD', {}, 'person', []],
  ['DB_PASSWORD', { database: 'db' }, 'recipe', []],
  ['password', {}, 'recipe', []],
  ['JWT_SECRET', {}, 'recipe', []],
  ['JWT_SECRET', { source: ['JWT_SECRET=enter'] }, 'person', []],
])('%s with %o gets its value by %s', (key, more, by, codes) => {
  const notes = collectNotes();
  const { sources } = chooseSources({ addNote: notes.add }, [key], { kind: 'password' }, { target, ...more });
  expect(sources[0].by).toBe(by);
  expect(notes.list().map(({ code }) => code)).toEqual(codes);
});

test.each([
  ['other=generate', 'password'],
  ['token=hex', 'password'],
  ['token=generate', 'typed'],
])('--source %s is refused with the kind %s', (entry, kind) => {
  expect(() => chooseSources({}, ['token'], { kind }, { target, source: [entry] })).toThrow('only takes');
});
