/** Reads how a `vault` or `openBao` store logs in, and whether it has its own CA. */

import { z } from 'zod';
import { Namespace, ResourceName } from '../../../core/names/names.ts';
import type { VaultStore } from '../../../core/ports/survey.ts';
import { StoreLogin } from '../../../core/ports/sync-health.ts';

const role = z.string();

const mount = z.string().default('kubernetes');

function providerWith<Auth extends z.ZodType>(kubernetes: Auth) {
  return z.object({
    caBundle: z.string().optional(),
    caProvider: z.unknown().optional(),
    auth: z.object({ kubernetes: kubernetes.optional() }).optional(),
  });
}

const Manifest = z.object({
  spec: z.object({
    provider: z.object({
      vault: providerWith(z.object({ mountPath: mount, role })).optional(),
      // This provider calls the auth mount `path`.
      openBao: providerWith(
        z.object({ path: mount, role }).transform((login) => ({ mountPath: login.path, role: login.role })),
      ).optional(),
    }),
  }),
});

const ConfigMapKey = z.object({
  type: z.literal('ConfigMap'),
  namespace: Namespace.optional(),
  name: ResourceName,
  key: z.string(),
});

/** Returns undefined for a store of another provider. */
export function readStoreAuth(object: unknown): Pick<VaultStore, 'login' | 'authority'> | undefined {
  const { vault, openBao } = Manifest.safeParse(object).data?.spec.provider ?? {};
  const provider = vault ?? openBao;
  if (provider === undefined) return undefined;
  const { caBundle: bundle, caProvider } = provider;
  return {
    login: provider.auth?.kubernetes,
    ...((bundle ?? caProvider) !== undefined && {
      authority: { bundle, configMap: ConfigMapKey.safeParse(caProvider).data },
    }),
  };
}

const SecretRef = z.object({ name: z.string(), namespace: z.string().optional() });

const Login = z.object({
  auth: z.object({
    tokenSecretRef: SecretRef.optional(),
    appRole: z.object({ secretRef: SecretRef.optional() }).optional(),
  }),
});

const LoginManifest = z.object({
  spec: z.object({ provider: z.object({ vault: Login.optional(), openBao: Login.optional() }) }),
});

/** If a store names several methods, External Secrets uses them in this order. */
export function readStoreLogin(object: unknown): StoreLogin {
  const { vault, openBao } = LoginManifest.safeParse(object).data?.spec.provider ?? {};
  const { tokenSecretRef, appRole } = (vault ?? openBao)?.auth ?? {};
  if (tokenSecretRef !== undefined)
    return StoreLogin.parse({ method: 'token', secret: nameOf(tokenSecretRef) });
  if (appRole !== undefined)
    return StoreLogin.parse({ method: 'appRole', secret: nameOf(appRole.secretRef) });
  const login = readStoreAuth(object)?.login;
  return login === undefined ? { method: 'other' } : StoreLogin.parse({ method: 'kubernetes', ...login });
}

function nameOf(secret: z.infer<typeof SecretRef> | undefined): string | undefined {
  return secret?.namespace === undefined ? secret?.name : `${secret.namespace}/${secret.name}`;
}
