/** `vault unseal`: shows key holders how to unseal Vault. */

import { z } from 'zod';
import type { Action, Card, Text } from '../../src/core/card.ts';
import { ChatelaineError } from '../../src/core/errors.ts';
import { plural, quote } from '../../src/core/text.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { joinNames } from '../../src/incidents/incident.ts';
import {
  autoUnsealLine,
  describeProblem,
  describeReplica,
  describeShares,
  needsUnsealKeys,
} from '../../src/incidents/seal-wording.ts';
import type { Replica } from '../../src/ports/vault.ts';
import { unsealCommand } from '../../src/ports/vault.ts';

/** The command never accepts an unseal key. Input that looks like a key is refused before it is parsed. */
export const unseal = defineCommand({
  name: 'vault unseal',
  notDone: () => 'How to unseal Vault can’t be shown',
  summary: 'Show how to unseal a replica of Vault, and how many shares it was given',
  details:
    'It takes no share, ever: shares are typed at the prompt of the command that it shows, on a machine that reaches the replica.',
  examples: ['vault unseal', 'vault unseal vault-1'],
  permission: 'read',
  writes: false,
  args: z.object({
    replica: z.string().min(1).max(63).optional().meta({
      title: 'Replica',
      description: 'one of them; otherwise all that are sealed',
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

function isSealed({ state }: Replica): boolean {
  return state === 'sealed';
}

function autoUnsealCard(replicas: readonly Replica[]): Card {
  return {
    state: 'warning',
    title: `${describeProblem({ replicas })}, and no share can help`,
    lines: [autoUnsealLine(replicas) ?? []].flat(),
    actions: [lookAgain],
  };
}

const lookAgain: Action = { label: 'Look again', command: 'vault unseal' };

/**
 * The card for when none of the requested nodes is known to be sealed. Unreachable nodes and other nodes may still be
 * sealed.
 */
function nothingToUnseal(requested: readonly Replica[], all: readonly Replica[]): Card {
  const problem = describeProblem({ replicas: requested });
  const others = describeProblem({ replicas: all.filter((each) => !requested.includes(each)) });
  const name = requested.length === all.length ? 'Vault' : joinNames(requested.map((each) => each.name));
  return {
    state: problem === '' && others === '' ? 'success' : 'warning',
    title: problem === '' ? `${name} is unsealed` : problem,
    lines: [
      ...(problem === '' ? [] : ['It may be sealed: that can’t be seen until it answers.']),
      ...requested.map((each) => `${describeReplica(each)}.`),
      ...(others === '' ? [] : [`Of the others: ${others}.`]),
    ],
    actions: problem === '' && others === '' ? [] : [lookAgain],
  };
}

function guideCard(replicas: readonly Replica[]): Card {
  const sealed = replicas.filter(needsUnsealKeys);
  const names = joinNames(sealed.map(({ name }) => name));
  return {
    state: 'warning',
    title: `${names} ${plural(sealed.length, 'needs', 'need')} shares to be unsealed`,
    lines: [
      'Whoever holds a share runs this, and types the share at its prompt:',
      ...sealed.map((replica): Text => {
        const shares = describeShares(replica);
        return [`${replica.name}${shares && ` (${shares})`}: `, { code: unsealCommand(replica.address) }];
      }),
      'Repeat it with other shares until enough are given. Never put a share behind the command, or into a chat.',
    ],
    actions: [lookAgain],
    details: [
      ['With HashiCorp’s Vault it is ', { code: 'vault operator unseal' }, '.'],
      ...replicas.filter((each) => !isSealed(each)).map((each) => `${describeReplica(each)}.`),
    ],
  };
}

function unknownReplica(name: string, all: readonly Replica[]): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: 'looking for the replica',
    wrong: `there is no replica ${quote(name)}`,
    state: 'Nothing changed.',
    next: `There is: ${all.map((each) => each.name).join(', ')}.`,
  });
}
