/**
 * The fixed words of cert-manager's status messages, and of the errors that it commonly appends. The rest is whatever
 * an issuer or a DNS provider's client said, which can quote a credential.
 */

export const certManagerMessages = [
  'Certificate is up to date and has not expired',
  'Certificate expired',
  'Issuing certificate as Secret does not exist',
  'Issuing certificate as Secret does not contain a certificate',
  'Issuing certificate as Secret does not contain a private key',
  'Issuing certificate as Secret does not contain any data',
  'Issuing certificate as Secret contains an invalid key-pair',
  'Issuing certificate as Secret was previously issued',
  'Existing issued Secret is not up to date for spec',
  'Existing private key is not up to date for spec',
  'Fields on existing CertificateRequest resource not up to date',
  'Renewing certificate as renewal was scheduled',
  'Certificate re-issuance manually triggered',
  'The certificate request has failed to complete and will be retried',
  'Referenced "Issuer" not found',
  'Referenced "ClusterIssuer" not found',
  'Referenced issuer does not have a Ready status condition',
  'Required secret resource not found',
  'Waiting on certificate issuance from order',
  'Failed to wait for order resource',
  'Failed to register ACME account',
  'Failed to verify ACME account',
  'Account private key is invalid',
  'Error getting keypair for CA issuer',
  'Failed to get certificate key pair',
  'Error signing certificate',
  'Failed to initialize Vault client',
  'Failed to initialise vault client for signing',
  'Vault failed to sign certificate',
  'Vault is not initialized or is sealed',
  // The error types of RFC 8555, section 6.7.
  ...['rateLimited', 'rejectedIdentifier', 'unauthorized', 'caa', 'dns', 'connection'].map(
    (type) => `acme:error:${type}`,
  ),
  'permission denied',
  'connection refused',
  'no such host',
  'deadline exceeded',
];
