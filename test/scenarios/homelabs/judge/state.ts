/** Reads the state of a history's app from the mocks. It uses no rule of the bot. */

import { isDeepStrictEqual } from 'node:util';
import { readYaml } from '../../../../playground/kubernetes/read-yaml.ts';
import type { History } from '../generate/history.ts';
import { pathOf } from '../generate/secret.ts';
import { externalSecretIn, type Git } from '../run/history/git.ts';
import type { Mocks } from '../run/world.ts';
import { isReady } from './truth.ts';

type Values = Readonly<Record<string, string>>;

export interface State {
  /** The path's current values. Empty if that version is deleted. */
  readonly vault: Values;
  /** The values that the bot or a person has written to any other path of the namespace. */
  readonly elsewhere: Values;
  /** Undefined if there is no Secret. */
  readonly secret: Values | undefined;
  /** The keys that the ExternalSecret in Git passes on. Undefined if Git has none. */
  readonly inGit: readonly string[] | undefined;
  /** Whether it passes on whatever the path has. */
  readonly readsEveryKey: boolean;
  /** Whether the cluster has what Git has, and External Secrets has seen that. */
  readonly isDeployed: boolean;
  readonly isFailing: boolean;
  readonly arePodsReady: boolean;
  /** Whether an earlier version has other values, and every key that Git names. */
  readonly hasWayBack: boolean;
  /** The values that the running containers started with. */
  readonly inPods: readonly string[];
  readonly pulls: Readonly<Record<number, 'open' | 'closed' | 'held' | 'merged' | 'reverted'>>;
}

export function readState(
  { vault, kubernetes, historyOf }: Mocks,
  git: Git,
  { namespace, apps: [app] }: History,
): State {
  const path = pathOf(namespace, app);
  const valuesAt = (each: string): Values =>
    vault.read(each)?.deleted ? {} : (vault.read(each)?.data ?? {});
  const text = externalSecretIn(git.files, namespace)?.[1];
  const spec = text && readYaml(text)[0].spec;
  const live = kubernetes.object('ExternalSecret', namespace, app.name);
  const [secret] = kubernetes.objects('Secret', namespace);
  const named = spec?.target?.template?.data
    ? Object.keys(spec.target.template.data)
    : spec?.data?.map(({ secretKey }) => secretKey);
  const readsOf = (each): unknown => [
    each?.data?.map(({ secretKey }) => secretKey),
    each?.dataFrom?.length,
    each?.target?.template?.data,
  ];
  const ready = live?.status?.conditions?.find(({ type }) => type === 'Ready');
  const isSynced = live?.status?.syncedResourceVersion?.startsWith(`${live.metadata.generation}-`);
  const others = vault.list().filter((each) => each !== path && each.includes(namespace));
  return {
    vault: valuesAt(path),
    elsewhere: Object.assign({}, ...others.map(valuesAt)),
    secret:
      secret &&
      Object.fromEntries(Object.entries(secret.data ?? {}).map(([key, value]) => [key, atob(value)])),
    inGit: spec && (named ?? Object.keys(valuesAt(path))),
    readsEveryKey: spec !== undefined && named === undefined,
    isDeployed:
      isDeepStrictEqual(readsOf(spec), readsOf(live?.spec)) &&
      (live === undefined || isSynced || ready?.status === 'False'),
    isFailing: ready?.status === 'False',
    arePodsReady: kubernetes.objects('Pod', namespace).every(isReady),
    hasWayBack: historyOf(path).some(
      (values) => !isDeepStrictEqual(values, valuesAt(path)) && (named ?? []).every((key) => key in values),
    ),
    inPods: kubernetes.valuesOf(`${namespace}/${app.name}`),
    pulls: Object.fromEntries(
      git.pullsOf(namespace).map(({ number, state, merged, reviews, comments }) => {
        if (git.reverted.has(number)) return [number, 'reverted'];
        const isApproved = reviews.length > 0 || comments.some(({ body }) => body.startsWith('/approve'));
        return [number, merged === undefined ? state : isApproved ? 'merged' : 'held'];
      }),
    ),
  };
}

/** Whether the Secret has exactly what Git asks for, with Vault's values, and the app runs. */
export function isSound({
  vault,
  secret = {},
  inGit = [],
  isDeployed,
  isFailing,
  arePodsReady,
}: State): boolean {
  const wanted = Object.fromEntries(inGit.map((key) => [key, vault[key]]));
  return isDeployed && !isFailing && arePodsReady && isDeepStrictEqual(secret, wanted);
}
