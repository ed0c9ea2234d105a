/** Lists the steps of an operation from its initial state, which is the state that a real run would start with. */

import type { z } from 'zod';
import { access } from '../../access/access.ts';
import { formatRole } from '../../access/state.ts';
import { renew } from '../../certificates/renew/renew.ts';
import { textWithCommands } from '../../core/cards/card.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { PlannedOperation, PlanStep } from '../../core/plan.ts';
import { formatWorkload } from '../../delivery/state.ts';
import type { OperationType } from '../../engine/operation.ts';
import { shownVaultName } from '../../ports/fleet.ts';
import { credentialsPath, newUserPath } from '../../ports/vault.ts';
import { applyType } from '../../proposals/apply/apply.ts';
import { proposeType } from '../../proposals/propose/propose.ts';
import { takeSnapshot } from '../../recovery/snapshot/snapshot.ts';
import { credentialRotation } from '../../rotation/kinds/credential.ts';
import { dualLoginRotation } from '../../rotation/kinds/dual-login.ts';
import { dynamicRoleRotation } from '../../rotation/kinds/dynamic-role.ts';
import { kvRotation } from '../../rotation/kinds/kv.ts';
import { type StaticRoleState, staticRoleRotation } from '../../rotation/kinds/static-role.ts';
import { revocation } from '../../rotation/revocation/revocation.ts';
import { effectLines } from '../../secrets/restore/effects.ts';
import { restoreType } from '../../secrets/restore/state.ts';
import { setByHand } from '../../secrets/set/by-hand.ts';
import { type SetByHandState, type SetState, setType } from '../../secrets/set/state.ts';
import type { SyncState } from '../../secrets/sync/state.ts';
import { sync } from '../../secrets/sync/sync.ts';
import type { VersionState } from '../../secrets/write/state.ts';
import { stepsWithCredentials } from './credential-steps.ts';
import { objectNamer, type PlanViewer, stepsOfDelivery } from './delivery-steps.ts';
import { generatedKey, noteSteps, stepsOfApply, stepsOfProposal } from './proposal-steps.ts';

type ListSteps<State> = (state: State, viewer: PlanViewer) => readonly PlanStep[];

function row<Schema extends z.ZodObject>(
  { kind }: OperationType<Schema>,
  list: ListSteps<z.infer<Schema>>,
): readonly [string, ListSteps<unknown>] {
  return [kind, list as ListSteps<unknown>];
}

/** Every operation that a command can start needs a row, unless it only runs other operations (see steps.ts). */
const stepsByKind = new Map([
  row(kvRotation.operation, (state, viewer) => [
    {
      ...writeStep(state, viewer),
      keys: state.properties.map(generatedKey),
      settings: state.location && { location: state.location },
    },
    ...stepsOfDelivery(state, viewer),
  ]),
  row(credentialRotation.operation, (state, viewer) =>
    stepsWithCredentials(state, viewer, {
      ...writeStep(state, viewer),
      keys: state.properties.map(({ name, recipe }) => (recipe ? generatedKey({ name, recipe }) : { name })),
    }),
  ),
  row(revocation, stepsWithCredentials),
  row(staticRoleRotation.operation, (state, viewer) => [
    roleStep(state, viewer),
    ...stepsOfDelivery(state, viewer),
  ]),
  row(dualLoginRotation.operation, (state, viewer) => [
    ...(state.isUndo ? [] : [roleStep(state, viewer)]),
    { ...roleStep(state, viewer), action: 'switch-login' },
    ...noteSteps(state.target, state.warnings ?? []),
    ...stepsOfDelivery(state, viewer),
  ]),
  row(dynamicRoleRotation.operation, (state, viewer) => [
    ...state.roles.map(
      (role): PlanStep => ({ action: 'create-user', ...inVault(newUserPath(role), viewer) }),
    ),
    ...stepsOfDelivery(state, viewer),
  ]),
  row(setType, setSteps),
  row(setByHand, setSteps),
  row(restoreType, setSteps),
  row(sync, syncSteps),
  row(renew, (state, viewer) => {
    const objectOf = objectNamer({ target: formatObjectName(state) }, viewer);
    return [{ action: 'renew', ...objectOf({ ...state, kind: 'Certificate' }), secret: state.secret }];
  }),
  row(proposeType, stepsOfProposal),
  row(applyType, stepsOfApply),
  row(takeSnapshot, ({ cronJob, vault }) => [{ action: 'snapshot', kind: 'CronJob', name: cronJob, vault }]),
  row(access, ({ role, length }) => [
    { action: 'request-access', name: formatRole(role), settings: { for: length } },
  ]),
]);

export function stepsOfOperation({ kind, state }: PlannedOperation, viewer: PlanViewer): readonly PlanStep[] {
  const list = stepsByKind.get(kind);
  if (list === undefined) throw new Error(`the operation ${kind} has no plan`);
  return list(state, viewer);
}

function inVault(name: string, { fleet, view }: PlanViewer): Pick<PlanStep, 'name' | 'vault'> {
  return { name, vault: shownVaultName(fleet, view.vault) };
}

function writeStep({ mount, path, before }: VersionState, viewer: PlanViewer): PlanStep {
  return { action: 'write', ...inVault(`${mount}/${path}`, viewer), version: before + 1 };
}

export function roleStep(
  { role, user }: Pick<StaticRoleState, 'role' | 'user'>,
  viewer: PlanViewer,
): PlanStep {
  return { action: 'rotate-role', ...inVault(credentialsPath(role), viewer), user };
}

function setSteps(
  state: SetState & Pick<SetByHandState, 'restores' | 'effects'>,
  viewer: PlanViewer,
): readonly PlanStep[] {
  const { target, properties, restores, effects, warnings } = state;
  const expiry = state.expiries?.[0];
  const keys = properties.map(({ name }) => ({ name }));
  const write = writeStep(state, viewer);
  const lines =
    restores === undefined || effects === undefined
      ? []
      : effectLines({ ...state, restores, effects }, { phase: 'working' });
  return [
    ...stepsWithCredentials(
      state,
      viewer,
      restores === undefined
        ? {
            ...write,
            keys: keys.map((key) => ({ ...key, kind: 'typed' })),
            ...(expiry && { settings: { expires: expiry.date } }),
          }
        : { ...write, action: 'restore', restoredVersion: restores, keys },
    ),
    ...noteSteps(target, [...lines.map(textWithCommands), ...warnings]),
  ];
}

function syncSteps(state: SyncState, viewer: PlanViewer): readonly PlanStep[] {
  const objectOf = objectNamer(state, viewer);
  const message = 'Chatelaine can’t tell which version it has';
  // The journal stores these as `Deployment media/jellyfin`.
  const unknown = state.unknown.map((workload): PlanStep => {
    const [kind = '', namespace, name = ''] = workload.split(/[ /]/);
    return { action: 'unverifiable', ...objectOf({ kind, namespace, name }), message };
  });
  const kept = (state.kept ?? []).filter((each) => !state.unknown.includes(formatWorkload(each)));
  return [
    ...stepsOfDelivery(state, viewer),
    ...kept.map((each): PlanStep => ({ action: 'keep', ...objectOf(each) })),
    ...unknown,
  ];
}
