/** Gives Vault a certificate from a private CA. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Agent, setGlobalDispatcher } from 'undici';
import { makeCertificate } from '../../unit/adapters/clients/vault/make-certificate.ts';
import { applyManifests } from '../servers/manifests.ts';
import { scratch } from '../servers/pods/isolate.ts';
import type { Machine } from './machine.ts';

const caName = 'Homelab CA';
const serverName = 'vault.security.svc';

/** As in most clusters, a node's name that ends in `.svc` isn't among them, nor is a pod's or a Service's address. */
const otherNames = [
  'vault-active.security.svc',
  '*.vault-internal',
  '*.vault-internal.security.svc.cluster.local',
  '127.0.0.1',
];

export interface VaultCa {
  readonly cert: string;
  readonly key: string;
  /** The variables with which the admin's CLI trusts Vault at any address. */
  readonly env: { readonly VAULT_CACERT: string; readonly VAULT_TLS_SERVER_NAME: string };
}

/** From now on, the test's own requests trust this CA, and no other. */
export async function makeVaultCa(): Promise<VaultCa> {
  const { cert, key } = makeCertificate(caName, { isAuthority: true, days: [-1, 365] });
  const file = join(scratch, 'vault-ca.pem');
  await writeFile(file, cert);
  setGlobalDispatcher(new Agent({ allowH2: false, connect: { ca: cert, servername: serverName } }));
  return { cert, key, env: { VAULT_CACERT: file, VAULT_TLS_SERVER_NAME: serverName } };
}

/** Stores the certificate in a Secret. Returns the listener's settings, and the chart values that mount the Secret. */
export async function provideCertificate({ adminApi }: Machine, ca: VaultCa) {
  const issuer = { name: caName, key: ca.key };
  const { cert, key } = makeCertificate(serverName, { otherNames, issuer, days: [-1, 365] });
  await applyManifests(adminApi, [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'security' } },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { namespace: 'security', name: 'vault-tls' },
      stringData: { 'tls.crt': cert, 'tls.key': key, 'ca.crt': ca.cert },
    },
  ]);
  return {
    listener: 'tls_cert_file = "/tls/tls.crt"\n  tls_key_file = "/tls/tls.key"',
    serverValues: {
      volumes: [{ name: 'tls', secret: { secretName: 'vault-tls' } }],
      volumeMounts: [{ name: 'tls', mountPath: '/tls' }],
      extraEnvironmentVars: { VAULT_CACERT: '/tls/ca.crt' },
    },
  };
}
