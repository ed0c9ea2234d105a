/** The wording of a trial's alerts. Each claims only what one address and Raft show. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Inline, Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { unhealthyPeerLines } from '../../core/ports/raft-members.ts';
import { podTarget, type Replica } from '../../core/ports/vault.ts';
import { instructions } from '../../workflows/health/instructions.ts';
import { showVaultStatus } from '../../workflows/todo/outages.ts';
import { oneAddressLine } from './cards.ts';
import type { Observation, VaultNews } from './vault-watch.ts';

const timeOf = (ms: number): Inline => ({ time: new Date(ms).toISOString() });

const hostOf = ({ address }: Replica): string => new URL(address).host;

/** `storeUrl` is the cluster's own address for Vault. */
export function alertCard(news: VaultNews, storeUrl: string): Card {
  if (news.kind === 'paused')
    return {
      state: 'warning',
      title: 'Nothing watched Vault while the trial was paused',
      lines: [
        [
          'The laptop was asleep, or the trial was suspended, from ',
          timeOf(news.since),
          ' to ',
          timeOf(news.until),
          '.',
        ],
        'The trial has missed any seal and any command in that time.',
      ],
      actions: [showVaultStatus],
    };
  const card = news.sight === 'unsealed' ? allClear(news) : problemCard(news, storeUrl);
  // Slack may have been out of reach too, so the message can be late.
  return { ...card, lines: [...(card.lines ?? []), ['First seen at ', timeOf(news.since), '.']] };
}

/** For any sight but `unsealed`. */
export function problemCard({ sight, node }: Observation, storeUrl: string): Card {
  if (sight === 'down') return outageCard(node);
  if (sight === 'another')
    return {
      state: 'warning',
      title: `${hostOf(node)} now leads to another Vault`,
      lines: [
        'Its cluster ID has changed, so the trial neither shows nor changes anything. Point your port-forward back, or start a new trial.',
      ],
    };
  return {
    state: 'warning',
    title: 'Can’t see Vault from this laptop',
    lines: [
      `${hostOf(node)} ${node.why ?? 'didn’t report its cluster ID'}. Check your port-forward or VPN.`,
      sealCheckLine(storeUrl),
    ],
  };
}

function sealCheckLine(storeUrl: string): Text {
  const pod = podTarget(storeUrl);
  const command = pod ? shell`kubectl exec -n ${pod.namespace} ${pod.name} -- bao status` : shell`bao status`;
  const where = pod ? '' : ' on Vault’s own machine';
  return [
    `A port-forward ends when Vault restarts, so Vault may be sealed. To check, run this${where}: `,
    command,
  ];
}

function outageCard(node: Replica): Card {
  const named = { ...node, name: hostOf(node) };
  const isSealed = node.state === 'sealed';
  return {
    state: 'failure',
    title: `The Vault node at ${named.name} is ${isSealed ? 'sealed' : 'not initialised'}`,
    lines: [
      ...instructions([named], [], { addresses: new Map([[named.name, node.address]]) }),
      `${oneAddressLine} Running apps keep their current secrets.`,
    ],
    actions: isSealed ? [{ label: 'How to unseal', command: botCommand('vault unseal') }] : [],
  };
}

const standbyLine =
  'It is a standby. If all nodes were sealed, they may need half a minute to elect a leader.';

function allClear({ node, wasDown, raft }: Extract<VaultNews, { kind: 'changed' }>): Card {
  const unhealthy = unhealthyPeerLines(raft?.state === 'known' ? raft.peers : []);
  if (unhealthy.length > 0)
    return {
      state: 'warning',
      title: `The Vault node at ${hostOf(node)} is unsealed, but another node needs attention`,
      lines: [...unhealthy, 'Another message will follow once every node is healthy.'],
      actions: [showVaultStatus],
    };
  const isUnchecked = raft?.state === 'unknown' && raft.isAbsent !== true;
  return {
    state: isUnchecked ? 'info' : 'success',
    title: wasDown
      ? `The Vault node at ${hostOf(node)} is unsealed again`
      : 'This laptop can see Vault again, and it is unsealed',
    lines: [
      ...(node.state === 'standby' ? [standbyLine] : []),
      ...(isUnchecked ? [`Couldn’t check Vault’s other nodes: ${raft.why}.`] : []),
      'Unlike the installed bot, a trial doesn’t check for lost data, or resync secrets that failed.',
    ],
    actions: [{ label: 'List failing secrets', command: botCommand('secret list', { failing: true }) }],
  };
}
