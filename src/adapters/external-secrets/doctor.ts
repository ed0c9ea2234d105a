/** Doctor checks for External Secrets. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Text } from '../../core/cards/card.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { isActiveService } from '../../core/names/vault-address.ts';
import { causedBy, type DoctorCheck, type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import type { SyncFailure } from '../../core/ports/secret-sync.ts';
import {
  describeSyncImpact,
  describeSyncProblem,
  type SyncOutage,
  syncAdvice,
} from '../../core/ports/sync-health.ts';
import type { Replica } from '../../core/ports/vault.ts';
import { serviceAdvice } from '../../core/ports/vault-nodes.ts';
import { count } from '../../core/text.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { externalSecretsGroup, findUnsupportedSync } from './api-support.ts';
import { inspectOperatorVersion } from './operator-version.ts';
import { checkStores, readStores, type StoreExpectations } from './stores/checks.ts';
import { findUnreadyRoutes } from './stores/services.ts';
import { pointsAtMount, type StoreSummary } from './stores/stores.ts';
import { failureGroup } from './sync/failure-groups.ts';

const findings = findingsFor('External Secrets');

export interface ExternalSecretsCheckOptions extends StoreExpectations {
  readonly api: KubernetesApi;
  readonly replicas: (call: Call) => Promise<readonly Replica[]>;
  readonly failures: (call: Call) => Promise<readonly SyncFailure[]>;
  /** Undefined while the caches aren't current. */
  readonly outages: (call: Call) => Promise<readonly SyncOutage[] | undefined>;
  /** ExternalSecrets from merged pull requests whose values aren't in Vault yet. */
  readonly awaitingValues?: (call: Call) => Promise<ReadonlySet<string>>;
  /**
   * Returns the references to paths in the bot's mount whose names Chatelaine doesn't support: how many there are,
   * and which ExternalSecrets have them.
   */
  readonly unsupportedReferences: () => { readonly references: number; readonly names: readonly string[] };
}

/** Checks that the External Secrets API is fully served, and that its stores use the bot's Vault. */
export function createExternalSecretsCheck(options: ExternalSecretsCheckOptions): DoctorCheck {
  return {
    area: 'External Secrets',
    async inspect(call) {
      return attempt(call, async () => {
        const served = await inspectServed(options.api, call);
        if (served.some(({ state }) => state === 'error')) return served;
        const stores = await readStores(options.api, call);
        const replicas = await options.replicas(call);
        const storeResults = checkStores(stores, options, replicas);
        const failures = await inspectFailures(options, call);
        const version = await inspectOperatorVersion(options.api, call);
        return [
          ...served,
          ...(await inspectOperator(options, call)),
          ...version,
          ...storeResults,
          ...(replicas.length > 1 ? await inspectServices(options, stores, call) : []),
          ...failures,
          ...checkUnsupported(options),
        ];
      }).recover((error) => [findings.fromError('unknown', error)]);
    },
  };
}

/** Checks the Services through which the stores reach a Vault that has several nodes. */
async function inspectServices(
  { api, vault }: ExternalSecretsCheckOptions,
  stores: readonly StoreSummary[],
  call: Call,
): Promise<readonly Finding[]> {
  const urls = stores
    .filter((store) => pointsAtMount(store, vault))
    .flatMap((store) => store.vault?.server ?? []);
  const routes = await findUnreadyRoutes(api, urls, call);
  if (routes === undefined)
    return [
      findings.notRun(
        'whether the stores’ Services route to Vault pods that aren’t ready',
        'the Services couldn’t be listed',
        serviceAdvice,
      ),
    ];
  return routes.map((url) =>
    findings.note(
      `a store uses ${url}, which also routes to ${isActiveService(url) ? 'a dead leader' : 'dead or sealed nodes'}`,
      'its Service has publishNotReadyAddresses: true',
      serviceAdvice,
    ),
  );
}

async function inspectServed(api: KubernetesApi, call: Call): Promise<readonly Finding[]> {
  const found = await findUnsupportedSync(api, call);
  return found === undefined
    ? [findings.ok(`${externalSecretsGroup}/v1 is served`, 'the API server lists its resources')]
    : [findings.error(found.problem, found.evidence, found.next)];
}

/** Stores have their own check. */
async function inspectOperator(
  { outages }: ExternalSecretsCheckOptions,
  call: Call,
): Promise<readonly Finding[]> {
  const found = await attempt(call, () => outages(call)).recover(() => undefined);
  if (found === undefined)
    return [
      findings.notRun('whether External Secrets is running', 'the bot has no current data from the cluster'),
    ];
  return found
    .filter(({ problem }) => problem.code !== 'store-not-ready')
    .map(({ problem, secrets }) =>
      (problem.code === 'controller-down' ? findings.error : findings.warning)(
        describeSyncProblem(problem),
        `it affects ${listSome(secrets.map(formatObjectName).toSorted())}`,
        [`${describeSyncImpact(problem, secrets.length)} `, ...syncAdvice(problem)],
      ),
    );
}

async function inspectFailures(
  { failures, awaitingValues }: ExternalSecretsCheckOptions,
  call: Call,
): Promise<readonly Finding[]> {
  return attempt(call, async () => {
    const all = await failures(call);
    const awaiting = [...((await awaitingValues?.(call)) ?? [])];
    return [
      ...checkFailures(all.filter((each) => !awaiting.includes(formatObjectName(each)))),
      ...awaiting.map((name) =>
        findings.ok(`${name} is waiting for its value`, 'its pull request is merged'),
      ),
    ];
  }).recover((error) => [
    causedBy([error], findings.notRun('which ExternalSecrets are failing', error.problem, error.next)),
  ]);
}

/**
 * Reports the failing ExternalSecrets with one finding for each reason, not for each object, because a broken store
 * can make a thousand of them fail.
 */
function checkFailures(failures: readonly SyncFailure[]): readonly Finding[] {
  if (failures.length === 0) return [findings.ok('no ExternalSecrets are failing', 'based on their status')];
  const byReason = Map.groupBy(failures, ({ description }) => description);
  return [...byReason].map(([description, group]) => {
    const names = group.map(formatObjectName);
    const fails =
      names.length === 1
        ? 'an ExternalSecret is failing'
        : `${count(names.length, 'ExternalSecret')} are failing`;
    return findings.warning(`${fails} (${description})`, listSome(names), suggestFix(group));
  });
}

function suggestFix([first]: readonly SyncFailure[]): Text {
  if (first === undefined) return '';
  const name = formatObjectName(first);
  if (
    first.lacksValue &&
    ![failureGroup('template-failed'), failureGroup('unrecognised')].includes(first.group)
  )
    return ['To see the affected key and the fix, run ', botCommand('secret status', { target: name })];
  return [
    `${first.fix === undefined ? '' : `${first.fix}. `}Then run `,
    botCommand('secret sync', { target: name }),
  ];
}

function checkUnsupported({ unsupportedReferences }: ExternalSecretsCheckOptions): readonly Finding[] {
  const { references, names } = unsupportedReferences();
  if (references === 0) return [];
  return [
    findings.warning(
      'some ExternalSecrets read paths with names that Chatelaine doesn’t support',
      listSome(names),
      'Move those secrets to paths that use only letters, digits and . _ @ + = ~ -, without two consecutive dots.',
    ),
  ];
}
