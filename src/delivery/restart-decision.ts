/** Decides which workloads are restarted for a new value. */

import type { Namespace } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import type { Consumer } from '../permissions/visible-secrets.ts';
import type { PolicyStatus } from '../ports/admission.ts';
import type { GuardedKind } from '../ports/cluster.ts';
import type { Workload } from '../ports/workloads.ts';
import { isReconciled } from '../ports/workloads.ts';
import { isGuarded, policyProblem } from './admission.ts';
import { skippedLabel } from './restart.ts';
import type { ConsumerProgress } from './state.ts';

/** `needed` restarts only the workloads that wouldn't get the new value without a restart. */
export type RestartMode = 'needed' | 'all' | 'none';

/** The mode for `--restart` (true), `--no-restart` (false), or neither flag. */
export function restartModeOf(flag: boolean | undefined): RestartMode {
  if (flag === undefined) return 'needed';
  return flag ? 'all' : 'none';
}

export interface RestartRules {
  readonly mode: RestartMode;
  /**
   * Whether the apps switch to another database user. If so, workloads that mount the Secret as a file restart too.
   * Threat: an app reads its login from the file only at startup, and is locked out when that login is revoked.
   */
  readonly isOtherLogin?: boolean;
}

export interface ConsumerRules extends RestartRules {
  /** Whether the actor has permission to restart workloads in this namespace. */
  readonly allowed: (namespace: Namespace) => boolean;
  readonly policyStatusOf: (kind: GuardedKind) => PolicyStatus;
}

/**
 * Decides for each workload whether it is restarted, and by whom. A workload that uses several of the Secrets is
 * listed once.
 */
export function planConsumers(consumers: readonly Consumer[], rules: ConsumerRules): ConsumerProgress[] {
  const planned = new Map<string, ConsumerProgress>();
  for (const { workload, reader } of consumers) {
    const key = `${workload.kind}/${formatObjectName(workload)}`;
    const before = planned.get(key);
    const readers = [...new Set([...(before?.readers ?? []), formatObjectName(reader)])];
    planned.set(key, { ...planConsumer(workload, rules), readers });
  }
  return [...planned.values()];
}

function planConsumer(workload: Workload, rules: ConsumerRules): ConsumerProgress {
  const { kind, namespace, name, restartedBy } = workload;
  const base = { kind, namespace, name, uses: [...workload.uses], readers: [] };
  if (restartedBy.who === 'reloader' || restartedBy.who === 'flux')
    return { ...base, by: restartedBy.who, state: 'waiting' };
  const why = restartedBy.who === 'no' ? restartedBy.why : reasonNotToRestart(workload, rules);
  return why === undefined
    ? { ...base, by: 'bot', state: 'waiting' }
    : {
        ...base,
        by: 'nobody',
        state: 'skipped',
        why,
        ...(keepsPreviousValue(workload, rules) ? { outdated: true } : {}),
      };
}

function reasonNotToRestart(
  workload: Workload,
  { mode, isOtherLogin, allowed, policyStatusOf }: ConsumerRules,
): string | undefined {
  if (mode === 'none') return `${skippedLabel(workload)}, as asked`;
  if (mode === 'needed' && isOtherLogin !== true && !needsRestart(workload)) return describeUse(workload);
  if (!allowed(workload.namespace))
    return `${skippedLabel(workload)}: you have no right in ${workload.namespace}`;
  if (!isGuarded(workload.kind)) return 'reads the new value at its next run';
  const problem = policyProblem(policyStatusOf(workload.kind));
  return problem === undefined ? undefined : `${skippedLabel(workload)}: ${problem}`;
}

/**
 * Environment variables and subPath mounts never change in a running pod. An object that Flux has filled a value into
 * doesn't change until it is reconciled.
 */
function needsRestart({ kind, uses }: Workload): boolean {
  return isReconciled(kind) || uses.includes('env') || uses.includes('subPath');
}

function describeUse({ uses }: Workload): string {
  return uses.includes('volume')
    ? 'mounts it as a file, which changes by itself within minutes: no restart'
    : 'reads it when a pod starts';
}

/**
 * Whether the workload keeps the previous value until it is restarted or reconciled. Pods that start later read the
 * new value.
 */
export function keepsPreviousValue(
  workload: Workload,
  { isOtherLogin = false }: Pick<RestartRules, 'isOtherLogin'> = {},
): boolean {
  const { kind, replicas } = workload;
  return (
    isReconciled(kind) || (kind !== 'CronJob' && replicas > 0 && (isOtherLogin || needsRestart(workload)))
  );
}
