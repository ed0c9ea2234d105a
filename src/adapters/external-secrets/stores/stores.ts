/** Decides which Vault a store or generator points at. */

import { z } from 'zod';
import { Namespace, RoleName, VaultMount } from '../../../core/names/names.ts';
import { isSameVault } from '../../../core/names/vault-address.ts';
import type { ReadyCondition, Store, StoreName } from '../../../core/ports/secret-sync.ts';
import { CheckedMount, type StoreLogin } from '../../../core/ports/sync-health.ts';
import { trimSlashes } from '../../../core/text.ts';
import { boundedText, Conditions, readyCondition } from '../../clients/kubernetes/fields.ts';
import { parseManifest } from '../../clients/kubernetes/parse-manifest.ts';
import type { ResourceRef } from '../../clients/kubernetes/resources.ts';
import { isAsApplied, Ownership } from '../../flux/ownership.ts';
import type { StoreRef } from '../external-secret.ts';
import type { VaultLayout } from '../key-paths.ts';
import { storeMessages } from '../ready-messages.ts';
import { findUnknownFields, storeFields } from '../spec-fields.ts';
import { readStoreLogin } from './auth.ts';
import { readStoreConditions } from './conditions.ts';
import { mountInNamespace } from './vault-namespaces.ts';

/** The cached part of a SecretStore or a ClusterSecretStore. */
export interface StoreSummary extends StoreRef {
  readonly namespace?: Namespace;
  readonly ready: ReadyCondition;
  readonly allows?: Store['allows'];
  /** Whether the store's provider is neither Vault nor OpenBao. */
  readonly isOtherProvider: boolean;
  /** Whether only Flux has set the store's provider. */
  readonly isAsApplied: boolean;
  /** The fields of a Vault store's spec that the bot doesn't know. Absent if there are none. */
  readonly unknownFields?: readonly string[];
  /** Set for the `kubernetes` provider, which reads the Secrets of one namespace, possibly in another cluster. */
  readonly kubernetes?: { readonly namespace: string; readonly mayBeRemote: boolean };
  /** This and the next field are absent for a store of another provider. */
  readonly login?: StoreLogin;
  readonly vault?: VaultLayout & { readonly server: string; readonly namespace: string };
}

const Provider = z.object({
  server: boundedText(),
  path: boundedText().optional(),
  version: z.enum(['v1', 'v2']).catch('v2'),
  namespace: boundedText().default(''),
});

const KubernetesProvider = z
  .object({
    remoteNamespace: boundedText().default('default'),
    server: z.object({ url: boundedText().optional() }).nullish(),
    authRef: z.unknown().optional(),
  })
  .transform(({ remoteNamespace, server, authRef }) => ({
    namespace: remoteNamespace,
    mayBeRemote:
      authRef != null || !/^(?:https:\/\/)?kubernetes\.default\b/.test(server?.url || 'kubernetes.default'),
  }));

const Manifest = z.object({
  metadata: Ownership.extend({ name: z.string(), namespace: Namespace.optional() }),
  spec: z.object({
    provider: z
      .object({
        vault: Provider.optional(),
        openBao: Provider.optional(),
        kubernetes: KubernetesProvider.optional(),
      })
      .optional(),
  }),
  status: z.object({ conditions: Conditions.optional() }).optional(),
});

/** Throws a ZodError for anything but a store. */
export function readStore(kind: StoreRef['kind'], object: unknown): StoreSummary {
  const { metadata, spec, status } = parseManifest(Manifest, object);
  const { openBao, kubernetes } = spec.provider ?? {};
  const vault =
    spec.provider?.vault ?? (openBao && { ...openBao, path: openBao.path ?? 'kv', isOpenBao: true as const });
  return {
    isOtherProvider: vault === undefined,
    isAsApplied: isAsApplied(metadata, (field) => field === 'f:provider'),
    kind,
    name: metadata.name,
    namespace: metadata.namespace,
    ready: readyCondition(status?.conditions ?? [], storeMessages),
    ...(kind === 'ClusterSecretStore' && readStoreConditions(object)),
    kubernetes,
    ...(vault && { vault, login: readStoreLogin(object), unknownFields: unknownStoreFields(object) }),
  };
}

const Headers = z.object({
  provider: z.object({ vault: z.object({ headers: z.record(z.string(), z.unknown()) }) }),
});

/**
 * Returns the fields of a store's spec that the bot doesn't know. An `X-Vault-Namespace` header is reported as such a
 * field, because it may redirect reads to another Vault namespace.
 */
function unknownStoreFields(object: unknown): readonly string[] | undefined {
  const { spec } = object as { readonly spec: unknown };
  const headers = Object.keys(Headers.safeParse(spec).data?.provider.vault.headers ?? {});
  return headers.some((name) => name.toLowerCase() === 'x-vault-namespace')
    ? ['provider.vault.headers.X-Vault-Namespace']
    : findUnknownFields(spec, storeFields);
}

