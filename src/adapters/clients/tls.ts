/** Decides which server certificates a connection accepts. */

import { isIP } from 'node:net';
import tls, { type ConnectionOptions, type PeerCertificate } from 'node:tls';

export interface TlsSettings {
  /** PEM of the CA that signed the server's certificate. With it, no other CA is trusted. */
  readonly ca?: string | undefined;
  /** The name that the certificate must have, instead of the URL's host. */
  readonly serverName?: string | undefined;
  readonly skipsVerification?: boolean | undefined;
  /** Called when a handshake fails. */
  readonly onFailure?: () => void;
  /** Called with the server's verified chain after each full handshake. */
  readonly onCertificate?: (host: string, certificate: PeerCertificate) => void;
}

export function tlsOptions({
  ca,
  serverName,
  skipsVerification,
  onCertificate,
}: TlsSettings): Pick<ConnectionOptions, 'ca' | 'servername' | 'checkServerIdentity' | 'rejectUnauthorized'> {
  return {
    ca,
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
