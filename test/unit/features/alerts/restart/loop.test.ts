import { describe, expect, test } from 'vitest';
import { restartLoopCard } from '../../../../../src/features/alerts/restart/cards.ts';
import { updateRestarts } from '../../../../../src/features/alerts/restart/incidents.ts';
import { ShortRestarts } from '../../../../../src/features/alerts/restart/observe.ts';
import { applyResync } from '../../../../../src/features/alerts/resync/progress.ts';
import { sealCard } from '../../../../../src/features/alerts/seal/cards.ts';
import { updateSeals } from '../../../../../src/features/alerts/seal/incidents.ts';
import { openLoops, restartRecord } from '../../../../../src/workflows/health/restarts.ts';
import { findOpenIncident, initialSealState } from '../../../../../src/workflows/health/seal-state.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const up = { state: 'active' };
const standby = { state: 'standby' };
const sealed = { state: 'sealed', unseal: { given: 0, needed: 1, of: 1 } };
const silent = { state: 'unreachable' };
const stopped = { ...silent, isRefused: true };
const hour = 3_600_000;

/** Polls a Vault once a second. */
class Polls {
  at = Date.parse('2026-11-24T02:14:00.000Z');
  seals = initialSealState;
  restarts = restartRecord.empty;
  observer = new ShortRestarts();
  resyncMs = 5_000;

  see(seconds, ...nodes) {
    const replicas = nodes.map((node, index) => ({ name: `vault-${index}`, ...node }));
    for (let left = seconds; left > 0; left -= 1) {
      this.at += 1_000;
      const seen = { at: this.at, replicas, brieflyDown: this.observer.observe(replicas, this.at) };
      this.seals = updateSeals(this.seals, seen, { stableMs: 300_000, looping: this.looping });
      this.restarts = updateRestarts(this.restarts, [...this.observer.latest.values()], this.at);
      this.finishResync();
    }
    return this;
  }

  finishResync() {
    const { number, resync } = this.alert ?? {};
    if (resync === undefined || this.at - Date.parse(resync.since) < this.resyncMs) return;
    this.seals = applyResync(this.seals, number, { ...resync, endedAt: new Date(this.at).toISOString() });
  }

  restart(times, down = sealed, working = up, seconds = 5) {
    for (let left = times; left > 0; left -= 1) this.see(1, working).see(seconds, down).see(20, working);
    return this;
  }

  skip(ms) {
    this.at += ms;
    return this;
  }

  get looping() {
    return openLoops(this.restarts, this.at).map(({ node }) => node);
  }

  get alert() {
    return findOpenIncident(this.seals);
  }
}

describe('the warning about a restart loop', () => {
  test('opens at the third short restart, and ends a day after the last', () => {
    const polls = new Polls().restart(2);
    expect(polls.looping).toEqual([]);
    expect(polls.restart(1).looping).toEqual(['vault-0']);
    polls
      .skip(23 * hour)
      .restart(355)
      .skip(23 * hour)
      .see(1, up);
    expect(restartRecord.schema.parse(polls.restarts)).toMatchObject({
      incidents: [{ restarts: 358, entries: [] }],
      restarts: [],
    });
    expect(polls.looping).toEqual(['vault-0']);
    expect(polls.skip(hour).see(1, up).restarts.incidents[0].endedAt).toBeDefined();
    expect(polls.see(1, sealed).alert?.severity).toBe('emergency');
  });

  test.each([
    [
      'restarts that are further apart',
      (polls) =>
        polls
          .restart(2)
          .skip(24 * hour)
          .restart(2),
    ],
    ['long seals', (polls) => polls.restart(3, sealed, up, 31)],
    ['a faulty network', (polls) => polls.restart(3, silent)],
    ['a sealed namespace', (polls) => polls.restart(3, { ...sealed, sealedNamespace: 'team' })],
    [
      'a rolling upgrade',
      (polls) =>
        polls
          .see(1, up, standby, standby)
          .see(15, up, standby, sealed)
          .see(15, up, sealed, standby)
          .see(15, sealed, up, standby)
          .see(15, standby, up, standby),
    ],
  ])('doesn’t open for %s', (_, play) => {
    expect(play(new Polls()).restarts.incidents).toEqual([]);
  });

  test.each([
    ['http://vault-0.vault-internal.security.svc:8200', 'kubectl describe pod -n security vault-0'],
    ['http://vault-active.security.svc:8200', /kubectl describe pod -n security vault\s/],
    ['https://vault.example.com', 'check its log'],
  ])('says how to find the cause at %s', (address, advice) => {
    const [loop] = new Polls().restart(3).restarts.incidents;
    expect(wordsOf(restartLoopCard(loop, address))).toMatch(advice);
    expect(wordsOf(restartLoopCard(loop, address))).toMatch(/were planned.*you can ignore them/);
  });
});

