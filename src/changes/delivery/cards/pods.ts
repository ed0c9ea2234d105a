/** Describes what happened to single pods during a delivery. */

import { type Card, sentence, type Text } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { locate, noFocus } from '../../../core/names/locate.ts';
import { describeImageChange, describeRestart } from '../../../core/reasons/pods.ts';
import { describeReason, describeReasonOf } from '../../../core/reasons/reason.ts';
import type { Context } from '../../../engine/operation.ts';
import { visibleNamespaces } from '../../../engine/permissions/permissions.ts';
import { type ConsumerProgress, formatWorkload } from '../state.ts';

const maxDescribed = 3;

/** Describes the exits, failures and new images that don't change the result. */
export function excusedRestartLines(consumers: readonly ConsumerProgress[]): readonly Text[] {
  const lines = consumers.flatMap(({ excusedRestart, reason, state, newPods }) => [
    ...(state === 'ready' && newPods?.newImage ? [describeImageChange(newPods.newImage)] : []),
    ...(excusedRestart === undefined ? [] : [describeRestart(excusedRestart)]),
    ...(reason?.code === 'superseded' ? [sentence(describeReason(reason))] : []),
  ]);
  return [...new Set(lines)].slice(0, maxDescribed);
}

/** The bot has no permission to delete a pod. */
export function blockingPodLines(consumers: readonly ConsumerProgress[]): readonly Text[] {
  const lines = consumers.flatMap((consumer): readonly Text[] => {
    if (consumer.reason?.code !== 'update-blocked-by-pod') return [];
    const { cluster, namespace } = locate(noFocus, consumer);
    const command = { ...shell`kubectl delete pod -n ${namespace} ${consumer.reason.pod}`, cluster };
    return [[`To let ${formatWorkload(consumer)} continue, delete its unready pod: `, command]];
  });
  return lines.slice(0, maxDescribed);
}

/** Builds the reply that mentions the requester while a workload is down, because an edit notifies nobody. */
export function outageWarning(
  { actor, permissions }: Pick<Context, 'actor' | 'permissions'>,
  consumer: ConsumerProgress,
): Card {
  const maySee = visibleNamespaces(permissions, actor)(consumer.namespace);
  const name = maySee ? formatWorkload(consumer) : 'A workload that you can’t access';
  return {
    state: 'warning',
    title: [{ person: actor }, ` ${name} isn’t ready`],
    lines: maySee ? [sentence(describeReasonOf(consumer) ?? ''), ...blockingPodLines([consumer])] : [],
  };
}
