/** The Kubernetes permissions that concern the worker. */

import type { DeclaredPermissions } from '../../core/ports/rbac.ts';

export const workerPermissions: DeclaredPermissions = {
  needed: [{ group: 'batch', resource: 'jobs', verbs: ['get', 'list', 'create'], only: 'worker' }],
  dangerous: [],
};
