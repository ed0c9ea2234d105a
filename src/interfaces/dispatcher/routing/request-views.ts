/**
 * Gives a command the ports, permissions and caches of its view: the Vault mount that it runs in, and the clusters
 * that read that mount.
 */

import {
  defaultView,
  isFleetOfOne,
  type Stage,
  shownVaultName,
  type ViewName,
  viewField,
} from '../../../core/ports/fleet.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import { metadataCacheOf } from '../../../keys/catalog/metadata-cache.ts';
import { shareLosses } from '../../../workflows/lost-data/open-losses.ts';
import { servicesInView } from '../../../workflows/proposals/services.ts';
import { fieldsOf } from '../arguments/fields.ts';
import type { Command, CommandContext } from '../command.ts';
import { routeCertificate } from './certificates.ts';
import { reconnectFor } from './reconnect.ts';
import { assertOneStage, type Route, routeTarget } from './route.ts';

/** The parts of a command's context that don't depend on its view. */
export type BaseContext = Omit<
  CommandContext,
  'secrets' | 'rotations' | 'storedView' | 'losses' | 'inView' | 'reviewPlan' | 'reviewWork'
>;

/**
 * Builds the command's context for the Vault mount that it should run in. `base` is the context for the main mount.
 * Throws bad-argument or ambiguous-secret if the target doesn't identify a mount.
 */
export async function contextFor(
  base: BaseContext,
  command: Command,
  args: unknown,
): Promise<CommandContext> {
  const route = await findRoute(base, command, args);
  if ((command.acceptsStages ?? command.repeatsPerStage) !== true) assertOneStage(route);
  const context = enterView({ ...base, losses: shareLosses(base) }, route.view, route.stages);
  // Check the permission in the chosen mount. So far, the dispatcher has only checked that the actor has it somewhere.
  if (command.spansMounts !== true) context.permissions.require(base.actor, command.permission, {});
  return route.hasTarget
    ? { ...context, targetVault: shownVaultName(base.fleet, route.view.vault) }
    : context;
}

function enterView(
  base: BaseContext & Pick<CommandContext, 'losses'>,
  name: ViewName,
  stages?: readonly Stage[],
): CommandContext {
  const view = base.fleet.viewOf(name);
  const stored = viewField(view);
  const { valueRequests } = base;
  return {
    ...base,
    ...view,
    stages,
    storedView: stored.view,
    gitops: servicesInView(base.gitops, name),
    secrets: secretsIn(view, base.actor),
    rotations: metadataCacheOf({ ...base, ...view }),
    valueRequests: valueRequests && {
      ...valueRequests,
      ask: (request, call) => valueRequests.ask({ ...request, ...stored }, call),
    },
    reviewPlan: noPlan,
    reviewWork: noPlan,
    inView: (other) => enterView(base, other),
  };
}

/** `runReviewed` replaces this for every command that changes something. */
function noPlan(): never {
  throw new Error('a read-only command has no plan');
}

/** Chooses the Vault mount and clusters for a command. */
async function findRoute(base: BaseContext, command: Command, args: unknown): Promise<Route> {
  // There is nothing to choose, and the parser has already looked up the target.
  if (isFleetOfOne(base.fleet)) {
    if (base.cluster.health().problems.length > 0) await base.cluster.reconnect();
    return { view: base.view };
  }
  await reconnectFor(base.fleet, () => routeOf(base, command, args));
  const route = routeOf(base, command, args);
  if (command.acceptsCertificates !== true) return route;
  return (await routeCertificate(base, route.unknownTarget)) ?? route;
}

function routeOf({ fleet, actor }: BaseContext, command: Command, args: unknown): Route {
  const chosen = command.viewFor?.(fleet, args, actor);
  if (chosen !== undefined) {
    // The command may still move to another mount of its cluster, so its Vault is known only if they are all in one.
    const mounts = fleet.mounts.filter(({ clusters }) => !chosen.focus || clusters.includes(chosen.focus));
    const hasTarget = command.spansMounts !== true && mounts.every(({ vault }) => vault === chosen.vault);
    return { view: chosen, ...(hasTarget && { hasTarget }) };
  }
  const field = fieldsOf(command).find(({ kind }) => kind === 'target');
  const target = field && (args as Readonly<Record<string, unknown>>)[field.key];
  if (typeof target !== 'string') return { view: defaultView(fleet) };
  return routeTarget(fleet, { actor, target, permission: command.permission });
}
