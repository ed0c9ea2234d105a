import { expect, test } from 'vitest';
import { CommitId } from '../../../../src/core/names/names.ts';
import type { Proposal } from '../../../../src/core/ports/git-host.ts';
import { phaseOfProposal } from '../../../../src/features/pull-requests/phase.ts';
import type { ProposalProgress } from '../../../../src/workflows/proposals/proposal.ts';

const head = CommitId.parse('a'.repeat(40));
const mergeCommit = CommitId.parse('b'.repeat(40));

const unmerged = { progress: {} as ProposalProgress };
const held = { progress: { merged: { state: 'done', text: 'merged' } } as ProposalProgress };
const approved = { ...held, merged: mergeCommit };

const pull = (state: Proposal['state'], more = {}) => ({ state, head, ...more }) as Proposal;

test.each([
  [{ name: 'awaiting-pull-request' }, unmerged, undefined],
  [{ name: 'open' }, unmerged, pull('open')],
  [{ name: 'closed' }, unmerged, pull('closed')],
  [{ name: 'merged', isHeld: false }, unmerged, pull('merged', { mergeCommit })],
  [{ name: 'merged', isHeld: true }, held, pull('merged', { mergeCommit })],
  [{ name: 'awaiting-values' }, approved, pull('merged', { mergeCommit })],
])('derives the phase %o', (phase, record, reported) => {
  expect(phaseOfProposal(record, reported)).toMatchObject(phase);
});

test('a record that claims an approved merge does not override the Git host', () => {
  expect(phaseOfProposal(approved, pull('open')).name).toBe('open');
  expect(phaseOfProposal(approved, pull('closed')).name).toBe('closed');
});

test('an approval counts only for the commit that the Git host reports', () => {
  const other = CommitId.parse('c'.repeat(40));
  expect(phaseOfProposal(approved, pull('merged', { mergeCommit: other }))).toMatchObject({
    name: 'merged',
    commit: other,
  });
});

test('uses the head commit if the Git host reports no merge commit', () => {
  expect(phaseOfProposal(unmerged, pull('merged'))).toMatchObject({ name: 'merged', commit: head });
});
