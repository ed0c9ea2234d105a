import { describe, expect, it } from 'vitest';
import { proposalCard } from '../../src/proposals/cards.ts';
import { mergeWarning } from '../../src/proposals/manifests/merge-warnings.ts';
import type { ProposalProgress } from '../../src/proposals/proposal.ts';

const line = 'The card’s own line.';
const note = 'Add the Secret to the workload.';
const warning = mergeWarning('check the other cluster.');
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
      notes: [note, warning],
      ...changes,
    },
    { state: 'info', title: 'A title', lines: [line] },
  );
}

describe('the notes of a proposal', () => {
  it('are shown while the pull request is open', () => {
    expect(cardOf({})).toMatchObject({ lines: [line, note, warning], details: [inGit] });
  });

  it('move to the details when the pull request is closed', () => {
    expect(cardOf({ closed: true })).toMatchObject({ lines: [line], details: [inGit, note] });
  });

  it('move to the details if the values of a closed pull request were still to be written', () => {
    const card = cardOf({ closed: true, written: { state: 'waiting', words: 'write the values' } });
    expect(card).toMatchObject({ lines: [line], details: [inGit, note] });
  });

  it('are still shown after the pull request is closed if values were already written', () => {
    const card = cardOf({ closed: true, written: { state: 'done', words: 'values written' } });
    expect(card).toMatchObject({ lines: [line, note], details: [inGit] });
  });
});
