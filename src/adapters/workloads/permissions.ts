/** The Kubernetes permissions that concern workloads. */

import {
  anything,
  type DeclaredPermissions,
  deleteVerbs,
  readVerbs,
  writeVerbs,
} from '../../core/ports/rbac.ts';

export const workloadPermissions: DeclaredPermissions = {
  needed: [
    { group: 'apps', resource: 'deployments', verbs: [...readVerbs, 'patch'] },
    { group: 'apps', resource: 'statefulsets', verbs: [...readVerbs, 'patch'] },
    { group: 'apps', resource: 'daemonsets', verbs: [...readVerbs, 'patch'] },
    { group: 'argoproj.io', resource: 'rollouts', verbs: [...readVerbs, 'patch'], optional: true },
    { group: 'batch', resource: 'cronjobs', verbs: readVerbs, optional: true },
    {
      group: 'policy',
      resource: 'poddisruptionbudgets',
      verbs: ['list'],
      optional: true,
      without: 'workloads that share a PodDisruptionBudget restart together',
    },
    { group: '', resource: 'serviceaccounts', verbs: readVerbs, optional: true },
  ],
  dangerous: [
    // Threat: creating a pod that mounts a Secret.
    { group: '', resources: ['pods', 'replicationcontrollers', 'podtemplates'], verbs: writeVerbs },
    { group: 'apps', resources: anything, verbs: [...writeVerbs, ...deleteVerbs] },
    { group: 'argoproj.io', resources: ['rollouts', 'experiments', 'analysisruns'], verbs: writeVerbs },
    { group: 'batch', resources: anything, verbs: writeVerbs },
    // Threat: entering a running pod that has a Secret.
    {
      group: '',
      resources: [
        'pods/exec',
        'pods/attach',
        'pods/ephemeralcontainers',
        'pods/portforward',
        'pods/proxy',
        'nodes/proxy',
      ],
      verbs: anything,
    },
  ],
};
