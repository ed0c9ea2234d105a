/** Restarts a workload by annotating it, or an Argo Rollout by setting its `restartAt`. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { RestartDenial, RolloutBaseline, WorkloadName } from '../../core/ports/workloads.ts';
import { annotateOnce } from '../clients/kubernetes/annotate.ts';
import { restartAnnotation } from '../clients/kubernetes/api.ts';
import { isAdmissionError } from '../clients/kubernetes/errors.ts';
import { restartArgoRollout } from './argo-rollouts/restart.ts';
import type { RolloutContext } from './context.ts';

export async function restart(
  context: RolloutContext,
  workload: WorkloadName,
  mark: string,
  call: Call,
): Promise<RolloutBaseline> {
  const { api, index, admission } = context;
  const { kind, namespace, name } = workload;
  const activity = `${kind === 'Kustomization' ? 'asking Flux to reconcile' : 'restarting'} ${kind} ${formatObjectName(workload)}`;
  if (kind === 'CronJob' || kind === 'HelmRelease') throw notRestartable(kind, activity);
  await admission.require(kind, activity, call);
  if (kind === 'Rollout')
    return restartArgoRollout(context, { kind, namespace, name }, { mark, activity }, call);
  const what = kind === 'Kustomization' ? 'reconcile' : 'restart';
  const change = { where: { kind, namespace, name }, what, mark, activity } as const;
  const { metadata } = await annotateOnce(api, change, index.summary(workload), call);
  return {
    workload: { kind, namespace, name },
    uid: metadata.uid,
    generation: metadata.generation ?? 0,
    ...(kind === 'Kustomization' ? { mark } : {}),
  };
}

/** Implements `Workloads.tryRestart`. */
export async function tryRestart(
  { api, clock }: RolloutContext,
  { kind, namespace, name }: WorkloadName,
  call: Call,
): Promise<RestartDenial | undefined> {
  const spec =
    kind === 'Rollout'
      ? { restartAt: new Date(clock.now()).toISOString().replace(/\.\d+Z$/, 'Z') }
      : { template: { metadata: { annotations: { [restartAnnotation]: 'dry-run' } } } };
  return attempt(call, async () => {
    await api.tryPatch(
      { kind, namespace, name },
      { spec },
      `testing a restart of ${kind} ${namespace}/${name}`,
      call,
    );
    return undefined;
  }).recover((error) =>
    isAdmissionError(error) || error.status === 403
      ? { error: error.problem, advice: error.next }
      : undefined,
  );
}

function notRestartable(kind: 'CronJob' | 'HelmRelease', activity: string): ChatelaineError {
  return errorBeforeChange({
    code: 'kubernetes-unexpected',
    activity,
    problem: `a ${kind} can’t be restarted`,
    next: `It will pick up the new value on its next ${kind === 'CronJob' ? 'run' : 'upgrade'}.`,
  });
}
