import { expect, test } from 'vitest';
import { SecretTemplate } from '../../../../../src/adapters/external-secrets/template/template.ts';
import { findTlsUses } from '../../../../../src/adapters/external-secrets/template/tls.ts';

test.each([
  [{}, 'tls.crt=tls.crt tls.key=tls.key'],
  [{ type: 'Opaque' }, ''],
  [
    { data: { 'tls.crt': '{{ index . "site.crt" }}', 'tls.key': '{{ .site.key | toString }}\n' } },
    'tls.crt=site.crt tls.key=site/key',
  ],
  [{ data: { 'ca.crt': '{{ .ca }}' } }, ''],
  [{ data: { 'tls.crt': '{{ .crt }}' }, mergePolicy: 'Merge' }, 'tls.crt=crt tls.key=tls.key'],
  [{ data: { 'tls.key': '{{ .bundle | pkcs12keyPass .password }}' } }, ''],
])('the template %j passes on "%s"', (fields, expected) => {
  const uses = findTlsUses(SecretTemplate.parse({ type: 'kubernetes.io/tls', ...fields }));
  expect(uses.map(({ as, path }) => `${as}=${path.join('/')}`).join(' ')).toBe(expected);
});
