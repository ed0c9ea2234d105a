import { expect, test } from 'vitest';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { renderShellCommandsInCard } from '../../../../../src/core/cards/commands.ts';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { previewCard } from '../../../../../src/workflows/rotation/batch/cards.ts';
import { explainFailure, vaultOfCommands } from '../../../../../src/workflows/rotation/batch/manual-steps.ts';
import { leakReportCards } from '../../../../../src/workflows/rotation/leaks/report.ts';

const error = new ChatelaineError({
  code: 'not-rotatable',
  activity: 'rotating',
  problem: 'it was deleted',
  state: 'Nothing changed.',
  next: 'Run `bao kv undelete kv/a`.',
});

function stepIn(vault, vaults) {
  const fleet = { mounts: vaults.map((name) => ({ vault: name })) };
  const context = { call: { signal: new AbortController().signal }, fleet, view: { vault } };
  const next = explainFailure(context, error);
  return { what: 'a', next, vault: vaultOfCommands(context, next) };
}

test('the preview and the leak report show each command for its own Vault', () => {
  const vaults = ['staging', 'production'];
  const left = vaults.map((vault) => stepIn(vault, vaults));
  const state = { scope: '*', since: '2026-01-01T00:00:00Z', rotations: [], left };
  for (const card of [
    previewCard({ state, manual: [], unknownFormats: [], widerNames: [] }),
    ...leakReportCards(state, {}),
  ]) {
    const { lines } = renderShellCommandsInCard(card, (vault) =>
      vault === 'staging' ? 'openbao' : 'hashicorp',
    );
    expect(lines.map(plainText).filter((line) => line.includes('undelete'))).toEqual([
      '• a: It was deleted. Run bao kv undelete kv/a. Before you run the command, point your Vault CLI at the staging Vault.',
      '• a: It was deleted. Run vault kv undelete kv/a. Before you run the command, point your Vault CLI at the production Vault.',
    ]);
  }
});

test('a step names no Vault if there is only one', () => {
  expect(stepIn('vault', ['vault'])).toEqual({
    what: 'a',
    next: 'It was deleted. Run `bao kv undelete kv/a`.',
  });
});
