/** Plans the automatic rollback of one version. */

import { isHeldBackByLogin } from '../../changes/delivery/logins/holders.ts';
import type { RestartMode } from '../../changes/delivery/plan/choices.ts';
import type { PlanContext } from '../../changes/delivery/plan/context.ts';
import { formatWorkload, isFailingConsumer } from '../../changes/delivery/state.ts';
import { plannedCredential } from '../../changes/issuers/state.ts';
import { findEffects } from '../../changes/operations/restore/effects.ts';
import type { RestoreState } from '../../changes/operations/restore/state.ts';
import { planVersion, type VersionPlan } from '../../changes/operations/version/plan.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { findScheduled } from '../../keys/metadata/rotation-policy.ts';
import { issuerEntriesAt, type WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { chooseKey } from '../../keys/selection/nested.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { chooseVersion } from './choose-version.ts';
import { findMissingValue, findObstacleInVault, type Obstacle } from './conditions.ts';
import { permissionOf, type RollbackItem } from './state.ts';

/**
 * Returns the restore to run, or the condition that isn't met. Throws if the delivery is refused. Changes nothing.
 *
 * A version is only restored over the rotation's own, and differs from it in nothing but the rotated keys, so no other
 * key's newer value can be lost.
 */
export async function planRollback(
  context: PlanContext,
  item: RollbackItem,
): Promise<RestoreState | Obstacle> {
  const { vault, call } = context;
  const { path, keys, version } = item;
  if (item.hasIssuer && issuerEntriesAt(context, path, keys).length === 0) return 'no-issuer';
  if (issuersOf(context, item).some(({ method }) => method === 'replace')) return 'worker-only';
  const metadata = await vault.metadata(path, call);
  const chosen = await chooseVersion(context, item, metadata);
  const restores = chosen ?? version - 1;
  const obstacle =
    findObstacleInVault(metadata, item, restores, context.clock.now()) ??
    findMissingValue(await vault.versionKeys(path, restores, call), keys);
  if (obstacle !== undefined) return obstacle;
  if (chosen === undefined) return 'other-changes';
  const needed = await planDelivery(context, item, 'needed');
  const { state, tree } = missesRestart(needed, item) ? await planDelivery(context, item, 'all') : needed;
  if (state.before !== version) return 'superseded';
  return {
    ...state,
    ...adjustForUndo(state, version, metadata),
    properties: keys.map((name) => chooseKey(tree, name)),
    warnings: [],
    restores,
    effects: effectsOf(metadata, item, restores, context.clock.now()),
    writer: writerIn(context),
    ...credentialsOf(context, item),
  };
}

/** Without a worker, only the CLI with `--own-login` gets as far as planning a rollback. */
function writerIn({ worker }: PlanContext): RestoreState['writer'] {
  return worker === undefined ? 'requester' : 'worker';
}

function effectsOf(
  metadata: SecretMetadata,
  { keys }: RollbackItem,
  restores: number,
  now: number,
): RestoreState['effects'] {
  const lastHealthy = pathStateOf(metadata).lastHealthy() ?? restores;
  return {
    ...findEffects(metadata, restores, { keys, changed: keys }, now),
    paused: findScheduled(metadata, keys),
    ...(lastHealthy < restores && { lastHealthy }),
  };
}

/** An entered value that was refused has changed nothing at an issuer, so only Vault has to go back. */
export function issuersOf(ports: WorkerPort, item: RollbackItem): readonly IssuerEntry[] {
  return isHeldBackByLogin(item) ? [] : issuerEntriesAt(ports, item.path, item.keys);
}

function credentialsOf(context: PlanContext, item: RollbackItem): Pick<RestoreState, 'credentials'> {
  const { lockedOutAt } = item;
  const credentials = issuersOf(context, item).map((each) => ({
    ...plannedCredential(each),
    appliedAt: lockedOutAt,
  }));
  return credentials.length === 0 ? {} : { credentials };
}

function planDelivery(context: PlanContext, item: RollbackItem, mode: RestartMode): Promise<VersionPlan> {
  const { target, path, keys } = item;
  const secret = context.secrets.find(target, permissionOf(item), keys, path);
  const issuers = issuersOf(context, item);
  return planVersion(context, {
    secret,
    path,
    keys,
    mode,
    action: 'set',
    isRestore: true,
    ...(issuers.length > 0 && { issuers }),
  });
}

/** Whether the plan leaves a workload to its mounted file, although it has failed or the rotation restarted it. */
function missesRestart({ state }: VersionPlan, { consumers }: RollbackItem): boolean {
  const wanted = new Set(
    consumers.filter((each) => each.by === 'bot' || isFailingConsumer(each)).map(formatWorkload),
  );
  return state.consumers.some((each) => each.by === 'nobody' && wanted.has(formatWorkload(each)));
}

function adjustForUndo(
  state: VersionPlan['state'],
  failed: number,
  metadata: SecretMetadata,
): Partial<Pick<RestoreState, 'ignoresRolloutOrder' | 'lastProvenVersion' | 'loginChecks'>> {
  return {
    // The old value has been tested everywhere, and a cluster in which the app stays broken mustn't hold up the others.
    ...(state.clusters && { ignoresRolloutOrder: true }),
    // The failed version may still be marked as verified, and mustn't become the default of a later undo.
    ...(state.lastProvenVersion === failed && { lastProvenVersion: pathStateOf(metadata).deliveredBefore() }),
    // The failed version may have cost two refused logins already.
    ...(state.loginChecks && {
      loginChecks: state.loginChecks.map(({ control: _control, nextControls: _next, ...check }) => check),
    }),
  };
}
