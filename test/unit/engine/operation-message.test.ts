import { expect, test } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import { notificationOf } from '../../../src/engine/operation-message.ts';
import { admin, mediaPerson } from '../../support/harness.ts';

test('a thread reply doesn’t make the requester the subject of its title', () => {
  const { title } = notificationOf({ state: 'warning', title: 'Undid the rotation' }, admin, mediaPerson);
  expect(plainText(title)).toBe('Undid the rotation (cc @robin @kim)');
});
