/** Lists what a planned pull request would change, in Git and after its merge. */

import { stepsAfterMerge } from '../../changes/delivery/after-merge.ts';
import { generatedKey } from '../../changes/operations/version/plan-steps.ts';
import { namesakeIn } from '../../core/names/locate.ts';
import { noteSteps, type PlanKey, type PlanStep } from '../../core/plan.ts';
import { shownVaultName } from '../../core/ports/fleet.ts';
import type { PlanViewer, View } from '../../engine/operation.ts';
import { keyNamesOf, locationsOf, type ValueSource } from '../../keys/values/sources.ts';
import type { ApplyState, ProposeState } from '../../workflows/proposals/proposal.ts';
import { secretsChangedBy } from '../../workflows/proposals/scope.ts';

export function stepsOfProposal(state: ProposeState, view: PlanViewer): readonly PlanStep[] {
  const { progress, files, edit, sources } = state;
  const { kind, target, secret, change, properties: keys, sharedWith = [] } = progress;
  const object: PlanStep = {
    action: change === 'remove' ? 'prune' : 'apply',
    kind,
    name: target,
    cluster: view.view.focus,
    secret,
    // The values of an encrypted file have no step of their own.
    keys:
      progress.where === undefined && sources.length > 0
        ? sources.flatMap(keysOf)
        : keys.map((name) => ({ name })),
  };
  const byHand: PlanStep = { action: 'manual', name: progress.file, message: 'you edit this file with sops' };
  return [
    ...(edit === undefined ? [] : [byHand]),
    ...files.map(
      (file): PlanStep => ({
        action: 'remove' in file ? 'propose-deletion' : 'propose-file',
        name: file.path,
      }),
    ),
    object,
    ...sharedWith.map((cluster) => ({ ...object, name: namesakeIn(cluster, target), cluster })),
    ...vaultSteps(state, change === 'remove' ? 'delete-after-merge' : 'write-after-merge', view),
    ...stepsAfterMerge(target, secretsChangedBy(state), view),
    ...noteSteps(target, [...progress.notes, ...(progress.mergeWarnings ?? [])]),
  ];
}

/** For keys that Git already has, so that only their values are missing. */
export function stepsOfApply(state: ApplyState, view: PlanViewer): readonly PlanStep[] {
  const { kind, target, secret, notes } = state.progress;
  return [
    ...vaultSteps(state, 'write', view),
    { action: 'sync', kind, name: target, cluster: view.view.focus, secret },
    ...stepsAfterMerge(target, secretsChangedBy(state), view),
    ...noteSteps(target, notes),
  ];
}

function vaultSteps(
  { progress: { where }, sources }: Pick<ProposeState, 'progress' | 'sources'>,
  action: PlanStep['action'],
  { fleet, view }: View,
): readonly PlanStep[] {
  if (where === undefined || (sources.length === 0 && action !== 'delete-after-merge')) return [];
  const path = { name: where, vault: shownVaultName(fleet, view.vault) };
  return [
    { action, ...path, keys: sources.flatMap(keysOf) },
    ...[...Map.groupBy(locationsOf(sources), ([, location]) => location)].map(
      ([location, keys]): PlanStep => ({
        action: 'save-metadata',
        ...path,
        keys: keys.map(([name]) => ({ name })),
        settings: { location },
      }),
    ),
  ];
}

function keysOf(source: ValueSource): readonly PlanKey[] {
  if (source.by === 'recipe') return [generatedKey(source)];
  const kind = source.by === 'pair' ? source.recipe.kind : 'typed';
  return keyNamesOf([source]).map((name) => ({ name, kind }));
}
