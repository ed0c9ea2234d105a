/** Finds the Flux Kustomization or Argo CD Application that has to apply a merged proposal. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { formatObjectName, Namespace, ResourceName } from '../../../core/names/names.ts';
import {
  type AppliedObject,
  type DeployCoverage,
  type Deployments,
  type ObjectChange,
  type UnitName,
  unitObject,
} from '../../../core/ports/deployer.ts';
import { baseBranch } from '../../../core/ports/git-host.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { appliedObject } from '../../../repository/manifests.ts';
import type { ApplyState } from '../../../workflows/proposals/proposal.ts';
import { requireGitHost } from '../../../workflows/proposals/services.ts';

export type DeployTarget =
  | {
      readonly unit: UnitName;
      readonly change: ObjectChange;
      /** Set while `unit` doesn't exist yet: the unit that has to create it from the same commit. */
      readonly parent?: { readonly unit: UnitName; readonly change: ObjectChange };
      /** Set if another Application builds the database that the commit may change too. */
      readonly ofDatabase?: { readonly unit: UnitName; readonly change: ObjectChange };
    }
  | {
      readonly unit?: undefined;
      /** Why no Kustomization or Application was found, as a sentence without its full stop. */
      readonly why: string;
      /** Whether to wait for the object anyway, because a person, a pipeline or an unknown Application may apply it. */
      readonly isAppliedElsewhere: boolean;
    };

type MergedChange = Pick<ApplyState, 'object' | 'progress'>;

export async function findDeployTarget(
  ports: Pick<StepContext<never>, 'gitHost' | 'deployer' | 'clock'>,
  merged: MergedChange,
  call: Call,
): Promise<DeployTarget> {
  const { deployer, clock } = ports;
  const host = requireGitHost(ports);
  const branch = await retryWhileUnavailable(clock, call, () => baseBranch(host, call));
  const deployments = await retryWhileUnavailable(clock, call, () => deployer.deployments(call));
  const { kind, namespace, name, path } = merged.object;
  const change = {
    object: appliedObject({ kind, target: { namespace, name } }),
    file: { ...branch, path },
    isRemoved: merged.progress.change === 'remove' && merged.progress.properties.length === 0,
    database: databaseOf(merged),
  };
  const ofUnit = change.isRemoved ? removedUnit(merged, change) : newUnit(deployments, merged, change);
  const target = ofUnit ?? chooseUnit(deployments, merged, change);
  return target.unit === undefined
    ? target
    : { ...target, ...databaseUnit(deployments, target.unit, change) };
}

/** Every Kustomization applies a new commit automatically, but an Application may need a manual sync. */
function databaseUnit(
  deployments: Deployments,
  own: UnitName,
  { database: object, file }: ObjectChange,
): Pick<Extract<DeployTarget, { unit: UnitName }>, 'ofDatabase'> {
  const unit = object && deployments.applierOf(object, file)?.covering?.id;
  if (
    object === undefined ||
    unit === undefined ||
    !isArgo(unit) ||
    formatObjectName(unit) === formatObjectName(own)
  )
    return {};
  return { ofDatabase: { unit, change: { object, file, isRemoved: false } } };
}

/** A unit whose directory is gone can't apply the commit. Its parent deletes it instead. */
function removedUnit(
  { object: { builtBy, declaration } }: MergedChange,
  { file }: ObjectChange,
): DeployTarget | undefined {
  if (builtBy === undefined || declaration === undefined) return undefined;
  const change = { object: unitObject(builtBy), file: { ...file, path: declaration.path }, isRemoved: true };
  return { unit: declaration.builtBy, change };
}

function newUnit(
  deployments: Deployments,
  { object: { builtBy: unit, declaration } }: MergedChange,
  change: ObjectChange,
): DeployTarget | undefined {
  if (unit === undefined || declaration === undefined || deployments.hasUnit(unit)) return undefined;
  // A reviewer may have renamed or dropped the new unit.
  if (deployments.applierOf(change.object) !== undefined) return undefined;
  const file = { ...change.file, path: declaration.path };
  const parent = { unit: declaration.builtBy, change: { object: unitObject(unit), file, isRemoved: false } };
  return { unit, change, parent };
}

function databaseOf({ progress: { database = '' } }: MergedChange): AppliedObject | undefined {
  const [namespace, name] = database.split('/');
  const target = z.object({ namespace: Namespace, name: ResourceName }).safeParse({ namespace, name }).data;
  return target && appliedObject({ kind: 'Cluster', target });
}

function chooseUnit(
  deployments: Deployments,
  { object, progress }: MergedChange,
  change: ObjectChange,
): DeployTarget {
  // Nothing else shows that an existing Secret has changed, so it has to be the unit that is known to build the file.
  if (progress.change === 'edit' && object.builtBy !== undefined && !isArgo(object.builtBy))
    return { unit: object.builtBy, change };
  const applier = deployments.applierOf(change.object, change.file)?.covering?.id;
  const coverage = deployments.coverageOf(change.file);
  const isEncrypted = ['Secret', 'File'].includes(object.kind);
  // Argo CD can only apply an encrypted file through a plugin. If it had one, an Application would already list the
  // Secret, and be found as `applier`. So don't choose any other Application for such a file, except for a removal.
  const canApply = (unit: UnitName | undefined): boolean =>
    unit !== undefined && (!isArgo(unit) || !isEncrypted || change.isRemoved);
  const unit = isArgo(applier) ? applier : candidates(coverage, object.builtBy).find(canApply);
  if (unit !== undefined) return { unit, change };
  return {
    why: coverage.state === 'uncovered' ? coverage.why : 'no Application lists this Secret',
    isAppliedElsewhere: !isEncrypted && deployments.deployers.join() !== 'Flux',
  };
}

/**
 * Lists the Kustomizations or Applications that may apply the file, most likely first. If the plan found an
 * Application, only that one is returned. Matching by path (`coverage`) is less reliable, because an Application may
 * not build everything under its path.
 */
function candidates(
  coverage: DeployCoverage,
  planned: UnitName | undefined,
): readonly (UnitName | undefined)[] {
  return coverage.state === 'covered' && !isArgo(planned) ? [coverage.unit.id, planned] : [planned];
}

function isArgo(unit: UnitName | undefined): boolean {
  return unit?.kind !== undefined;
}
