import { expect, test } from 'vitest';
import { RoleName, VaultMount } from '../../src/core/names.ts';
import { externalSecret, objectName } from '../support/fake-cluster.ts';
import { openHouse, shownText } from '../support/house.ts';

const role = { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') };
const copy = { kind: 'Secret', ...objectName('home/copy'), why: 'It is a copy.' };

test.each([
  ['is skipped if everything has it', [], [], false],
  ['stays in the batch if its Secret has a copy', [copy], [], true],
  ['stays in the batch if its sync can’t be verified', [], ['any reason'], true],
])('a password that was already rotated %s', async (_, holders, unprovable, isListed) => {
  const house = openHouse();
  const ago = (minutes: number) => new Date(Date.now() - minutes * 60_000).toISOString();
  house.vault.rotations.set('linkding', ago(2));
  house.cluster.add(
    externalSecret('media/linkding', [], { staticRoles: [role], refreshTime: ago(1), unprovable }),
  );
  house.cluster.unverifiable = holders;
  const card = await house.ask(`secret leaked media/linkding --before ${ago(3)}`);
  expect(shownText(card).includes('the database password of media/linkding')).toBe(isListed);
});
