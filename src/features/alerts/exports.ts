/** The API for features that depend on this one. */

export { duplicateCard } from './cards.ts';
export { listNames } from './failure/incidents.ts';
export { IncidentStore } from './incident-store.ts';
export type { SharedMonitorOptions } from './monitor-options.ts';
