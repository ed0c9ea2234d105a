/** Creates the services for pull requests from the configuration. */

import { timeoutSignal } from '../../core/async/timer.ts';
import { defaultSecretPath, fillSecretPath } from '../../core/names/path-templates.ts';
import { defaultView, type ViewName } from '../../core/ports/fleet.ts';
import { gitopsOf, layoutOf } from '../../setup/config/fleet-layout.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import { SopsFiles } from '../../workflows/bootstrap/files.ts';
import { deletedPathRecords } from '../../workflows/proposals/deleted-paths.ts';
import { proposalRecords } from '../../workflows/proposals/proposal.ts';
import type { ManifestServices, ProposalServices } from '../../workflows/proposals/services.ts';
import type { ServiceSource } from '../feature.ts';
import { secretFinder } from './encrypted/locate.ts';
import { createManifests } from './manifests/plan/plan.ts';

/** The timeout for fetching the schema of one Kubernetes kind. */
const schemaTimeoutMs = 15_000;

/**
 * Creates the services that commands need to propose changes as pull requests. Returns undefined if no Git host is
 * configured.
 */
export function createProposalServices(source: ServiceSource): ProposalServices | undefined {
  const { configuration, version, records, encrypter, clusterOf } = source;
  if (configuration.git === undefined) return undefined;
  const { people, approval, labels, expiryDays, graceDays } = configuration.git;
  const fleet = layoutOf(configuration);
  const shared = {
    encrypter,
    sopsFiles: new SopsFiles(secretFinder(inView)),
    proposals: proposalRecords(records),
    deletedPaths: deletedPathRecords(records),
    people: new Map(Object.entries(people)),
    groups: configuration.groups,
    approval,
    labels,
    expiryDays,
    graceDays,
    generatedBy: `Chatelaine ${version}`,
  };
  const known = new Map<string, ProposalServices>();
  function inView(view: ViewName): ProposalServices {
    const { vault, mount, focus } = view;
    const key = JSON.stringify([vault, mount, focus]);
    const services = known.get(key) ?? {
      ...shared,
      ...createManifestServices(configuration, clusterOf, view),
      inView,
    };
    known.set(key, services);
    return services;
  }
  return inView(defaultView(fleet));
}

/** The services that depend on a cluster's settings, stores and schemas. */
export function createManifestServices(
  configuration: Configuration,
  clusterOf: ServiceSource['clusterOf'],
  view: ViewName,
): ManifestServices {
  const { focus, mount } = view;
  const gitops = gitopsOf(configuration, focus);
  const layout = layoutOf(configuration);
  const { store } = gitops;
  const storesOf = (each: ViewName) => clusterOf(focus, each).secretSync.stores();
  const mounts = layout.mounts.filter(({ clusters }) => focus === undefined || clusters.includes(focus));
  const hasStore = (each: ViewName): boolean =>
    storesOf(each).some(({ kind, name }) => kind === store.kind && name === store.name);
  const settings = {
    ...gitops,
    mount,
    stores: () => storesOf(view),
    secretSync: () => clusterOf(focus, view).secretSync,
    isStoreForOtherMount: () => mounts.length > 1 && !hasStore(view) && mounts.some(hasStore),
  };
  return {
    manifests: createManifests(settings, (kind) =>
      clusterOf(focus, view).schemaOf(kind, {
        signal: timeoutSignal(schemaTimeoutMs),
        requestId: 'schema',
      }),
    ),
    pathFor: (target) => fillSecretPath(gitops.secretPath ?? defaultSecretPath, target),
    learnsPaths: gitops.secretPath === undefined,
    store,
    view,
    fleet: layout,
  };
}
