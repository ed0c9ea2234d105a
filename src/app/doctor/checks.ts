/** Lists the doctor checks for the configured systems. */

import type { GitAdapter } from '../../adapters/clients/git/connect.ts';
import type { WebhookDoctorOptions } from '../../adapters/clients/git/webhook-doctor.ts';
import type { VaultAdapter } from '../../adapters/clients/vault/connect.ts';
import type { KubernetesAdapter } from '../../adapters/cluster/connect.ts';
import type { Call } from '../../core/async/call.ts';
import type { DoctorCheck } from '../../core/ports/doctor.ts';
import { isFleetOfOne } from '../../core/ports/fleet.ts';
import { createStoredRecordInspector } from '../../engine/doctor.ts';
import type { Operation } from '../../engine/operation.ts';
import { permissionsFrom } from '../../engine/permissions/check-permission.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { DoctorSource } from '../../features/feature.ts';
import { createSlackDoctorCheck, type SlackCheckOptions } from '../../interfaces/slack/doctor.ts';
import { isListening } from '../../interfaces/web/listen.ts';
import { webhookPath } from '../../interfaces/web/webhook.ts';
import { createConfigurationDoctorCheck } from '../../setup/config/doctor.ts';
import { layoutOf } from '../../setup/config/fleet-layout.ts';
import type { LoadedConfiguration } from '../../setup/config/load.ts';
import type { SecretSource } from '../../setup/config/schema/fields.ts';
import type { VaultSection } from '../../setup/config/schema/vault.ts';
import { createDataLossCheck } from '../../workflows/lost-data/doctor.ts';
import { proposalRecords } from '../../workflows/proposals/proposal.ts';
import { secretsAwaitingValues } from '../../workflows/proposals/stored-proposals.ts';
import type { StartOptions } from '../connect/adapters.ts';
import type { FleetConnections } from '../connect/fleet.ts';
import { proxyFor, slackProxyOptions } from '../connect/proxy.ts';
import { features } from '../features.ts';
import { createAlertmanagerCheck } from './alertmanager.ts';
import { type AwaitingValues, fleetChecks, namespacesOfFleet, vaultLookups } from './fleet.ts';
import { issuerChecks } from './issuers.ts';
import { recordChecks } from './record-checks.ts';
import { unmanagedSecretsCheck } from './unmanaged.ts';

export interface Adapters extends Pick<SlackCheckOptions, 'slackHealth'> {
  readonly isBot?: boolean;
  /** The operations that a running bot can resume. */
  readonly kinds?: readonly Operation[];
  /** Each adapter is absent if it isn't configured or couldn't be created. */
  readonly vault?: VaultAdapter | undefined;
  readonly kubernetes?: KubernetesAdapter | undefined;
  /** Every cluster and Vault. `vault` and `kubernetes` are then the main Vault and the bot's own cluster. */
  readonly fleet?: FleetConnections | undefined;
  readonly git?: GitAdapter | undefined;
  /** The store of the bot's signed records. Absent if the signing keys can't be read. */
  readonly records?: RecordStore | undefined;
}

