/** What the features that build on this one may use. */

export { plannedWrite } from './apply/write-values.ts';
export { firstApproval } from './approval.ts';
export { findApprovers } from './approvers.ts';
export { createProposalServices } from './create-services.ts';
