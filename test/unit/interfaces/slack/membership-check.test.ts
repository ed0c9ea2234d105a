import { expect, test } from 'vitest';
import { SlackError } from '../../../../src/interfaces/slack/api/errors.ts';
import { createMemberCheck } from '../../../../src/interfaces/slack/membership-check.ts';
import { manualClock } from './manual-clock.ts';

const member = {
  id: 'U0ROBIN01',
  team_id: 'T0HOMELAB',
  deleted: false,
  is_bot: false,
  is_restricted: false,
  is_ultra_restricted: false,
};

test('refuses a deactivated user within seconds, and serves known users while Slack is down', async () => {
  const clock = manualClock();
  let answer: () => object = () => ({ user: member });
  const members = createMemberCheck({
    call: async () => answer(),
    teamId: () => 'T0HOMELAB',
    isGrid: () => false,
    clock,
  });
  const check = () => members.check({ user: 'U0ROBIN01' });
  await check();
  answer = () => {
    throw new SlackError('unanswered', 'ETIMEDOUT');
  };
  await clock.advance(60_000);
  expect(await check()).toMatchObject({ id: 'U0ROBIN01' });
  const late = Promise.withResolvers<object>();
  answer = () => late.promise;
  const slow = check();
  await clock.advance(1_000);
  expect(await slow).toMatchObject({ id: 'U0ROBIN01' });
  late.resolve({ user: member });
  await clock.advance(10_000);
  answer = () => ({ user: { ...member, deleted: true } });
  await expect(check()).rejects.toMatchObject({ code: 'not-permitted' });
  answer = () => {
    throw new SlackError('unanswered', 'ETIMEDOUT');
  };
  await expect(check()).rejects.toMatchObject({ code: 'slack-unreachable' });
});

test('renews the check of an active user in the background, and applies a refusal at once', async () => {
  const clock = manualClock();
  const answers = [Promise.withResolvers<object>(), Promise.withResolvers<object>()];
  let calls = 0;
  const members = createMemberCheck({
    call: async () => answers[Math.min(calls++, 1)]?.promise,
    teamId: () => 'T0HOMELAB',
    isGrid: () => false,
    clock,
  });
  const check = () => members.check({ user: 'U0ROBIN01' });
  answers[0]?.resolve({ user: member });
  await check();
  await clock.advance(8_000);
  expect(await Promise.all([check(), check()])).toMatchObject([{ id: 'U0ROBIN01' }, { id: 'U0ROBIN01' }]);
  expect(calls).toBe(2);
  answers[1]?.resolve({ user: { ...member, deleted: true } });
  await clock.advance(1);
  await expect(check()).rejects.toMatchObject({ code: 'not-permitted' });
});
