import { describe, expect, test } from 'vitest';
import { type Harness, openHarness, shownText } from '../../../support/harness.ts';
import { putSigned } from '../../../support/records.ts';

const freeze = { scope: 'media', by: { name: 'ada' }, since: '2026-01-01T00:00:00Z', reason: 'moving Vault' };

function withUnsigned(annotation: string, freezes: readonly unknown[]): { harness: Harness; text: string } {
  const harness = openHarness();
  const text = JSON.stringify({ freezes, thawed: [] });
  const lease = putSigned(harness.leases, 'freeze', 'freeze', {});
  harness.leases.stored.set('freeze', { ...lease, annotations: { [annotation]: text } });
  return { harness, text };
}

describe('an unsigned freeze', () => {
  test.each(['chatelaine.dev/freezes', 'chatelaine.dev/record'])(
    'in %s stops writes until a thaw shows it, and its text is kept',
    async (annotation) => {
      const { harness, text } = withUnsigned(annotation, [freeze]);
      for (const line of ['secret rotate media/jellyfin api-key', 'secret thaw media'])
        expect(shownText(await harness.ask(line))).toContain('chatelaine migrate');
      expect(harness.vault.writes).toEqual([]);
      expect(shownText(await harness.ask('secret thaw'))).toMatch(
        /According to that list, ada had frozen media since .*moving Vault/,
      );
      expect(await harness.freezes.read()).toEqual({ freezes: [], thawed: [] });
      expect(Object.values(harness.leases.stored.get('freeze')!.annotations)).toContain(text);
    },
  );

  test('is shown as bounded plain text', async () => {
    const odd = { ...freeze, by: 1, reason: `a\n\`b\` ${'x'.repeat(5_000)}` };
    const { harness } = withUnsigned('chatelaine.dev/freezes', [
      null,
      ...Array.from({ length: 99 }, () => odd),
    ]);
    const { lines = [] } = await harness.ask('secret thaw');
    expect(lines).toHaveLength(12);
    for (const line of lines) expect(line).toMatch(/^[^\n]{1,400}$/);
    expect(lines.at(-1)).toBe('And 90 more.');
  });
});

test('an unreadable signed freeze survives a thaw, and the response explains how to remove it', async () => {
  const harness = openHarness();
  const lease = putSigned(harness.leases, 'freeze', 'freeze', { freezes: 'another form' });
  expect(shownText(await harness.ask('secret thaw'))).toMatch(/No freeze was lifted[^]*Upgrade Chatelaine/);
  expect(harness.leases.stored.get('freeze')).toEqual(lease);
});
