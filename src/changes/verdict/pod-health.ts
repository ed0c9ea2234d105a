/** Decides from a workload's pods whether it works. */

import type { Container, Pod } from '../../core/ports/pods.ts';
import type { PodProblem } from '../../core/reasons/pods.ts';
import { hasStartedWith, isStartErrorAbout } from './pod-blame.ts';
import { crashLoopResetMs, type ExitRules, findExcuse, rebootMs } from './pod-exits.ts';

export interface HealthRules extends ExitRules {
  readonly now: number;
  /** How long a container must have run before an earlier crash stops counting. */
  readonly settleMs: number;
  /** An exit at or after this time is a crash unless it has an excuse, even if the container has recovered. */
  readonly since?: number | undefined;
}

export type FailureRules = HealthRules & { readonly rolloutMs: number };

/** A problem, with the time at which it began. */
export interface DatedProblem {
  readonly problem: PodProblem;
  readonly since: number;
}

/**
 * The causes, most telling first, each with how long it may last before the workload counts as failing. A start error
 * can be a passing one, such as a slow registry. `rollout` means as long as a rollout may take, because an app may be
 * slow to start, and an autoscaler may still add a node.
 */
const tolerances: Readonly<Record<PodProblem['cause'], number | 'rollout'>> = {
  'out-of-memory': 0,
  crash: 0,
  'config-error': 15_000,
  'start-error': 15_000,
  'image-pull': 15_000,
  unschedulable: 'rollout',
  'not-ready': 'rollout',
  evicted: 'rollout',
};

const causes = Object.keys(tolerances);

/** Whether a problem that has lasted this long means that the workload is failing. */
export function isFailing({ cause, excuse }: PodProblem, lastedMs: number, rolloutMs: number): boolean {
  // The other excuses are for events that pass, such as a reboot.
  if (excuse !== undefined && excuse !== 'no-pod') return lastedMs >= Math.max(rolloutMs, rebootMs);
  const tolerance = tolerances[cause];
  return lastedMs >= (tolerance === 'rollout' ? rolloutMs : tolerance);
}

/** Returns the most telling problem among the pods, or undefined if they all work. */
export function findPodProblem(pods: readonly Pod[], rules: HealthRules): DatedProblem | undefined {
  return rankProblems(pods, rules)[0];
}

function rankProblems(pods: readonly Pod[], rules: HealthRules): readonly DatedProblem[] {
  return pods
    .filter((pod) => pod.phase !== 'terminating' && !(pod.phase === 'evicted' && isReplaced(pod, pods)))
    .flatMap((pod) => problemsOf(pod, rules))
    .toSorted((a, b) => rankOf(a.problem) - rankOf(b.problem) || a.since - b.since);
}

/**
 * A pod that has ended stays in the list long after it has been replaced. One that crashed counts while its replacements
 * are still starting, because they follow each other at once, and fail in the same way.
 */
function isReplaced({ hasCrashed, revision, createdAt }: Pod, pods: readonly Pod[]): boolean {
  const active = pods.filter(({ phase }) => phase === 'active');
  const successors = active.filter((each) => each.revision === revision && each.createdAt >= createdAt);
  const isRetried =
    hasCrashed === true && successors.length > 0 && !successors.some(({ isReady }) => isReady);
  return active.length > 0 && !isRetried;
}

/** Ranks a problem that counts against the value first, and a temporary one last. */
function rankOf({ cause, excuse }: PodProblem): number {
  const group = excuse === undefined ? 0 : 1 + Number(excuse !== 'no-pod');
  return group * causes.length + causes.indexOf(cause);
}

/** Returns the latest exit since `rules.since` that has an excuse, among the pods that are ready again. */
export function findExcusedRestart(pods: readonly Pod[], rules: HealthRules): PodProblem | undefined {
  const restarts = pods
    .filter(({ isReady, phase }) => isReady && phase === 'active')
    .flatMap((pod) =>
      pod.containers.flatMap((container) => {
        const problem = exitProblem(pod, container, rules);
        return problem?.excuse === undefined ? [] : { problem, at: container.lastExit?.finishedAt ?? 0 };
      }),
    );
  return restarts.toSorted((a, b) => b.at - a.at)[0]?.problem;
}

