import { expect, test } from 'vitest';
import { CommitId } from '../../src/core/names/names.ts';
import type { Proposal } from '../../src/ports/git-host.ts';
import { phaseOfProposal } from '../../src/proposals/phase.ts';
import type { ProposalProgress } from '../../src/proposals/proposal.ts';

const head = CommitId.parse('a'.repeat(40));
const mergeCommit = CommitId.parse('b'.repeat(40));

const unmerged = { progress: {} as ProposalProgress };
const held = { progress: { merged: { state: 'done', text: 'merged' } } as ProposalProgress };
const verified = { ...held, merged: mergeCommit };

const pull = (state: Proposal['state'], more = {}) => ({ state, head, ...more }) as Proposal;

test.each([
  ['awaiting-pull-request', unmerged, undefined],
  ['open', unmerged, pull('open')],
  ['closed', unmerged, pull('closed')],
  ['merged', unmerged, pull('merged', { mergeCommit })],
  ['held', held, pull('merged', { mergeCommit })],
  ['awaiting-values', verified, pull('merged', { mergeCommit })],
])('derives the phase %s', (name, record, reported) => {
  expect(phaseOfProposal(record, reported).name).toBe(name);
});

test('a record that claims a verified merge does not override the Git host', () => {
  expect(phaseOfProposal(verified, pull('open')).name).toBe('open');
  expect(phaseOfProposal(verified, pull('closed')).name).toBe('closed');
});

test('a verification counts only for the commit that the Git host reports', () => {
  const other = CommitId.parse('c'.repeat(40));
  expect(phaseOfProposal(verified, pull('merged', { mergeCommit: other }))).toMatchObject({
    name: 'held',
    commit: other,
  });
});

test('uses the head commit if the Git host reports no merge commit', () => {
  expect(phaseOfProposal(unmerged, pull('merged'))).toMatchObject({ name: 'merged', commit: head });
});
