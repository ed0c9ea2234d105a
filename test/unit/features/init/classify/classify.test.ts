import { expect, test } from 'vitest';
import { canary, type Harness, openHarness, stranger, syncPerson } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const locationsIn = ({ vault }: Harness, path: string) =>
  vault.secrets.get(path)?.custom['chatelaine-locations'];

test('suggests answers, and saves only those that are given', async () => {
  const harness = openHarness();
  const { lines = [], table } = await harness.ask('secret classify media');
  expect(table).toBeUndefined();
  expect(lines.slice(lines.indexOf('Needs an answer:') + 1, lines.indexOf('Classified:'))).toEqual([
    '• kv/media/gallery/user: not secret?',
    '• kv/shared/smtp/password: change by hand?',
    '• kv/media/sonarr/token: unknown',
  ]);
  const card = await harness.ask('secret classify media --set kv/media/sonarr/token=external');
  expect(card).toMatchObject({ state: 'success', title: 'Classified 1 key in media' });
  expect(harness.vault.writes).toEqual(['annotate media/sonarr chatelaine-locations']);
  expect(locationsIn(harness, 'media/sonarr')).toBe('token=external');
});

test('opens with a summary, and lists a key with its evidence after it has been classified', async () => {
  const harness = openHarness();
  harness.vault.put('home/paperless', { 'db-password': canary, RESTIC_PASSWORD: canary });
  await harness.ask('secret classify home --set kv/home/paperless/db-password=shared');
  const card = await harness.ask('secret classify home/paperless');
  expect(card.title).toBe('2 keys: 1 can be tested and 1 must never be rotated');
  expect(card.lines).toContain('• kv/home/paperless/db-password: change by hand (can be tested)');
  expect(card.details).toContainEqual(expect.stringContaining('db-password: named db-password'));
  expect(wordsOf(card)).toContain('chatelaine init');
});

test('a key that looks like an encryption key isn’t called safe until that is confirmed', async () => {
  const harness = openHarness();
  harness.vault.put('home/paperless', { RESTIC_PASSWORD: canary });
  await harness.ask('secret classify home --set kv/home/paperless/RESTIC_PASSWORD=vault-only');
  expect((await harness.ask('secret classify home/paperless')).title).toContain('must never be rotated');
});

test('in a terminal, “Open checklist” doesn’t repeat the command', async () => {
  const [action] = (await openHarness().ask('secret classify media')).actions ?? [];
  expect(action?.inTerminal?.command).toContain('--set');
});

test.each([
  ['kv/home/sonarr/token=shared', 'is not among the keys'],
  ['kv/media/sonarr/token=shared', 'has two different answers'],
  ['kv/media/gallery/user=nonsense', 'must be PATH/KEY=LOCATION'],
])('saves nothing if one answer is %s', async (answer, problem) => {
  const harness = openHarness();
  expect(
    wordsOf(await harness.ask(`secret classify media --set kv/media/sonarr/token=external --set ${answer}`)),
  ).toContain(problem);
  expect(harness.vault.writes).toEqual([]);
});

test('an old checklist doesn’t overwrite a location', async () => {
  const harness = openHarness();
  await harness.ask('secret policy media/sonarr token --location shared');
  const card = await harness.ask(
    'secret classify media --set kv/media/sonarr/token=vault-only --set kv/media/gallery/user=not-secret',
  );
  expect(card).toMatchObject({ state: 'warning', title: 'Classified 1 of 2 keys in media' });
  expect(locationsIn(harness, 'media/sonarr')).toBe('token=shared');
});

test('a key that is not a secret stays out of rotations, reminders and leak reports', async () => {
  const harness = openHarness();
  harness.vault.put(
    'home/paperless',
    { 'db-host': canary, token: canary },
    {
      'chatelaine-every': 'db-host=1d',
      'chatelaine-rotated': 'db-host=2020-01-01T00:00:00Z|U0ADMIN',
    },
  );
  await harness.ask(
    'secret classify home --set kv/home/paperless/db-host=not-secret --set kv/home/paperless/token=vault-only',
  );
  // Earlier releases read either the last entry or the strictest, and refuse to rotate the key.
  expect(locationsIn(harness, 'home/paperless')).toContain('db-host=not-secret');
  for (const line of [
    'rotate home/paperless db-host --location vault-only',
    'policy home/paperless db-host --every 9d',
  ])
    expect(wordsOf(await harness.ask(`secret ${line}`))).toContain('is marked as not a secret');
  for (const line of [
    'list --overdue',
    'leaked home/paperless',
    'rotate home/paper*',
    'rotate home/paperless',
  ])
    expect(wordsOf(await harness.ask(`secret ${line}`))).not.toContain('db-host');
  expect(harness.vault.writes).toContain('patch home/paperless token');
});

test('a viewer gets the keys in their own namespaces, and can’t save an answer', async () => {
  const harness = openHarness();
  const card = await harness.ask('secret classify', syncPerson);
  expect(wordsOf(card)).toContain('kv/media/sonarr/token');
  expect(JSON.stringify(card)).not.toMatch(/home\/|shared\/smtp/);
  expect((await harness.ask('secret classify', stranger)).state).toBe('failure');
  const refusal = await harness.ask('secret classify media --set kv/media/sonarr/token=external', syncPerson);
  expect(refusal.state).toBe('failure');
  expect(harness.vault.writes).toEqual([]);
});
