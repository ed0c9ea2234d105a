import { expect, test } from 'vitest';
import { locationWarnings } from '../../../../src/keys/answer/warnings.ts';
import { canary, openHarness, shownText } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const guess = 'will generate: password, 32 characters, alphanumeric';

test.each([
  'secret rotate media/sonarr token',
  'secret rotate media/son* --location vault-only',
  'secret leaked media/sonarr --location vault-only',
  'secret policy media/sonarr token --location vault-only',
])('%s gives the warnings, and says what will be generated', async (line) => {
  const harness = openHarness();
  const card = await harness.ask(line);
  for (const warning of locationWarnings) expect(shownText(card)).toContain(warning);
  expect(shownText(card)).toContain(guess);
  expect(harness.vault.secrets.get('media/sonarr')?.versions.at(-1)?.get('token')).toBe(canary);
});

test.each(['secret rotate media/son*', 'secret leaked media/sonarr', 'secret leaked media --key token'])(
  '%s gives the warnings when it offers to mark values as Vault-only',
  async (line) => {
    const card = await openHarness().ask(line);
    expect(card.actions?.map(({ command }) => command.line)).toContainEqual(
      expect.stringContaining('--location vault-only'),
    );
    for (const warning of locationWarnings) expect(shownText(card)).toContain(warning);
  },
);

test('the user can choose another format before answering, and later rotations keep it', async () => {
  const harness = openHarness();
  const question = await harness.ask('secret rotate media/sonarr --kind hex');
  expect(shownText(question)).toContain('will generate: hex, 64 characters');
  expect(shownText(question)).not.toContain('doesn’t know the current format');
  await harness.ask(question.actions![1]!.command);
  expect(harness.vault.secrets.get('media/sonarr')?.versions.at(-1)?.get('token')).toMatch(/^[0-9a-f]{64}$/);
  expect(wordsOf(await harness.ask('secret leaked media/sonarr'))).not.toContain('will generate');
});
