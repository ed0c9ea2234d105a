import { describe, expect, test } from 'vitest';
import { assess, findDroppedWorkingVersion, unconfirmedKeys } from '../../../../src/keys/state/assess.ts';

const now = Date.parse('2027-03-01T00:00:00Z');
const leaked = '2027-02-01T00:00:00Z';

const value = (version, more = {}) => ({
  first: version,
  last: version,
  readable: version,
  isLastConfirmed: false,
  isUncertain: false,
  awaitsRevocation: false,
  hasRecord: true,
  ...more,
});
const old = (version, more) => value(version, { replacedIn: version + 1, ...more });
const tested = (answer, more) => ({ test: { version: 3, answer, at: leaked, ...more } });

/** Version 3 is the current one, and every pod has it. */
const stateOf = (values, more = {}) =>
  assess({
    key: 'password',
    hasCheck: true,
    isVendor: false,
    location: 'vault-only',
    wasRotatedAtIssuer: false,
    currentVersion: 3,
    liveVersions: [1, 2, 3, 4, 5, 6, 7, 8, 9],
    currentSince: 3,
    previousVersion: 2,
    isFromOutside: false,
    hasLeakedVersions: false,
    deliveredVersion: 3,
    credentials: [],
    replacements: [],
    values,
    ...more,
  });
const workOf = (...given) =>
  stateOf(...given)
    .openWork(now)
    .map(({ kind, next, version, doubt }) => [kind, `v${version}`, next, doubt].filter(Boolean).join(' '));

function* combinations(choices) {
  const [[name, options] = [], ...rest] = Object.entries(choices);
  if (name === undefined) return yield {};
  for (const option of options)
    for (const others of combinations(Object.fromEntries(rest))) yield { [name]: option, ...others };
}

describe('with every combination of facts about a replaced value and the current one', () => {
  const logins = [undefined, 'untested', 'accepted', 'refused', 'unrecognised'];
  const both = [false, true];
  const all = [
    ...combinations({
      login: logins,
      leaked: [undefined, leaked],
      revoked: [undefined, '2027-02-02'],
      readable: [undefined, 2],
      isLastConfirmed: both,
      awaitsRevocation: both,
      current: logins,
      deliveredVersion: [2, 3],
      hasCheck: both,
      isVendor: both,
      issuer: [undefined, 'replace', 'issue'],
    }),
  ]
    .filter((each) => each.login !== undefined || !each.isLastConfirmed)
    .filter((each) => each.revoked === undefined || !each.awaitsRevocation)
    .map((given) => {
      const { current, deliveredVersion, hasCheck, isVendor, issuer, ...replaced } = given;
      const answer = current === 'unrecognised' ? 'refused' : current;
      const state = stateOf([old(2, replaced), value(3, { login: current })], {
        deliveredVersion,
        hasCheck,
        isVendor,
        issuer,
        ...(answer && answer !== 'untested' && tested(answer)),
      });
      return { ...given, state };
    });
  const failing = (isConcerned, holds) => {
    const concerned = all.filter(isConcerned);
    expect(concerned.length).toBeGreaterThan(0);
    return concerned.find((each) => !holds(each.state, each));
  };
  const mayWork = (each) =>
    each.login !== undefined &&
    each.revoked === undefined &&
    each.issuer !== 'issue' &&
    (each.hasCheck || each.isLastConfirmed || each.login === 'accepted');

  test('a leak is open exactly while the value may be in use, may work, or awaits its revocation', () => {
    const isOpen = (each) => each.deliveredVersion < 3 || mayWork(each) || each.awaitsRevocation;
    expect(
      failing(
        (each) => each.leaked,
        (state, each) => state.leaks.length === Number(isOpen(each)),
      ),
    ).toBeUndefined();
  });

  test('a leaked value that may work keeps its version, and a person can close it', () => {
    expect(
      failing(
        (each) => each.leaked && each.readable && mayWork(each),
        (state) => state.reasonToKeep(2) !== undefined && state.awaitingMarkRevoked.includes(2),
      ),
    ).toBeUndefined();
  });

  test('a sync is only offered for a leak that it can close', () => {
    expect(
      failing(
        (each) => mayWork(each) && each.state.leaks[0]?.next === 'sync',
        (state) => state.toTest.includes(2) && state.awaitingRefusal.includes(2),
      ),
    ).toBeUndefined();
  });

  test('the last value that worked is kept exactly until the current one works', () => {
    expect(
      failing(
        (each) => (each.login === 'accepted' || each.isLastConfirmed) && each.readable && !each.revoked,
        (state, { current }) => (state.reasonToKeep(2) === 'last-working') === (current !== 'accepted'),
      ),
    ).toBeUndefined();
  });

  test('nothing is tested whose refusal would prove nothing, or that the issuer has yet to revoke', () => {
    expect(
      failing(
        (each) =>
          !each.hasCheck || !each.readable || each.login === 'unrecognised' || each.issuer === 'issue',
        (state) => ![...state.toTest, ...state.toTestAfterWrite, ...state.awaitingRefusal].includes(2),
      ),
    ).toBeUndefined();
  });

  test('a value that is gone or revoked needs nothing', () => {
    expect(
      failing(
        (each) => (each.revoked || !each.login) && !each.awaitsRevocation && each.current === 'accepted',
        (state) => state.reasonToKeep(2) === undefined && !state.isUnconfirmed && state.toTest.length === 0,
      ),
    ).toBeUndefined();
  });

  test('nobody is asked to revoke an old value before its replacement is known to work', () => {
    expect(
      failing(
        (each) => each.awaitsRevocation && !each.leaked,
        (state, each) =>
          (state.openWork(now).find(({ kind }) => kind === 'revocation')?.next === 'revoke') ===
          (each.deliveredVersion === 3 && !each.isLastConfirmed && !state.isRefused),
      ),
    ).toBeUndefined();
  });
});

