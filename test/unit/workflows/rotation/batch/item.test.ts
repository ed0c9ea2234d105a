import { expect, test } from 'vitest';
import { RoleName, VaultMount } from '../../../../../src/core/names/names.ts';
import { isPasswordReplaced } from '../../../../../src/workflows/rotation/batch/item.ts';
import { externalSecret, objectName } from '../../../../support/fake-cluster.ts';
import { openHarness, shownText } from '../../../../support/harness.ts';
import { addUsersInTurn, logins } from '../../../../support/users-in-turn.ts';

const role = { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') };
const copy = {
  kind: 'Secret',
  ...objectName('home/copy'),
  reason: { code: 'secret-copied', tool: 'Reflector' } as const,
};

test.each([
  ['is skipped if everything has it', [], [], false],
  ['stays in the batch if its Secret has a copy', [copy], [], true],
  ['stays in the batch if its sync can’t be verified', [], [{ code: 'target-immutable' } as const], true],
])('a password that was already rotated %s', async (_, holders, unverifiable, isListed) => {
  const harness = openHarness();
  const ago = (minutes: number) => new Date(Date.now() - minutes * 60_000).toISOString();
  harness.vault.rotations.set('linkding', ago(2));
  harness.cluster.add(
    externalSecret('media/linkding', [], { staticRoles: [role], refreshTime: ago(1), unverifiable }),
  );
  harness.cluster.unverifiable = holders;
  const card = await harness.ask(`secret leaked media/linkding --before ${ago(3)}`);
  expect(shownText(card).includes('the database password for media/linkding')).toBe(isListed);
});

test.each(['rotate media/link*', 'leaked media/linkding'])(
  '%s doesn’t warn if it is confirmed with nothing left to do',
  async (line) => {
    const harness = openHarness();
    const ago = (minutes: number) => new Date(Date.now() - minutes * 60_000).toISOString();
    harness.vault.rotations.set('linkding', ago(2));
    harness.cluster.add(externalSecret('media/linkding', [], { staticRoles: [role], refreshTime: ago(1) }));
    const card = await harness.ask(`secret ${line} --before ${ago(3)} --confirm`);
    expect(card.state).toBe('info');
  },
);

test.each([
  ['is replaced if nothing else reads it', [], true],
  ['is not replaced if something reads it from Vault', [copy], false],
])('the new password of an idle login %s', async (_, holders, isReplaced) => {
  const { vault, cluster, records } = openHarness();
  addUsersInTurn({ vault, cluster });
  vault.rotations.set('wallabag-b', '2026-03-01T00:00:00Z');
  cluster.unverifiable = holders;
  const call = { signal: new AbortController().signal, requestId: 'test' };
  const context = { vault, cluster, secretSync: cluster, workloads: cluster, records, call };
  expect(await isPasswordReplaced(context as never, logins[1].role, '2026-02-01T00:00:00Z')).toBe(isReplaced);
});
