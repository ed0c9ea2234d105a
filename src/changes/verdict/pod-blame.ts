/** Decides whether a pod has met a value, without which its problems say nothing about that value. */

import type { Container, Pod } from '../../core/ports/pods.ts';

/** The Secrets that have the value. If undefined, every Secret counts. */
type Secrets = readonly string[] | undefined;

/** Whether a container that gets the value has started. If none reads it, the pod gets it in some other way. */
export function hasStartedWith({ containers }: Pod, secrets: Secrets): boolean {
  const readers = containers.filter(({ references }) =>
    references.some(({ secret }) => secrets?.includes(secret) ?? true),
  );
  return (readers.length === 0 ? containers : readers).some(hasStarted);
}

/** The runtime also reports an exit for a container that it couldn't start. */
function hasStarted({ runningSince, lastExit, startError }: Container): boolean {
  return runningSince !== undefined || (lastExit !== undefined && startError !== 'start-error');
}

/** A new value doesn't remove a key, so one that is missing says nothing about it. */
export function isStartErrorAbout({ startErrorSecrets = [], lacks }: Container, secrets: Secrets): boolean {
  return lacks === undefined && startErrorSecrets.some((secret) => secrets?.includes(secret) ?? true);
}
