/**
 * The fixed words of External Secrets' Ready messages, from externalsecret_controller.go and secretstore/common.go.
 * Since 2.10 (external-secrets#6834), the API server's refusal follows them. It quotes an invalid label or key name,
 * which a template may have made from a value.
 */

export const readFailed = 'could not get secret data from provider';

export const updateFailed = 'could not update secret';

export const externalSecretMessages = [
  'secret synced',
  'secret retained',
  'secret deleted',
  'secret will not be created',
  readFailed,
  updateFailed,
  'could not update secret, target is immutable',
  'could not delete secret',
  'could not delete orphaned secrets',
  'failed to take ownership of target secret',
  'target is owned by another ExternalSecret',
];

export const storeMessages = [
  'store validated',
  'unable to create client',
  'unable to validate store',
  'could not determine validation status',
];