test.each([
  ['a leaked value in use', [value(3, { leaked })], {}, ['leaked v3 rotate']],
  ['one that a vendor issued', [value(3, { leaked, awaitsRevocation: true })], {}, ['leaked v3 revoke']],
  [
    'one at an issuer',
    [value(3, { leaked, awaitsRevocation: true })],
    { issuer: 'issue' },
    ['leaked v3 rotate'],
  ],
  [
    'one whose issuer is no longer configured',
    [value(3, { leaked, awaitsRevocation: true })],
    { wasRotatedAtIssuer: true },
    ['leaked v3 rotate'],
  ],
  ['one that is replaced', [old(2, { leaked, awaitsRevocation: true })], {}, ['leaked v2 revoke']],
  [
    'one that may be back',
    [old(1, { leaked, isUncertain: true, mayBeRestored: true })],
    {},
    ['leaked v1 rotate'],
  ],
  ['one that can’t be back', [old(1, { leaked, isUncertain: true })], {}, []],
  [
    'one that was accepted before its replacement',
    [old(2, { leaked, login: 'accepted', isLastConfirmed: true })],
    {},
    ['leaked v2 sync untested', 'undelivered v2 sync untested'],
  ],
  [
    'one that was accepted since',
    [old(2, { leaked, login: 'accepted', isLastConfirmed: true })],
    tested('accepted', { old: 'accepted' }),
    ['leaked v2 sync still-accepted', 'undelivered v2 sync still-accepted'],
  ],
  [
    'one whose version was destroyed',
    [old(2, { leaked, login: 'accepted', readable: undefined })],
    {},
    ['leaked v2 revoke untestable'],
  ],
  [
    'older values that a report covers',
    [1, 2].map((each) => old(each, { leaked, login: 'untested', hasRecord: false })),
    {},
    ['leaked v2 sync untested'],
  ],
  [
    'an older value beside the reported one',
    [old(1, { leaked, login: 'untested', hasRecord: false }), value(3, { leaked })],
    {},
    ['leaked v3 rotate'],
  ],
  ['a revoked value in use', [value(3, { revoked: '2027-02-02' })], {}, ['revoked v3 set']],
  [
    'one that pods may have',
    [old(2, { revoked: '2027-02-02' })],
    { deliveredVersion: 2 },
    ['revoked v2 sync'],
  ],
  ['one that no pod has', [old(2, { revoked: '2027-02-02' })], {}, []],
  [
    'an old token that may be back',
    [old(2, { awaitsRevocation: true, isUncertain: true })],
    {},
    ['revocation v2 inspect'],
  ],
  ['an expired value', [value(3, { expires: '2027-03-01' })], {}, ['expired v3 rotate']],
  ['one that expires soon', [value(3, { expires: '2027-03-31' })], {}, ['expiring v3 rotate']],
  ['one that expires later', [value(3, { expires: '2027-04-01' })], {}, []],
  [
    'one that is replaced in Vault',
    [old(2, { expires: '2027-03-01' })],
    { deliveredVersion: 2 },
    ['expired v2 sync'],
  ],
  ['one that is replaced everywhere', [old(2, { expires: '2027-03-01' })], {}, []],
  [
    'a refused value',
    [old(2, { login: 'accepted', isLastConfirmed: true })],
    tested('refused'),
    ['login-refused v3 set'],
  ],
  [
    'an unconfirmed write',
    [old(2, { login: 'untested', isLastConfirmed: true })],
    {},
    ['undelivered v2 sync untested'],
  ],
  [
    'one that no check can confirm',
    [old(2, { login: 'untested', isLastConfirmed: true })],
    { hasCheck: false },
    ['undelivered v2 revoke untestable'],
  ],
  [
    'one that the path’s item covers',
    [old(2, { login: 'untested', isLastConfirmed: true })],
    { deliveredVersion: 2 },
    [],
  ],
  [
    'a write whose old value still works',
    [old(2, { login: 'accepted', isLastConfirmed: true })],
    { deliveredVersion: 2, ...tested('accepted', { old: 'accepted' }) },
    ['undelivered v2 sync still-accepted'],
  ],
  [
    'a leak at a server that refused a rotation',
    [old(2, { login: 'refused' }), value(3, { leaked })],
    {},
    ['leaked v3 set'],
  ],
  [
    'a leak whose replacement is refused',
    [old(2, { leaked, login: 'accepted' })],
    tested('refused'),
    ['leaked v2 set replacement-refused', 'login-refused v3 set'],
  ],
  [
    'a refused key that its issuer has made',
    [],
    { issuer: 'issue', credentials: [{ version: 2, state: 'valid' }], ...tested('refused') },
    ['login-refused v3 rotate', 'old-credential v2 revoke'],
  ],
  [
    'a refused key that a person entered',
    [],
    { issuer: 'issue', ...tested('refused') },
    ['login-refused v3 set'],
  ],
  [
    'a refused key whose issuer is no longer configured',
    [],
    { credentials: [{ version: 2, state: 'valid' }], ...tested('refused') },
    ['login-refused v3 set', 'old-credential v2 revoke'],
  ],
  [
    'an older value beside a reported one that is in doubt',
    [old(1, { leaked, login: 'untested', hasRecord: false }), old(2, { leaked, login: 'untested' })],
    {},
    ['leaked v2 sync untested'],
  ],
  [
    'an older value that was seen to work',
    [old(1, { leaked, login: 'accepted', hasRecord: false }), value(3, { leaked })],
    {},
    ['leaked v1 sync still-accepted', 'leaked v3 rotate'],
  ],
  [
    'two leaks, of which the older is tested first',
    [old(1, { leaked, login: 'untested', isLastConfirmed: true }), old(2, { leaked, login: 'untested' })],
    { deliveredVersion: 1 },
    ['leaked v1 sync untested', 'leaked v2 sync untested'],
  ],
  [
    'an entered leak that may be back',
    [old(1, { leaked, mayBeRestored: true })],
    { location: 'shared' },
    ['leaked v1 set'],
  ],
  [
    'the same at an issuer',
    [old(1, { leaked, mayBeRestored: true })],
    { location: 'shared', issuer: 'issue' },
    ['leaked v1 rotate'],
  ],
  [
    'a leak that is revoked, and in use',
    [value(3, { leaked, revoked: '2027-02-02' })],
    {},
    ['leaked v3 rotate'],
  ],
  [
    'an expired value that is revoked',
    [value(3, { expires: '2027-03-01', revoked: '2027-02-02' })],
    {},
    ['revoked v3 set'],
  ],
  [
    'an expired value that was undone',
    [old(2, { expires: '2027-03-01', revoke: 'no' })],
    { deliveredVersion: 2 },
    [],
  ],
  [
    'a write whose old value wasn’t tried',
    [old(2, { login: 'accepted', isLastConfirmed: true })],
    tested('accepted'),
    ['undelivered v2 sync untested'],
  ],
  [
    'a vendor’s token, whose old one is expected to work',
    [old(2, { login: 'accepted', isLastConfirmed: true })],
    { isVendor: true, ...tested('accepted', { old: 'accepted' }) },
    ['undelivered v2 sync untested'],
  ],
  [
    'a write whose old value is gone, and whose new one a check can confirm',
    [old(2, { login: 'untested', isLastConfirmed: true, readable: undefined })],
    {},
    ['undelivered v2 sync untested'],
  ],
  [
    'a write whose old value is gone, while another one works',
    [old(1, { login: 'accepted', isLastConfirmed: true, readable: undefined })],
    tested('accepted', { old: 'accepted' }),
    ['undelivered v1 sync untested'],
  ],
  ['an old credential', [], { credentials: [{ version: 2, state: 'valid' }] }, ['old-credential v2 revoke']],
  ['one that is about to be replaced', [], { credentials: [{ version: 3, state: 'valid' }] }, []],
  [
    'one that is overdue for deletion',
    [],
    { credentials: [{ version: 2, state: 'disabled', deleteAt: leaked }] },
    ['old-credential v2 inspect'],
  ],
  [
    'a database password',
    [],
    { credentials: [{ version: 2, state: 'unapplied' }] },
    ['password-not-set v2 inspect'],
  ],
  [
    'an app’s password',
    [],
    { issuer: 'replace', credentials: [{ version: 2, state: 'unapplied' }] },
    ['password-not-set v2 rotate'],
  ],
])('the open work for %s', (_name, values, more, work) => {
  expect(workOf(values, more)).toEqual(work);
});

