/** The faults that can be injected into the mock Kubernetes cluster. */

import { type CommonFaults, noFaults } from '../http-stand-in.ts';

/** All faults can be switched at runtime. Turning on `down` also closes open connections. */
export interface KubernetesFaults extends CommonFaults {
  /** Every request is refused, as if no Role were bound. */
  denied: boolean;
  /** The number of further updates, patches and deletes that are answered with 409 Conflict. */
  conflict: number;
  /** The next watch fails with 410 Gone. */
  gone: boolean;
  /** `namespace/name` of ExternalSecrets that are never reconciled: nothing fails, and nothing happens. */
  readonly frozenExternalSecrets: Set<string>;
  /** The External Secrets controller isn't running, so no ExternalSecret or store is reconciled. */
  externalSecretsDown: boolean;
  /** Vault refuses the requests of External Secrets. */
  storeDenied: boolean;
  /**
   * As since External Secrets 2.14, an Event only repeats the Ready condition's message. This is the default. Without
   * it, the mock reports failures like 0.20.4, whose Events contain the whole error.
   */
  sanitisedEvents: boolean;
  /** The admission policies exist but aren't enforced. */
  noAdmissionPolicy: boolean;
  /** `namespace/name` of workloads whose new pods never become ready. Without a probe, they never start. */
  readonly stuckRollouts: Set<string>;
  /** Until this value of `performance.now()`, containers go on running and crashing, but no kubelet reports it. */
  kubeletsSilentUntil: number;
  /** `namespace/name` of Certificates whose issuer refuses them. */
  readonly failingIssuances: Set<string>;
  /** PostgreSQL is down, so passwords can't be set. */
  databaseDown: boolean;
  /** The CloudNativePG operator isn't running. */
  databaseOperatorAway: boolean;
  /** API groups whose CRDs aren't installed, such as `cert-manager.io`. */
  readonly missingGroups: Set<string>;
  /** External Secrets is a release before 0.16, which serves v1beta1 instead of v1. */
  oldExternalSecrets: boolean;
  /** Kinds whose CRDs aren't installed, even if others in their API group are. */
  readonly missingKinds: Set<string>;
  /** The Argo CD controllers aren't running. */
  argoCdDown: boolean;
  /** An admission webhook rejects every change that Argo CD applies. */
  syncsFail: boolean;
  /** New snapshot Jobs fail. */
  jobsFail: boolean;
  /** The worker's pods never start, so their Job fails after `progressDeadlineMs`. */
  workerStuck: 'unschedulable' | 'image-pull' | undefined;
  /** The moments at which the worker's next pods are killed, one entry for each pod. A Job has two attempts. */
  readonly workerKills: ('before-write' | 'after-write')[];
  /** Writes to Leases are answered with 500. */
  leaseWritesFail: boolean;
  /** The number of upcoming writes that succeed, but whose connection is closed before the response. */
  loseAnswer: number;
}

/** Returns faults that are all off. `onDown` is called when `down` is switched on. */
export function newFaults(onDown: () => void): KubernetesFaults {
  let isDown = false;
  return {
    ...noFaults(),
    get down() {
      return isDown;
    },
    set down(value: boolean) {
      isDown = value;
      if (value) onDown();
    },
    denied: false,
    conflict: 0,
    gone: false,
    frozenExternalSecrets: new Set(),
    externalSecretsDown: false,
    storeDenied: false,
    sanitisedEvents: true,
    noAdmissionPolicy: false,
    stuckRollouts: new Set(),
    kubeletsSilentUntil: 0,
    failingIssuances: new Set(),
    databaseDown: false,
    databaseOperatorAway: false,
    missingGroups: new Set(),
    oldExternalSecrets: false,
    missingKinds: new Set(),
    argoCdDown: false,
    syncsFail: false,
    jobsFail: false,
    workerStuck: undefined,
    workerKills: [],
    leaseWritesFail: false,
    loseAnswer: 0,
  };
}
