/** Finds where an app's values are, in the mocks' Vault, Secrets and containers. It uses no rule of the bot. */

import { pathOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { workloadNamesOf } from '../generate/workloads.ts';
import type { Mocks } from '../run/world.ts';

/** A value that the app's path has had. */
export interface Value {
  readonly key: string;
  readonly value: string;
  readonly isCurrent: boolean;
  /** A deleted version counts, because it can be undeleted. */
  readonly isInVault: boolean;
  readonly isInSecret: boolean;
  /** The workloads whose running pods started with it. No app reads its files again. */
  readonly runsIn: readonly string[];
}

export type Whereabouts = readonly Value[];

export function readWhereabouts(mocks: Mocks, namespace: string, app: App): Whereabouts {
  const { vault, kubernetes, historyOf } = mocks;
  const path = pathOf(namespace, app);
  const history = historyOf(path);
  const versions = vault.versions(path);
  // The numbers start again after a path is deleted, so they are counted from the end.
  const kept = versions
    .filter(({ state }) => state !== 'destroyed')
    .flatMap(({ version }) => Object.values(history.at(version - versions[0].version - 1) ?? {}));
  const secrets = kubernetes
    .objects('Secret', namespace)
    .flatMap(({ data = {} }) => Object.values<string>(data).map(atob))
    .join('\n');
  const running = workloadNamesOf(app).map((name) => {
    const containers = kubernetes.containersOf(`${namespace}/${name}`);
    const text = containers
      .filter(({ pod }) => containers.some((each) => each.pod === pod && each.isRunning))
      .flatMap(({ variables, filesAtStart }) => [
        ...Object.values(variables),
        ...Object.values(filesAtStart),
      ]);
    return { name, text: text.join('\n') };
  });
  const keys = new Map(history.flatMap((each) => Object.entries(each).map(([key, value]) => [value, key])));
  return [...keys].map(([value, key]) => ({
    key,
    value,
    isCurrent: vault.read(path)?.data[key] === value,
    isInVault: kept.includes(value),
    isInSecret: secrets.includes(value),
    runsIn: running.filter(({ text }) => text.includes(value)).map(({ name }) => name),
  }));
}
