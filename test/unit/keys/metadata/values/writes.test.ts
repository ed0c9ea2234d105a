import { expect, test, vi } from 'vitest';
import { isInVersion, readValueRecords } from '../../../../../src/keys/metadata/values/records.ts';
import { enterValue } from '../../../../support/fake-logins.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { canary, openHarness } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const path = 'media/jellyfin';

test.each([
  ['no record', {}],
  ['an expiry date', { 'chatelaine-values': 'api-key=1-1|expires:2099-01-01' }],
])(
  'revoking the token of a write whose response was lost leaves an earlier one with %s open',
  async (_, custom) => {
    const harness = openHarness({ page: true });
    const { vault } = harness;
    vault.put(path, { 'api-key': canary }, { 'chatelaine-locations': 'api-key=external', ...custom }, 1);
    const patch = vault.patch.bind(vault);
    vi.spyOn(vault, 'patch').mockImplementationOnce(async (...args) => {
      await patch(...args);
      throw fault('vault-no-answer');
    });
    await enterValue(harness, 'second');
    const { actions } = await enterValue(harness, 'third');
    const answer = await harness.ask(actions.find(({ label }) => label.startsWith('I revoked')).command);
    expect(wordsOf(answer)).toContain('revoked api-key (v2)');
    const revoked = readValueRecords(await vault.metadata(path)).filter((each) => each.revoked);
    expect([1, 2, 3].filter((version) => revoked.some((each) => isInVersion(each, version)))).toEqual([2]);
    expect(wordsOf(await harness.ask('secret todo'))).toContain('(v1)');
  },
);
