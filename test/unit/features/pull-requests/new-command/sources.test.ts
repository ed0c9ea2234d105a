import { expect, test } from 'vitest';
import { collectNotes } from '../../../../../src/core/request-notes.ts';
import { chooseSources } from '../../../../../src/features/pull-requests/new-command/sources.ts';

test.each([
  ['slack', 'OPENAI_API_KEY', {}, 'person', ['entered-instead']],
  ['slack', 'OPENAI_API_KEY', { location: 'vault-only' }, 'recipe', []],
  ['slack', 'OPENAI_API_KEY', { category: 'bootstrap' }, 'recipe', ['generated-anyway']],
  ['terminal', 'OPENAI_API_KEY', {}, 'recipe', ['generated-anyway']],
  ['slack', 'DB_USER', {}, 'person', ['entered-instead']],
  ['slack', 'SMTP_PORT', {}, 'person', ['entered-instead']],
  ['slack', 'SMTP_PORT', { mayEnter: false }, 'recipe', ['generated-anyway']],
  ['slack', 'SMTP_PORT', { location: 'shared' }, 'recipe', ['generated-anyway']],
  ['slack', 'OPENAI_API_KEY', { mayEnter: false }, 'person', ['entered-instead']],
  ['slack', 'DB_PASSWORD', {}, 'person', ['entered-instead']],
  ['slack', 'DB_PASSWORD', { database: 'db' }, 'recipe', []],
  ['mcp', 'DB_PASSWORD', {}, 'recipe', ['generated-anyway']],
  ['terminal', 'DB_USER', {}, 'recipe', ['generated-anyway']],
  ['slack', 'SMTP_PASSWORD', {}, 'person', ['entered-instead']],
  ['terminal', 'SMTP_PASSWORD', {}, 'recipe', ['generated-anyway']],
  ['slack', 'password', {}, 'recipe', []],
  ['slack', 'JWT_SECRET', {}, 'recipe', []],
])('in %s, %s with %o gets its value by %s', (surface, key, more, by, codes) => {
  const notes = collectNotes();
  const request = { target: 'home/notebook', category: 'application', ...more };
  const { sources } = chooseSources(
    { actor: { surface }, addNote: notes.add },
    [key],
    { kind: 'password' },
    request,
  );
  expect(sources[0].by).toBe(by);
  expect(notes.list().map(({ code }) => code)).toEqual(codes);
});
