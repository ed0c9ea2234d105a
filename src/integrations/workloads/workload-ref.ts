/** Combines an Argo Rollout with the Deployment from which it takes its pod template. */

import type { WorkloadSummary } from './workload.ts';

/** If the Deployment doesn't exist, the Rollout appears to use no Secrets, and its pods are reported one by one. */
export function withTemplateOf(
  rollout: WorkloadSummary,
  deployment: WorkloadSummary | undefined,
): WorkloadSummary {
  if (deployment === undefined) return rollout;
  const { references, imagePullAccount, setsPassword, agent, images, ownPasswords } = deployment;
  // Reloader changes the Deployment's template, which starts an update of the Rollout.
  const reloader = deployment.reloader ?? rollout.reloader;
  return { ...rollout, references, imagePullAccount, setsPassword, agent, images, ownPasswords, reloader };
}

/** Such a Deployment usually has no pods. It has some while an app is being migrated to the Rollout. */
export function asTemplateOnly(deployment: WorkloadSummary, rollout: string): WorkloadSummary {
  const hasPods = deployment.replicas > 0 || deployment.rollout.total > 0;
  if (hasPods) {
    const notRestartedReason = `Rollout ${rollout} uses its pod template, so restarting it would start an update. Delete its pods yourself`;
    return { ...deployment, notRestartedReason };
  }
  const { workload, uid, resourceVersion, replicas } = deployment;
  return { workload, uid, resourceVersion, replicas, rollout: deployment.rollout, references: [] };
}
