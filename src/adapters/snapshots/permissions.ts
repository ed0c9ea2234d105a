/** The Kubernetes permissions that concern snapshots. */

import type { DeclaredPermissions } from '../../core/ports/rbac.ts';

export const snapshotPermissions: DeclaredPermissions = {
  needed: [{ group: 'batch', resource: 'jobs', verbs: ['get', 'list', 'create'], only: 'snapshots' }],
  dangerous: [],
};
