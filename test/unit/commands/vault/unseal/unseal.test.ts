import { describe, expect, test } from 'vitest';
import { openHarness, shownText, stranger } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

function harnessWithSealed() {
  const harness = openHarness();
  harness.vault.seen = [
    ...harness.vault.seen,
    {
      name: 'vault-2',
      address: 'http://vault-2:8200',
      state: 'sealed',
      unseal: { given: 1, needed: 3, of: 5 },
    },
    {
      name: 'vault-3',
      address: 'http://vault-3:8200',
      state: 'sealed',
      unseal: { given: 0, needed: 3, of: 5 },
    },
  ];
  return harness;
}

describe('vault unseal', () => {
  test('shows the node, the exact command, and the number of keys submitted so far', async () => {
    expect(shownText(await harnessWithSealed().ask('vault unseal'))).toMatchInlineSnapshot(`
      "▲ vault-2 and vault-3 need to be unsealed
        Ask the key holders to run the following commands and enter their unseal key at the prompt:
        vault-2 (1 of 3 unseal keys entered): bao operator unseal -address=http://vault-2:8200
        vault-3 (0 of 3 unseal keys entered): bao operator unseal -address=http://vault-3:8200
        A node is unsealed once enough keys have been entered. Never pass a key as an argument or paste it into a chat.
        vault-0 is active.
        vault-1 is a standby.
        Check again: /vault unseal
        Request ID
      "
    `);
  });

  test('can show a single node', async () => {
    const words = wordsOf(await harnessWithSealed().ask('vault unseal vault-3'));
    expect(words).toContain('bao operator unseal -address=http://vault-3:8200');
    expect(words).not.toContain('vault-2');
  });

  test('reports that a node is healthy, and which others are sealed', async () => {
    expect(shownText(await harnessWithSealed().ask('vault unseal vault-0'))).toMatchInlineSnapshot(`
      "▲ vault-0 is unsealed
        vault-0 is active.
        Other nodes: vault-2 and vault-3 are sealed.
        Check again: /vault unseal
        Request ID
      "
    `);
  });

  test('does not count an unreachable node as unsealed', async () => {
    const harness = openHarness();
    harness.vault.seen = harness.vault.seen.map((each) =>
      each.name === 'vault-1' ? { ...each, state: 'unreachable', why: 'refused the connection' } : each,
    );
    expect(shownText(await harness.ask('vault unseal'))).toMatchInlineSnapshot(`
      "▲ vault-1 can’t be reached
        Chatelaine can’t tell whether a node is sealed until that node responds.
        If this lasts more than 10 minutes, a Vault admin should investigate, starting with the Vault logs.
        vault-0 is active.
        vault-1 can’t be reached: it refused the connection.
        Check again: /vault unseal
        Request ID
      "
    `);
    expect((await harness.ask('vault unseal vault-1')).state).toBe('warning');
  });

  test('reports that there is nothing to unseal, or that the node doesn’t exist', async () => {
    const harness = openHarness();
    expect((await harness.ask('vault unseal')).state).toBe('success');
    expect(wordsOf(await harness.ask('vault unseal vault-9'))).toContain(
      'There is no Vault node named “vault-9”',
    );
  });

  test('asks for no unseal key if Vault uses auto-unseal', async () => {
    const harness = openHarness();
    harness.vault.seen = [
      { name: 'vault-0', address: 'http://vault-0:8200', state: 'active', unsealKey: 'transit key' },
      { name: 'vault-1', address: 'http://vault-1:8200', state: 'sealed', unsealKey: 'transit key' },
    ];
    expect(shownText(await harness.ask('vault unseal'))).toMatchInlineSnapshot(`
      "▲ vault-1 is sealed despite auto-unseal
        Unseal keys won’t help, because Vault auto-unseals. Unless it was stopped or sealed on purpose, vault-1 likely can’t use the transit key.
        Check the Vault log for the cause, fix it, then restart Vault.
        Check again: /vault unseal
        Request ID
      "
    `);
    const status = wordsOf(await harness.ask('vault status'));
    expect(status).toContain('vault-1 likely can’t use the transit key');
    expect(status).not.toContain('operator unseal');
  });

  test('requires the read permission', async () => {
    const card = await harnessWithSealed().ask('vault unseal', stranger);
    expect(card.title).toMatch(/^You don’t have permission/);
  });

  test('rejects an unseal key as an argument', async () => {
    const harness = harnessWithSealed();
    const card = await harness.ask(`vault unseal vault-2 ${Buffer.alloc(33, 'aZ3/x').toString('hex')}0f1e2d`);
    expect(wordsOf(card)).toContain('Treat the key as exposed');
    expect(harness.log).toEqual([]);
  });
});

test('isn’t green while Raft has a member that the configuration doesn’t list', async () => {
  const harness = openHarness();
  harness.vault.seen = [{ ...harness.vault.seen[0], address: 'http://vault-0.vault-internal:8200' }];
  const card = await harness.ask('vault unseal');
  expect(card).toMatchObject({ state: 'warning', title: 'Can’t tell whether vault-1 is unsealed' });
  expect(wordsOf(card)).toContain('add to vault.replicas: { name: vault-1');
});
