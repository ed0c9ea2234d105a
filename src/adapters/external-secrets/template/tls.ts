/** Finds the values that become the certificate or the private key of a TLS Secret. */

import type { TemplateUse } from '../../../core/ports/secret-sync.ts';
import { copyOf } from '../../clients/kubernetes/fields.ts';
import { definesKeys, type SecretTemplate } from './template.ts';

/** Matches `.key`, `.tls.key` or `index . "tls.key"`, followed only by functions that don't turn it into something else. */
const plainValue =
  /^\{\{-?\s*(?:\.([\w.]{1,253})|(?:index|get) \. "([^"]{1,253})")(?:\s*\|\s*(?:toString|trim|b64dec))*\s*-?\}\}$/;

export function findTlsUses(template: SecretTemplate | undefined): readonly TemplateUse[] {
  if (template?.type !== 'kubernetes.io/tls') return [];
  const keepsValues = !definesKeys(template) || template.mergePolicy === 'Merge';
  return (['tls.crt', 'tls.key'] as const).flatMap((as) => {
    const text = template.data?.[as];
    if (text === undefined) return keepsValues ? { as, path: [as] } : [];
    const [, fields, name] = plainValue.exec(text.trim()) ?? [];
    const path = name === undefined ? fields?.split('.') : [name];
    return path === undefined ? [] : { as, path: path.map(copyOf) };
  });
}
