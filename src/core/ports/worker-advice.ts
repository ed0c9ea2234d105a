/** Says how to repair the setup of an issuer or a login check. Backticks mark code. */

import type { LoginStatus } from './login-checks.ts';
import type { WorkerFailure } from './worker.ts';

const setUpVault = 'Run `chatelaine init vault` in your repository.';

const needsDns = 'Without TLS, the worker must be able to resolve the server’s name, even with a proxy.';

const withoutTls = 'Without TLS, each of its URLs needs a `NAME.NAMESPACE.svc` name or a private address.';

const workerAdvice: Partial<Readonly<Record<WorkerFailure, string>>> = {
  'vault-login': setUpVault,
  'vault-denied': setUpVault,
  'admin-missing':
    'Run `chatelaine init` in your repository, which gives you the commands that create the Secret.',
  'issuer-unreachable': `Check the issuer’s URLs, and the network policies of the server’s namespace. ${needsDns}`,
  'issuer-tls': `Set the issuer’s \`caCertificates\`, or \`options.tls\` for a database. ${withoutTls}`,
  'issuer-denied': 'Give the admin login the permissions in docs/issuers.md, or correct its Secret.',
  'stored-invalid': 'Check the entry’s `path`, `key` and `user`, and the value in Vault.',
  'wrong-identity': 'Correct the entry’s `user`.',
  'invalid-settings': 'Compare the issuer’s settings with docs/issuers.md.',
  'lifetime-required': 'Give the entry a `lifetime`, such as `90d`.',
  'image-pull': 'Create the Secrets from `imagePullSecrets` in the worker’s namespace too.',
};

/** Undefined if the reason has no usual cause. */
export function adviceForWorker(reason: WorkerFailure): string | undefined {
  return workerAdvice[reason];
}

const loginAdvice: Partial<Readonly<Record<LoginStatus, string>>> = {
  refused: 'Check its `url` and `user`. If they are right, store the working value with `secret set`.',
  locked: 'Check its `user`, and the value in Vault.',
  unreachable: `Check the network policies of the server’s namespace. ${needsDns}`,
  tls: `Set its \`caCertificates\`, or \`options.tls\` for a database. ${withoutTls}`,
  unexpected: 'Check its `type` and `url`.',
  'accepts-anything': 'Use a `url` that requires a login.',
  'no-value': 'Check its `path` and `key`.',
};

/** Undefined if the answer's own description says what to do. */
export function adviceForLogin(answer: LoginStatus): string | undefined {
  return loginAdvice[answer];
}
