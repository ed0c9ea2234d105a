/** Doctor checks for External Secrets. */

import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { undefinedIfMissing } from '../../clients/kubernetes/api.ts';
import { listOf } from '../../clients/kubernetes/fields.ts';
import { describeWhere, whereOfStore } from '../../clients/kubernetes/resources.ts';
import type { Call } from '../../core/call.ts';
import type { Text } from '../../core/card.ts';
import { isRecoverable } from '../../core/interruption.ts';
import { formatObjectName } from '../../core/names.ts';
import { count } from '../../core/text.ts';
import type { DoctorCheck, Finding } from '../../ports/doctor.ts';
import { findingsFor, listSome } from '../../ports/doctor.ts';
import type { SyncFailure } from '../../ports/secret-sync.ts';
import type { Replica } from '../../ports/vault.ts';
import type { StoreSummary, VaultIdentity } from './stores.ts';
import { layoutInOwnVault, pointsAtMount, readStore } from './stores.ts';

export interface SecretsInspection {
  readonly api: KubernetesApi;
  readonly vault: VaultIdentity;
  /** The role with which the bot itself logs in to Vault. */
  readonly role?: string;
  readonly replicas: (call: Call) => Promise<readonly Replica[]>;
  readonly failures: (call: Call) => Promise<readonly SyncFailure[]>;
  /** ExternalSecrets from merged pull requests whose values aren't in Vault yet. */
  readonly awaitingValues?: (call: Call) => Promise<ReadonlySet<string>>;
  /** References into the mount whose path Chatelaine doesn't accept. */
  readonly unsupportedReferences: () => { readonly references: number; readonly names: readonly string[] };
}

const findings = findingsFor('External Secrets');

/** Checks that the External Secrets API is fully served, and that its stores use the bot's Vault. */
export function createSecretsInspector(inspection: SecretsInspection): DoctorCheck {
  return {
    area: 'External Secrets',
    async inspect(call) {
      try {
        const served = await inspectServed(inspection.api, call);
        if (served.some(({ state }) => state === 'error')) return served;
        const stores = await readStores(inspection.api, call);
        const storeResults = checkStores(stores, inspection, await inspection.replicas(call));
        const failures = await inspectFailures(inspection, call);
        return [...served, ...storeResults, ...failures, ...checkUnsupported(inspection)];
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        return [findings.fromError('unknown', error)];
      }
    },
  };
}

const group = 'external-secrets.io';

const Versions = z.object({ versions: z.array(z.object({ version: z.string() })) });

const Served = z.object({ resources: listOf(z.object({ name: z.string() })) });

const requiredResources = ['externalsecrets', 'secretstores', 'clustersecretstores'];

async function inspectServed(api: KubernetesApi, call: Call): Promise<readonly Finding[]> {
  const install = 'Install External Secrets 0.16 or newer with its CRDs; from then on v1 is served.';
  const versions = await undefinedIfMissing(api.discover(group, call));
  if (versions === undefined) {
    return [
      findings.error('External Secrets is not installed', `the API server serves no ${group}`, install),
    ];
  }
  const list = (Versions.safeParse(versions).data?.versions ?? []).map(({ version }) => version);
  if (!list.includes('v1')) {
    return [findings.error(`${group}/v1 is not served`, `served: ${list.join(', ') || 'nothing'}`, install)];
  }
  const served =
    Served.safeParse(await undefinedIfMissing(api.discover(`${group}/v1`, call))).data?.resources ?? [];
  const missing = requiredResources.filter((name) => !served.some((each) => each.name === name));
  if (missing.length > 0) {
    return [
      findings.error(
        `${group}/v1 is not served for ${missing.join(', ')}`,
        `served as v1: ${
          served
            .map(({ name }) => name)
            .filter((name) => !name.includes('/'))
            .join(', ') || 'nothing'
        }`,
        install,
      ),
    ];
  }
  return [findings.ok(`${group}/v1 is served`, list.join(', '))];
}

export interface InspectedStore extends StoreSummary {
  readonly auth?: { readonly mountPath: string; readonly role: string };
}

