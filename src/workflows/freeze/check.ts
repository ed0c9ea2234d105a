/** The freeze check that an operation must pass before it changes anything. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { Clock } from '../../core/clock.ts';
import { refuseWriteInDryRun } from '../../core/plan.ts';
import type { LoginChecks } from '../../core/ports/login-checks.ts';
import type { CreateFreezeCheck, Ports } from '../../engine/operation.ts';
import type { Touched } from '../../engine/permissions/freeze-scope.ts';
import type { Permissions } from '../../engine/permissions/permissions.ts';
import { assertCallPermitted } from '../../engine/permitted-calls.ts';
import { frozenError } from './frozen-error.ts';
import { findBlockingFreeze } from './state.ts';
import type { Freezes } from './store.ts';
import { touchedInClusters } from './touched-clusters.ts';

export interface FreezeCheckOptions {
  readonly freezes: Freezes;
  readonly permissions: Permissions;
  readonly clock: Clock;
}

const retryPauseMs = 500;

/**
 * How often to check again when a freeze may apply in a cluster for which the bot has no data. A bot pod that has
 * just taken over an operation may still be loading that cluster, which shouldn't end the operation.
 */
const maxWaitsForCluster = 20;

/**
 * Creates the freeze check that an operation must pass before each step and each change. Nothing may
 * be changed while the freezes can't be read, so the check retries for as long as the call lasts, and then throws the
 * last error.
 */
export function createFreezeChecks({ freezes, permissions, clock }: FreezeCheckOptions): CreateFreezeCheck {
  return (touches, assertHeld, view, checkData = async () => undefined) => {
    const touched = (): Touched => touchedInClusters(touches(), view);
    const clusters = () => view?.fleet.clusters ?? [];
    async function pass(call: Call): Promise<void> {
      for (let attempt = 1; ; attempt += 1) {
        call.signal.throwIfAborted();
        try {
          await checkData(call);
          // The result is at most a second old.
          const freeze = findBlockingFreeze(await freezes.readRecent(), touched, clusters());
          if (freeze !== undefined && 'unreachable' in freeze && attempt < maxWaitsForCluster) {
            await clock.sleep(retryPauseMs, call.signal);
            continue;
          }
          if (freeze !== undefined) throw frozenError(freeze, { permissions, actor: call.actor });
          call.signal.throwIfAborted();
          const renewal = assertHeld();
          if (renewal === undefined) return;
          await renewal;
        } catch (error) {
          if (!isRecoverable(error, call)) throw error;
          await clock.sleep(retryPauseMs, call.signal).catch(() => {
            throw error;
          });
        }
      }
    }
    return {
      pass,
      prefetch: (reuseMs) => freezes.prefetch(reuseMs),
      restrict: (ports) => restrictPorts(ports, allowedWhileFrozen, pass),
    };
  };
}

type Methods<Port> = readonly (keyof Port)[];

type PortMethods = { readonly [Name in keyof Ports]-?: Methods<NonNullable<Ports[Name]>> } & {
  readonly logins: Methods<LoginChecks>;
};

/** The methods that only read. Every other method, including future ones, counts as a change. */
const reads: PortMethods = {
  vault: [
    'metadata',
    'keys',
    'versionKeys',
    'versionLimit',
    'mayRequireMetadataCas',
    'list',
    'staticRole',
    'dynamicRole',
    'accessTerms',
    'accessTicket',
    'accessLogins',
    'accessEnd',
    'clusterId',
    'knownClusterId',
    'replicas',
    'raft',
    'writeCount',
    'fault',
    'expiringCertificate',
    'session',
  ],
  // `policyStatus` sends only a dry-run request, so it changes nothing.
  cluster: ['health', 'reconnect', 'namespaces', 'policyStatus'],
  secretSync: [
    'externalSecrets',
    'externalSecret',
    'otherExternalSecrets',
    'previewSecret',
    'secretOwners',
    'readersOf',
    'readersOfRole',
    'possibleReadersOf',
    'syncHealth',
    'storeCause',
    'testWebhook',
    'predictEffects',
    'secretContents',
    'foreignReadersOf',
    'definingObjects',
    'stores',
    'failures',
    'awaitSync',
  ],
  workloads: [
    'workloadsUsing',
    'secretsNamedBy',
    'unreadyWorkloads',
    'otherHolders',
    'explainUnusedSecrets',
    'tryRestart',
    'pods',
    'mayReachServer',
    'isServerAt',
    'budgetsOf',
    'watchRollout',
    'awaitRollout',
  ],
  databases: ['databasesIn', 'databaseUsers', 'passwordsSetAtStart', 'seenSecret', 'awaitPassword'],
  snapshots: ['status', 'awaitEnd'],
  worker: ['awaitRestore'],
  logins: ['awaitOutcome'],
  deployer: ['deployments', 'reviewedSources'],
  certificates: ['list', 'find', 'issuers', 'lastRequest', 'awaitRenewed'],
  gitHost: [
    'info',
    'lacksRequiredSignature',
    'tokenExpiry',
    'head',
    'readFile',
    'listFolder',
    'listFiles',
    'isDescendant',
    'findProposals',
    'newestProposal',
    'proposal',
    'pushes',
    'reviews',
    'commentedApprovals',
    'changedFiles',
  ],
};

const allowedWhileFrozen: PortMethods = {
  ...reads,
  // This only triggers validation of the store.
  secretSync: [...reads.secretSync, 'revalidateStore'],
  // Taking a snapshot changes no secret, so a freeze doesn't stop it.
  snapshots: [...reads.snapshots, 'start'],
  // A login changes nothing either.
  logins: [...reads.logins, 'start'],
  // This reports who approved, and changes nothing in the pull request.
  gitHost: [...reads.gitHost, 'setStatus'],
};

/** Returns the ports for a dry run: behind a check that never passes. */
export function readOnlyPorts(ports: Ports): Ports {
  return restrictPorts(ports, reads, refuseWriteInDryRun);
}

function restrictPorts(ports: Ports, allowed: PortMethods, pass: (call: Call) => Promise<void>): Ports {
  const restrict = <Port extends object>(
    port: Port,
    methods: Methods<Port>,
    nested: Partial<Port> = {},
  ): Port =>
    new Proxy(port, {
      get(target, name) {
        const member: unknown = Reflect.get(Object.hasOwn(nested, name) ? nested : target, name);
        if (typeof member !== 'function') return member;
        if (methods.includes(name as keyof Port)) return member.bind(target);
        // The `Call` is the last argument of every method.
        return async (...args: unknown[]) => {
          await pass(args.at(-1) as Call);
          assertCallPermitted(name, args);
          return Reflect.apply(member, target, args);
        };
      },
    });
  const { vault, cluster, secretSync, workloads, databases, snapshots, deployer, certificates, gitHost } =
    ports;
  const issuers = ports.worker?.issuers && restrict(ports.worker.issuers, ['awaitOutcome']);
  const logins = ports.worker?.logins && restrict(ports.worker.logins, allowed.logins);
  return {
    vault: restrict(vault, allowed.vault),
    cluster: restrict(cluster, allowed.cluster),
    secretSync: restrict(secretSync, allowed.secretSync),
    workloads: restrict(workloads, allowed.workloads),
    databases: restrict(databases, allowed.databases),
    snapshots: snapshots && restrict(snapshots, allowed.snapshots),
    worker: ports.worker && restrict(ports.worker, allowed.worker, { issuers, logins }),
    deployer: restrict(deployer, allowed.deployer),
    certificates: restrict(certificates, allowed.certificates),
    gitHost: gitHost && restrict(gitHost, allowed.gitHost),
  };
}
