/** Works out which Applications deploy to this cluster. One Argo CD can manage many clusters. */

import type { Application, ArgoObjects, Destination, TrackedObject } from './objects.ts';

/** Whether a destination is the built-in name or address of the cluster in which Argo CD runs. */
export function isInCluster({ server, name }: Destination): boolean {
  return server === undefined
    ? name === 'in-cluster'
    : /^https:\/\/kubernetes\.default(?:\.svc(?:\.cluster\.local)?)?(?::443)?\/?$/.test(server);
}

/**
 * Returns a function that tells whether an Application's destination is this cluster. Besides its built-in name and
 * address, Argo CD may know this cluster under others. Those are defined in Secrets, which the bot can't read. So the
 * bot accepts another name or address only if an Application with that destination has deployed an object that exists
 * in this cluster.
 */
export function localDestinations(argo: ArgoObjects): (destination: Destination) => boolean {
  const { applications, sets, own } = argo;
  const here: readonly TrackedObject[] = [
    ...applications.map((each) => ({ ...each, kind: 'Application' })),
    ...sets.map((each) => ({ ...each, kind: 'ApplicationSet' })),
    ...(own === undefined ? [] : [own]),
  ];
  const byTracker = Map.groupBy(here, ({ trackedBy }) => trackedBy);
  const hasObjectHere = ({ namespace, name, resources }: Application): boolean =>
    [name, `${namespace}_${name}`]
      .flatMap((tracker) => byTracker.get(tracker) ?? [])
      .some((object) =>
        resources.some(
          (each) =>
            each.kind === object.kind && each.namespace === object.namespace && each.name === object.name,
        ),
      );
  const aliases = new Set(
    applications.filter(hasObjectHere).map(({ destination }) => destinationKey(destination)),
  );
  return (destination) => isInCluster(destination) || aliases.has(destinationKey(destination));
}

export function destinationKey({ server, name }: Destination): string {
  return server ?? `name ${name}`;
}
