import { describe, expect, test } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { FakeWorker } from '../../../support/fake-worker.ts';
import { openHarness } from '../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';
import { addUsersInTurn, logins } from '../../../support/users-in-turn.ts';

const [{ role }] = logins;

function open(options = {}) {
  const harness = openHarness(options);
  addUsersInTurn(harness);
  const generated = [{ by: 'dynamic-role', name: 'VaultDynamicSecret/reports' }] as const;
  harness.cluster.add(externalSecret('home/ledger', [], { staticRoles: [{ ...role, name: 'ledger' }] }));
  harness.cluster.add(externalSecret('home/reports', [], { dynamicRoles: [role], generated }));
  for (const name of ['home/ledger', 'home/reports']) harness.cluster.run(workload(name));
  return harness;
}

describe.each([
  ['a static role', 'home/ledger'],
  ['a dynamic role', 'home/reports'],
  ['a user pair', 'home/wallabag'],
])('%s', (_kind, target) => {
  test.each([
    ['', [target]],
    ['--no-restart', []],
  ])('with “%s” restarts %j', async (flag, restarted) => {
    const harness = open();
    await harness.ask(`secret rotate ${target} ${flag} --confirm`);
    expect(harness.cluster.marks).toEqual([target]);
    expect(harness.cluster.restarted).toEqual(restarted);
  });
});

test.each(['restart', 'regenerate', 'overlap'])('a bulk rotation refuses --%s', async (flag) => {
  const harness = open();
  const card = await harness.ask(`secret rotate media/* --${flag} --location vault-only --confirm`);
  expect(wordsOf(card)).toContain(`specify ${flag} in a bulk rotation`);
  expectUntouched(harness);
});

test('the location question keeps --no-rollback and the reason', async () => {
  const { actions } = await open().ask('secret rotate media/sonarr --no-rollback --reason audit');
  expect(actions.map(({ command }) => command.line)).toContain(
    'secret rotate media/sonarr token --no-rollback --reason audit --location vault-only',
  );
});

test('a bulk rotation with --rollback includes a static role, which refuses that flag on its own', async () => {
  const harness = open({ worker: new FakeWorker() });
  await harness.ask('secret rotate home/ledg* --rollback --confirm');
  expect(harness.cluster.restarted).toEqual(['home/ledger']);
});
