import { expect, test, vi } from 'vitest';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { openHarness, shownText } from '../../../../support/harness.ts';

test.each([
  ['a key', 'media/jellyfin api-key'],
  ['a static role', 'home/wiki'],
  ['a certificate', 'media/web'],
])('the leak of %s is recorded, although the API server stalls', async (_kind, target) => {
  const { leases, cluster, ask } = openHarness();
  cluster.add(externalSecret('home/wiki', [], { staticRoles: [{ mount: 'database', name: 'wiki' }] }));
  cluster.run(workload('home/wiki'));
  const create = leases.create.bind(leases);
  const attempts: string[] = [];
  vi.spyOn(leases, 'create').mockImplementation(async (lease) => {
    if (lease.name.startsWith('leak-') && attempts.push(lease.name) <= 2)
      throw fault('kubernetes-unreachable');
    return create(lease);
  });
  expect(shownText(await ask(`secret leaked ${target} --confirm`))).not.toContain('Couldn’t add');
  expect(attempts).toHaveLength(3);
});
