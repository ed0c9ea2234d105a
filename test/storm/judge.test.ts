import { expect, test } from 'vitest';
import type { StoredMessage } from '../../playground/slack/shapes.ts';
import type { Evidence, Pull } from './evidence.ts';
import { judge } from './judge.ts';

const value = 'f3b1c0de5a7e4911';

/** A rotation as it should go: asked at 10, written at 20, delivered at 30, restarted at 40, told at 50. */
const good: Evidence = {
  apps: [{ name: 'media/app', property: 'key', secrets: ['media/app-secret'], isRestarted: true }],
  asked: [{ by: 'U1', what: 'rotate', name: 'media/app', at: 10, seen: 'acknowledged' }],
  messages: [card('✅ Rotated key in media/app. Live as v2 in media/app-secret.')],
  received: [written('11111111', value)],
  versions: [
    { path: 'media/app', version: 1, state: 'live', data: { key: 'the first of all values' } },
    { path: 'media/app', version: 2, state: 'live', data: { key: value } },
  ],
  delivered: [{ at: 30, secret: 'media/app-secret', key: 'key', value }],
  restarts: [{ at: 40, workload: 'media/app' }],
  pulls: [],
  branches: ['main'],
  leases: [{ name: 'op-1', text: '{"phase":"closed"}' }],
  externalSecrets: ['media/app'],
  toleranceMs: 0,
  logs: [],
  crashes: [],
};

function card(title: string, more: Partial<StoredMessage> = {}): StoredMessage {
  const blocks = [{ type: 'context', elements: [{ type: 'mrkdwn', text: 'Request 11111111' }] }];
  return {
    ts: title,
    channel: 'C1',
    author: 'bot',
    deleted: false,
    versions: [
      { text: '🔄 Rotating', blocks, at: 15 },
      { text: title, blocks, at: 50 },
    ],
    ...more,
  };
}

function written(requestId: string, key: string): Evidence['received'][number] {
  return {
    at: 20,
    server: 'vault',
    method: 'PATCH',
    url: '/v1/kv/data/media/app',
    headers: { 'x-chatelaine-request': requestId },
    body: JSON.stringify({ options: { cas: 1 }, data: { key } }),
  };
}

test('nothing contradicts a rotation that went as the card says', () => {
  expect(judge(good)).toEqual([]);
});

test('an answer counts that comes after the next request, but only for one of them', () => {
  const [first] = good.asked;
  const asked = [first!, { ...first!, at: 12 }];
  const late = card('🔴 media/app was not rotated', {
    onlyFor: 'U1',
    versions: [{ text: '🔴 No', blocks: [], at: 90 }],
  });
  expect(judge({ ...good, asked, messages: [...good.messages, late] })).toEqual([]);
  expect(judge({ ...good, asked }).map(({ what }) => what)).toEqual([
    'nobody was told how the rotation of media/app ended',
  ]);
});

function proposed(title: string, state: Pull['state']): Partial<Evidence> {
  return {
    messages: [card(`${title} https://git.example.org/home/ops/pull/7`)],
    pulls: [{ number: 7, title: 'Add the secret media/new', branch: 'chatelaine/new', state }],
  };
}

const third = { path: 'media/app', version: 3, state: 'live', data: { key: 'yet another value' } } as const;

test.each<[string, Partial<Evidence>, string]>([
  ['a request without an answer', { messages: [] }, 'nobody was told how the rotation of media/app ended'],
  ['a card at work for ever', { messages: [...good.messages, card('🔄 Rotating')] }, 'says for ever'],
  [
    'two cards that differ',
    { messages: [...good.messages, card('🟠 Something else')] },
    'one request has 2 cards',
  ],
  [
    'two versions of one request',
    {
      versions: [...good.versions, third],
      received: [...good.received, written('11111111', third.data.key)],
    },
    'wrote 2 versions',
  ],
  [
    'a change that the card denies',
    { messages: [card('🔴 key in media/app was not rotated')] },
    'a card says that nothing changed',
  ],
  ['green for another’s version', { received: [written('22222222', value)] }, 'which another request wrote'],
  ['green before it was delivered', { delivered: [{ ...good.delivered[0]!, at: 60 }] }, 'did not have it'],
  ['green without the restart', { restarts: [{ at: 25, workload: 'media/app' }] }, 'was not restarted'],
  ['an app that fell behind', { versions: [...good.versions, third] }, 'went on without v3'],
  [
    'a card that waits for what was closed',
    proposed('⏳ waiting for approval', 'closed'),
    'still waits for #7',
  ],
  [
    'a merge that the card denies',
    proposed('It was closed without being merged', 'merged'),
    'that #7 was closed',
  ],
  ['a green proposal without a value', proposed('✅ media/new is applied', 'merged'), 'is green for #7'],
  ['a lock', { leases: [{ name: 'lock-1', text: '{}' }] }, 'the Lease lock-1 was left behind'],
  ['open work', { leases: [{ name: 'op-1', text: '{"phase":"working"}' }] }, 'the Lease op-1 was left'],
  ['a branch', { branches: ['main', 'chatelaine/new'] }, 'the branch chatelaine/new was left behind'],
  ['a value in a log', { logs: [`{"reason":"${value}"}`] }, 'key of media/app v2 was found in log'],
  ['a replica that crashed', { crashes: ['out of memory'] }, 'a replica ended by itself'],
])('%s is found', (_what, wrong, words) => {
  expect(judge({ ...good, ...wrong }).map(({ what }) => what)).toContainEqual(expect.stringContaining(words));
});