describe('after two mistyped values', () => {
  const values = [
    old(1, { login: 'accepted', isLastConfirmed: true }),
    old(2, { login: 'refused' }),
    value(3, { login: 'refused' }),
  ];

  test('a change starts from the last working version', () => {
    expect(stateOf(values, tested('refused'))).toMatchObject({
      lastWorking: 1,
      fallback: 1,
      toTestAfterWrite: [1],
    });
  });

  test.each([
    [4, 1, undefined],
    [3, 1, 1],
    [4, 2, 1],
  ])('with room for %i versions, %i more writes drop %s', (maxVersions, writes, version) => {
    const dropped = findDroppedWorkingVersion([stateOf(values)], { currentVersion: 3, maxVersions }, writes);
    expect(dropped?.version).toBe(version);
  });
});

test('a change starts from a value that the worker took back, in case the app applied it late', () => {
  expect(stateOf([old(2, { login: 'untested' }), value(3, { login: 'accepted' })]).fallback).toBe(2);
});

test('after an interrupted change, the worker chooses where to start, and every candidate is kept', () => {
  const state = stateOf([old(1, { login: 'accepted' })], {
    credentials: [{ version: 1, state: 'unapplied' }],
  });
  expect([state.fallback, state.reasonToKeep(2)]).toEqual([undefined, 'last-working']);
});

