/** Collects the Kubernetes permissions that the integrations declare. */

import type { DeclaredPermissions } from '../../core/ports/rbac.ts';
import { accountPermissions } from '../account/permissions.ts';
import { argoPermissions } from '../argo-cd/permissions.ts';
import { certManagerPermissions } from '../cert-manager/permissions.ts';
import { databasePermissions } from '../databases/permissions.ts';
import { externalSecretsPermissions } from '../external-secrets/permissions.ts';
import { fluxPermissions } from '../flux/permissions.ts';
import { otherHolderPermissions } from '../other-holders/permissions.ts';
import { snapshotPermissions } from '../snapshots/permissions.ts';
import { workerPermissions } from '../worker/permissions.ts';
import { workloadPermissions } from '../workloads/permissions.ts';

const declared = [
  externalSecretsPermissions,
  workloadPermissions,
  fluxPermissions,
  argoPermissions,
  certManagerPermissions,
  databasePermissions,
  otherHolderPermissions,
  accountPermissions,
  snapshotPermissions,
  workerPermissions,
];

export const botPermissions: DeclaredPermissions = {
  needed: declared.flatMap(({ needed }) => needed),
  dangerous: declared.flatMap(({ dangerous }) => dangerous),
};

/** In a remote cluster, the bot needs neither Leases nor Jobs. */
export const remotePermissions: DeclaredPermissions = {
  ...botPermissions,
  needed: botPermissions.needed.filter(({ only }) => only === undefined),
};
