/** Creates the monitor that reports pods which can't start for lack of a Secret or one of its keys. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { duplicateCard } from '../cards.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withClusterTiming } from '../monitor-options.ts';
import { referenceCard } from './cards.ts';
import { type ReferenceState, referenceRecord, updateReferences } from './incidents.ts';
import { type ObservedReferences, observeReferences, type ReferenceSources } from './observe.ts';

export function monitorReferences(
  options: SharedMonitorOptions,
  sources: ReferenceSources,
  instance: string | undefined,
): Monitor<ReferenceState, ObservedReferences> {
  const { clock, rules, chain } = options;
  const monitor: Monitor<ReferenceState, ObservedReferences> = new Monitor({
    ...withClusterTiming(options),
    subject: 'workload',
    alertname: 'ChatelaineMissingKey',
    observe: (call) =>
      observeReferences(sources, monitor.seen, {
        at: clock.now(),
        graceMs: rules.graceMs,
        call,
        alerted: monitor.store.state.incidents.flatMap(({ secret, endedAt }) => (endedAt ? [] : secret)),
      }),
    // If Vault has lost data, its own alert explains the missing keys, and new values would do harm.
    decide: ({ state, seen }) => ({
      state: updateReferences(state, chain().hasDataLoss ? { ...seen, stuck: [] } : seen, rules),
    }),
    record: { ...referenceRecord, instance },
    cards: {
      incident: (_, incident) => referenceCard(incident),
      duplicate: (incident) =>
        duplicateCard(incident, { label: 'To-do list', command: botCommand('secret todo') }),
    },
  });
  return monitor;
}
