/** What planning a delivery needs from the request. */

import type { RequestContext } from '../engine/operation.ts';

export type PlanContext = Pick<
  RequestContext,
  | 'actor'
  | 'call'
  | 'clock'
  | 'cluster'
  | 'secretSync'
  | 'workloads'
  | 'databases'
  | 'permissions'
  | 'secrets'
  | 'settings'
  | 'vault'
>;
