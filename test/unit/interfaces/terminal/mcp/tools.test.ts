import { expect, test } from 'vitest';
import type { CommandResult } from '../../../../../src/core/result/schema.ts';
import { toolResult } from '../../../../../src/interfaces/terminal/mcp/tools.ts';

const path = { mount: 'kv', path: 'media/sonarr' };
const item = { secret: 'media/sonarr', path: 'media/sonarr' };
const batch = { scopes: ['media'], isLeak: true, manualCount: 0 };

test.each<[string, Partial<CommandResult>]>([
  ['This call wrote to Vault', { outcome: 'partial', paths: [{ ...path, write: 'written' }] }],
  [
    'This call wrote to Vault',
    { roles: [{ mount: 'database', name: 'app', type: 'static', write: 'written' }] },
  ],
  [
    'This call wrote to Vault',
    { batch: { ...batch, items: [{ ...item, state: 'unverified', version: 2 }] } },
  ],
  ['This call may have changed', { batch: { ...batch, items: [{ ...item, state: 'interrupted' }] } }],
  ['This call may have changed', { paths: [{ ...path, write: 'uncertain' }] }],
  ['This call may have changed', { error: { code: 'internal', mayHaveChanged: true } }],
  ['This call may have changed', { outcome: 'partial' }],
  ['✗ Title', { paths: [{ ...path, write: 'not-written' }] }],
  ['✗ Title', { outcome: 'done', paths: [{ ...path, write: 'written' }] }],
])('a result starts with “%s” for %j', (start, facts) => {
  const result: CommandResult = { version: 1, outcome: 'failed', ...facts };
  const [content] = toolResult({ state: 'failure', title: 'Title', result }).content;
  expect(content).toMatchObject({ text: expect.stringMatching(`^${start}`) });
});

test('a snippet keeps its indentation in the structured result', () => {
  const snippet = ['spec:', '  data: []'];
  const result: CommandResult = { version: 1, outcome: 'failed' };
  const { structuredContent } = toolResult({ state: 'failure', title: 'Title', snippet, result });
  expect(structuredContent).toMatchObject({ snippet });
});

test.each([
  [20, 3],
  [21, 1],
])('a list of %i secrets names each %i times', (length, times) => {
  const externalSecrets = Array.from({ length }, (_, at) => ({
    name: `media/app-${at}`,
    ready: true,
    paths: [],
  }));
  const table = { columns: ['Secret'], rows: externalSecrets.map(({ name }) => [name]) };
  const result: CommandResult = { version: 1, outcome: 'answered', externalSecrets, keys: [] };
  const answer = JSON.stringify(toolResult({ state: 'info', title: 'Title', table, result }));
  expect(answer.match(/media\/app-7/g)).toHaveLength(times);
});
