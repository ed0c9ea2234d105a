/** Describes workloads that fail after getting a new value. */

import { sentence } from '../../../core/cards/card.ts';
import { describeEarlierHealth, excuseOf, isUnrelatedToValue } from '../../../core/reasons/pods.ts';
import { describeReason } from '../../../core/reasons/reason.ts';
import { nameOrCount, plural } from '../../../core/text.ts';
import { wasReplaced } from '../pods/blame.ts';
import { type ConsumerProgress, type FailingConsumer, formatWorkload, isFailingConsumer } from '../state.ts';

/** The card's steps describe any further workloads. */
const maxDescribed = 2;

/** Returns undefined if no workload is failing. `value` names the value in the title, such as `api-key`. */
export function describeFailing(
  consumers: readonly ConsumerProgress[],
  value: string,
): { readonly title: string; readonly why: string } | undefined {
  const failing = consumers.filter(isFailingConsumer);
  if (failing.length === 0) return undefined;
  const suspect = failing.filter(({ reason }) => !isUnrelatedToValue(reason));
  const sentences = [...new Set([...suspect, ...failing])].slice(0, maxDescribed).map((each) => {
    const cause = sentence(describeReason(each.reason));
    const named = failing.length === 1 ? cause : `${formatWorkload(each)}: ${cause}`;
    return `${named} ${describeEarlierHealth(each.reason)}`;
  });
  const names = nameOrCount((suspect.length === 0 ? failing : suspect).map(formatWorkload), 'workload');
  if (suspect.length === 0)
    return { title: `${names} can’t start new pods after the change of ${value}`, why: sentences.join(' ') };
  const isExcused = suspect.every(({ reason }) => excuseOf(reason) !== undefined);
  const predicate = isExcused
    ? `${plural(suspect.length, 'is', 'are')} failing after the change of ${value}`
    : `${predicateOf(suspect)} with the new ${value}`;
  return { title: `${names} ${predicate}`, why: sentences.join(' ') };
}

/** Returns undefined unless a rollout that isn't the change's own is failing. */
export function describeReplaced(
  consumers: readonly ConsumerProgress[],
  value: string,
): ReturnType<typeof describeFailing> {
  const [first] = consumers.filter(wasReplaced);
  if (first?.reason?.code !== 'rollout-replaced') return undefined;
  const name = formatWorkload(first);
  const title = first.reason.wasVerified
    ? `This result is out of date: ${name} is failing after another rollout`
    : `Another rollout of ${name} took over before the change of ${value} was verified`;
  return { title, why: sentence(describeReason(first.reason)) };
}

function predicateOf(failing: readonly FailingConsumer[]): string {
  const are = plural(failing.length, 'is', 'are');
  if (failing.every(({ reason }) => reason.before === 'failing')) return `${are} still failing`;
  const causes = failing.map(({ reason }) =>
    reason.code === 'pod-failing' ? reason.problem.cause : undefined,
  );
  if (causes.every((cause) => cause === 'crash')) return plural(failing.length, 'crashes', 'crash');
  return causes.every((cause) => cause === 'not-ready') ? `${are} not ready` : `${are} failing`;
}