const List = z.object({ items: z.array(z.unknown()) });

const Auth = z.object({
  spec: z.object({
    provider: z.object({
      vault: z.object({
        auth: z.object({ kubernetes: z.object({ mountPath: z.string(), role: z.string() }) }),
      }),
    }),
  }),
});

/** Reads the stores from the API server, so that they are known even if the caches never fill. */
export async function readStores(api: KubernetesApi, call: Call): Promise<readonly InspectedStore[]> {
  const kinds = ['ClusterSecretStore', 'SecretStore'] as const;
  const found = await Promise.all(
    kinds.map(async (kind) => {
      const answer = await api.get({ kind }, `listing each ${kind}`, call, { limit: '500' });
      return (List.safeParse(answer).data?.items ?? []).map((object) => {
        const auth = Auth.safeParse(object).data?.spec.provider.vault.auth.kubernetes;
        return { ...readStore(kind, object), auth };
      });
    }),
  );
  return found.flat();
}

export interface StoreExpectations {
  readonly vault: VaultIdentity;
  readonly role?: string;
}

const storeManifest = 'manifests/external-secrets/cluster-secret-store.yaml';

/** Checks which Vault the stores use, and whether they are Ready. */
export function checkStores(
  stores: readonly InspectedStore[],
  { vault, role }: StoreExpectations,
  replicas: readonly Replica[],
): readonly Finding[] {
  const ours = stores.filter((store) => pointsAtMount(store, vault));
  const others = stores.filter(
    (store) => store.vault !== undefined && layoutInOwnVault(store, vault) === undefined,
  );
  const expected = `the bot writes to ${vault.addresses.join(' or ')}, mount ${vault.mount}`;
  if (ours.length === 0) {
    const fix = `Name the address that the stores use in vault.knownAs, or apply ${storeManifest} with yours.`;
    return [
      findings.error(
        'no store reads the mount that the bot writes to',
        `${listSome(stores.map(describeStore)) || 'there is no store'}; ${expected}`,
        fix,
      ),
    ];
  }
  return [
    ...ours.flatMap((store) => checkStore(store, role)),
    ...checkStandbyReads(ours.map(vaultClientOf), replicas),
    ...(others.length === 0
      ? []
      : [
          findings.warning(
            'stores read another Vault, so what they read is not seen',
            `${listSome(others.map(describeStore))}; ${expected}`,
            'Where it is the same Vault by another name: add that to vault.knownAs.',
          ),
        ]),
  ];
}

function describeStore(store: InspectedStore): string {
  const { vault, auth } = store;
  if (vault === undefined) return `${describeWhere(whereOfStore(store))} of another provider`;
  const login = auth === undefined ? '' : `, auth/${auth.mountPath}, role ${auth.role}`;
  return `${describeWhere(whereOfStore(store))} at ${vault.server}, mount ${vault.path ?? 'in the keys'}${login}`;
}

function checkStore(store: InspectedStore, role: string | undefined): readonly Finding[] {
  const { ready, vault, auth } = store;
  const name = describeWhere(whereOfStore(store));
  const fix = `Compare it with ${storeManifest}, and its role in Vault with manifests/vault/setup.sh.`;
  return [
    ready.status === 'True'
      ? findings.ok(`${name} is Ready`, describeStore(store))
      : findings.error(
          `${name} is not Ready: External Secrets delivers nothing`,
          `${ready.reason}: ${ready.message}; ${describeStore(store)}`,
          fix,
        ),
    ...(vault?.version === 'v1'
      ? [findings.error(`${name} reads the mount as KV v1`, describeStore(store), fix)]
      : []),
    ...(role !== undefined && auth?.role === role
      ? [
          findings.error(
            `${name} logs in with the bot’s own role`,
            `${describeStore(store)}: External Secrets has to read, and the bot must not`,
            fix,
          ),
        ]
      : []),
  ];
}

/** A store or generator through which External Secrets reads Vault. `what` names it: `ClusterSecretStore vault`. */
export interface VaultClient {
  readonly what: string;
  readonly server: string;
}

