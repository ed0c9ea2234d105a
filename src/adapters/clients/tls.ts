/** Decides which server certificates a connection accepts. */

import { isIP } from 'node:net';
import tls, { type ConnectionOptions, type PeerCertificate } from 'node:tls';

/** `unanswered` may mean a missing client certificate, because some gateways then just hang up. */
export type ConnectionFailure = 'tls' | 'unanswered' | 'unreachable';

export interface TlsSettings {
  /** PEM of a root CA, an intermediate CA or the server's own certificate. With it, nothing else is trusted. */
  readonly ca?: ConnectionOptions['ca'];
  /** Returns the client's certificate and private key. */
  readonly client?: (() => Pick<ConnectionOptions, 'cert' | 'key'>) | undefined;
  /** The name that the certificate must have, instead of the URL's host. */
  readonly serverName?: string | undefined;
  readonly skipsVerification?: boolean | undefined;
  /** Called when a request gets no response. */
  readonly onFailure?: (cause: ConnectionFailure) => void;
  /** Called with the server's verified chain after each full handshake. */
  readonly onCertificate?: (host: string, certificate: PeerCertificate) => void;
}

export function tlsOptions({
  ca,
  client,
  serverName,
  skipsVerification,
  onCertificate,
}: TlsSettings): Omit<ConnectionOptions, 'port'> {
  return {
    // As in Go, a trusted certificate needn't be a root.
    ...(ca && { ca, allowPartialTrustChain: true }),
    ...client?.(),
    // TLS doesn't allow an IP address as the name that the client asks for.
    ...(serverName !== undefined && isIP(serverName) === 0 && { servername: serverName }),
    ...((serverName ?? onCertificate) !== undefined && {
      checkServerIdentity(host, certificate) {
        const mismatch = tls.checkServerIdentity(serverName ?? host, certificate);
        if (mismatch === undefined) onCertificate?.(host, certificate);
        return mismatch;
      },
    }),
    ...(skipsVerification === true && { rejectUnauthorized: false }),
  };
}

/** Makes this process trust the operating system's CAs too, as kubectl and the Vault CLI do. */
export function trustSystemCas(): void {
  // Node.js has this function since 24.5.
  if (Object.hasOwn(tls, 'setDefaultCACertificates'))
    tls.setDefaultCACertificates([...tls.getCACertificates('default'), ...tls.getCACertificates('system')]);
}
