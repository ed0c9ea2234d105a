/** Ends the alerts that the previous leader may have posted, but couldn't store before it died. */

import type { Card } from '../../core/cards/card.ts';
import type { Predecessor } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import { isoTime } from '../../workflows/health/incident.ts';
import { findOpenIncident, type SealState, sealRecord } from '../../workflows/health/seal-state.ts';
import type { Leading } from '../tasks.ts';
import { apiServerRecord } from './api-server/alert.ts';
import { vaultStatusAction } from './cards.ts';
import type { IncidentStore } from './incident-store.ts';
import type { SharedMonitorOptions } from './monitor-options.ts';
import { messageName, unsavedId } from './publisher.ts';

interface SealStore {
  readonly instance: string | undefined;
  readonly store: Pick<IncidentStore<SealState>, 'inherited' | 'state'>;
}

/** Longer than the restart of a pod, and shorter than a reboot. */
const longGapMs = 60_000;

/**
 * Slack may have forgotten the name of a message. So after a long time without any bot, the card is posted if no message was found.
 * After a short gap, the bot only looks if it has found Vault down, and the all-clear of that incident covers the earlier alert.
 */
export function endUnsavedAlerts(
  options: SharedMonitorOptions & Pick<Leading, 'predecessor'>,
  seals: readonly SealStore[],
): Loop {
  const { surface, place, role, pollMs } = options;
  const wasFound = new Map<string, boolean>();
  return everyWhileLeading(options, {
    name: 'ending the previous leader’s alerts',
    everyMs: pollMs * 2,
    timeoutMs: 70_000,
    isLeader: () => role() === 'leader',
    async work(call) {
      const last = options.predecessor();
      if (last === undefined || surface.replace === undefined) return;
      if (seals.some(({ store }) => store.inherited === undefined)) return;
      const isLong = last.replacedAt - last.renewedAt >= longGapMs;
      const names = seals.flatMap((each) => unsavedName(each, last, isLong) ?? []);
      const lastName = isLong && last.outageId ? messageName(apiServerRecord, last.outageId) : undefined;
      for (const name of names.concat(lastName ?? [])) {
        if (wasFound.has(name)) continue;
        const orPost = name === lastName && !wasFound.values().some(Boolean);
        wasFound.set(name, await surface.replace(place, interruptionCard(last), call, { name, orPost }));
      }
    },
  });
}

function unsavedName(
  { instance, store }: SealStore,
  { owner }: Predecessor,
  isLong: boolean,
): string | undefined {
  const { inherited = sealRecord.empty, state } = store;
  const stored = findOpenIncident(inherited);
  if (stored?.messageRef !== undefined) return undefined;
  const number = stored?.number ?? inherited.last + 1;
  const isLikely = stored !== undefined || findOpenIncident(state)?.found === true;
  return isLong || isLikely ? messageName({ ...sealRecord, instance }, unsavedId(number, owner)) : undefined;
}

function interruptionCard({ renewedAt, replacedAt }: Predecessor): Card {
  return {
    state: 'info',
    title: 'Chatelaine was interrupted, and is running again',
    lines: [
      [
        'It couldn’t store anything from ',
        { time: isoTime(renewedAt) },
        ' to ',
        { time: isoTime(replacedAt) },
        '. This message ends any alert that it posted in that time. Whatever still fails gets a new alert.',
      ],
    ],
    actions: [vaultStatusAction],
  };
}
