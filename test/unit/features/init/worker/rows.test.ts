import { expect, test } from 'vitest';
import { entryRows } from '../../../../../src/features/init/worker/rows.ts';

function rowFor(...missing) {
  const check = {
    type: 'mariadb',
    confirm: [],
    missing: missing.map((each) => ({ id: each.field, ...each })),
  };
  return entryRows([{ check, readers: [], evidence: [], warnings: [] }], false)[0];
}

test('a suggested address is shown as a guess', () => {
  const { notes } = rowFor({ field: 'url', suggestion: 'mariadb://db.example.org' }, { field: 'user' });
  expect(notes).toEqual(['at mariadb://db.example.org, guessed URL, unknown user']);
});

test('a guess names the key in Vault that has the real answer', () => {
  const storedIn = { mount: 'kv', path: 'shop/db', key: 'username' };
  expect(rowFor({ field: 'user', suggestion: 'shop', storedIn }).notes).toContainEqual(
    expect.stringMatching(/real user .* username in kv\/shop\/db/),
  );
});

test('a guessed user that is privileged is a reason in the heading', () => {
  expect(rowFor({ field: 'user', suggestion: 'root' }).heading).toContain('privileged user');
});
