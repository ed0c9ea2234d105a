/** A team's schedule that is set before the upgrade, and whose first night comes after it. */

import { expect } from 'vitest';
import type { Document } from 'yaml';
import { channels, people } from '../../../../../playground/slack/seed.ts';
import type { App } from '../../../pods/apps.ts';
import { openChat } from '../../../pods/chat.ts';
import { ports } from '../../../pods/pod.ts';
import { until } from '../../../servers/until.ts';
import type { GitApp } from '../repository.ts';
import type { Loop } from '../setup.ts';
import { teamChat } from './grant.ts';

/** The app `feeds`, which serves its mounted file as it is at each request. */
export const rereadingApp: GitApp = {
  state: { secret: { secretName: 'feeds', items: [{ key: 'TOKEN', path: 'index.html' }] } },
  container: { envFrom: [] },
  script: `httpd -p ${ports.value} -h /state; idle`,
};

/** The test can't move the clock, so it moves the schedule's hours. */
export function setNight(release: Document, when: 'now' | 'later'): void {
  const from = (new Date().getUTCHours() + 12) % 24;
  const hours = when === 'now' ? { from: 0, to: 24 } : { from, to: from + 1 };
  release.setIn(['spec', 'values', 'config', 'alerts', 'autoRotation'], hours);
}

/** Schedules each app's key, and makes it overdue. */
export async function schedule(loop: Loop, apps: readonly App[]): Promise<void> {
  for (const { id } of apps) {
    const command = `/secret policy ${id} TOKEN --location vault-only --every 90d --auto`;
    const chat = teamChat(loop);
    const answer = await chat.ask(command);
    // This answer about a mounted file isn't saved, so the step before the upgrade has to record one.
    if (answer.state === 'info') await chat.press(answer, 'Continue without a restart');
    else expect(answer.state, answer.text).toBe('success');
    await chat.message('the schedule', ({ text }) => text.includes(`${id} will be rotated automatically`));
    const date = `chatelaine-rotated=TOKEN=2020-01-01T00:00:00Z|${people.viewer}`;
    await loop.person.type(`vault kv metadata patch -custom-metadata='${date}' kv/${id}`);
  }
}

export async function expectNight(
  { slack }: Loop,
  { restarted, rereading }: { readonly restarted: App; readonly rereading: App },
  beginNight: () => Promise<void>,
): Promise<void> {
  const podNames = async () => (await rereading.pods()).map(({ metadata }) => metadata.name);
  const before = await podNames();
  const chat = openChat(slack, { user: people.admin, channel: channels.platform });
  const earlier = new Set(chat.messages().map(({ entry }) => entry.ts));
  await beginNight();
  const { state, text } = await chat.message(
    'the result of the night',
    (shown) => !earlier.has(shown.entry.ts) && shown.state !== 'working' && /scheduled/i.test(shown.text),
  );
  expect(state, text).toBe('success');
  for (const app of [restarted, rereading]) {
    const value = await app.valueInVault(2);
    expect(value).toBeDefined();
    // The kubelet takes over a minute to update a mounted file.
    const hasValue = async () => (await app.runningValues()).join() === value;
    await until(hasValue, { what: `${app.id} to have its new value`, deadlineMs: 180_000, pollMs: 1_000 });
  }
  expect(await podNames()).toEqual(before);
}
