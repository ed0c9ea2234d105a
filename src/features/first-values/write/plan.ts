/** Plans the writes and the delivery of an offer that a person has accepted. */

import { assertIssuedKeysEntered } from '../../../changes/checks/path-checks.ts';
import { uniqueHolders } from '../../../changes/delivery/other-holders.ts';
import type { Waiting } from '../../../changes/delivery/plan/restart-decision.ts';
import { findWaiting } from '../../../changes/delivery/pods/first-start.ts';
import { otherHoldersOf } from '../../../changes/delivery/reach.ts';
import {
  type DatabaseUserProgress,
  type DeliveryState,
  formatWorkload,
} from '../../../changes/delivery/state.ts';
import { checkEnteredValues, type SetContext } from '../../../changes/operations/set/plan.ts';
import { planVersion } from '../../../changes/operations/version/plan.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import { formatObjectName, type KeyName, namespaceOf } from '../../../core/names/names.ts';
import type { SecretValues } from '../../../core/ports/vault.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { Context } from '../../../engine/operation.ts';
import type { Permission } from '../../../engine/permissions/permissions.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { chooseKey } from '../../../keys/selection/nested.ts';
import { decodingsOf, decodingWarnings } from '../../../keys/values/decoding.ts';
import type { ValueSource } from '../../../keys/values/sources.ts';
import { adaptToDecoding } from '../../../workflows/new-values/decoded-values.ts';
import { adaptToFlux, secretsOf } from '../../../workflows/new-values/substituted-values.ts';
import type { AppSecrets } from '../apps.ts';
import { cannotProvide } from '../errors.ts';
import { needsPolicy, type OfferedKey } from '../offer/keys.ts';
import type { Offer, OfferedPath } from '../offer/offer.ts';
import { enteredKeys, FirstValuesState, namesOfKeys, PathVersion, type PathWrite } from './state.ts';

export interface AcceptedOffer {
  readonly app: AppSecrets;
  readonly offer: Offer;
  readonly reason?: string | undefined;
  /** The entered values, by the key's ID. */
  readonly values?: SecretValues;
  readonly expiries?: ReadonlyMap<KeyName, string | undefined> | undefined;
}

interface PlannedPath {
  readonly write: PathWrite;
  readonly delivery: DeliveryState;
  readonly warnings: readonly string[];
}

/** Runs the checks of every other write, for each path. Changes nothing. */
export async function planFirstValues(
  context: SetContext,
  accepted: AcceptedOffer,
): Promise<FirstValuesState> {
  const { app, offer, reason } = accepted;
  const waiting = await findWaiting(context, app, offer.paths);
  const planned: PlannedPath[] = [];
  // Entered values come first, because they are lost if the bot pod stops.
  const hasEntered = ({ keys }: OfferedPath): number => Number(enteredKeys(keys).length > 0);
  for (const path of offer.paths.toSorted((a, b) => hasEntered(b) - hasEntered(a)))
    if (path.keys.length > 0) planned.push(await planPath(context, accepted, path, waiting));
  const state = FirstValuesState.parse({
    ...mergeDeliveries(planned.map(({ delivery }) => delivery)),
    target: offer.target,
    mount: offer.mount,
    reason,
    paths: planned.map(({ write }) => write),
    warnings: planned.flatMap(({ warnings }) => warnings),
  });
  checkFirstValues({ ...context, state });
  return state;
}

async function planPath(
  context: SetContext,
  { app, offer: { target }, values, expiries }: AcceptedOffer,
  { path, keys: offered }: OfferedPath,
  waiting: Waiting,
): Promise<PlannedPath> {
  const reader = app.find((each) => pathsOf(each).includes(path)) ?? app[0];
  const secret = context.secrets.find(formatObjectName(reader), 'read', [], path);
  for (const permission of permissionsFor(offered))
    context.permissions.require(context.actor, permission, { namespace: reader.namespace, path });
  const names = namesOfKeys(offered);
  const request = {
    secret,
    path,
    keys: names,
    approved: names,
    action: 'set',
    mode: 'needed',
    waiting,
  } as const;
  const plan = await planVersion(context, request);
  const { state, tree } = plan;
  // Check-and-set only protects the version that this plan has read, which may be newer than the offer.
  if (names.some((name) => plan.existing.includes(name))) throw offerChanged(target);
  const parsing = await checkEnteredValues(context, plan, values && valuesAt(offered, values));
  const dated = offered.flatMap(({ id, name: key }) => {
    const date = expiries?.get(id);
    return date === undefined ? [] : { key, date };
  });
  const version = PathVersion.strip().parse({
    ...state,
    properties: names.map((name) => chooseKey(tree, name)),
    ...(dated.length > 0 && { expiries: dated }),
    ...(state.before === 0 && { hasNoEarlierWrite: true }),
  });
  const readers = context.secretSync.readersOf(path);
  return {
    write: { ...version, keys: fitRecipes(context, { target, path }, offered) },
    delivery: { ...state, ...parsing },
    warnings: decodingWarnings(
      enteredKeys(offered).flatMap(({ name }) => decodingsOf(readers, path, name, tree)),
    ),
  };
}

