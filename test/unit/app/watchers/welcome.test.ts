import { expect, onTestFinished, test } from 'vitest';
import { people } from '../../../../playground/slack/seed.ts';
import { startBotWorld } from '../../../support/bot-world.ts';

test('each admin gets the doctor’s result once, and nobody else does', async () => {
  const world = await startBotWorld();
  onTestFinished(() => world.close());
  const { slack, kubernetes } = world;
  const greetings = (user: string) =>
    slack
      .channelsOf(user)
      .flatMap(({ id }) => slack.conversation(user, id))
      .filter(({ text }) => text.includes('Chatelaine is running'));
  const restartWith = (admins: readonly string[]) =>
    world.restart({
      welcome: true,
      grants: [
        { to: [people.viewer], may: ['developer'], namespaces: ['*'] },
        { to: admins, may: ['admin'], namespaces: ['*'] },
      ],
    });
  await restartWith(['U0UNKNOWN', people.admin]);
  const record = () =>
    JSON.stringify(kubernetes.objects('Lease').filter(({ metadata }) => metadata.name.endsWith('welcome')));
  await expect.poll(record).toContain(people.admin);
  expect(greetings(people.admin)).toMatchObject([{ text: expect.stringMatching(/this installation/i) }]);

  await restartWith([people.admin, people.requester]);
  await expect.poll(record).toContain(people.requester);
  expect([people.admin, people.requester, people.viewer].map((user) => greetings(user).length)).toEqual([
    1, 1, 0,
  ]);
  expect(record().split(people.admin)).toHaveLength(2);
});
