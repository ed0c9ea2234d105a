import { expect, test } from 'vitest';
import type { Card } from '../../../src/core/cards/card.ts';
import { canary, openHarness } from '../../support/harness.ts';

test('no card, message or log line of any command contains a value, old or new', async () => {
  const harness = openHarness();
  const cards: Card[] = [];
  for (const line of [
    'secret list',
    'secret status media/jellyfin',
    'secret uses media/jellyfin',
    'secret rotate media/jellyfin --kind hex',
    'secret sync media/jellyfin',
    'secret policy home/paperless secret-key --location vault-only',
    'secret rotate home/paperless secret-key',
    'secret rotate home/paperless',
    'vault status',
  ]) {
    cards.push(await harness.ask(line));
  }
  const values = [...harness.vault.secrets.values()].flatMap(({ versions }) =>
    versions.flatMap((each) => [...each.values()]),
  );
  const told = JSON.stringify([cards, harness.messages, harness.log]);
  expect(new Set(values).size).toBe(3);
  for (const value of [canary, ...values]) expect(told).not.toContain(value);
});
