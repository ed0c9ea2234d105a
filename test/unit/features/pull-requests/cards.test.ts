import { describe, expect, it } from 'vitest';
import { proposalCard } from '../../../../src/features/pull-requests/cards.ts';
import { describeNote, storedNotes } from '../../../../src/repository/notes.ts';
import type { ProposalProgress } from '../../../../src/workflows/proposals/proposal.ts';

const line = 'The card’s own line.';
const note = 'Add the Secret to the workload.';
const beforeMerge = { beforeMerge: 'check the other cluster.' };
const warning = describeNote(beforeMerge);
const inGit = 'In Git: apps/jellyfin/externalsecret.yaml (ExternalSecret, application)';

function cardOf(changes: Partial<ProposalProgress>) {
  return proposalCard(
    {
      target: 'media/jellyfin',
      category: 'application',
      change: 'new',
      properties: ['api-key'],
      kind: 'ExternalSecret',
      file: 'apps/jellyfin/externalsecret.yaml',
      ...storedNotes([note, beforeMerge]),
      ...changes,
    },
    { state: 'info', title: 'A title', lines: [line] },
  );
}

describe('the notes of a proposal', () => {
  it('are shown while the pull request is open', () => {
    expect(cardOf({})).toMatchObject({ lines: [line, note, warning], details: [inGit] });
  });

  it('lose their warnings after the merge', () => {
    const stored = { notes: [note, 'Reworded: check it.'], mergeWarnings: ['Reworded: check it.'] };
    expect(cardOf({ ...stored, merged: { state: 'done', text: 'merged' } }).lines).toEqual([line, note]);
  });

  it('move to the details when the pull request is closed', () => {
    expect(cardOf({ closed: true })).toMatchObject({ lines: [line], details: [inGit, note] });
  });

  it('move to the details if the values of a closed pull request were still to be written', () => {
    const card = cardOf({ closed: true, written: { state: 'waiting', text: 'write the values' } });
    expect(card).toMatchObject({ lines: [line], details: [inGit, note] });
  });

  it('are still shown after the pull request is closed if values were already written', () => {
    const card = cardOf({ closed: true, written: { state: 'done', text: 'values written' } });
    expect(card).toMatchObject({ lines: [line, note], details: [inGit] });
  });
});
