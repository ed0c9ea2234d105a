import { RenewState } from '../certificates/renew-state.ts';
import { formatObjectName } from '../core/names.ts';
import type { ResultEntry, ResultFacts } from '../core/result.ts';
import type {
  ConsumerProgress,
  DatabaseUserProgress,
  DeliveryState,
  ReaderProgress,
} from '../delivery/state.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { credentialsPath } from '../ports/vault.ts';
import { BatchState } from '../rotation/batch-state.ts';
import { DualLoginState } from '../rotation/dual-login.ts';
import { DynamicRoleState } from '../rotation/dynamic-role.ts';
import { RotateState } from '../rotation/kv.ts';
import { StaticRoleState } from '../rotation/static-role.ts';
import { SetByHandState, SetState } from '../secrets/set-state.ts';
import { SyncState } from '../secrets/sync-state.ts';

/* Derives the facts of a command's result from the state of its operation. */

export interface OperationSnapshot {
  readonly kind: string;
  readonly state: unknown;
  readonly fault?: OperationStatus['fault'];
}

/** For an operation that has ended, or that was only planned. */
export function operationFacts({ kind, state, fault }: OperationSnapshot): ResultFacts {
  const facts = factsByKind[kind]?.(state) ?? {};
  if (fault === undefined) return { operation: kind, ...facts };
  // These operations change nothing before their write. Any other may have had an effect before it stopped.
  const writes = [...(facts.paths ?? []), ...(facts.roles ?? [])];
  const isUnchanged =
    fault.code !== 'lease-lost' && writes.length > 0 && writes.every(({ write }) => write === 'not-written');
  return { operation: kind, error: { code: fault.code, mayHaveChanged: !isUnchanged }, ...facts };
}

const factsByKind: Readonly<Record<string, (state: unknown) => ResultFacts>> = {
  rotate: (state) => versionFacts(RotateState.parse(state)),
  set: (state) => versionFacts(SetState.parse(state)),
  'set-by-hand': (state) => versionFacts(SetByHandState.parse(state)),
  'rotate-role': (state) => roleFacts(StaticRoleState.parse(state)),
  'switch-login': (state) => switchFacts(DualLoginState.parse(state)),
  'rotate-user': (state) => userFacts(DynamicRoleState.parse(state)),
  'rotate-many': (state) => batchFacts(BatchState.parse(state)),
  sync: (state) => syncFacts(SyncState.parse(state)),
  renew: (state) => renewalFacts(RenewState.parse(state)),
};

const writeStates = {
  waiting: 'not-written',
  intended: 'uncertain',
  unknown: 'uncertain',
  written: 'written',
  done: 'written',
} as const;

function versionFacts(state: RotateState | SetState | SetByHandState): ResultFacts {
  const { mount, path, write, before, properties } = state;
  const written = {
    mount,
    path,
    write: writeStates[write.state],
    version: write.version,
    previousVersion: before,
    restoredVersion: 'restores' in state ? state.restores : undefined,
    keys: properties.map(({ name }) => name),
  };
  return { ...deliveryFacts(state), paths: [written] };
}

function roleFacts(state: StaticRoleState): ResultFacts {
  const { role, user, rotation } = state;
  const write = writeStates[rotation.state];
  return { ...deliveryFacts(state), roles: [{ ...role, type: 'static', user, write }] };
}

function switchFacts(state: DualLoginState): ResultFacts {
  const { role, user, old, rotation, turn, isUndo } = state;
  // An undo keeps both passwords. Its only write is the switch itself.
  const write = writeStates[isUndo ? turn : rotation.state];
  const switched = { ...role, type: 'static', user, previousUser: old.user, write } as const;
  return { ...deliveryFacts(state), roles: [switched] };
}

function userFacts(state: DynamicRoleState): ResultFacts {
  return { ...deliveryFacts(state), roles: state.roles.map((role) => ({ ...role, type: 'dynamic' })) };
}

function syncFacts(state: SyncState): ResultFacts {
  const facts = deliveryFacts(state);
  const unknown = state.unknown.map((workload): ResultEntry<'workloads'> => {
    const [kind = '', name = ''] = workload.split(' ');
    return { kind, name, state: 'unverifiable' };
  });
  return { ...facts, workloads: [...(facts.workloads ?? []), ...unknown] };
}

const batchStates = {
  waiting: 'not-started',
  rotated: 'verified',
  unproven: 'unverified',
  failed: 'failed',
} as const;

function batchFacts({ scope, isLeak, left, rotations, current }: BatchState): ResultFacts {
  const interrupted = current === undefined ? undefined : rotations.find(({ state }) => state === 'waiting');
  const items = rotations.map((each) => ({
    secret: each.target,
    ...('role' in each ? { path: credentialsPath(each.role) } : { path: each.path, keys: each.properties }),
    state: each === interrupted ? ('interrupted' as const) : batchStates[each.state],
    version: each.version,
  }));
  return { batch: { scopes: scope.split(', '), isLeak, manualCount: left.length, items } };
}

const renewalStates = {
  waiting: 'not-started',
  requested: 'pending',
  renewed: 'renewed',
  failed: 'failed',
  late: 'timed-out',
  gone: 'gone',
} as const;

function renewalFacts(state: RenewState): ResultFacts {
  const { progress, revision } = state;
  const issued =
    progress.state === 'renewed'
      ? { revision: progress.revision, notAfter: progress.notAfter }
      : { revision };
  return {
    certificate: { name: formatObjectName(state), renewal: renewalStates[progress.state], ...issued },
  };
}

type Delivery = Pick<ResultEntry<'workloads'>, 'state' | 'cause'>;

type Progress = (ReaderProgress | ConsumerProgress | DatabaseUserProgress)['state'];

const deliveryStates: Readonly<Record<Progress, Delivery>> = {
  live: { state: 'verified' },
  ready: { state: 'verified' },
  set: { state: 'verified' },
  waiting: { state: 'pending' },
  working: { state: 'unverifiable', cause: 'interrupted' },
  unprovable: { state: 'unverifiable' },
  failed: { state: 'unverifiable', cause: 'failed' },
  late: { state: 'unverifiable', cause: 'timed-out' },
  gone: { state: 'unverifiable', cause: 'gone' },
  skipped: { state: 'unverifiable', cause: 'skipped' },
};

function deliveryFacts({
  target,
  readers,
  consumers,
  databaseUsers,
}: Pick<DeliveryState, 'readers' | 'consumers' | 'databaseUsers'> & {
  readonly target: string;
}): ResultFacts {
  return {
    secret: target,
    externalSecrets: readers.map((each) => ({ name: formatObjectName(each), ...deliveryStates[each.state] })),
    workloads: consumers.map((each) => ({
      kind: each.kind,
      name: formatObjectName(each),
      restartedBy: each.by,
      ...workloadDelivery(each),
    })),
    databaseUsers: databaseUsers.map((each) => ({
      kind: each.kind,
      name: formatObjectName(each),
      user: each.user,
      ...deliveryStates[each.state],
    })),
  };
}

function workloadDelivery({ by, outdated, state }: ConsumerProgress): Delivery {
  if (by !== 'nobody') return deliveryStates[state];
  return { state: outdated === true ? 'stale' : 'no-restart-needed' };
}
