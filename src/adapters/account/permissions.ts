/** The Kubernetes permissions that concern the bot's account itself, whichever systems are installed. */

import {
  anything,
  type DeclaredPermissions,
  deleteVerbs,
  type NeededPermission,
  readVerbs,
  writeVerbs,
} from '../../core/ports/rbac.ts';

export const accountPermissions: DeclaredPermissions = {
  needed: [
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: [...readVerbs, 'create', 'update', 'patch', 'delete'],
      only: 'own',
    },
  ],
  dangerous: [
    // Threat: reading a Secret.
    { group: '', resources: ['secrets'], verbs: anything },
    // Threat: getting another account's token, or impersonating another account.
    { group: '', resources: ['serviceaccounts/token'], verbs: ['create'] },
    { group: '', resources: ['serviceaccounts', 'users', 'groups'], verbs: ['impersonate'] },
    { group: 'authentication.k8s.io', resources: anything, verbs: ['impersonate'] },
    { group: 'certificates.k8s.io', resources: anything, verbs: [...writeVerbs, 'approve', 'sign'] },
    // Threat: changing the rules that restrict the bot.
    { group: 'rbac.authorization.k8s.io', resources: anything, verbs: [...writeVerbs, 'escalate', 'bind'] },
    { group: 'admissionregistration.k8s.io', resources: anything, verbs: [...writeVerbs, ...deleteVerbs] },
  ],
};

/** The self-reviews that Kubernetes allows every authenticated account (system:basic-user). */
export const basicUserPermissions: readonly NeededPermission[] = [
  { group: 'authorization.k8s.io', resource: 'selfsubjectaccessreviews', verbs: ['create'] },
  { group: 'authorization.k8s.io', resource: 'selfsubjectrulesreviews', verbs: ['create'] },
  { group: 'authentication.k8s.io', resource: 'selfsubjectreviews', verbs: ['create'] },
];
