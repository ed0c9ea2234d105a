import { describe, expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { mediaPerson, openHarness } from '../../../support/harness.ts';
import { expectUntouched } from '../../../support/read-card.ts';

describe('rotation policies', () => {
  test.each(['every 90d', '--every 90d', '--every=90d'])(
    'are stored by /secret policy NAME %s',
    async (how) => {
      const harness = openHarness();
      const card = await harness.ask(`secret policy media/jellyfin ${how}`);
      expect(card.title).toBe('media/jellyfin now has a rotation reminder every 90 days');
      const status = await harness.ask('secret status media/jellyfin');
      const field = status.fields?.find(({ label }) => label === 'Rotation');
      expect(plainText(field?.value ?? '')).toMatch(
        /^every 90 days, due in 90 days\. Counts from its oldest key, api-key, which was last rotated on \d{4}-\d\d-\d\d/,
      );
      await harness.ask('secret policy media/jellyfin every never');
      const after = await harness.ask('secret status media/jellyfin');
      expect(after.fields?.some(({ label }) => label === 'Rotation')).toBe(false);
    },
  );

  test('are stored for a key, next to its location', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret policy media/sonarr token every 4w --location external');
    expect(card.title).toBe('“token” in media/sonarr now has a rotation reminder every 28 days');
    expect(harness.vault.secrets.get('media/sonarr')?.custom).toMatchObject({
      'chatelaine-every': 'token=28d',
      'chatelaine-locations': 'token=external',
    });
  });

  test.each([
    ['secret policy media/jellyfin', '--every must be specified'],
    ['secret policy media/jellyfin --location external', 'KEYS must be specified'],
    ['secret policy media/jellyfin every soon', '--every is not a valid duration'],
    ['secret policy media/jellyfin every', '--location must be specified'],
  ])('/%s prompts for more input or is refused', async (line, why) => {
    const harness = openHarness();
    expect((await harness.ask(line)).title).toContain(why);
    expectUntouched(harness);
  });

  test('are listed as overdue for users with access, until the secret is rotated', async () => {
    const harness = openHarness();
    const old = {
      'chatelaine-every': '*=1d,api-key=1d',
      'chatelaine-rotated': 'api-key=2026-01-01T00:00:00Z|U1',
    };
    Object.assign(harness.vault.secrets.get('media/jellyfin')?.custom ?? {}, old);
    Object.assign(harness.vault.secrets.get('security/dex')?.custom ?? {}, {
      'chatelaine-every': 'secret=1d',
      'chatelaine-rotated': 'secret=2026-02-01T00:00:00Z|U2',
    });
    const card = await harness.ask('secret list --overdue');
    expect((card.lines ?? []).map(plainText)).toEqual([
      expect.stringMatching(
        /^api-key in media\/jellyfin \(\+1\): overdue for .+ \(due every day\)\. Last rotated on 2026-01-01 by U1$/,
      ),
      expect.stringMatching(/^secret in security\/dex: overdue for .* by U2$/),
    ]);
    const theirs = await harness.ask('secret list --overdue', mediaPerson);
    expect((theirs.lines ?? []).map(plainText)).toEqual([
      expect.stringContaining('api-key in media/jellyfin: '),
    ]);
    await harness.ask('secret rotate media/jellyfin api-key');
    expect(harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-rotated']).toMatch(
      /^api-key=20\d\d-\d\d-\d\dT[\d:]+Z\|U0ADMIN$/,
    );
  });
});