/** Returns the problem of a workload that is failing, judged from a single look at its pods. */
export function findFailure(pods: readonly Pod[], rules: FailureRules): PodProblem | undefined {
  // A pod that is still starting doesn't hide one that can't start at all.
  return rankProblems(pods, rules)
    .filter(({ problem }, index) => index === 0 || problem.excuse === 'no-pod')
    .find(({ problem, since }) => isFailing(problem, Math.max(0, rules.now - since), rules.rolloutMs))
    ?.problem;
}

/** The number of pods that are ready for requests. */
export function countServing(pods: readonly Pod[], rules: HealthRules): number {
  // Between two crashes, a container without a probe is Ready.
  return pods.filter((pod) => pod.phase === 'active' && problemsOf(pod, rules).length === 0).length;
}

const unrelated = { excuse: 'no-pod' } as const;

/** A problem only counts against the value if a container started with it, or can't start because of its Secret. */
function problemsOf(pod: Pod, rules: HealthRules): readonly DatedProblem[] {
  const { name, phase, isReady, readinessSince: since } = pod;
  if (phase === 'unschedulable' || (phase === 'evicted' && pod.hasCrashed !== true))
    return [{ problem: { cause: phase, pod: name, ...unrelated }, since }];
  const unlessStarted = hasStartedWith(pod, rules.secrets) ? {} : unrelated;
  const found = pod.containers.flatMap((container): readonly PodProblem[] => {
    const { startError: cause, isInit, runningSince, lacks } = container;
    if (cause !== undefined) {
      const excuse = isStartErrorAbout(container, rules.secrets) ? {} : unrelated;
      return [{ cause, pod: name, container: container.name, isInit, ...excuse, ...(lacks && { lacks }) }];
    }
    const problem = exitProblem(pod, container, rules);
    const isOver = runningSince !== undefined && isExitOver(problem?.excuse, isReady);
    return problem === undefined || isOver ? [] : [{ ...unlessStarted, ...problem }];
  });
  const unready: PodProblem = {
    cause: 'not-ready',
    pod: name,
    ...unlessStarted,
    ...(pod.isCutOff && { excuse: 'node' }),
  };
  return (found.length > 0 || isReady ? found : [unready]).map((problem) => ({ problem, since }));
}

/**
 * Whether an excused exit no longer explains the state of a pod whose container runs again. After a reboot or a resize,
 * the app needs its time to start. Any other exit mustn't hide that the app never becomes ready.
 */
function isExitOver(excuse: PodProblem['excuse'], isReady: boolean): boolean {
  const needsTime = excuse === 'node' || excuse === 'stopped' || excuse === 'no-pod';
  return needsTime ? isReady : excuse !== undefined;
}

function exitProblem(pod: Pod, container: Container, rules: HealthRules): PodProblem | undefined {
  const cause = crashOf(container, rules);
  if (cause === undefined) return undefined;
  const { name, isInit, restartCount, lastExit } = container;
  const excuse = findExcuse(pod, container, rules);
  const exit = { exitCode: lastExit?.exitCode, restartCount, ...(excuse && { excuse }) };
  return { cause, pod: pod.name, container: name, isInit, ...exit };
}

const killedExitCode = 137;

function crashOf(
  { isInit, runningSince, lastExit, restartCount }: Container,
  { now, settleMs, since = Number.POSITIVE_INFINITY }: HealthRules,
): 'crash' | 'out-of-memory' | undefined {
  if (lastExit === undefined || (isInit && lastExit.exitCode === 0)) return undefined;
  const cause = lastExit.isOutOfMemory ? 'out-of-memory' : 'crash';
  if (runningSince === undefined || isInit || lastExit.finishedAt >= since) return cause;
  return hasRecovered(lastExit, restartCount, now - runningSince, settleMs) ? undefined : cause;
}

/** A crashing container is running again after each back-off. It has recovered once it clearly outlives its last run. */
function hasRecovered(
  { startedAt, finishedAt, exitCode, isOutOfMemory }: NonNullable<Container['lastExit']>,
  restartCount: Container['restartCount'],
  runningMs: number,
  settleMs: number,
): boolean {
  // A single SIGKILL comes from outside the app, as in a power cut, so there is no loop to outlive.
  const wasKilledOnce = !isOutOfMemory && exitCode === killedExitCode && restartCount === 1;
  if (wasKilledOnce && runningMs >= settleMs) return true;
  const lastRunMs = finishedAt - startedAt;
  const isInCrashLoop = lastRunMs < crashLoopResetMs && runningMs < Math.max(settleMs, 2 * lastRunMs);
  return !isInCrashLoop;
}
