import { expect, test } from 'vitest';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { answerEachStage } from '../../../../../src/interfaces/dispatcher/routing/stage-answers.ts';

const stages = [
  { view: { vault: 'vault' }, target: 'staging:media/jellyfin', cluster: 'staging', name: 'media/jellyfin' },
  {
    view: { vault: 'vault' },
    target: 'production:media/jellyfin',
    cluster: 'production',
    name: 'media/jellyfin',
  },
];
const answer = (state: string, upToDate: boolean) => ({
  card: { state, title: state },
  facts: () => ({ upToDate }),
});
const outage = new ChatelaineError({
  code: 'kubernetes-unreachable',
  activity: 'reading',
  problem: 'no response',
  state: '',
  next: '',
});

test.each([
  ['is current', async () => answer('success', true), ['success', true]],
  ['is behind', async () => answer('warning', false), ['warning', false]],
  ['is unreachable', () => Promise.reject(outage), ['warning', false]],
])('the joined answer depends on the last cluster too, which %s', async (_, inProduction, expected) => {
  const run = async (stage) => (stage === stages[0] ? answer('success', true) : inProduction());
  const { card, facts } = await answerEachStage(stages as never, run as never);
  expect([card?.state, facts?.().upToDate]).toEqual(expected);
});
