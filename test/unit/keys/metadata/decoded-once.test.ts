import { expect, onTestFinished, test } from 'vitest';
import { decodedOnce } from '../../../../src/keys/metadata/decoded-once.ts';
import { readValueRecords } from '../../../../src/keys/metadata/values/records.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { canary, openHarness } from '../../../support/harness.ts';

/** Every decoder takes its entries apart with `split` or `indexOf`. A spy would keep each of those calls in memory. */
async function countParses(work: () => Promise<unknown>): Promise<number> {
  const { split, indexOf } = String.prototype;
  let count = 0;
  const counted = (method) =>
    function (this: string, separator, ...rest) {
      if (separator === '|' || separator === '=') count += 1;
      return method.call(this, separator, ...rest);
    };
  Object.assign(String.prototype, { split: counted(split), indexOf: counted(indexOf) });
  await work().finally(() => Object.assign(String.prototype, { split, indexOf }));
  return count;
}

async function parsesForLeakOf(count: number): Promise<number> {
  const { vault, cluster, operations, ask } = openHarness();
  onTestFinished(() => operations.close());
  const keys = Array.from({ length: count }, (_, index) => `K${index}`);
  vault.put('shop/all', Object.fromEntries(keys.map((key) => [key, canary])));
  cluster.add(externalSecret('shop/all', ['shop/all']));
  cluster.run(workload('shop/all'));
  return countParses(async () => {
    const { title } = await ask('secret leaked shop/all --location vault-only --confirm');
    expect(title).toContain(`Replaced ${count} leaked values`);
    await ask('secret status shop/all');
    await ask('secret todo');
  });
}

test('a leak of four times as many keys parses at most five times as many entries', async () => {
  const [few, many] = [await parsesForLeakOf(15), await parsesForLeakOf(60)];
  expect(many / few).toBeLessThanOrEqual(5);
});

test('the same entries are decoded again for another current version', () => {
  const at = '2027-01-01T00:00:00Z';
  const custom = {
    'chatelaine-values': 'token=1-1|expires:2027-03-01',
    'chatelaine-versions': `v2=U1|abc|${at}`,
    'chatelaine-rotated': `token=${at}|U1`,
  };
  expect(readValueRecords({ custom, currentVersion: 1 })[0]?.replacedIn).toBeUndefined();
  expect(readValueRecords({ custom, currentVersion: 2 })[0]?.replacedIn).toBe(2);
});

test('a result isn’t kept while a list passes a hundred other paths', () => {
  const decode = decodedOnce(() => ({}));
  const custom = {};
  const first = decode(custom);
  for (let index = 0; index < 100; index += 1) decode({});
  expect(decode(custom)).not.toBe(first);
});
