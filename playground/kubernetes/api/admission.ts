/** Helpers shared by the mock API server's admission policies. */

import { type KubeObject, textAt, valueAt } from './kube-object.ts';

/** The bot's username. The policies only apply to its requests. */
export const botUsername = 'system:serviceaccount:chatelaine:chatelaine';

/** Whether the policy and its binding exist and deny requests. An admin can delete either of them. */
export function isPolicyEnforced(
  get: (kind: string, name: string) => KubeObject | undefined,
  name: string,
  bindingName = name,
): boolean {
  const binding = get('ValidatingAdmissionPolicyBinding', bindingName);
  const actions = valueAt(binding, 'spec', 'validationActions');
  return (
    get('ValidatingAdmissionPolicy', name) !== undefined &&
    textAt(binding, 'spec', 'policyName') === name &&
    Array.isArray(actions) &&
    actions.includes('Deny')
  );
}
