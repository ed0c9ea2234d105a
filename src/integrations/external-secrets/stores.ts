/** Decides which Vault a store or generator points at. */

import { z } from 'zod';
import { boundedText, Conditions, readyCondition } from '../../clients/kubernetes/fields.ts';
import { Namespace, RoleName, VaultMount } from '../../core/names.ts';
import { trimEndSlashes, trimSlashes } from '../../core/text.ts';
import type { ReadyCondition } from '../../ports/secret-sync.ts';
import { isAsApplied, Ownership } from '../flux/ownership.ts';
import type { StoreRef } from './external-secret.ts';
import type { VaultLayout } from './key-paths.ts';

/** What is cached of a SecretStore or a ClusterSecretStore. */
export interface StoreSummary extends StoreRef {
  readonly namespace?: Namespace;
  readonly ready: ReadyCondition;
  /** Whether it reads something else than Vault or OpenBao. */
  readonly isOtherProvider: boolean;
  /** Whether nobody but Flux has set what it reads by. */
  readonly isAsApplied: boolean;
  /** Absent for a store of another provider. */
  readonly vault?: VaultLayout & { readonly server: string; readonly namespace: string };
}

const Manifest = z.object({
  metadata: Ownership.extend({ name: z.string(), namespace: Namespace.optional() }),
  spec: z.object({
    provider: z
      .object({
        vault: z
          .object({
            server: boundedText(),
            path: boundedText().optional(),
            version: z.enum(['v1', 'v2']).catch('v2'),
            namespace: boundedText().optional(),
          })
          .optional(),
        openbao: z.unknown().optional(),
      })
      .optional(),
  }),
  status: z.object({ conditions: Conditions.optional() }).optional(),
});

/** Throws a ZodError for anything but a store. */
export function readStore(kind: StoreRef['kind'], object: unknown): StoreSummary {
  const { metadata, spec, status } = Manifest.parse(object);
  const { vault, openbao } = spec.provider ?? {};
  return {
    isOtherProvider: vault === undefined && openbao === undefined,
    isAsApplied: isAsApplied(metadata, (field) => field === 'f:provider'),
    kind,
    name: metadata.name,
    namespace: metadata.namespace,
    ready: readyCondition(status?.conditions ?? []),
    ...(vault === undefined
      ? {}
      : {
          vault: {
            server: vault.server,
            version: vault.version,
            namespace: vault.namespace ?? '',
            path: vault.path,
          },
        }),
  };
}

/** What is known of a VaultDynamicSecret: which path of which Vault it reads, and how it logs in there. */
export interface Generator {
  readonly namespace: Namespace;
  readonly name: string;
  readonly path: string;
  readonly vault: VaultLayout & { readonly server: string; readonly namespace: string };
  /** Whether only Flux has set what it reads. */
  readonly isAsApplied: boolean;
  /** Absent if it doesn't log in by Kubernetes. */
  readonly auth?: { readonly mountPath: string; readonly role: string } | undefined;
}

/** Threat: a tenant's own object, whose names would run something for the administrator who pastes a command with them. */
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

/** The Vault that the bot writes to, to tell its stores from others. */
export interface VaultIdentity {
  /** Every address by which stores may name it: `http://vault.security.svc:8200`. */
  readonly addresses: readonly string[];
  /** Vault's own namespace, where it has any. */
  readonly namespace?: string;
  /** The KV v2 mount, without slashes at its ends. */
  readonly mount: string;
}

/** Whether a store is for the bot's mount: its path says so, or leaves the mount to the keys. */
export function pointsAtMount(store: StoreSummary, identity: VaultIdentity): boolean {
  const layout = layoutInOwnVault(store, identity);
  if (layout === undefined) return false;
  return layout.path === undefined || trimSlashes(layout.path) === identity.mount;
}

/** The layout of a store with the bot's Vault server and Vault namespace. Its mount may be another one. */
export function layoutInOwnVault(
  store: Pick<StoreSummary, 'vault'> | undefined,
  identity: VaultIdentity,
): VaultLayout | undefined {
  const { vault } = store ?? {};
  if (vault === undefined) return undefined;
  const isSameServer = identity.addresses.some((address) => sameAddress(address, vault.server));
  return isSameServer && trimSlashes(vault.namespace) === trimSlashes(identity.namespace ?? '')
    ? vault
    : undefined;
}

function sameAddress(one: string, other: string): boolean {
  const [a, b] = [normaliseAddress(one), normaliseAddress(other)];
  return a !== undefined && a === b;
}

/**
 * Letter case in the host, the scheme's default port and a slash at the end make no difference. Nor does how much of its
 * name a Service is called by: `vault.security`, `vault.security.svc`, `vault.security.svc.cluster.local`.
 */
function normaliseAddress(text: string): string | undefined {
  if (!URL.canParse(text)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(text);
  const host = hostname.replace(/\.$/, '').replace(/^([^.]+\.[^.]+)\.svc(?:\.cluster\.local)?$/, '$1');
  return `${protocol}//${host}:${port}${trimEndSlashes(pathname)}`;
}
