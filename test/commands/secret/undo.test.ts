import { describe, expect, test } from 'vitest';
import { openHouse, shownText } from '../../support/house.ts';

describe('secret undo', () => {
  test('shows the person’s own command, and delivers what it brings back', async () => {
    const house = openHouse();
    const asked = house.ask('secret undo media/jellyfin');
    const shown = (): string => shownText(house.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('bao kv rollback -mount=kv -version=6 media/jellyfin');
    expect(shown()).toContain('It brings back all of kv/media/jellyfin as it was in v6.');
    // As Vault's own program does it.
    house.vault.overwrite('media/jellyfin', { 'api-key': 'the value of v6' });
    const card = await asked;
    expect(card).toMatchObject({ state: 'success', title: 'Restored api-key in media/jellyfin' });
    expect(house.cluster.restarted).toEqual(['media/jellyfin']);
  });

  test('leads from a proven version to the one that was proven before', async () => {
    const house = openHouse();
    await house.ask('secret rotate media/jellyfin');
    const asked = house.ask('secret undo media/jellyfin');
    const shown = (): string => shownText(house.messages.at(-1)?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('bao kv rollback -mount=kv -version=6 media/jellyfin');
    house.vault.overwrite('media/jellyfin', { 'api-key': 'the value of v6' });
    expect((await asked).state).toBe('success');
  });

  test('is not blocked by the daily limit or the pause', async () => {
    const house = openHouse({ settings: { rotationsPerDay: 1, pauseSeconds: 600 } });
    await house.ask('secret rotate media/jellyfin');
    expect((await house.ask('secret rotate media/jellyfin')).state).not.toBe('success');
    const asked = house.ask('secret undo media/jellyfin');
    const shown = (): string => shownText(house.messages.at(-1)?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('bao kv rollback');
    house.vault.overwrite('media/jellyfin', { 'api-key': 'the value of v6' });
    expect((await asked).state).toBe('success');
  });

  test.each([
    [
      'secret undo media/jellyfin --version 12',
      'Vault has no v12 of kv/media/jellyfin before the current one',
    ],
    ['secret undo media/sonarr --version 7', 'Vault has no v7 of kv/media/sonarr before the current one'],
  ])('%s is refused', async (line, words) => {
    const house = openHouse();
    expect(shownText(await house.ask(line))).toContain(words);
    expect(house.messages).toEqual([]);
  });

  test('says how a deleted version comes back', async () => {
    const house = openHouse();
    await house.ask('secret leaked media/jellyfin --confirm');
    expect(shownText(await house.ask('secret undo media/jellyfin --version 7'))).toContain(
      'bao kv undelete -versions=7 kv/media/jellyfin',
    );
  });
});
