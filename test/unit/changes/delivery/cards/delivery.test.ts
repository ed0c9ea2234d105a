import { expect, test } from 'vitest';
import { deliveryCard } from '../../../../../src/changes/delivery/cards/delivery.ts';
import { plainText } from '../../../../../src/core/cards/card.ts';

test('gives the error as the cause if it stopped the operation before the sync', () => {
  const state = {
    target: 'media/sonarr',
    readers: [{ namespace: 'media', name: 'sonarr', state: 'waiting' }],
    databaseUsers: [],
    consumers: [],
  };
  const fault = { code: 'kubernetes-unreachable', problem: 'the API server isn’t responding' };
  const card = deliveryCard(state, { phase: 'ended', tookMs: 1, fault, maySee: () => true }, () => ({
    noun: 'api-key',
    incomplete: { explain: (reason) => reason },
  }));
  expect(card.title).toBe('media/sonarr still has the old api-key');
  expect(card.lines?.map((line) => plainText(line))).toContain('The API server isn’t responding.');
});
