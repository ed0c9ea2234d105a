/** The port for workloads that use Secrets. */

import type { Call } from '../core/call.ts';
import type { ObjectName } from '../core/names.ts';
import { Namespace, ResourceName } from '../core/names.ts';

/** The workloads that use Secrets, and their restarts. */
export interface Workloads {
  /** Workloads that use a Secret, each listed once with all the ways it does. */
  workloadsUsing(namespace: Namespace, secret: ResourceName): readonly Workload[];

  /**
   * Starts a rolling restart by a pod-template annotation of the bot's own, or has Flux reconcile a
   * Kustomization. Safe to repeat with the same mark: no second rollout. Throws policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  restart(workload: WorkloadName, mark: string, call: Call): Promise<RolloutBaseline>;
  /** Returns a ticket for a rollout that Reloader or Flux starts. Take it before the Secret changes. */
  watchRollout(workload: WorkloadName, call: Call): Promise<RolloutBaseline>;
  /** Waits until the rollout is complete, or until the signal ends the wait (state 'late'). */
  awaitRollout(ticket: RolloutBaseline, call: Call): Promise<RolloutOutcome>;
}

export interface WorkloadName extends ObjectName {
  readonly kind: WorkloadKind;
}

/** What uses a Secret: pods, or an object of Flux that fills its values into what it applies. */
export const workloadKinds = [
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'CronJob',
  'Kustomization',
  'HelmRelease',
] as const;

export type WorkloadKind = (typeof workloadKinds)[number];

export type FluxKind = 'Kustomization' | 'HelmRelease';

export function isFluxKind(kind: WorkloadKind): kind is FluxKind {
  return kind === 'Kustomization' || kind === 'HelmRelease';
}

export interface Workload extends WorkloadName {
  readonly uses: readonly SecretUse[];
  /** The keys of the Secret that a HelmRelease takes; absent for others, of which any key counts. */
  readonly keys?: readonly string[];
  /**
   * reloader: Reloader restarts it by itself. flux: Flux reconciles it by itself. bot: the bot can do either. no: why not,
   * in words.
   */
  readonly restartedBy:
    | { readonly who: 'reloader' | 'flux' | 'bot' }
    | { readonly who: 'no'; readonly why: string };
  readonly replicas: number;
  /** How many of its pods run. */
  readonly ready: number;
  /** The mark of the bot's last restart. */
  readonly restartMark?: string;
  /** When its last rollout completed, or Flux last applied it, ISO 8601; of pods only Deployments report it. */
  readonly rolledOutAt?: string;
  /** When the object was created, ISO 8601. Only for kinds that run pods but don't report their rollouts. */
  readonly createdAt?: string;
  /** An init container of its pods sets a password in PostgreSQL at every start. */
  readonly setsPassword?: true;
  /** Its containers' images. Absent for Flux objects. */
  readonly images?: readonly string[];
}

/**
 * env and subPath never update in a running pod; volume does, later; image pull is read at pod start. The last two are
 * Flux's, which reads them when it applies.
 */
export const secretUses = ['env', 'volume', 'subPath', 'image pull', 'substituteFrom', 'valuesFrom'] as const;

export type SecretUse = (typeof secretUses)[number];

export interface RolloutBaseline {
  readonly workload: WorkloadName;
  readonly uid: string;
  /** The rollout has at least this generation. */
  readonly generation: number;
  /** A Kustomization: the request that Flux has to answer. */
  readonly mark?: string;
  /** A HelmRelease: the digest of its values before the Secret changed. */
  readonly values?: string;
}

export type RolloutOutcome =
  | { readonly state: 'ready'; readonly replicas: number }
  | { readonly state: 'failed'; readonly reason: string; readonly message: string }
  | { readonly state: 'late'; readonly ready: number; readonly wanted: number; readonly message: string }
  | { readonly state: 'gone' };
