import { expect, onTestFinished, test } from 'vitest';
import { openWithIssuers } from '../../../../support/fake-issuers.ts';
import { enterValue } from '../../../../support/fake-logins.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const path = 'media/backups';

function open() {
  const { harness, issuers } = openWithIssuers({ page: true });
  onTestFinished(() => harness.operations.close());
  const enter = () => enterValue(harness, 'typed-by-a-person', undefined, { path, key: 's3-key' });
  async function todo() {
    const { facts } = await harness.run(harness.read('secret todo'));
    return facts().todo.flatMap((each) => (each.path === path ? each.kind : []));
  }
  return { harness, issuers, enter, todo };
}

test('a key that its issuer refuses is listed, until a sync finds it accepted', async () => {
  const { harness, issuers, enter, todo } = open();
  issuers.fail('check', 'stored-invalid');
  expect((await enter()).state).toBe('warning');
  expect((await todo())[0]).toBe('login-refused');
  expect((await harness.ask(`secret sync ${path}`)).state).toBe('warning');
  issuers.fail('check', 'issuer-unreachable');
  expect((await harness.ask(`secret sync ${path}`)).state).toBe('warning');
  issuers.on.check = () => ({ state: 'done' });
  expect((await harness.ask(`secret sync ${path}`)).state).toBe('success');
  expect(await todo()).not.toContain('login-refused');
});

test('a key whose issuer is down is delivered, and called untested', async () => {
  const { issuers, enter, todo } = open();
  issuers.fail('check', 'issuer-unreachable');
  expect(wordsOf(await enter())).toContain('wasn’t tested at the issuer garage');
  expect(await todo()).not.toContain('login-refused');
});
