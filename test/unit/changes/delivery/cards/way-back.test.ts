import { expect, test } from 'vitest';
import { describeWayBack, wayBackActions } from '../../../../../src/changes/delivery/cards/way-back.ts';

test.each([
  [{}, 'can’t tell which version last worked'],
  [{ version: 4, obstacle: 'leaked' }, 'is v4, but it has a value that was reported as leaked'],
  [{ version: 4, obstacle: 'dead' }, 'is v4, but it has a value that was revoked or has expired'],
  [{ version: 4, obstacle: 'unreadable' }, 'is v4, but Vault can no longer read it'],
])('%o gets an explanation instead of an undo', (known, words) => {
  const wayBack = { path: 'apps/web', broke: 'app', ...known };
  expect(describeWayBack('apps/web', wayBack)[0]).toContain(words);
  expect(wayBackActions('apps/web', wayBack)).toEqual([]);
});
