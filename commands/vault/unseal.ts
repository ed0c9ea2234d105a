/** `vault unseal`: shows key holders how to unseal Vault. */

import { z } from 'zod';
import { ChatelaineError } from '../../src/core/errors.ts';
import { quote } from '../../src/core/sanitize.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { needsUnsealKeys } from '../../src/incidents/seal-wording.ts';
import type { Replica } from '../../src/ports/vault.ts';
import { autoUnsealCard, guideCard, isSealed, nothingToUnseal } from './unseal-cards.ts';

/** The command never accepts an unseal key. Input that looks like a key is refused before it is parsed. */
export const unseal = defineCommand({
  name: 'vault unseal',
  notDone: () => 'Couldn’t show the unseal instructions',
  summary: 'Show unseal instructions and progress',
  details:
    'Never give the bot an unseal key. Run the command that it shows, and enter your key at the prompt.',
  examples: ['vault unseal', 'vault unseal vault-1'],
  permission: 'read',
  writes: false,
  args: z.object({
    replica: z.string().min(1).max(63).optional().meta({
      title: 'Node',
      description: 'Vault node (default: all sealed nodes)',
    }),
  }),
  positional: ['replica'],
  async handler({ vault, call }, { replica: name }) {
    const all = await vault.replicas(call);
    const requested = name === undefined ? all : all.filter((each) => each.name === name);
    if (requested.length === 0) throw unknownReplica(name ?? '', all);
    if (requested.some(needsUnsealKeys)) return { card: guideCard(requested) };
    return { card: requested.some(isSealed) ? autoUnsealCard(requested) : nothingToUnseal(requested, all) };
  },
});

function unknownReplica(name: string, all: readonly Replica[]): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: 'looking up the Vault node',
    wrong: `there is no Vault node named ${quote(name)}`,
    state: 'Nothing changed.',
    next: `Available nodes: ${all.map((each) => each.name).join(', ')}.`,
  });
}