/** The cached part of a VaultDynamicSecret: which path it reads from which Vault, and how it logs in. */
export interface Generator {
  readonly namespace: Namespace;
  readonly name: string;
  readonly path: string;
  readonly vault: VaultLayout & { readonly server: string; readonly namespace: string };
  /** Whether only Flux has set the generator's spec. */
  readonly isAsApplied: boolean;
  /** Absent unless the generator uses Kubernetes auth. */
  readonly auth?: { readonly mountPath: string; readonly role: string } | undefined;
}

/**
 * The names are validated because the doctor prints them in a command. Threat: a tenant picks names that run code in
 * the shell of the admin who pastes it.
 */
const KubernetesAuth = z.object({ kubernetes: z.object({ mountPath: VaultMount, role: RoleName }) });

const VaultDynamicSecret = z.object({
  metadata: Ownership.extend({ namespace: Namespace, name: z.string() }),
  spec: z.object({
    path: boundedText(),
    provider: z.object({
      server: boundedText(),
      namespace: boundedText().default(''),
      auth: z.unknown().optional(),
    }),
  }),
});

/** Throws a ZodError for anything but a VaultDynamicSecret. */
export function readGenerator(object: unknown): Generator {
  const { metadata, spec } = VaultDynamicSecret.parse(object);
  const { server, namespace, auth } = spec.provider;
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    path: spec.path,
    vault: { server, namespace, version: 'v1' },
    isAsApplied: isAsApplied(metadata, () => true),
    auth: KubernetesAuth.safeParse(auth).data?.kubernetes,
  };
}

/** Identifies the Vault that the bot writes to, so that its stores can be told from others. */
export interface VaultIdentity {
  /** Every URL that stores may use for this Vault, such as `http://vault.security.svc:8200`. */
  readonly addresses: readonly string[];
  /** The Vault namespace, if there is one. */
  readonly namespace?: string;
  /** The KV v2 mount, without leading or trailing slashes. */
  readonly mount: string;
  /** The URLs of the other configured Vaults that the cluster uses. */
  readonly otherVaults?: readonly string[];
}

/** Whether a store can read the bot's mount: its path is that mount, or it has no path and the keys name the mount. */
export function pointsAtMount(store: StoreSummary, identity: VaultIdentity): boolean {
  const layout = layoutInOwnVault(store, identity);
  if (layout === undefined) return false;
  return layout.path === undefined || trimSlashes(layout.path) === identity.mount;
}

/**
 * Returns the store's mount and KV version if the store uses the bot's Vault server and Vault namespace, and
 * undefined otherwise. The store's mount may differ from the bot's.
 */
export function layoutInOwnVault(
  store: Pick<StoreSummary, 'vault'> | undefined,
  identity: VaultIdentity,
): VaultLayout | undefined {
  const { vault } = store ?? {};
  if (vault === undefined) return undefined;
  const isSameServer = identity.addresses.some((address) => isSameVault(address, vault.server));
  return isSameServer && trimSlashes(vault.namespace) === trimSlashes(identity.namespace ?? '')
    ? vault
    : undefined;
}

/** Whether a Vault store that isn't known to use the bot's Vault may still reach it, for example through an Ingress. */
export function mayBeOwnVault(store: StoreSummary, identity: VaultIdentity): boolean {
  if (store.vault === undefined || layoutInOwnVault(store, identity) !== undefined) return false;
  return mountThrough(store, identity) !== undefined;
}

/**
 * Returns the path by which a store would reach the bot's mount. Returns undefined if it can't, because it reads
 * another configured Vault, or a Vault namespace that doesn't contain the mount.
 */
export function mountThrough(
  store: Pick<StoreSummary, 'vault' | 'unknownFields'> | undefined,
  identity: VaultIdentity,
): string | undefined {
  if (isOfOtherVault(store, identity)) return undefined;
  // A field that the bot doesn't know, such as a header, may select any namespace.
  if (store?.vault === undefined || store.unknownFields !== undefined) return identity.mount;
  const { server, namespace } = store.vault;
  const hasOwnUrl = identity.addresses.some((address) => isSameVault(address, server));
  return mountInNamespace({ server, namespace, hasOwnUrl }, identity);
}

/** Whether a store is known to read a different server, because the configuration lists that server as another Vault. */
function isOfOtherVault(
  store: Pick<StoreSummary, 'vault'> | undefined,
  { addresses, otherVaults = [] }: VaultIdentity,
): boolean {
  const server = store?.vault?.server;
  const matches = (address: string): boolean => server !== undefined && isSameVault(address, server);
  return otherVaults.some(matches) && !addresses.some(matches);
}

export function storeResource({ kind, namespace, name }: StoreName): ResourceRef {
  return { kind, name, namespace };
}

/** Returns the mount whose settings the store must be able to read. Only the `openBao` provider reads them. */
export function checkedMountOf({ vault }: StoreSummary): string | undefined {
  return vault?.isOpenBao ? CheckedMount.parse(vault.path) : undefined;
}
