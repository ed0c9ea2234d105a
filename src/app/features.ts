/** The only list of the features. Every one of them is always built in. */

import type { Namespace } from '../core/names/names.ts';
import { accessFeature } from '../features/access/feature.ts';
import { alertsFeature } from '../features/alerts/feature.ts';
import { bootstrapSecretsFeature } from '../features/bootstrap-secrets/feature.ts';
import { certificatesFeature } from '../features/certificates/feature.ts';
import type { Feature } from '../features/feature.ts';
import { firstValuesFeature } from '../features/first-values/feature.ts';
import { initFeature } from '../features/init/feature.ts';
import { migrateFeature } from '../features/migrate/feature.ts';
import { overviewFeature } from '../features/overview/feature.ts';
import { pullRequestsFeature } from '../features/pull-requests/feature.ts';
import { snapshotsFeature } from '../features/snapshots/feature.ts';
import { unreadPathsFeature } from '../features/unread-paths/feature.ts';

export const features: readonly Feature[] = [
  accessFeature,
  alertsFeature,
  bootstrapSecretsFeature,
  certificatesFeature,
  firstValuesFeature,
  initFeature,
  migrateFeature,
  overviewFeature,
  pullRequestsFeature,
  snapshotsFeature,
  unreadPathsFeature,
];

/** Joins the entries that the features give for one table. */
export function fromFeatures<Table extends object>(tableOf: (feature: Feature) => Table | undefined): Table {
  return Object.assign({}, ...features.map(tableOf)) as Table;
}

/** What the dispatcher, the gate and the to-do list get from the features. */
export const featureParts = {
  commandParts: fromFeatures(({ commandParts }) => commandParts),
  guards: fromFeatures(({ guards }) => guards),
  todoSources: features.flatMap(({ todoSources = [] }) => todoSources),
  homeSections: features.flatMap(({ homeSections = [] }) => homeSections),
  openHomes: features.find(({ openHomes }) => openHomes)?.openHomes,
};

export function findInstallation(folder: string): Namespace | undefined {
  return features.flatMap((each) => each.findInstallation?.(folder) ?? [])[0];
}
