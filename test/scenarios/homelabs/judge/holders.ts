/** Finds what still has a leaked value, in the mocks' containers and in Vault. It uses no rule of the bot. */

import { withoutCopies } from '../generate/copies.ts';
import { pathOf, secretNameOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { jobNameOf, workloadNamesOf } from '../generate/workloads.ts';
import type { Mocks } from '../run/world.ts';

export interface Holder {
  readonly kind: 'a container' | 'a Job’s container' | 'the current version';
  readonly pod?: string;
  /** Whether it only has the value as part of another key's. */
  readonly isInCopy: boolean;
  /** Whether its Secret still has the value, although no ExternalSecret makes that Secret any more. */
  readonly isOrphaned: boolean;
}

/** An init container counts while its pod runs, because what it has written remains. No app reads its files again. */
export function holdersOf(
  { kubernetes, vault }: Mocks,
  namespace: string,
  app: App,
  values: readonly string[],
): readonly Holder[] {
  const has = (text: string): boolean => values.some((value) => text.includes(value));
  const textOf = (...all: readonly object[]): string => all.flatMap((each) => Object.values(each)).join('\n');
  const secret = kubernetes.object('Secret', namespace, secretNameOf(app));
  const isOrphaned =
    Object.values<string>(secret?.data ?? {}).some((each) => has(atob(each))) &&
    kubernetes
      .objects('ExternalSecret', namespace)
      .every(({ spec, metadata }) => (spec.target?.name ?? metadata.name) !== secretNameOf(app));
  const inPods = [...workloadNamesOf(app), jobNameOf(app)].flatMap((name) => {
    const containers = kubernetes.containersOf(`${namespace}/${name}`);
    const kind = name === jobNameOf(app) ? 'a Job’s container' : 'a container';
    return containers
      .filter(({ pod, role, isRunning }) =>
        role === 'init' ? containers.some((each) => each.pod === pod && each.isRunning) : isRunning,
      )
      .map(({ pod, variables, files, filesAtStart }) => ({
        kind,
        pod,
        isOrphaned,
        text: textOf(variables, files, filesAtStart),
      }));
  });
  const current = textOf(vault.read(pathOf(namespace, app))?.data ?? {});
  return [...inPods, { kind: 'the current version', isOrphaned: false, text: current }]
    .filter(({ text }) => has(text))
    .map(({ text, ...holder }) => ({ ...holder, isInCopy: !has(withoutCopies(text)) }));
}
