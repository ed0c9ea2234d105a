/** What planning a delivery needs from the request. */

import type { RequestContext } from '../engine/operation.ts';

export type PlanContext = Pick<
  RequestContext,
  'actor' | 'call' | 'clock' | 'cluster' | 'permissions' | 'secrets' | 'settings' | 'vault'
>;
