/** Joins the findings about the ID and the secret of one credential, which are revoked and replaced together. */

import type { IssuerEntry } from '../../core/ports/issuers.ts';
import { type WorkFinding, withStep } from './item.ts';

/** The usual endings of the two keys' names, in lower case and without separators. */
const pairedEndings = [
  ['accesskeyid', 'secretaccesskey'],
  ['accesskey', 'secretkey'],
  ['id', 'secret'],
] as const;

/** `findings` are of one kind, and `entries` are the issuers of their path. The secret's finding stands for both. */
export function joinCredentials(
  findings: readonly WorkFinding[],
  entries: readonly IssuerEntry[],
): readonly WorkFinding[] {
  if (findings.length < 2) return findings;
  const isPair = (id: WorkFinding, secret: WorkFinding): boolean =>
    id.version === secret.version &&
    id.isReplaced === secret.isReplaced &&
    (entries.some(
      ({ idKey, secretKey }) => idKey !== undefined && idKey === id.key && secretKey === secret.key,
    ) ||
      areNamedAsPair(id.key, secret.key)) &&
    withStep(id).next === withStep(secret).next;
  const ids = new Map(findings.map((secret) => [secret, findings.find((id) => isPair(id, secret))]));
  const joined = new Set(ids.values());
  return [...ids].flatMap(([each, id]) =>
    joined.has(each) ? [] : { ...each, ...(id && { idKey: id.key }) },
  );
}

function areNamedAsPair(...keys: readonly (string | undefined)[]): boolean {
  const [id = '', secret = ''] = keys.map((key) => key?.toLowerCase().replace(/[-_]/g, ''));
  return pairedEndings.some(
    ([ofId, ofSecret]) => id.endsWith(ofId) && secret === id.slice(0, -ofId.length) + ofSecret,
  );
}
