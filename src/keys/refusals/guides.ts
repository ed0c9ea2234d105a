/** Links a refusal to the section of the reference that explains its rule. */

import type { RefusalCode } from './refusal.ts';

/** A refusal needs no row if its message is the whole rule, or already names a page. */
const sections: readonly { readonly guide: string; readonly codes: readonly RefusalCode[] }[] = [
  { guide: 'rotation.md#rate-limits', codes: ['too-soon', 'too-often'] },
  {
    guide: 'rotation.md#key-locations',
    codes: [
      'encryption-key',
      'not-secret',
      'location-unreadable',
      'location-differs',
      'stored-elsewhere',
      'issued-elsewhere',
    ],
  },
  { guide: 'rotation.md#value-formats', codes: ['recipe-unreadable'] },
  { guide: 'verification.md#keys-that-a-workload-needs', codes: ['workload-lacks-key'] },
  { guide: 'rotation.md#servers', codes: ['server-not-restartable'] },
  {
    guide: 'special-cases.md#several-paths-and-nested-keys',
    codes: ['key-is-object', 'key-has-fields', 'nested-key-unconfirmed'],
  },
  { guide: 'special-cases.md#suspected-encryption-keys', codes: ['suspected-encryption-key'] },
  { guide: 'special-cases.md#known-keys', codes: ['private-key'] },
  { guide: 'special-cases.md#password-hashes', codes: ['password-hash'] },
  { guide: 'special-cases.md#generated-values', codes: ['would-regenerate', 'edit-would-regenerate'] },
  { guide: 'special-cases.md#decoded-values', codes: ['value-decoded', 'password-decoded'] },
  {
    guide: 'special-cases.md#templates-that-depend-on-a-values-format',
    codes: ['value-parsed', 'value-breaks-url'],
  },
  { guide: 'special-cases.md#tls-secrets', codes: ['value-in-tls-secret'] },
  { guide: 'special-cases.md#old-encryption-keys', codes: ['encryption-key-dropped'] },
  { guide: 'special-cases.md#pinned-versions', codes: ['pinned-version-dropped'] },
  { guide: 'login-checks.md#what-a-test-counts-for', codes: ['value-refused', 'working-version-dropped'] },
  {
    guide: 'issuers.md',
    codes: [
      'managed-by-issuer',
      'password-not-set',
      'login-not-set',
      'issued-key-generated',
      'issuer-removed',
      'no-first-credential',
    ],
  },
  {
    guide: 'databases.md#supported-setups',
    codes: ['operator-blocked', 'superuser-password', 'superuser-unwatched', 'password-read-once'],
  },
  {
    guide: 'databases.md#rotation-without-downtime',
    codes: ['active-login-unknown', 'logins-differ', 'login-in-use', 'login-may-be-in-use'],
  },
  {
    guide: 'clusters.md',
    codes: ['earlier-cluster-unloaded', 'earlier-cluster-blocked', 'password-not-set-in-cluster'],
  },
];

export function guideFor(code: RefusalCode): string | undefined {
  return sections.find(({ codes }) => codes.includes(code))?.guide;
}
