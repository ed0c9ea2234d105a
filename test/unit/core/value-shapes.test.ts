import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { containsValue, isPasswordLike, isValueInsteadOfName } from '../../../src/core/value-shapes.ts';

function digest(seed: number): Buffer {
  return createHash('sha512').update(String(seed)).digest();
}

const alphanumeric = (bytes: Buffer): string => bytes.toString('base64').replace(/\W/g, '');

test.each<[string, (bytes: Buffer) => string, number]>([
  ['16 letters and digits', (bytes) => alphanumeric(bytes).slice(0, 16), 900],
  ['32 letters and digits', (bytes) => alphanumeric(bytes).slice(0, 32), 980],
  ['24 characters of base64url', (bytes) => bytes.toString('base64url').slice(0, 24), 950],
  ['32 hex digits', (bytes) => bytes.toString('hex').slice(0, 32), 1_000],
  ['40 hex digits', (bytes) => bytes.toString('hex').slice(0, 40), 1_000],
])('recognises nearly every random value of %s', (_what, encode, least) => {
  const values = Array.from({ length: 1_000 }, (_, seed) => encode(digest(seed)));
  expect(values.filter(isValueInsteadOfName).length).toBeGreaterThanOrEqual(least);
});

test.each([
  `ghp_${'x'.repeat(36)}`,
  `the old one was xoxb-${'1'.repeat(11)}-abc`,
  `AKIA${'A'.repeat(16)}`,
  'postgres://wiki:swordfish@db/wiki',
  'https://hooks.slack.com/services/T0/B0/abc',
  'https://example.org/feed?token=q7Zr2LmX9vKp4TnB',
  '-----BEGIN',
])('finds the value in %s', (text) => {
  expect(containsValue(text)).toBe(true);
});

test.each([
  'eu1Z02ArchivePassword',
  's3AccessKeyId',
  'oauth2ProxyClientID',
  'k8sApiTlsCaCrt',
  'AWS_S3_EU1_SECRET_ACCESS_KEY_2024',
  'GITEA__security__INTERNAL_TOKEN',
  'github_pat_readonly',
  'media/jellyfin-7d9f8c6b5-x2x9z',
  'storage/pvc-3f2b1c4d-9a51-4c1e-8f5a-0d7e6b1c2a39',
  'media/sonarr,@U024BE7LH',
  '2026-01-05T10:00:00Z',
  'id_ed25519.pub',
])('%s is a name', (word) => {
  expect(isValueInsteadOfName(word)).toBe(false);
});

test.each([
  'leaked in 8d3c9f0a1b2c3d4e5f60718293a4b5c6d7e8f901',
  'request 3f2b1c4d-9a51-4c1e-8f5a-0d7e6b1c2a39',
  'GHSA-9wx4-h78v-vm56 and CVE-2026-12345',
  'see https://docs.example.org/d/1BxiMVs0XRA5nFMdKvBdBZjgm/edit?usp=sharing',
])('a reason may say: %s', (text) => {
  expect(containsValue(text)).toBe(false);
});

test('tells made-up passwords from key names with digits', () => {
  const passwords = ['hunter2', 'Summer2024', 'password123', '483920', 'Fluffy7', 'passw0rd'];
  const names = ['password2', 'oauth2', 's3Bucket', 'db-2024', 'username', 'route53', 'sha256'];
  const numbered = ['backup01', 'Backup01', 'BACKUP2', 'node3', 'replica101', 'postgres16', 'Token2'];
  expect([...passwords, ...names, ...numbered].filter(isPasswordLike)).toEqual(passwords);
});