test('while the check has accepted no value, every version with another one is kept', () => {
  expect([1, 2].map(stateOf([], { currentSince: 2 }).reasonToKeep)).toEqual(['may-be-working', undefined]);
  expect(stateOf([], { hasCheck: false }).reasonToKeep(1)).toBeUndefined();
});

test('the versions of unrevoked credentials and tokens are kept', () => {
  const state = stateOf([old(1, { awaitsRevocation: true })], {
    credentials: [{ version: 2, state: 'unknown' }],
  });
  expect([1, 2].map(state.reasonToKeep)).toEqual(['not-revoked', 'not-revoked']);
});

test('the next write is tested against the value in use, then against the leaks that are known to work', () => {
  const values = [old(1, { leaked, login: 'accepted' }), old(2, { leaked, login: 'untested' })];
  expect(stateOf([...values, value(3, { login: 'accepted' })]).toTestAfterWrite).toEqual([3, 1, 2]);
});

test('a write over an undelivered value is also tested against the one that the server had', () => {
  expect(stateOf([old(2, { login: 'accepted', isLastConfirmed: true })]).toTestAfterWrite).toEqual([3, 2]);
});

test.each([
  [{ isWrittenSince: true }, false],
  [{ isWrittenSince: false, deliveredVersion: 2 }, true],
  [{ deliveredVersion: 2 }, false],
  [{}, true],
])('with %j, whether the key is delivered is %s', (facts, isDelivered) => {
  expect(stateOf([], facts).isDelivered).toBe(isDelivered);
});

test('it doesn’t start from a refused value, or from one that a person has revoked', () => {
  expect(stateOf([old(2, { login: 'refused' })]).fallback).toBeUndefined();
  expect(stateOf([old(2, { login: 'accepted', revoked: '2027-02-02' })]).lastWorking).toBeUndefined();
});

test('only a person can confirm a write that no check covers', () => {
  const values = [old(2, { login: 'untested', isLastConfirmed: true })];
  expect([true, false].map((hasCheck) => stateOf(values, { hasCheck }).awaitingMarkRevoked)).toEqual([
    [],
    [2],
  ]);
});

