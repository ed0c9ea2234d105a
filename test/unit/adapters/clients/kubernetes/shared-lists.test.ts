import { expect, test } from 'vitest';
import type { KubernetesApi } from '../../../../../src/adapters/clients/kubernetes/api.ts';
import { withSharedLists } from '../../../../../src/adapters/clients/kubernetes/shared-lists.ts';
import { until } from '../../../../support/until.ts';
import { manualClock } from '../../../interfaces/slack/manual-clock.ts';

function setUp() {
  const requests: (PromiseWithResolvers<unknown> & { signal: AbortSignal })[] = [];
  const get: KubernetesApi['get'] = (_where, _doing, { signal }) => {
    const request = { ...Promise.withResolvers<unknown>(), signal };
    requests.push(request);
    return request.promise;
  };
  const clock = manualClock();
  const api = withSharedLists({ get } as KubernetesApi, clock);
  const list = (namespace = 'media', signal = new AbortController().signal) =>
    api.get({ kind: 'Pod', namespace }, 'listing pods', { signal, requestId: 'r' });
  const sent = (count: number) => until(`${count} requests`, () => requests.length === count);
  return { api, requests, clock, list, sent };
}

test('callers that arrive during a request share the next one', async () => {
  const { requests, list, sent } = setUp();
  const lists = [list(), list(), list()];
  requests[0]?.resolve('old');
  await sent(2);
  requests[1]?.resolve('new');
  expect(await Promise.all(lists)).toEqual(['old', 'new', 'new']);
});

test('lists of different namespaces are not shared', () => {
  const { requests, list } = setUp();
  void list('media');
  void list('home');
  expect(requests).toHaveLength(2);
});

test('a decision doesn’t share the request of a view, which has a shorter timeout', () => {
  const { api, requests, list } = setUp();
  void list();
  const call = { signal: new AbortController().signal, requestId: 'r', isDeciding: true } as const;
  void api.get({ kind: 'Pod', namespace: 'media' }, 'listing pods', call);
  expect(requests).toHaveLength(2);
});

test('a hanging request delays the next one only briefly', async () => {
  const { requests, clock, list, sent } = setUp();
  void list();
  const second = list();
  await clock.advance(200);
  await sent(2);
  requests[1]?.resolve('new');
  expect(await second).toBe('new');
});

test('an aborted caller and a failed request don’t fail later callers', async () => {
  const { requests, list, sent } = setUp();
  const stop = new AbortController();
  const lists = Promise.allSettled([list(), list('media', stop.signal), list()]);
  stop.abort('stopped');
  requests[0]?.reject('refused');
  await sent(2);
  expect(requests[1]?.signal.aborted).toBe(false);
  requests[1]?.resolve('new');
  expect(await lists).toMatchObject([{ reason: 'refused' }, { reason: 'stopped' }, { value: 'new' }]);
});
