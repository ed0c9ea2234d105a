import { createHmac } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { createWebhookReceiver } from '../../../../../src/adapters/clients/git/webhooks.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { type LogFields, silentLog } from '../../../../../src/core/log.ts';
import type { RepositoryName } from '../../../../../src/core/names/git.ts';
import type { DeliveryResult } from '../../../../../src/core/ports/git-host.ts';

const secret = 'a webhook secret of the test';

interface Sent {
  readonly body?: unknown;
  readonly id?: string;
  readonly signedWith?: string;
}

function start(host: 'github' | 'gitea'): {
  send(sent?: Sent): DeliveryResult;
  readonly reported: number[];
  readonly warned: LogFields[];
} {
  const reported: number[] = [];
  const warned: LogFields[] = [];
  const receiver = createWebhookReceiver({
    host,
    repository: 'home/cluster' as RepositoryName,
    secret: () => secret,
    clock: { ...systemClock, monotonic: () => 0 },
    log: { ...silentLog, warn: (fields) => void warned.push(fields) },
    onProposal: (number) => void reported.push(number),
  });
  const usual = { repository: { full_name: 'Home/Cluster' }, pull_request: { number: 42 } };
  return {
    reported,
    warned,
    send({ body = usual, id = '72d3162e-cc78', signedWith = secret } = {}) {
      const bytes = Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
      const digest = createHmac('sha256', signedWith).update(bytes).digest('hex');
      const headers =
        host === 'github'
          ? { 'x-hub-signature-256': `sha256=${digest}`, 'x-github-delivery': id, 'x-github-event': 'push' }
          : { 'x-gitea-signature': digest, 'x-gitea-delivery': id, 'x-gitea-event': 'push' };
      return receiver.receive(headers, bytes);
    },
  };
}

describe.each(['github', 'gitea'] as const)('webhook deliveries from %s', (host) => {
  test('report their pull request once each', () => {
    const { send, reported } = start(host);
    expect([send(), send(), send({ id: 'another-one' })]).toEqual(['taken', 'again', 'taken']);
    expect(reported).toEqual([42, 42]);
  });

  test('are refused if signed with another secret, with rate-limited logging', () => {
    const { send, reported, warned } = start(host);
    for (let times = 0; times < 5; times += 1) {
      expect(send({ signedWith: 'somebody else’s secret' })).toBe('refused');
    }
    expect(reported).toEqual([]);
    expect(warned).toEqual([{ reason: 'the signature is invalid', count: 1 }]);
    // A forged delivery doesn't use up the id.
    expect(send()).toBe('taken');
  });

  test('are ignored if they concern another repository or no pull request, or aren’t JSON', () => {
    const { send, reported } = start(host);
    const other = { repository: { full_name: 'home/other' }, pull_request: { number: 42 } };
    expect(send({ id: 'other-repository', body: other })).toBe('taken');
    expect(send({ id: 'no-proposal', body: { repository: { full_name: 'home/cluster' } } })).toBe('taken');
    expect(send({ id: 'no-json-at-all', body: 'payload=%7B%7D' })).toBe('unreadable');
    expect(reported).toEqual([]);
  });
});
