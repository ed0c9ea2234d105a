import { expect, test } from 'vitest';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { openHarness } from '../../../../support/harness.ts';

test.each(['', '--location vault-only'])(
  'a name like a Slack ID isn’t a mention in the plan of `leaked %s`',
  async (flags) => {
    const harness = openHarness();
    harness.vault.put('shop/U0PATH1234', { U0123ABCDE: 'a', 'W0123ABCDE-key': 'b' });
    harness.cluster.add(externalSecret('shop/web', ['shop/U0PATH1234']));
    const card = JSON.stringify(
      (await harness.ask(`secret leaked shop ${flags} --dry-run`.replace('  ', ' '))).lines,
    );
    expect(card).toContain('U0123ABCDE');
    expect(card).not.toContain('"person"');
  },
);

test('the plan of a rotation says that its answer will be saved', async () => {
  const harness = openHarness();
  harness.vault.put('shop/web', { flavour: 'a' });
  harness.cluster.add(externalSecret('shop/web', ['shop/web']));
  const card = await harness.ask('secret rotate shop/web flavour --location vault-only --dry-run');
  expect(JSON.stringify(card)).toContain('recording that any new value works');
});
