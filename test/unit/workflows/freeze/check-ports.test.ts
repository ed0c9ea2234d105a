import { expect, test } from 'vitest';
import type { Call } from '../../../../src/core/async/call.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { createFreezeChecks } from '../../../../src/workflows/freeze/check.ts';
import { clusterPorts } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';
import { FakeSnapshots } from '../../../support/fake-snapshots.ts';
import { openHarness } from '../../../support/harness.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'test' };

test.each([
  'vault',
  'cluster',
  'secretSync',
  'workloads',
  'databases',
  'snapshots',
  'deployer',
  'certificates',
] as const)('a freeze blocks a new method of the %s port until it is listed as harmless', async (name) => {
  const harness = openHarness();
  await harness.ask('secret freeze --reason moving');
  const permissions = permissionsFrom([], { secretSync: harness.cluster, deployer: new FakeFlux() });
  const gate = createFreezeChecks({ freezes: harness.freezes, permissions, clock: systemClock })(
    () => ['media'],
    () => undefined,
  );
  const ports = {
    ...harness,
    ...clusterPorts(harness.cluster),
    snapshots: new FakeSnapshots(),
    deployer: harness.flux,
  };
  const port = Object.assign(ports[name], { invented: async (_call: Call) => 'done' });
  const guarded = gate.restrict(ports)[name] as typeof port;
  await expect(guarded.invented(call)).rejects.toMatchObject({ code: 'frozen' });
});

test('a freeze doesn’t block checking whether an ExternalSecret was reviewed', async () => {
  const harness = openHarness();
  await harness.ask('secret freeze --reason moving');
  const ports = { ...harness, ...clusterPorts(harness.cluster), deployer: harness.flux };
  const gate = createFreezeChecks({
    freezes: harness.freezes,
    permissions: permissionsFrom([], ports),
    clock: systemClock,
  })(
    () => ['media'],
    () => undefined,
  );
  const { secretSync, deployer } = gate.restrict(ports);
  const secret = { namespace: Namespace.parse('media'), name: ResourceName.parse('jellyfin') };
  expect(deployer.reviewedSources(secretSync.definingObjects(secret))).toEqual(['flux-system']);
});
