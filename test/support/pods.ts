/** Builds pods as the Workloads port returns them. */

import type { Container, Pod } from '../../src/core/ports/pods.ts';

/** A running container that reads the Secret `app` into environment variables. `more` overrides its fields. */
export function container(more: Partial<Container> = {}): Container {
  return {
    name: 'app',
    isInit: false,
    references: [{ secret: 'app', readAt: 'container-start' }],
    restartCount: 0,
    runningSince: 0,
    ...more,
  };
}

/** A ready pod with one container, which started when the pod was created. `more` overrides its fields. */
export function pod(more: Partial<Pod> = {}): Pod {
  const { createdAt = 0 } = more;
  return {
    name: 'web-1',
    createdAt,
    phase: 'active',
    isReady: true,
    readinessSince: createdAt,
    containers: [container({ runningSince: createdAt })],
    ...more,
  };
}
