import { expect, onTestFinished, test } from 'vitest';
import { dayMs } from '../../../../src/core/time.ts';
import { startWorld } from './support.ts';

test('the token for Vault still works in a playground that was left open', async () => {
  let now = Date.now();
  const { kubernetes } = await startWorld([], { now: () => new Date(now) });
  onTestFinished(() => kubernetes.close());
  const token = kubernetes.issueToken('chatelaine', 'chatelaine', ['vault']);
  now += 400 * dayMs;
  expect(kubernetes.reviewToken(token, ['vault'])).toMatchObject({ authenticated: true });
});
