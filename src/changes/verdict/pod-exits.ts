/** Decides whether a container's exit is evidence against the value that its pod was given. */

import type { Container, ContainerExit, Pod } from '../../core/ports/pods.ts';
import type { Excuse, PodProblem } from '../../core/reasons/pods.ts';

export interface ExitRules {
  /** The Secrets that have the value. If absent, every Secret counts. */
  readonly secrets?: readonly string[] | undefined;
  /** A run that started by this time may have met another workload that still had the old value. */
  readonly peersSwitchedAt?: number | undefined;
  /** A time at which the pods that existed then were running. */
  readonly runningAt?: number | undefined;
  /** For a single look, which has no `runningAt`: a container that started by this time has settled. */
  readonly settledBy?: number | undefined;
  /** Whether some pod works with the value, and hasn't crashed with it. */
  readonly hasWorkingPod?: boolean | undefined;
  /** An exit that was excused earlier. It stays so after the working pods have gone. */
  readonly excused?: PodProblem | undefined;
}

/** After a run this long, the kubelet no longer treats an exit as part of a crash loop. */
export const crashLoopResetMs = 10 * 60_000;

/** A node takes minutes to reboot, and Kubernetes itself waits this long before it replaces that node's pods. */
export const rebootMs = 5 * 60_000;

/** The kubelet reports a sandbox after it has started the containers in it. */
const reportDelayMs = 10_000;

/** The exit codes of a process that was asked to stop, as it is for an in-place resize. */
const stoppedExitCodes: readonly number[] = [0, 143];

/** Returns why the container's last exit says nothing about the value, or undefined if it counts as a crash. */
export function findExcuse(pod: Pod, container: Container, rules: ExitRules): Excuse | undefined {
  const { lastExit } = container;
  if (lastExit === undefined) return undefined;
  if (lastExit.isLost === true || isNearReboot(pod, container, lastExit, rules)) return 'node';
  if (lastExit.startedAt <= (rules.peersSwitchedAt ?? Number.NEGATIVE_INFINITY)) return 'peer';
  // An app may reject a value with any exit code, or get it from another container. It then exits at every start.
  if (isRepeated(container, lastExit)) return undefined;
  if (!mayHaveValue(pod, container, rules.secrets)) return 'other-container';
  if (wasStopped(lastExit)) return 'stopped';
  return isAlone(pod, container, rules) ? 'alone' : undefined;
}

function isAlone(
  pod: Pod,
  { name, restartCount, runningSince }: Container,
  { hasWorkingPod, excused }: ExitRules,
): boolean {
  const isSame =
    excused?.pod === pod.name && excused.container === name && excused.restartCount === restartCount;
  return hasWorkingPod === true || (isSame && runningSince !== undefined);
}

function wasStopped({ isOutOfMemory, exitCode }: ContainerExit): boolean {
  return !isOutOfMemory && stoppedExitCodes.includes(exitCode);
}

/** An app may exit with an error as its node shuts down, and afterwards until its database is up again. */
function isNearReboot(
  { createdAt, sandboxChangedAt }: Pod,
  { runningSince = Number.POSITIVE_INFINITY }: Container,
  { startedAt, finishedAt }: ContainerExit,
  { runningAt, settledBy }: ExitRules,
): boolean {
  if (sandboxChangedAt === undefined || Math.abs(finishedAt - sandboxChangedAt) >= rebootMs) return false;
  // The kubelet can report a pod's first sandbox late, for example after a slow image pull.
  if (runningAt !== undefined) return createdAt <= runningAt && sandboxChangedAt > runningAt;
  if (settledBy === undefined) return false;
  // A run in this sandbox may be the first of a pod that had to wait, so it is only excused once the next has settled.
  const ranInOldSandbox = startedAt < sandboxChangedAt - reportDelayMs;
  return ranInOldSandbox || (sandboxChangedAt - createdAt > rebootMs && runningSince <= settledBy);
}

function isRepeated({ restartCount, runningSince }: Container, exit: ContainerExit): boolean {
  const exits = restartCount + (runningSince === undefined ? 1 : 0);
  return exits > 1 && exit.finishedAt - exit.startedAt < crashLoopResetMs;
}

/** An init container can pass the value on in a file. If no container reads it, the pod gets it in some other way. */
function mayHaveValue({ containers }: Pod, container: Container, secrets: ExitRules['secrets']): boolean {
  const readers = containers.filter(({ references }) =>
    references.some(({ secret }) => secrets?.includes(secret) ?? true),
  );
  return readers.length === 0 || readers.some((each) => each === container || each.isInit);
}