export function createDoctorChecks(
  { loaded, log, clock }: StartOptions,
  parts: Adapters,
): readonly DoctorCheck[] {
  const { configuration } = loaded;
  const { kubernetes, git, records, slackHealth } = parts;
  const layout = layoutOf(configuration);
  const fleet = isFleetOfOne(layout) ? undefined : parts.fleet;
  const awaitingValues = (call: Call): Promise<ReadonlySet<string>> =>
    secretsAwaitingValues(records && { proposals: proposalRecords(records), fleet: layout }, call);
  return [
    createConfigurationDoctorCheck({
      configuration,
      namespaces: async (call) =>
        fleet === undefined
          ? kubernetes?.objects.namespaces(call)
          : namespacesOfFleet(configuration, fleet, call),
      readers: () => (kubernetes?.cluster.health().ready === true ? kubernetes : undefined),
    }),
    ...(configuration.slack === undefined
      ? []
      : [
          createSlackDoctorCheck({
            mode: configuration.slack.mode,
            botToken: readToken(loaded, configuration.slack.botToken),
            appToken: readToken(loaded, configuration.slack.appToken),
            slackApiUrl: configuration.slack.apiUrl,
            fetch: slackProxyOptions(proxyFor(loaded, 'slack')).fetch,
            people: configuredPeople(loaded),
            log,
            slackHealth,
          }),
        ]),
    ...(configuration.alerts?.alertmanager ? [createAlertmanagerCheck({ loaded, clock })] : []),
    ...(fleet === undefined
      ? singleClusterChecks(configuration.vault, parts, awaitingValues)
      : fleetChecks(configuration, fleet, awaitingValues)),
    ...issuerChecks(configuration, connectionsOf(parts), clock),
    ...(records === undefined
      ? []
      : [
          createStoredRecordInspector(records, recordChecks(parts.kinds)),
          createDataLossCheck(records, layout),
        ]),
    ...(git === undefined ? [] : [git.inspector(webhookCheckOptions(loaded, parts.isBot === true))]),
    ...features.flatMap(({ doctorChecks }) => doctorChecks?.(doctorSourceOf(loaded, parts)) ?? []),
  ];
}

function doctorSourceOf(
  { configuration, grants }: LoadedConfiguration,
  { kubernetes, records, git }: Adapters,
): DoctorSource {
  const ownCluster = kubernetes && {
    cluster: kubernetes.cluster,
    secretSync: kubernetes.secretSync,
    permissions: permissionsFrom(grants, kubernetes),
    waitForCaches: (call: Call) => kubernetes.objects.waitForCaches(call),
  };
  return { configuration, records, gitHost: git?.gitHost, ownCluster };
}

/** For a fleet of one, `chatelaine doctor` connects to the Vault and to the cluster separately. */
function connectionsOf({
  fleet,
  vault,
  kubernetes,
}: Adapters): Pick<FleetConnections, 'vaultOf' | 'clusterOf'> | undefined {
  return fleet ?? (vault && kubernetes && { vaultOf: () => vault, clusterOf: () => kubernetes });
}

function singleClusterChecks(
  section: VaultSection,
  { vault, kubernetes }: Adapters,
  awaitingValues: AwaitingValues,
): readonly DoctorCheck[] {
  const reads = async (call: Call) =>
    kubernetes?.objects.vaultReads(await awaitingValues(call), call) ?? { paths: [], staticRoles: [] };
  return [
    ...(vault === undefined ? [] : [vault.inspector(reads)]),
    ...(kubernetes?.inspectors({ ...vaultLookups(section, vault), awaitingValues }) ?? []),
    ...(kubernetes === undefined ? [] : [unmanagedSecretsCheck([kubernetes])]),
  ];
}

function readToken({ secret }: LoadedConfiguration, source: SecretSource | undefined): string | undefined {
  try {
    return source === undefined ? undefined : secret(source)() || undefined;
  } catch {
    // The configuration check reports the unreadable token.
    return undefined;
  }
}

/** Maps each Slack user ID in `groups` and `grants` to a configuration key that lists it, such as `grants[0]`. */
function configuredPeople({
  configuration: { grants, groups },
}: LoadedConfiguration): ReadonlyMap<string, string> {
  const named = [
    ...Object.entries(groups).flatMap(([name, ids]) => ids.map((id) => [id, `groups.${name}`] as const)),
    ...grants.flatMap(({ to }, index) => to.map((id) => [id, `grants[${index}]`] as const)),
  ];
  return new Map(named.filter(([id]) => /^[UW][A-Z0-9]+$/.test(id)));
}

function webhookCheckOptions(
  { configuration, secret }: LoadedConfiguration,
  isServed: boolean,
): WebhookDoctorOptions | undefined {
  const webhook = configuration.git?.webhook;
  if (webhook === undefined) return undefined;
  const { port } = webhook;
  return {
    path: webhookPath,
    port,
    secret: secret(webhook.secret),
    listens: ({ signal }) => isListening(port, signal),
    isServed,
  };
}
