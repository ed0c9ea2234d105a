import { expect, test } from 'vitest';
import { describePattern, learnVaultPaths } from '../../../../src/repository/naming/vault-paths.ts';

const named = (id: string) => ({ namespace: id.split('/')[0], name: id.split('/')[1] });

/** Each line is an ExternalSecret and the paths that it reads. */
function learnFrom(lines: readonly string[]) {
  const readers = lines.map((line) => ({ ...named(line.split(' ')[0]), paths: line.split(' ').slice(1) }));
  return learnVaultPaths(
    readers,
    ['shelf', 'album', 'wiki', 'home'].map((app) => `apps/${app}/app.yaml`),
  );
}

test.each([
  ['a/pad', 'a/pad', []],
  ['a/pad', 'pad', ['b/wiki wiki']],
  ['a/pad', 'clusters/home/a/pad', ['home/wiki clusters/home/home/wiki', 'b/album clusters/home/b/album']],
  ['a/shelf-mail', 'shelf/mail', ['a/wiki-db wiki/db', 'b/album-oidc album/oidc']],
  ['a/pad-secret', 'apps/pad', ['a/wiki-secret apps/wiki', 'b/album-env apps/album']],
  ['a/pad', 'pad-secret', ['a/wiki-externalsecret wiki-secret', 'b/album album-secret']],
  ['a/pad', 'pad', ['a/x shared/smtp', 'b/x shared/smtp', 'c/x shared/smtp', 'a/wiki wiki', 'b/album album']],
  ['a/pad', 'pad', ['a/wiki shared/db wiki', 'b/album shared/db album']],
  [
    'b/pad',
    'apps/pad',
    ['a/dns infra/dns', 'a/tls infra/tls', 'a/vpn infra/vpn', 'b/wiki apps/wiki', 'b/x apps/x'],
  ],
  ['c/pad', 'k8s/c/pad', ['a/album k8s/video/album', 'b/wiki k8s/text/wiki']],
  ['home/home-assistant', 'home-assistant', ['home/wiki-db wiki', 'home/album-db album']],
])('%s goes to %s, given %j', (target, path, lines) => {
  expect(learnFrom(lines).guess(named(target)).candidates[0].path).toBe(path);
});

test('a pattern with one path for each app is extended for the app’s second secret', () => {
  const { candidates } = learnFrom(['a/wiki-db apps/wiki', 'a/album-oidc apps/album']).guess(
    named('a/wiki-mail'),
  );
  expect(candidates.slice(0, 3)).toEqual([
    { path: 'apps/wiki', isForSeveral: true, isAdapted: false },
    { path: 'apps/wiki-mail', isForSeveral: false, isAdapted: true },
    { path: 'apps/wiki/mail', isForSeveral: false, isAdapted: true },
  ]);
});

test.each([
  ['apps/{app}', ['a/wiki apps/wiki', 'b/album apps/album']],
  [undefined, ['a/wiki-db wiki/db', 'b/album-oidc album/oidc']],
  [undefined, ['a/dns infra/dns', 'a/tls infra/tls', 'b/wiki apps/wiki', 'b/album apps/album']],
])('the fixed template is %s for %j', (template, lines) => {
  expect(learnFrom(lines).template).toBe(template);
});

test('a pattern is shown with the placeholders that the manual explains', () => {
  expect(describePattern('apps/{stem}')).toBe('apps/{name}, without a suffix such as -secret');
  expect(describePattern('{namespace}/{name}')).toBe('{namespace}/{name}');
});

test('in a large cluster, a guess learns from a sample that includes the neighbours', () => {
  const others = Array.from({ length: 3_000 }, (_, at) => `team-${at}/app${at} apps/app${at}`);
  const convention = learnFrom([others[0], 'b/wiki own/b/wiki', 'b/album own/b/album', ...others.slice(1)]);
  const guess = convention.guess(named('b/pad'));
  expect(guess.candidates[0].path).toBe('own/b/pad');
  expect(guess.overall.total).toBeLessThanOrEqual(1_000);
  expect(convention.score.total).toBe(3_002);
});
