/** Extends the harness of harness.ts with a Git repository, for tests of proposals. */

import { randomBytes } from 'node:crypto';
import { createEncrypter } from '../../src/adapters/clients/sops/write-secret.ts';
import { systemClock } from '../../src/core/clock.ts';
import { silentLog } from '../../src/core/log.ts';
import type { Namespace } from '../../src/core/names/names.ts';
import { fillSecretPath, type SecretPathTemplate } from '../../src/core/names/path-templates.ts';
import type { Random } from '../../src/core/secret-value.ts';
import type { Role } from '../../src/engine/leader-election.ts';
import type { Grant } from '../../src/engine/permissions/permissions.ts';
import { secretFinder } from '../../src/features/pull-requests/encrypted/locate.ts';
import { ProposalWatch } from '../../src/features/pull-requests/watch/watch.ts';
import { SopsFiles } from '../../src/workflows/bootstrap/files.ts';
import { createDataChecks } from '../../src/workflows/lost-data/hold.ts';
import { deletedPathRecords } from '../../src/workflows/proposals/deleted-paths.ts';
import { type Proposals, proposalRecords } from '../../src/workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../src/workflows/proposals/services.ts';
import { manifests } from '../unit/features/pull-requests/manifests/repository.ts';
import { FakeGitHost } from './fake-git-host.ts';
import type { FakeWorker } from './fake-worker.ts';
import { layoutOfOne, viewpointOfOne } from './fleet-of-one.ts';
import { gitSource, kustomization, sightOf } from './flux-objects.ts';
import { admin, type Harness, keepingSurface, mediaPerson, openHarness, type Through } from './harness.ts';
import { recordsIn } from './records.ts';
import { waitFor } from './until.ts';

export interface GitHarness extends Harness {
  readonly gitHost: FakeGitHost;
  readonly proposals: Proposals;
  /** Runs the leader's proposal watch until `settled` returns true. Fails after 45 seconds. */
  follow(settled: () => boolean | Promise<boolean>): Promise<void>;
  /** The problems that block proposals, as the watch reports them. */
  problems(): readonly string[];
}

/** The private half of this key was discarded. */
const recipient = 'age1sx496naeqajucccymcx4c74qlusd9ufywj09rqkesx5rzq89fyvsv7rwgg';
const rules = `creation_rules:
  - path_regex: kubernetes/apps/media/.*\\.sops\\.ya?ml
    encrypted_regex: "^(data|stringData)$"
    age: ${recipient}
`;
const kustomizationYaml = `---
# yaml-language-server: $schema=https://json.schemastore.org/kustomization
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ./helmrelease.yaml
`;

/** The ExternalSecret `media/jellyfin` in Git. It reads each key by name. */
export const readByName = `---
# yaml-language-server: $schema=https://example.org/externalsecret.json
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: jellyfin
spec:
  refreshInterval: 1h # as the others
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: jellyfin
  data:
    - secretKey: api-key
      remoteRef:
        key: kv/data/media/jellyfin
        property: api-key
`;

/** The ExternalSecret `media/plex` in Git. It extracts a whole path, and its template selects the keys. */
export const readWhole = `---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: plex
spec:
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: plex-secret
    template:
      data:
        PLEX_CLAIM: "{{ .claim }}"
  dataFrom:
    - extract:
        key: media/plex
`;

function existing(app: string, externalSecret: string): Readonly<Record<string, string>> {
  const folder = `kubernetes/apps/media/${app}/app`;
  return {
    [`${folder}/kustomization.yaml`]: kustomizationYaml.replace(
      '  - ./helm',
      '  - ./externalsecret.yaml\n  - ./helm',
    ),
    [`${folder}/externalsecret.yaml`]: externalSecret,
    [`${folder}/helmrelease.yaml`]: '---\nkind: HelmRelease\n',
  };
}

export interface GitHarnessOptions {
  readonly expiryDays?: number;
  /** Makes this a second bot instance of the given harness, which resumes unfinished work. */
  readonly over?: GitHarness;
  readonly through?: Through;
  readonly leaseSeconds?: number;
  /** The random source for generated values. */
  readonly random?: Random;
  readonly worker?: FakeWorker;
  readonly labels?: readonly string[];
  readonly graceDays?: number;
  readonly approval?: ProposalServices['approval'];
  /** Maps actors to their Git host accounts. Default: the admin is ada, and the media user is kim. */
  readonly people?: ProposalServices['people'];
  readonly grants?: readonly Grant[];
  /** Whether a one-time page is configured. */
  readonly page?: boolean;
  /** The bot's role in the leader election. Default: leader. */
  readonly role?: () => Role;
  readonly isQuiet?: () => boolean;
  readonly alertsChannel?: string;
}

