import { expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { openHarness } from '../../../support/harness.ts';

test.each([
  [
    'secret rotate jellyfin API_KEY --length 40',
    [
      {
        label: 'Preview with api-key',
        command: 'secret rotate media/jellyfin api-key --length 40 --dry-run',
      },
    ],
  ],
  [
    'secret rotate jellyfin KEY',
    [{ label: 'Preview with api-key', command: 'secret rotate media/jellyfin api-key --dry-run' }],
  ],
  [
    'secret rotate media/board',
    [
      { label: 'api-key', command: 'secret rotate media/board api-key' },
      { label: 'token', command: 'secret rotate media/board token' },
    ],
  ],
  [
    'secret set jellyfin hunter',
    [
      { label: 'Enter a value', command: 'secret set media/jellyfin' },
      { label: 'Add a key', command: 'secret new media/jellyfin --kind typed', opensForm: true },
    ],
  ],
])('%s offers buttons for its keys', async (line, actions) => {
  const harness = openHarness();
  harness.cluster.add(externalSecret('media/board', ['media/jellyfin#api-key', 'media/sonarr#token']));
  expect((await harness.ask(line)).actions).toEqual(actions);
  expect(harness.vault.writes).toEqual([]);
});

test('an ambiguous name needs the form if not every secret can have a button', () => {
  const harness = openHarness();
  for (const namespace of 'abcdef') harness.cluster.add(externalSecret(`${namespace}/web`, ['web#key']));
  expect(harness.read('secret rotate web')).toMatchObject({ kind: 'ask', choiceCard: undefined });
});

test('a dry run during a freeze names the command that really lifts it, and has no button', async () => {
  const harness = openHarness();
  await harness.ask('secret freeze media --reason audit');
  const { lines = [], actions } = await harness.ask('secret rotate media/jellyfin api-key --dry-run');
  expect(lines.map(plainText).join()).toMatch(/secret thaw media$/);
  expect(actions).toBeUndefined();
});
