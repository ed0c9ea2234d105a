import { expect, test } from 'vitest';
import { undoCard } from '../../../../../src/changes/operations/restore/by-hand-cards.ts';
import { SetByHandState } from '../../../../../src/changes/operations/set/state.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const state = SetByHandState.parse({
  target: 'media/jellyfin',
  mount: 'kv',
  path: 'media/jellyfin',
  properties: [{ name: 'api-key' }],
  before: 7,
  write: { state: 'waiting' },
  readers: [],
  consumers: [],
  syncMs: 1,
  rolloutMs: 1,
  warnings: [],
  command: 'bao kv rollback -mount=kv -version=6 media/jellyfin',
  until: '2026-01-01T00:00:00Z',
  lock: 'media/jellyfin',
});

const fault = { code: 'deadline-passed', gerund: 'waiting', problem: 'timed out', state: '', next: '' };

function shown(status: object): string {
  return wordsOf(undoCard(state, 6, { tookMs: 0, takenOver: 0, ...status } as never));
}

test('the rollback command is shown only while the undo is waiting for it', () => {
  expect(shown({ phase: 'working' })).toContain('kv rollback');
  expect(shown({ phase: 'ended', fault })).not.toContain('kv rollback');
  expect(shown({ phase: 'ended' })).not.toContain('kv rollback');
});