/**
 * Opens a harness whose repository has the app `media/jellyseerr` without a secret. Each app has its own Flux
 * Kustomization.
 */
export function openGitHarness(options: GitHarnessOptions = {}): GitHarness {
  const { expiryDays = 14, labels = [], over, through = (_port, target) => target, leaseSeconds } = options;
  const folder = 'kubernetes/apps/media/jellyseerr';
  const repository =
    over?.gitHost ??
    new FakeGitHost({
      [`${folder}/app/kustomization.yaml`]: kustomizationYaml,
      [`${folder}/app/helmrelease.yaml`]: '---\nkind: HelmRelease\n',
      ...existing('jellyfin', readByName),
      ...existing('plex', readWhole),
      'README.md': '# Homelab\n',
      '.sops.yaml': rules,
    });
  const forge = through('forge', repository);
  const kept: { proposals?: Proposals } = {};
  const usualPeople = new Map([
    [admin.id, ['ada']],
    [mediaPerson.id, ['kim']],
  ]);
  const { people = usualPeople } = options;
  const harness = openHarness({
    through,
    page: options.page ?? false,
    worker: options.worker,
    ...(options.grants === undefined ? {} : { grants: options.grants }),
    ...(over === undefined ? {} : { over }),
    ...(options.random === undefined ? {} : { random: options.random }),
    ...(leaseSeconds === undefined ? {} : { leaseSeconds }),
    gitHost: forge,
    gitops: (records) => {
      kept.proposals = proposalRecords(records);
      const services: ProposalServices = {
        ...viewpointOfOne,
        inView: () => services,
        manifests: manifests(),
        encrypter: createEncrypter({ random: randomBytes, clock: systemClock }),
        sopsFiles: new SopsFiles(secretFinder(() => services)),
        proposals: kept.proposals,
        deletedPaths: deletedPathRecords(records),
        graceDays: options.graceDays ?? 30,
        people,
        approval: options.approval ?? 'second-person',
        labels,
        expiryDays,
        pathFor: (target) => fillSecretPath('{namespace}/{app}' as SecretPathTemplate, target),
        generatedBy: 'Chatelaine test',
      };
      return services;
    },
  });
  harness.flux.sight = sightOf(
    ['jellyseerr', 'jellyfin', 'plex'].map((app) =>
      kustomization(`flux-system/${app}`, {
        path: `kubernetes/apps/media/${app}/app`,
        targetNamespace: 'media' as Namespace,
        decryption: { provider: 'sops' },
      }),
    ),
    [gitSource('flux-system/home-ops')],
  );
  const proposals = kept.proposals;
  if (proposals === undefined) throw new Error('the harness keeps no proposals');
  const retired = deletedPathRecords(recordsIn(through('leases', harness.leases)));
  const watch = new ProposalWatch({
    gitHost: forge,
    fleet: layoutOfOne,
    gitops: {
      ...viewpointOfOne,
      inView: () => {
        throw new Error('a fleet of one stores no view');
      },
      manifests: manifests(),
      proposals,
      deletedPaths: retired,
      graceDays: 30,
      people,
      approval: options.approval ?? 'second-person',
      labels,
      expiryDays,
      pathFor: (target) => fillSecretPath('{namespace}/{app}' as SecretPathTemplate, target),
      generatedBy: 'Chatelaine test',
    },
    ports: harness.view,
    records: recordsIn(harness.leases),
    operations: harness.operations,
    surface: through('surface', keepingSurface(harness)),
    vault: through('vault', harness.vault),
    cluster: harness.cluster,
    secretSync: harness.cluster,
    deployer: through('deployer', harness.flux),
    freezes: harness.freezes,
    createDataCheck: createDataChecks({ records: recordsIn(harness.leases), clock: systemClock }),
    conflictMs: 0,
    role: options.role ?? (() => 'leader'),
    isQuiet: options.isQuiet,
    alertsChannel: options.alertsChannel,
    pollMs: 20,
    applyMs: 2_000,
    syncMs: 2_000,
    clock: systemClock,
    log: silentLog,
  });
  return {
    ...harness,
    gitHost: repository,
    proposals,
    problems: () => watch.problems(),
    async follow(settled) {
      const stop = new AbortController();
      const running = Promise.all(watch.loops().map((each) => each.run(stop.signal)));
      try {
        await waitFor(settled, 'the proposals to settle', 45_000, 10);
      } finally {
        stop.abort();
        await running;
      }
    },
  };
}
