import { expect, test } from 'vitest';
import { chartSource } from '../../../../src/features/init/chart-source.ts';

const source = chartSource({ url: 'oci://ghcr.io/adalovelace/charts/chatelaine', version: '1.2.0' }, '1h');

test.each([
  ['AdaLovelace/chatelaine', 'release.yaml@refs/tags/v1.2.0', true],
  ['adalovelace/chatelaine', 'release.yaml@refs/tags/v1.2.0', true],
  ['AdaLovelace2/chatelaine', 'release.yaml@refs/tags/v1.2.0', false],
  ['AdaLovelace/chatelaine', 'Release.yaml@refs/tags/v1.2.0', false],
  ['AdaLovelace/chatelaine', 'release.yaml@refs/heads/main', false],
])('the signature rule matches %s and %s: %s', (repository, workflow, matches) => {
  const { verify } = JSON.parse(JSON.stringify(source.manifest.spec));
  const subject = new RegExp(verify.matchOIDCIdentity[0].subject);
  expect(subject.test(`https://github.com/${repository}/.github/workflows/${workflow}`)).toBe(matches);
});

test('the required Flux version is mentioned only if the signature is verified', () => {
  expect(source.purpose).toContain('Flux 2.8');
  expect(chartSource({ url: 'https://example.org/a/b', version: '1.2.0' }, '1h').purpose).not.toContain(
    'Flux',
  );
});
