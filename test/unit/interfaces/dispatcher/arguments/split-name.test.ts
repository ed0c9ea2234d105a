import { expect, test } from 'vitest';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { admin, openHarness, stranger } from '../../../../support/harness.ts';

const preview = { label: 'Preview', command: 'secret rotate media/sonarr --dry-run' };

test.each([
  ['secret rotate media sonarr', preview],
  ['secret rotate -n media sonarr', preview],
  ['secret rotate sonarr --namespace=media --confirm', preview],
  ['secret rotate media sonarr token', { ...preview, command: 'secret rotate media/sonarr token --dry-run' }],
  ['secret leaked -n media sonarr', { ...preview, command: 'secret leaked media/sonarr --dry-run' }],
  ['secret status media sonarr', { label: 'Show', command: 'secret status media/sonarr' }],
  ['secret list -n media', { label: 'Show', command: 'secret list media' }],
  [
    'secret set media sonarr token hunter',
    { label: 'Choose the keys…', command: 'secret set media/sonarr', opensForm: true },
  ],
])('%s gets a suggestion whose button changes nothing', async (line, action) => {
  const harness = openHarness();
  expect((await harness.ask(line)).actions).toEqual([action]);
  expect(harness.vault.writes).toEqual([]);
});

test.each([
  'secret rotate media sonarr',
  'secret rotate media/sonarr --reason seen with -n media',
  'secret leaked media sonarr',
])('%s runs as typed if it can', (line) => {
  const harness = openHarness();
  harness.cluster.add(externalSecret('home/media', ['home/media#sonarr']));
  expect(harness.read(line).kind).toBe('ready');
});

test.each([
  ['a user without access', stranger],
  ['a script, which relies on the error code', { ...admin, surface: 'terminal' }],
])('nothing is suggested to %s', (_who, actor) => {
  const { dispatcher } = openHarness();
  expect(dispatcher.parse('secret rotate media sonarr'.split(' '), actor).kind).toBe('ready');
  expect(dispatcher.parse('secret rotate -n media sonarr'.split(' '), actor).kind).toBe('ready');
});
