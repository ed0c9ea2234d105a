/** Tests the two ways in which a new app gets its values: a pull request, and a hand-written ExternalSecret. */

import { expect } from 'vitest';
import { channels, people } from '../../../../playground/slack/seed.ts';
import { lineIn } from '../../../support/run-line.ts';
import { numberIn } from '../../follow-cards.ts';
import { type Answer, openChat } from '../../pods/chat.ts';
import { isWaiting, listPods, valueIn } from '../../pods/pod.ts';
import { until } from '../../servers/until.ts';
import { chatOf } from '../slack.ts';
import { paths, untilReady } from './flux.ts';
import { appFiles } from './repository.ts';
import { type Loop, pushApps } from './setup.ts';

export async function pullRequest(loop: Loop): Promise<void> {
  await pushApps(loop, { notes: appFiles('notes', { externalSecret: false }) });
  await mergePullRequest(loop, await openPullRequest(loop, 'notes'));
}

interface OpenRequest {
  readonly name: string;
  readonly number: number;
  readonly answer: Answer;
}

/** `name` is a HelmRelease that has no ExternalSecret yet. */
export async function openPullRequest(loop: Loop, name: string): Promise<OpenRequest> {
  await untilWaitingForSecret(loop, name);
  const answer = await chatOf(loop).send(`/secret new apps/${name} TOKEN`);
  const opened = await answer.until('a pull request', ({ text, state }) =>
    state === 'failure' ? expect.fail(text) : text.includes('waiting for approval'),
  );
  return { name, number: numberIn(opened.text), answer };
}

export async function mergePullRequest(loop: Loop, { name, number, answer }: OpenRequest): Promise<void> {
  const { reviewer } = loop.homelab;
  await reviewer.review(number, 'approve');
  await answer.until('the approval', ({ text }) => text.includes('ready to merge'));
  await until(() => reviewer.merge(number, 'squash').then(() => true), { what: 'the merge', pollMs: 1_000 });
  const { state, text } = await answer.until('a result', (shown) => /^(✅|🟠|🔴)/u.test(shown.text));
  expect(state, text).toBe('success');
  await untilReady(loop, paths.release(name, 'apps'));
  expect(await runningValues(loop, name)).toEqual([await stored(loop, name, 'TOKEN')]);
}

export async function firstValues(loop: Loop): Promise<void> {
  const alerts = openChat(loop.slack, { user: people.admin, channel: channels.platform });
  const about = (words: string) =>
    alerts.message(words, ({ text }) => text.includes('apps/notebook') && text.includes(words));
  const script = 'TOKEN="$JWT_SECRET $OPENAI_API_KEY"; serve; idle';
  const data = ['JWT_SECRET', 'OPENAI_API_KEY'].map((key) => ({
    secretKey: key,
    remoteRef: { key: 'apps/notebook', property: key },
  }));
  await pushApps(loop, { notebook: appFiles('notebook', { script, externalSecret: { data } }) });
  const offer = await about('needs 2 values');
  expect(offer.text).not.toMatch(/come from Git/);
  await untilWaitingForSecret(loop, 'notebook');
  await alerts.press(offer, 'Provide the values');
  const { text: instructions } = await about('Run this command');
  await loop.person.type(lineIn(instructions), 'sk-from-the-vendor\n');
  const { state, text } = await alerts.message(
    'a result',
    (shown) => shown.entry.ts === offer.entry.ts && shown.state !== offer.state && shown.state !== 'working',
  );
  expect(state, text).toBe('success');
  const generated = await stored(loop, 'notebook', 'JWT_SECRET');
  expect(await runningValues(loop, 'notebook')).toEqual([`${generated} sk-from-the-vendor`]);
  await untilReady(loop, paths.release('notebook', 'apps'));
}

function untilWaitingForSecret(loop: Loop, name: string): Promise<boolean> {
  const look = async () =>
    (await listPods(loop, 'apps', name)).some((pod) => isWaiting(pod, 'CreateContainerConfigError'));
  return until(look, { what: `${name} to wait for its Secret`, deadlineMs: 60_000, pollMs: 1_000 });
}

async function runningValues(loop: Loop, name: string): Promise<readonly (string | undefined)[]> {
  return Promise.all((await listPods(loop, 'apps', name)).map(valueIn));
}

function stored({ person }: Loop, name: string, key: string): Promise<string> {
  return person.type(`vault kv get -field=${key} kv/apps/${name}`);
}