/** Picks a path's values from all that were entered, and gives them their names in Vault. */
export function valuesAt(keys: readonly OfferedKey[], values: SecretValues): SecretValues {
  return new Map(
    enteredKeys(keys).flatMap(({ id, name }) => {
      const value = values.get(id);
      return value === undefined ? [] : [[name, value] as const];
    }),
  );
}

export function sourcesOfKeys(keys: readonly OfferedKey[]): readonly ValueSource[] {
  return keys.map(({ name, recipe, isFormatChosen: isChosen }) =>
    recipe ? { by: 'recipe', name, recipe, isChosen } : { by: 'person', name },
  );
}

function fitRecipes(
  context: SetContext,
  { target, path }: Pick<Offer, 'target'> & Pick<OfferedPath, 'path'>,
  keys: readonly OfferedKey[],
): OfferedKey[] {
  const readers = context.secretSync.readersOf(path);
  const activity = `providing the values of ${target}`;
  const forFlux = adaptToFlux(context, sourcesOfKeys(keys), secretsOf(readers));
  const sources = adaptToDecoding(forFlux, { readers, path, activity });
  assertIssuedKeysEntered(context, path, { target, sources });
  return keys.map((key, index) => {
    const source = sources[index];
    return source?.by === 'recipe' ? { ...key, recipe: source.recipe } : key;
  });
}

function mergeDeliveries(all: readonly DeliveryState[]): Partial<DeliveryState> {
  const others = uniqueHolders(all.flatMap((each) => each.others ?? []));
  const loginChecks = all.flatMap((each) => each.loginChecks ?? []);
  const consumers = Map.groupBy(
    all.flatMap((each) => each.consumers),
    formatWorkload,
  );
  const { clusters, syncMs, rolloutMs, settleMs, watchMs, endsOutagesEarly } = all[0] ?? {};
  return {
    clusters,
    syncMs,
    rolloutMs,
    settleMs,
    watchMs,
    endsOutagesEarly,
    ...(all.some((each) => each.ignoresRolloutOrder) && { ignoresRolloutOrder: true }),
    readers: uniqueBy(
      all.flatMap((each) => each.readers),
      formatObjectName,
    ),
    databaseUsers: uniqueBy(
      all.flatMap((each) => each.databaseUsers.map(withoutEarlierProblem)),
      (each) => `${each.kind} ${formatObjectName(each)} ${each.user}`,
    ),
    consumers: [...consumers.values()].flatMap(mergePlans),
    ...(others.length > 0 && { others: [...others] }),
    ...(loginChecks.length > 0 && { loginChecks }),
  };
}

/** A workload restarts if any path needs that, and only once all its Secrets have synced. */
function mergePlans(plans: DeliveryState['consumers']): DeliveryState['consumers'] {
  const chosen =
    plans.find(({ by, outdated }) => (by === 'nobody' ? outdated : outdated !== false)) ?? plans[0];
  const readers = [...new Set(plans.flatMap((each) => each.readers))];
  const secrets = [...new Set(plans.flatMap((each) => each.secrets ?? []))];
  return chosen === undefined ? [] : [{ ...chosen, readers, secrets }];
}

/** An operator reports a problem for as long as the Secret is missing. */
function withoutEarlierProblem(user: DatabaseUserProgress): DatabaseUserProgress {
  const { reason, ...rest } = user;
  return reason?.code === 'update-blocked' ? user : { ...rest, state: 'waiting' };
}

function permissionsFor(keys: readonly OfferedKey[]): readonly Permission[] {
  return [...new Set(keys.map(({ recipe }): Permission => (recipe === undefined ? 'set' : 'rotate')))];
}

/** A generated value needs `rotate`, and an entered one `set`. */
export function checkFirstValues({
  state,
  permissions,
  actor,
}: Pick<Context, 'permissions' | 'actor'> & { readonly state: FirstValuesState }): void {
  const scope = { namespace: namespaceOf(state.target), holders: otherHoldersOf(state) };
  for (const { path, keys } of state.paths) {
    for (const permission of permissionsFor(keys)) permissions.require(actor, permission, { ...scope, path });
    if (keys.some(needsPolicy)) permissions.require(actor, 'policy', { namespace: scope.namespace, path });
  }
}

export function offerChanged(target: string): ChatelaineError {
  return cannotProvide(target, {
    problem: `the keys or paths that ${target} needs changed in the meantime`,
    state: 'Nothing was written.',
    next: say`To see what it needs now, run ${suggest('secret new', { target, provide: 'ask' })}.`,
  });
}