test.each([1, 3])('the record stays valid if 150 nodes restart %i times', (times) => {
  const now = Date.parse('2026-11-24T02:14:00.000Z');
  const seen = Array.from({ length: 150 * times }, (_, index) => ({
    node: `vault-${Math.floor(index / times)}`,
    at: new Date(now - hour + index).toISOString(),
  }));
  const { incidents, restarts } = restartRecord.schema.parse(updateRestarts(restartRecord.empty, seen, now));
  expect(incidents.length + restarts.length).toBe(100);
});

describe('in a restart loop', () => {
  test('a seal is quiet for 30 seconds, and then opens a new incident with a mention', () => {
    const polls = new Polls().restart(3);
    const [{ last }, since] = [polls.seals, new Date(polls.at + 1_000).toISOString()];
    expect(polls.see(10, stopped).see(20, sealed).alert).toBeUndefined();
    const { alert } = polls.see(1, sealed);
    expect(alert).toMatchObject({ number: last + 1, since, mentionedAt: new Date(polls.at).toISOString() });
  });

  /** The node goes down again before the resync after its third restart has finished. */
  function duringResync() {
    const polls = Object.assign(new Polls(), { resyncMs: 60_000 }).restart(3);
    // Until the third restart, nothing shows that it is a loop, so each was announced.
    polls.alert.entries.length = 0;
    return polls;
  }

  test.each([
    ['the only node', [sealed], [up]],
    ['a standby', [sealed, up, standby], [standby, up, standby]],
  ])('a later resync settles the alert if %s restarts during a resync', (_, down, back) => {
    const { seals } = duringResync()
      .see(5, ...down)
      .see(70, ...back)
      .see(5, ...down);
    const cards = seals.incidents.map((each) =>
      sealCard(seals, each, { mention: [], addresses: new Map(), stableMs: 300_000 }),
    );
    expect(cards).toMatchObject([{ state: 'success', title: 'Vault has recovered' }]);
    expect(findOpenIncident(seals)).toBeUndefined();
  });

  test('a seal during a resync mentions the key holders once, after 30 seconds', () => {
    const polls = duringResync();
    const mentions = () => polls.alert.entries.filter(({ mention }) => mention);
    polls.see(30, sealed);
    expect(mentions()).toEqual([]);
    polls.see(1, sealed);
    expect(mentions()).toMatchObject([{ title: 'Vault is sealed and can’t serve secrets' }]);
    polls.see(120, sealed);
    expect(mentions()).toHaveLength(1);
  });

  test('a standby’s lasting seal during a resync mentions nobody', () => {
    const { alert } = duringResync().see(60, sealed, up, standby);
    expect(alert.entries.filter(({ mention }) => mention)).toEqual([]);
  });

  test('a new leader also opens a new incident for a lasting seal', () => {
    const polls = new Polls().restart(3);
    const { last } = polls.seals;
    polls.observer.forget();
    expect(polls.see(31, sealed).alert?.number).toBe(last + 1);
  });

  test('a new leader doesn’t start a standby’s 30 seconds again', () => {
    const polls = new Polls().restart(3).see(20, sealed, up, standby);
    polls.observer.forget();
    expect(polls.see(10, sealed, up, standby).alert).toBeUndefined();
    expect(polls.see(1, sealed, up, standby).alert?.severity).toBe('warning');
  });

  test('a moment of health doesn’t start those 30 seconds again', () => {
    const polls = new Polls().restart(3).see(25, sealed).see(2, up).see(5, sealed);
    expect(polls.alert?.severity).toBe('emergency');
  });

  test.each([
    ['another node’s seal', [sealed, sealed, up]],
    ['empty storage', [{ state: 'uninitialised' }]],
    ['a seal migration', [{ ...sealed, isMigrating: true }]],
    ['an expired certificate', [{ ...silent, certificate: 'expired' }]],
  ])('%s is reported at once', (_, nodes) => {
    const polls = new Polls().restart(4);
    expect(polls.alert).toBeUndefined();
    expect(polls.see(1, ...nodes).alert).toBeDefined();
  });

  test('another node’s incident stays open', () => {
    const polls = new Polls().restart(4).see(1, up, sealed, standby);
    const { number } = polls.alert;
    expect(polls.see(1, sealed, sealed, standby).alert).toMatchObject({ number, severity: 'emergency' });
  });

  test('a node with auto-unseal keeps its own timers', () => {
    const unsealKey = 'transit key';
    const polls = new Polls().restart(3, stopped, { ...up, unsealKey });
    expect([polls.looping, polls.seals.last]).toEqual([['vault-0'], 0]);
    expect(polls.see(16, { state: 'sealed', unsealKey }, up, standby).alert).toBeDefined();
  });
});