test('a check has to show that it recognises a value, except at a vendor', () => {
  const values = [value(3, { login: 'unrecognised' })];
  expect([false, true].map((isVendor) => stateOf(values, { isVendor }).isRecognised)).toEqual([false, true]);
});

test('a vendor’s leaked token is tested first, and the daily test also waits for its other old ones', () => {
  const values = [
    old(1, { login: 'untested', leaked }),
    old(2, { login: 'untested', isLastConfirmed: true, awaitsRevocation: true }),
  ];
  expect(stateOf(values, { isVendor: true })).toMatchObject({ toTest: [1, 2], awaitingRefusal: [1, 2] });
});

const revoked = '2027-02-02';
const lastConfirmed = (version, more) => old(version, { login: 'untested', isLastConfirmed: true, ...more });
const working = value(3, { login: 'accepted' });
const refused = value(3, { login: 'refused' });

test.each([
  ['needsTest', 'nobody has delivered the value', [], { deliveredVersion: 2 }, true],
  ['needsTest', 'the key has no check', [], { deliveredVersion: 2, hasCheck: false }, false],
  ['needsTest', 'it was accepted', [], { deliveredVersion: 2, ...tested('accepted') }, false],
  ['needsTest', 'it was refused', [], { deliveredVersion: 2, ...tested('refused') }, false],
  ['needsTest', 'it is the bot’s own, and delivered', [], {}, false],
  ['needsTest', 'someone else wrote it', [], { isFromOutside: true }, true],
  ['needsTest', 'a leaked version is left', [], { hasLeakedVersions: true }, true],
  ['isSetInApp', 'a vendor refused a token', [refused], { isVendor: true }, false],
  ['isSetInApp', 'an issuer can change it', [refused], { issuer: 'replace' }, false],
  ['isRecognised', 'the value was accepted', [working], {}, true],
  ['isRecognised', 'its replacement is already on record', [old(3, { login: 'accepted' })], {}, false],
  ['isRecognised', 'it was refused beside another', [refused], {}, true],
  ['isRecognised', 'someone else has written since', [value(2, { login: 'accepted' })], {}, false],
  [
    'isUnconfirmed',
    'the last confirmed value is back',
    [value(3, { login: 'accepted', isLastConfirmed: true })],
    {},
    false,
  ],
  ['needsRevoking', 'the token in use has leaked', [value(3, { awaitsRevocation: true })], {}, true],
  ['needsRevoking', 'only an old one has', [old(2, { awaitsRevocation: true }), working], {}, false],
  ['awaitingMarkRevoked', 'a token awaits its revocation', [old(2, { awaitsRevocation: true })], {}, [2]],
  ['awaitingRefusal', 'that token is in use', [value(3, { awaitsRevocation: true })], {}, []],
  [
    'awaitingRefusal',
    'a leak is dismissed',
    [old(2, { leaked, login: 'accepted', isDismissed: true })],
    {},
    [2],
  ],
  ['toTest', 'a leak is dismissed', [old(2, { leaked, login: 'accepted', isDismissed: true })], {}, []],
  [
    'toTest',
    'a leak is older than the last confirmed value',
    [old(1, { leaked, login: 'untested' }), lastConfirmed(2)],
    {},
    [2, 1],
  ],
  ['toTestAfterWrite', 'an issuer revokes the old key', [working], { issuer: 'issue' }, []],
  ['toTestAfterWrite', 'no value is known to work', [refused], tested('refused'), [3]],
  ['toTestAfterWrite', 'the current value works', [lastConfirmed(2), working], {}, [3]],
  [
    'toTestAfterWrite',
    'it is untested',
    [old(1, { leaked, login: 'untested' }), lastConfirmed(2)],
    {},
    [3, 2, 1],
  ],
  [
    'toTestAfterWrite',
    'it is refused, and has leaked',
    [old(1, { leaked, login: 'untested' }), lastConfirmed(2), { ...refused, leaked }],
    tested('refused'),
    [2, 1, 3],
  ],
  ['lastWorking', 'the value may have been overwritten', [value(2, { login: 'accepted' })], {}, 2],
  [
    'fallback',
    'an interrupted change’s value is refused',
    [old(1, { login: 'accepted' })],
    { credentials: [{ version: 1, state: 'unapplied' }], ...tested('refused') },
    1,
  ],
  ['fallback', 'someone else replaced the bot’s value', [lastConfirmed(1)], { beforeOutsideWrite: 2 }, 2],
  ['fallback', 'their value works', [working], { beforeOutsideWrite: 2 }, undefined],
  [
    'fallback',
    'the bot’s was refused',
    [lastConfirmed(1), value(2, { login: 'refused' })],
    { beforeOutsideWrite: 2 },
    1,
  ],
  [
    'fallback',
    'the bot’s was revoked',
    [lastConfirmed(1), value(2, { revoked })],
    { beforeOutsideWrite: 2 },
    1,
  ],
  [
    'fallback',
    'the last value is gone',
    [old(1, { login: 'untested' }), old(2, { login: 'untested', readable: undefined })],
    {},
    1,
  ],
  [
    'fallback',
    'an older value is the one that worked',
    [lastConfirmed(1), old(2, { login: 'untested' })],
    {},
    1,
  ],
  [
    'fallback',
    'the previous version is gone',
    [lastConfirmed(1)],
    { currentVersion: 4, currentSince: 4, liveVersions: [1, 2, 4] },
    1,
  ],
  ['fallback', 'nothing else is known', [], { previousVersion: 1 }, 1],
  [
    'fallback',
    'a refused value follows an interrupted change',
    [old(1, { login: 'accepted' }), old(2, { login: 'refused' })],
    { credentials: [{ version: 1, state: 'unapplied' }] },
    1,
  ],
  [
    'fallback',
    'an older one was refused before that change',
    [old(1, { login: 'refused' }), lastConfirmed(2)],
    { credentials: [{ version: 2, state: 'unapplied' }] },
    undefined,
  ],
])('%s, if %s', (field, _case, values, more, expected) => {
  expect(stateOf(values, more)[field]).toEqual(expected);
});

