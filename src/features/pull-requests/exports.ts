/** The API for features that depend on this one. */

export { plannedWrite } from './apply/write-values.ts';
export { firstApproval } from './approval.ts';
export { findApprovers } from './approvers.ts';
export { createProposalServices } from './create-services.ts';
