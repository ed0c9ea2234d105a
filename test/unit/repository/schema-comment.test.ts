import { expect, test } from 'vitest';
import { inferFormatting } from '../../../src/repository/formatting.ts';

test.each([
  ['externalsecret_v1.json', true],
  ['externalsecret.json', true],
  ['externalsecret_v1beta1.json', false],
])('whether a v1 manifest copies the schema %s: %s', (schema, isCopied) => {
  const text = `# yaml-language-server: $schema=https://example.org/${schema}\nkind: ExternalSecret\n`;
  const formatting = inferFormatting([{ path: 'secret.yaml', text }], 'external-secrets.io/v1');
  expect(JSON.stringify(formatting).includes(schema)).toBe(isCopied);
});
