import { afterAll, beforeAll, expect, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';

let world: BotWorld;
beforeAll(async () => {
  world = await startBotWorld();
});
afterAll(() => world.close());

function revision(): unknown {
  return world.kubernetes.object('Certificate', 'network', 'envoy-gateway')?.status?.['revision'];
}

test('shows a certificate, and has cert-manager renew it on rotate', async () => {
  const issued = /envoy-gateway.*[^]*letsencrypt-production/;
  await world.slack.until(() => revision() === 1, 'the first certificate');
  const before = await world.say('/secret status network/envoy-gateway');
  expect(before.text).toMatch(issued);
  const renewed = await world.say('/secret rotate network/envoy-gateway --reason planned');
  expect(renewed.good, renewed.text).toBe(true);
  expect(renewed.text).toMatch(/✅ Renewed certificate network\/envoy-gateway/);
  expect(revision()).toBe(2);
});

test('refuses a renewal without permission, and leaves the certificate unchanged', async () => {
  const before = revision();
  const { good, text } = await world.say('/secret rotate network/envoy-gateway', people.viewer);
  expect(good).toBe(false);
  expect(text).toContain('don’t have permission to rotate');
  expect(revision()).toBe(before);
});