describe('version 2 is kept', () => {
  const doubtful = { isLastConfirmed: true, isUncertain: true };
  const unchecked = { hasCheck: false };

  test.each([
    [
      'as leak-open if its leak may be back',
      [old(2, { leaked, mayBeRestored: true }), working],
      {},
      'leak-open',
    ],
    ['if someone else overwrote it', [], { ...unchecked, beforeOutsideWrite: 2 }, 'may-be-working'],
    ['if an unknown write may not have replaced it', [value(2, doubtful)], unchecked, 'may-be-working'],
    ['not if that is another version', [value(1, doubtful)], unchecked, undefined],
    ['not if it was revoked', [value(2, { ...doubtful, revoked })], unchecked, undefined],
    ['not if that write is confirmed', [value(2, { isUncertain: true })], unchecked, undefined],
    ['not if the write is the bot’s', [lastConfirmed(2), working], {}, undefined],
    [
      'if an issuer hasn’t replaced a leak',
      [value(3, { leaked })],
      { ...unchecked, issuer: 'issue' },
      'may-be-working',
    ],
    [
      'if an issuer has refused the current key',
      [],
      { ...unchecked, ...tested('refused') },
      'may-be-working',
    ],
    [
      'not if the current value works, although it was deleted',
      [{ ...working, readable: undefined }],
      {},
      undefined,
    ],
    ['not without a leak', [value(3)], { ...unchecked, issuer: 'issue' }, undefined],
    ['not without an issuer', [value(3, { leaked })], unchecked, undefined],
    ['not if another version is known to work', [old(1, { login: 'accepted' })], {}, undefined],
    ['if that version is gone', [old(1, { login: 'accepted', readable: undefined })], {}, 'may-be-working'],
    ['not for a token that no check can test', [old(2, { awaitsRevocation: true })], unchecked, undefined],
  ])('%s', (_case, values, more, reason) => {
    expect(stateOf(values, more).reasonToKeep(2)).toBe(reason);
  });
});

test('a person has to revoke an old credential whose version is gone', () => {
  const credentials = [{ version: 2, state: 'valid' }];
  const isByHand = (liveVersions) => stateOf([], { credentials, liveVersions }).openWork(now)[0].isByHand;
  expect([[2, 3], [3]].map(isByHand)).toEqual([undefined, true]);
});

test('a delivery has to confirm the keys with a last confirmed value', () => {
  expect(unconfirmedKeys([stateOf([lastConfirmed(2)]), stateOf([], { key: 'other' })])).toEqual(['password']);
});

test('a vendor’s leaks are tested newest first, whichever is the last confirmed value', () => {
  const values = [lastConfirmed(1, { leaked }), old(2, { leaked, login: 'untested' })];
  expect(stateOf(values, { isVendor: true }).toTest).toEqual([2, 1]);
});