export function vaultClientOf(store: StoreSummary): VaultClient {
  return { what: describeWhere(whereOfStore(store)), server: store.vault?.server ?? '' };
}

/**
 * Checks whether External Secrets may read from a standby node. Since OpenBao 2.5, standbys serve reads themselves,
 * with some lag. A sync right after a write can then deliver the old value and still be Ready.
 */
export function checkStandbyReads(
  clients: readonly VaultClient[],
  replicas: readonly Replica[],
): readonly Finding[] {
  return clients.flatMap((client) => {
    const { what, server } = client;
    const pinned =
      replicas.length > 1 ? replicas.find(({ address }) => sameHost(address, server)) : undefined;
    if (pinned !== undefined) return [checkPinned(client, pinned)];
    const answering = replicas.filter(({ version }) => version !== undefined && standbyServesReads(version));
    if (replicas.length < 2 || answering.length === 0 || /active/.test(hostOf(server))) return [];
    return [
      findings.warning(
        `${what} may be answered by a standby, which may be behind`,
        `${server} is not known to be the active service; ${answering.map(({ name, version }) => `${name} ${version}`).join(', ')}`,
        'Point its server at the service of the active replica (vault-active, openbao-active).',
      ),
    ];
  });
}

function sameHost(one: string, other: string): boolean {
  const host = hostOf(one);
  return host !== '' && host === hostOf(other);
}

function hostOf(address: string): string {
  return URL.canParse(address) ? new URL(address).host : '';
}

function checkPinned({ what }: VaultClient, { name, state, address }: Replica): Finding {
  const fix = 'Point its server at the service, which follows the active replica.';
  const evidence = `${address} is ${name}, ${state} now`;
  return state === 'active'
    ? findings.warning(`${what} points at a single replica`, evidence, fix)
    : findings.error(`${what} points at a replica that is not active`, evidence, fix);
}

/**
 * Only OpenBao is detected, whose versions start at 2.0. HashiCorp Vault is at 1.x, and only its Enterprise edition
 * serves reads from standbys.
 */
function standbyServesReads(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 2 || (major === 2 && minor >= 5);
}

async function inspectFailures(
  { failures, awaitingValues }: SecretsInspection,
  call: Call,
): Promise<readonly Finding[]> {
  try {
    const all = await failures(call);
    const awaiting = [...((await awaitingValues?.(call)) ?? [])];
    return [
      ...checkFailures(all.filter((each) => !awaiting.includes(formatObjectName(each)))),
      ...awaiting.map((name) =>
        findings.ok(`${name} is waiting for its value`, 'its pull request is merged'),
      ),
    ];
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return [findings.unknown('which ExternalSecrets fail', error.wrong, error.next)];
  }
}

/** One finding per reason, because a broken store can make a thousand ExternalSecrets fail. */
function checkFailures(failures: readonly SyncFailure[]): readonly Finding[] {
  if (failures.length === 0) return [findings.ok('no ExternalSecret fails', 'by their status')];
  const byReason = Map.groupBy(failures, ({ says }) => says);
  return [...byReason].map(([says, group]) => {
    const names = group.map(formatObjectName);
    const fails =
      names.length === 1 ? 'an ExternalSecret fails' : `${count(names.length, 'ExternalSecret')} fail`;
    return findings.warning(`${fails}: ${says}`, listSome(names), repairOf(group));
  });
}

function repairOf([first]: readonly SyncFailure[]): Text {
  if (first === undefined) return '';
  const name = formatObjectName(first);
  if (first.lacksValue) return ['Which key, and what to do: ', { code: `/secret status ${name}` }];
  return [`${first.fix === undefined ? '' : `${first.fix}. `}Then: `, { code: `/secret sync ${name}` }];
}

function checkUnsupported({ unsupportedReferences }: SecretsInspection): readonly Finding[] {
  const { references, names } = unsupportedReferences();
  if (references === 0) return [];
  return [
    findings.warning(
      'ExternalSecrets read paths whose names Chatelaine does not take',
      listSome(names),
      'Letters, digits and . _ @ + = ~ - are taken, and no two dots in a row: move those secrets.',
    ),
  ];
}
