import { expect, test } from 'vitest';
import { findOtherHolders } from '../../../../src/changes/delivery/other-holders.ts';

/** The watches are broken until the cluster is asked to reconnect. */
function search(health: object, found: readonly object[] = []) {
  let current = { problems: ['deployments: the connection was lost'], ...health };
  const cluster = {
    health: () => current,
    async reconnect() {
      current = { problems: [] };
    },
  };
  return findOtherHolders({ cluster, workloads: { otherHolders: async () => found } } as never, {
    secrets: [],
  });
}

test('a watch that has only just dropped is restarted, but a longer outage is reported', async () => {
  expect(await search({ isInterrupted: true })).toEqual([]);
  expect(await search({})).toMatchObject([{ reason: { code: 'cache-outdated' } }]);
});

test('a shortened list still has every namespace', async () => {
  const holder = (namespace: string, name: string) => ({
    kind: 'Pod',
    namespace,
    name,
    reason: { code: 'agent-reads' },
  });
  const many = Array.from({ length: 40 }, (_, index) => holder('media', `job-${index}`));
  const holders = await search({ problems: [] }, [...many, holder('billing', 'api')]);
  expect(holders.map(({ namespace }) => namespace)).toContain('billing');
});
