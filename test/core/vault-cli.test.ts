/** Tests the translation of `bao` commands for HashiCorp Vault. */

import { expect, it } from 'vitest';
import type { Card } from '../../src/core/card.ts';
import { plainText } from '../../src/core/card.ts';
import { cardFor, commandFor } from '../../src/core/vault-cli.ts';
import { aboutVault } from '../../src/incidents/named-vault.ts';

it.for([
  ['bao kv get -mount=bao bao', 'vault kv get -mount=bao bao'],
  [
    'kubectl exec -n bao -it bao-0 -- bao operator unseal',
    'kubectl exec -n bao -it bao-0 -- vault operator unseal',
  ],
  ['(read V && printf %s "$V" | bao kv put a b=-)', '(read V && printf %s "$V" | vault kv put a b=-)'],
  [
    't=$(bao read a) && export BAO_TOKEN=$t && bao read b',
    't=$(vault read a) && export VAULT_TOKEN=$t && vault read b',
  ],
  ['bao lease revoke a; bao lease revoke b', 'vault lease revoke a; vault lease revoke b'],
  ['bao kv patch a BAO_TOKEN=-', 'vault kv patch a BAO_TOKEN=-'],
] as const)('translates %s', ([command, translated]) => {
  expect(commandFor('hashicorp', command)).toBe(translated);
  expect([commandFor('openbao', command), commandFor(undefined, command)]).toEqual([command, command]);
});

it('translates code in a message, but not prose, quotations or a secret named bao', () => {
  const card = (cli: string): Card => ({
    state: 'info',
    title: 'bao is sealed',
    lines: [`Run \`${cli} status\` for “\`bao status\`”.`, ['bao is a key: ', { code: 'bao' }]],
    details: [[{ code: `${cli} audit list` }]],
    steps: [{ state: 'failed', text: [{ code: `${cli} read a` }] }],
    fields: [{ label: 'Fix', value: [{ code: `${cli} read b` }] }],
  });
  expect(cardFor(() => 'hashicorp', card('bao'))).toEqual(card('vault'));
});

it('translates the commands of an alert for the Vault that it is about', () => {
  const alert: Card = { state: 'failure', title: 'Sealed', lines: [[{ code: 'bao operator unseal' }]] };
  const cliFor = (name: string) =>
    cardFor((vault) => (vault === 'staging' ? 'openbao' : 'hashicorp'), aboutVault(name, alert)).lines?.map(
      plainText,
    );
  expect([cliFor('staging'), cliFor('production')]).toEqual([
    ['bao operator unseal'],
    ['vault operator unseal'],
  ]);
});
