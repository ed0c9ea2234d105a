import { expect, test } from 'vitest';
import { missingKeyReason } from '../../../../src/changes/references/holders.ts';
import { describeHolder } from '../../../../src/changes/verdict/inventory-cards.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';

test.each([
  [10, 'KEY_10 from Secret'],
  [30, 'KEY_10 and more from Secret'],
])('of %i missing keys, the message ends with “%s”', (length, ending) => {
  const keys = Array.from({ length }, (_, at) => `KEY_${at + 1}`);
  const reason = missingKeyReason({ reader: externalSecret('home/shop', []), keys, cause: 'not-read' });
  expect(describeHolder({ name: 'home/shop', reason })).toContain(ending);
});
