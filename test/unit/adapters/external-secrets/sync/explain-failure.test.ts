import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { explainFailure } from '../../../../../src/adapters/external-secrets/sync/explain-failure.ts';
import { newerFailure } from '../../../../../src/adapters/external-secrets/sync/outcome.ts';
import { oneLine } from '../../../../../src/core/sanitize.ts';
import { reasonSaying } from '../../../../support/reasons.ts';
import { data, secretSummary } from '../../manifests.ts';

const reading = 'error processing spec.data[0] (key: kv/data/app), err: ';
const url = 'Error making API request.\n\nURL: GET http://vault.security.svc:8200/v1/kv/data/app\n';

describe('the message of an Event', () => {
  test.each([
    [
      `${reading}cannot read secret data from Vault: ${url}Code: 403. Errors:\n\n* 1 error occurred:\n\t* permission denied\n\n`,
      'permission denied',
    ],
    [
      `${reading}cannot read secret data from Vault: ${url}Code: 503. Errors:\n\n* Vault is sealed`,
      'Vault is sealed',
    ],
    [
      `${reading}cannot read secret data from Vault: ${url}Code: 429. Errors:\n\n* request path "kv/data/app": rate limit quota exceeded`,
      'Vault is rate limiting External Secrets',
    ],
    [`${reading}secret not found: at kv/data/media/typo`, 'the secret does not exist'],
    [`${reading}Secret does not exist`, 'the secret does not exist'],
    [`${reading}cannot find secret data for key: "api-key"`, 'a required key is missing in Vault'],
    [`${reading}ClusterSecretStore "vault" is not ready`, 'the secret store is not ready'],
    [`${reading}could not get ClusterSecretStore "vault", not found`, 'the secret store does not exist'],
    [
      `${reading}using cluster store "vault" is not allowed from namespace "media": denied by spec.condition`,
      'the secret store doesn’t allow this namespace',
    ],
    [
      'unable to log in to auth method: unable to log in with Kubernetes auth: Error making API request.\nURL: PUT http://v/v1/auth/kubernetes/login\nCode: 403. Errors:\n* permission denied',
      'External Secrets couldn’t log in to Vault',
    ],
    [
      `${reading}Get "http://vault.security.svc:8200/v1/kv/data/app": dial tcp 10.0.0.1:8200: connect: connection refused`,
      'Vault could not be reached',
    ],
    ['could not update secret, target is immutable', 'its target Secret is immutable'],
    [
      'could not apply template: could not execute template: template: a:1:2: executing "a" at <toDate>: parsing time "hunter2"',
      'its template failed',
    ],
  ])('%s', (text, says) => {
    expect({ code: 'sync-failed', ...explainFailure(text) }).toEqual(reasonSaying(says));
  });

  test('is never quoted, because it may repeat a value', async () => {
    await fc.assert(
      fc.property(
        fc.string({ minLength: 12 }),
        fc.constantFrom('permission denied', 'could not apply template', ''),
        (value, sign) => {
          const failed = secretSummary('media/jellyfin', {
            spec: data('kv/app'),
            status: {
              conditions: [
                {
                  type: 'Ready',
                  status: 'False',
                  reason: 'SecretSyncedError',
                  message: 'could not get secret data from provider',
                  lastTransitionTime: '2026-11-24T02:00:00Z',
                },
              ],
            },
          });
          const warning = {
            reason: 'UpdateFailed',
            message: `${value} ${sign} ${value}`,
            at: Date.now(),
            count: 1,
          };
          const outcome = newerFailure(
            { secret: failed, warning, readable: true },
            { secret: failed, readable: true },
            0,
          );
          expect(outcome?.state).toBe('failed');
          expect(JSON.stringify(outcome)).not.toContain(JSON.stringify(value).slice(1, -1));
        },
      ),
    );
  });
});

describe('a failure is new', () => {
  const failing = (since: string) =>
    secretSummary('media/jellyfin', {
      status: {
        conditions: [
          {
            type: 'Ready',
            status: 'False',
            reason: 'SecretSyncedError',
            message: 'could not get secret data from provider',
            lastTransitionTime: since,
          },
        ],
      },
    });
  const markedAt = Date.parse('2026-11-24T02:00:10Z');
  const at = (text: string) => ({
    reason: 'UpdateFailed',
    message: 'permission denied',
    at: Date.parse(text),
    count: 1,
  });

  test.each([
    ['after an Event that is newer than the mark', '2026-11-24T01:00:00Z', at('2026-11-24T02:00:11Z'), true],
    ["after an Event in the mark's own second", '2026-11-24T01:00:00Z', at('2026-11-24T02:00:10Z'), true],
    ['after a condition that changed after the mark', '2026-11-24T02:00:12Z', undefined, true],
    [
      'not after an Event that is older than the mark',
      '2026-11-24T01:00:00Z',
      at('2026-11-24T02:00:09Z'),
      false,
    ],
    ['not without a new Event or condition', '2026-11-24T01:00:00Z', undefined, false],
  ])('%s', (_words, since, warning, counts) => {
    const seen = { readable: true, secret: failing(since), warning };
    expect(newerFailure(seen, seen, markedAt) !== undefined).toBe(counts);
  });

  test('if its Event count has increased and the request time is unknown', () => {
    const secret = failing('2026-11-24T01:00:00Z');
    const warning = at('2026-11-24T02:00:09Z');
    const first = { readable: true, secret, warning };
    expect(newerFailure(first, first)).toBeUndefined();
    expect(newerFailure({ ...first, warning: { ...warning, count: 2 } }, first)).toMatchObject({
      state: 'failed',
    });
    expect(newerFailure(first, { readable: false, secret })).toBeUndefined();
    expect(
      newerFailure(
        { readable: true, secret },
        { readable: true, secret: { ...secret, ready: { ...secret.ready, status: 'True' } } },
      ),
    ).toMatchObject({ state: 'failed' });
  });
});

test('external text is shortened to one line', () => {
  expect(oneLine('a\n\tb\u202ec\u0000  d')).toBe('a b c d');
  expect(oneLine('x'.repeat(400))).toHaveLength(300);
  expect(oneLine('x'.repeat(400))).toMatch(/…$/);
});
