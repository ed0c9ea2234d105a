/** `list` and `todo` defer the steps of overdue keys, which must not change what they show. */

import { expect, test, vi } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { withFirstSteps } from '../../../../src/workflows/todo/deferred-steps.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { admin, canary, grant, mediaPerson, openHarness } from '../../../support/harness.ts';

type Custom = Record<string, string>;

/** The first path has been overdue the longest. */
function withPaths(all: readonly Custom[], options = {}) {
  const harness = openHarness({ page: true, ...options });
  for (const [index, custom] of all.entries()) {
    const path = `apps/app-${index}`;
    const at = `${new Date(Date.UTC(2020, 0, 1 + index)).toISOString().slice(0, 19)}Z|U1`;
    harness.vault.put(
      path,
      { 'client-id': canary, 'client-secret': canary },
      {
        'chatelaine-locations': 'client-id=vault-only,client-secret=vault-only',
        'chatelaine-every': 'client-secret=30d',
        'chatelaine-rotated': `client-id=${at},client-secret=${at}`,
        ...custom,
      },
    );
    harness.cluster.add(externalSecret(path, [path]));
  }
  return harness;
}

async function factsOf(all: readonly Custom[], line: string) {
  const harness = withPaths(all);
  return (await harness.run(harness.read(`secret ${line}`))).facts();
}

const thirty = (custom: Custom): Custom[] => Array(30).fill(custom);
const stuck = { 'managed-by': 'terraform' };
const shared = { 'chatelaine-locations': 'client-id=shared,client-secret=vault-only' };
const paused = { 'chatelaine-every': `client-secret=30d|${admin.id}|paused` };

test('only the steps of the shown items are worked out', async () => {
  const readStep = vi.fn(() => ({ next: 'set' }));
  const items = Array.from({ length: 500 }, (_, at) => ({ kind: 'overdue', path: `${at}`, readStep }));
  await withFirstSteps(items, 25, { signal: new AbortController().signal });
  expect(readStep).toHaveBeenCalledTimes(25);
});

test.each([
  ['todo apps', 1],
  ['list apps', 1],
  ['list apps --overdue', 0],
])('%s shows a key that can be rotated before 30 older ones that can’t', async (line, index) => {
  const leaked = { 'chatelaine-values': 'client-secret=1-1|leaked:?', 'chatelaine-every': 'client-id=3650d' };
  const { lines } = await withPaths([...thirty(stuck), {}, leaked]).ask(`secret ${line}`);
  expect(plainText(lines[index])).toContain('apps/app-30');
});

test('a user gets the button of an item after the last line, if they may act on no other', async () => {
  const grants = [
    grant(0, mediaPerson.id, ['read'], ['apps'], ['apps/**']),
    grant(1, mediaPerson.id, ['rotate'], ['apps'], ['apps/app-30']),
  ];
  const { actions } = await withPaths([...thirty({}), {}], { grants }).ask('secret todo apps', mediaPerson);
  expect(actions.map(({ command }) => command.line)).toEqual(['secret rotate apps/app-30 client-secret']);
});

test('the links of items after the last line are in the order of those items', async () => {
  const at = (host: string): Custom => ({ 'chatelaine-renew': `client-secret=https://${host}/tokens` });
  const harness = withPaths([...thirty({}), { ...stuck, ...at('last.example') }, at('first.example')]);
  const { links } = await harness.ask('secret todo apps');
  expect(links.map(({ label }) => label)).toEqual(['Open first.example', 'Open last.example']);
});

test.each(['todo apps', 'list apps'])('the JSON of %s has the step of every item', async (line) => {
  const { todo } = await factsOf([...thirty({}), { ...shared, 'chatelaine-every': 'client-id=30d' }], line);
  expect(todo.at(-1)).toMatchObject({ secret: 'apps/app-30', next: 'set' });
});

test.each([
  [1, 'the same step', {}],
  [2, 'different steps', shared],
])('an ID and its secret are %i items if they have %s', async (items, _, custom) => {
  const both = { ...custom, 'chatelaine-every': 'client-id=30d,client-secret=30d' };
  expect((await factsOf([both], 'todo apps')).todo).toHaveLength(items);
});

test('the policy of a whole secret is counted after the last line, if it asks for another key', async () => {
  const custom = {
    'chatelaine-every': '*=30d|each-key,client-id=30d',
    'chatelaine-rotated': 'client-id=2022-01-01T00:00:00Z|U1,client-secret=2021-01-01T00:00:00Z|U1',
  };
  expect((await withPaths([...thirty({}), custom]).ask('secret todo apps')).title).toContain('32 items');
});

test('the table names a paused schedule before a key that can’t be rotated', async () => {
  const { table } = await withPaths([{ ...stuck, ...paused }]).ask('secret list apps');
  expect([...table.rows][0].at(-1)).toContain('paused');
});

test('so does the JSON of that key', async () => {
  const { keys } = await factsOf([{ ...stuck, ...paused }], 'list apps');
  expect(keys.find(({ key }) => key === 'client-secret').todo).toEqual(['paused', 'overdue']);
});
