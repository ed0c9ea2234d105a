import { expect, it } from 'vitest';
import { type Card, formatMarkup, type Inline, plainText } from '../../../../src/core/cards/card.ts';
import { renderShellCommandsInCard, targetCommandsInCard } from '../../../../src/core/cards/commands.ts';
import { shell } from '../../../../src/core/cards/shell-command.ts';
import { ClusterName } from '../../../../src/core/names/names.ts';

const staging = ClusterName.parse('staging');

const cardWith = (part: Inline): Card => ({
  state: 'info',
  title: 'Commands',
  lines: [[part]],
  details: [[part]],
  steps: [{ state: 'failed', text: [part] }],
  fields: [{ label: 'Fix', value: [part] }],
});

const shown = (card: Card): Card =>
  renderShellCommandsInCard(targetCommandsInCard(card, { cluster: staging }), () => 'hashicorp');

it('renders the commands in every part of a card', () => {
  expect(shown(cardWith(shell`kubectl exec a -- bao status`))).toEqual(
    cardWith({ code: 'kubectl --context staging exec a -- vault status' }),
  );
});

it.for(['Run `bao status` or `kubectl version`.', { code: 'bao status' }])('leaves %j as it is', (part) => {
  expect(shown(cardWith(part))).toEqual(cardWith(part));
});

it('renders the commands of stored text, except in a quotation', () => {
  const lines = [formatMarkup('Run `bao status` for “`bao status`”.')];
  expect(shown({ state: 'info', title: '', lines }).lines?.map(plainText)).toEqual([
    'Run vault status for “`bao status`”.',
  ]);
});

it('keeps the first target of each command, so that one card can be about several Vaults', () => {
  const lines = [[{ ...shell`bao status`, vault: 'staging' }], [shell`bao status`]];
  const card = targetCommandsInCard({ state: 'info', title: '', lines }, { vault: 'production' });
  const rendered = renderShellCommandsInCard(card, (vault) =>
    vault === 'production' ? 'hashicorp' : 'openbao',
  );
  expect(rendered.lines?.map(plainText)).toEqual(['bao status', 'vault status']);
});
