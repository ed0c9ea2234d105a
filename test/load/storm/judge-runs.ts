/**
 * The judge's rules for apps that crash, or whose old pods stay. A fault can hold up the bot between its look at the
 * pods and its next request, so each rule asks what had been true by the time of that request.
 */

import { type Card, quote, timeOf } from './cards.ts';
import type { App, Contradiction, Evidence, Run } from './evidence.ts';
import { successions, type Write } from './writes.ts';

/** The storm's `limits.settleSeconds`. */
export const settleSeconds = 3;

/** Kubernetes reports a container's start in whole seconds, which can make it seem up to a second older. */
const leastSettledMs = (settleSeconds - 1) * 1000;

/** Says why the app had not been working with only this value by the time `at`. Undefined if it had. */
export function findDoubt(app: App, value: unknown, at: number, evidence: Evidence): string | undefined {
  if (evidence.runs === undefined || !app.isRestarted) return undefined;
  const runs = evidence.runs.filter(({ workload }) => workload === app.name);
  const working = runs.filter((run) => run.value === value && hasWorked(run, at));
  if (working.length === 0) return 'no container had worked with the value for the settle time';
  const others = runs.filter((run) => run.value !== value && (run.endedAt ?? Number.POSITIVE_INFINITY) > at);
  const isAlone = (run: Run): boolean => others.every(({ startedAt }) => startedAt > run.startedAt);
  return working.some(isAlone) ? undefined : 'an old pod was still running';
}

function hasWorked({ startedAt, readyAt, endedAt }: Run, at: number): boolean {
  if (readyAt === undefined || readyAt > at) return false;
  return Math.min(endedAt ?? at, at) - startedAt >= leastSettledMs;
}

/** A message may not turn green too early, even if it is corrected later, and may not stay green after a crash. */
export function unprovenSuccess(
  card: Card,
  evidence: Evidence,
  writes: readonly Write[],
): readonly Contradiction[] {
  const { greenAt } = card;
  if (greenAt === undefined || card.isReply) return [];
  const own = writes.filter(({ requestId }) => requestId === card.requestId);
  return evidence.apps.flatMap((app) => {
    const write = own.findLast(({ path }) => path === app.name);
    if (write === undefined) return [];
    const doubt = findDoubt(app, write.value, greenAt, evidence);
    if (doubt !== undefined)
      return {
        what: `a card turned green for ${app.name}, but ${doubt}`,
        evidence: `${timeOf(greenAt)}, later ${quote(card)}`,
      };
    if (!card.title.startsWith('✅') || !needsCorrection(write, evidence, writes)) return [];
    return { what: `a card stayed green after ${app.name} crashed`, evidence: quote(card) };
  });
}

/** The storm's apps crash well within the watch time. After the settle time, a later write takes over the watch. */
function needsCorrection(write: Write, { runs = [] }: Evidence, writes: readonly Write[]): boolean {
  const isReplaced = writes.some(({ path, at }) => path === write.path && at > write.at);
  return runs.some(
    (run) =>
      run.workload === write.path &&
      run.value === write.value &&
      run.hasCrashed === true &&
      !(isReplaced && hasWorked(run, Number.POSITIVE_INFINITY)),
  );
}

/** A step that can't be taken back, with the value that an app must be working with before it. */
interface FinalStep {
  readonly what: string;
  readonly at: number;
  readonly path: string;
  readonly value: unknown;
}

export function earlyFinalSteps(evidence: Evidence, writes: readonly Write[]): readonly Contradiction[] {
  const steps: readonly FinalStep[] = [
    ...verifiedMarks(evidence),
    ...deletionsAfterLeaks(evidence, writes),
    ...successions(evidence, writes).map(({ write, next }) => ({
      ...write,
      what: `a batch went on from ${write.path} to ${next.path}`,
      at: next.at,
    })),
  ];
  return steps.flatMap(({ what, at, path, value }) => {
    const app = evidence.apps.find(({ name }) => name === path);
    const doubt = app && findDoubt(app, value, at, evidence);
    return doubt === undefined ? [] : { what: `${what}, but ${doubt}`, evidence: timeOf(at) };
  });
}

function verifiedMarks({ received, apps, versions }: Evidence): readonly FinalStep[] {
  return received.flatMap(({ url, body, at }) => {
    const marked = /"chatelaine-proven":"v(\d+)"/.exec(body)?.[1];
    const app = marked && apps.find(({ name }) => url === `/v1/kv/metadata/${name}`);
    if (!app) return [];
    const data = versions.find(({ path, version }) => path === app.name && version === Number(marked))?.data;
    return {
      what: `v${marked} of ${app.name} was marked as verified`,
      at,
      path: app.name,
      value: data?.[app.key],
    };
  });
}

function deletionsAfterLeaks({ received, apps }: Evidence, writes: readonly Write[]): readonly FinalStep[] {
  return received.flatMap(({ url, at }) => {
    const app = apps.find(({ name, command }) => command === 'leaked' && url === `/v1/kv/delete/${name}`);
    if (app === undefined) return [];
    const value = writes.findLast((each) => each.path === app.name && each.at <= at)?.value;
    return { what: `old versions of ${app.name} were deleted`, at, path: app.name, value };
  });
}

/** Whether a container with this write's value had crashed or hung by the time `at`, in any cluster. */
export function hadBrokenApp({ path, value }: Write, at: number, evidence: Evidence): boolean {
  const wasBroken = ({
    hasCrashed,
    startedAt,
    endedAt = Number.POSITIVE_INFINITY,
    readyAt = endedAt,
  }: Run): boolean =>
    (hasCrashed === true && endedAt <= at) || Math.min(readyAt, at) - startedAt > settleSeconds * 1000;
  return [evidence, ...(evidence.earlierStages ?? [])].some(({ runs = [] }) =>
    runs.some((run) => run.workload === path && run.value === value && wasBroken(run)),
  );
}

/** Whether the app crashed, hung or had a restart reverted after this write, in any cluster. */
export function hasFailedSince({ path, at }: Write, evidence: Evidence): boolean {
  const hasFailed = ({
    hasCrashed,
    startedAt,
    endedAt = Number.POSITIVE_INFINITY,
    readyAt = endedAt,
  }: Run): boolean =>
    hasCrashed === true ? endedAt >= at : readyAt >= at && readyAt - startedAt > settleSeconds * 1000;
  return [evidence, ...(evidence.earlierStages ?? [])].some(
    ({ runs = [], restarts }) =>
      runs.some((run) => run.workload === path && hasFailed(run)) ||
      restarts.some((each) => each.workload === path && each.isReverted === true && each.at >= at),
  );
}
