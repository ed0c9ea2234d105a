/** The Kubernetes permissions that concern database operators. */

import type { DeclaredPermissions } from '../../core/ports/rbac.ts';

export const databasePermissions: DeclaredPermissions = {
  needed: [
    { group: 'postgresql.cnpg.io', resource: 'clusters', verbs: ['get', 'list'], optional: true },
    { group: 'postgresql.cnpg.io', resource: 'databaseroles', verbs: ['get', 'list'], optional: true },
    { group: 'k8s.mariadb.com', resource: 'users', verbs: ['get', 'list'], optional: true },
    { group: 'rabbitmq.com', resource: 'users', verbs: ['get', 'list'], optional: true },
  ],
  dangerous: [],
};
