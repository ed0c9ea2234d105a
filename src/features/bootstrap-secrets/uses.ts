/** The answer of `secret uses` about a bootstrap secret. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { CommandReply } from '../../core/cards/card.ts';
import { count } from '../../core/text.ts';
import type { CommandContext } from '../../interfaces/dispatcher/command.ts';
import { describeGap } from '../../workflows/bootstrap/catalog.ts';
import type { FoundSecret } from '../../workflows/bootstrap/find.ts';
import { usersOf } from '../../workflows/bootstrap/secret.ts';
import { bootstrapFacts, describeOtherReaders } from './describe.ts';

const maxListed = 25;

export async function showBootstrapUsers(
  { fleet, call }: CommandContext,
  { secret, catalog }: FoundSecret,
  keys: readonly string[],
): Promise<CommandReply> {
  const { name, secrets } = secret;
  const users = usersOf(fleet, secret);
  const why =
    secrets.length === 0
      ? 'Chatelaine doesn’t know of a Secret in the cluster that comes from this file.'
      : 'Chatelaine hasn’t loaded its cluster.';
  return {
    card: {
      state: users === undefined ? 'warning' : 'info',
      title: titleOf(name, users),
      lines: [
        ...(users === undefined ? [why] : linesOf(users, keys)),
        ...(await describeOtherReaders(fleet, secret, call)),
        ...catalog.gaps.map(describeGap),
      ],
      details: ['Only workloads and Flux objects were checked. An operator may read the Secret too.'],
      actions: [{ label: 'Status', command: botCommand('secret status', { target: name }) }],
    },
    facts: () => ({ bootstrapSecrets: [bootstrapFacts(fleet, secret)] }),
  };
}

function titleOf(name: string, users: readonly string[] | undefined): string {
  if (users === undefined) return `Can’t tell what uses ${name}`;
  if (users.length === 0) return `No workload that Chatelaine can see uses ${name}`;
  return `${name} is used by ${count(users.length, 'resource')}`;
}

function linesOf(users: readonly string[], keys: readonly string[]): readonly string[] {
  return [
    ...users.slice(0, maxListed).map((each) => `• ${each}`),
    ...(users.length > maxListed ? [`… and ${users.length - maxListed} more.`] : []),
    ...(keys.length > 0 && users.length > 0 ? ['For a SOPS file, this list covers all keys.'] : []),
  ];
}
