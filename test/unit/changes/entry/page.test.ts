import { expect, test } from 'vitest';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openHarness } from '../../../support/harness.ts';
import { waitFor } from '../../../support/until.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const app = 'home/paperless';

test.each([
  [
    'an outage during the write',
    ({ vault }) => vault.fails.set('patch', fault('vault-login')),
    ({ vault }) => vault.fails.clear(),
  ],
  ['a freeze', ({ ask }) => ask('secret freeze --reason moving'), ({ ask }) => ask('secret thaw')],
])('values that %s has stopped can be submitted again', async (_what, stop, resume) => {
  const harness = openHarness({ page: true });
  const keys = ['secret-key', 'smtp-password'];
  const token = (await harness.ask(`secret set ${app} ${keys.join(' ')}`)).links[0].url.split('/').at(-1);
  const values = new Map(keys.map((key) => [key, new SecretValue('entered')]));
  const submit = ({ request }) => harness.take({ request, values }, call);
  await stop(harness);
  expect(await submit(await harness.store.find(token, call))).toMatchObject({
    state: 'refused',
    canRetry: true,
  });
  await waitFor(() => harness.messages.at(-1)?.at(-1).state === 'failure');
  await resume(harness);
  expect((await submit(await harness.store.reopen(token, call))).title).toMatch(/were written as v8$/);
  expect(harness.vault.store.read(app).data['smtp-password']).toBe('entered');
});
