/* Metadata is compared by its meaning. */
import { expect, test } from 'vitest';
import { factsOf } from './records.ts';

test.each([
  ['an expiry date', { values: 'token=3-5|expires:2027-03-01' }, ['expires shop/web#token v3 2027-03-01']],
  [
    'a leak and a revocation, without their times',
    { values: 'token=1-2|leaked:2026-01-01T00:00:00Z|replacedIn:3|revoked:2026-01-02|by:U0ADA' },
    ['leaked shop/web#token v1 yes', 'revoked shop/web#token v1 yes'],
  ],
  [
    'a list that continues in a second field',
    { rereads: 'Deployment/shop/a=no', 'rereads-2': 'Deployment/shop/b=yes' },
    ['rereads shop/web Deployment/shop/a=no', 'rereads shop/web Deployment/shop/b=yes'],
  ],
  ['an old credential', { 'old-v2-token': 'valid' }, ['old-credential shop/web#token v2 valid']],
  ['no bookkeeping', { versions: 'v2=U0ADA|1a2b|2026-01-01T00:00:00Z', 'leaked-moved': 'v1::delete' }, []],
])('reads %s', (_name, fields, expected) => {
  const custom = Object.fromEntries(
    Object.entries(fields).map(([name, text]) => [`chatelaine-${name}`, text]),
  );
  const facts = factsOf('shop/web', custom).map(({ kind, name, value }) => `${kind} ${name} ${value}`);
  expect(facts).toEqual(expected);
});
