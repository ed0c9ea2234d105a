/** Suggests a key's location from its name and its use. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { upperSnakeCase } from '../../core/text.ts';
import type { Ports } from '../../engine/operation.ts';
import { looksLikeEncryptionKey } from '../../products/refused-names.ts';
import type { Location } from '../metadata/locations.ts';
import { findSuspectedEncryptionKeys } from './encryption.ts';

/** URLs aren't listed, because they often contain a password or a token. */
const setting =
  /(?:^|_)(?:USER|(?:USER|HOST|DB)?NAME|HOST|PORT|ID|REGION|BUCKET|EMAIL|DOMAIN|DATABASE|TIMEZONE|TZ)$/;

/** `SECRET_ID` is a credential, and `ACCESS_KEY_ID` is replaced together with one. */
const credential = /SECRET|PASS|TOKEN|KEY|SESSION|CREDENTIAL|WEBHOOK/;

/** Services that issue their own credentials. Matched against a name or a path in upper snake case. */
const vendor =
  /(?:^|_)(?:AWS|S3|B2|CF|CLOUDFLARE|GITHUB|GITLAB|SLACK|DISCORD|TELEGRAM|PUSHOVER|TAILSCALE|STRIPE|OPENAI|SMTP|ANTHROPIC|BACKBLAZE|BREVO|DIGITALOCEAN|DOCKERHUB|GEMINI|GHCR|GROQ|HETZNER|HUGGINGFACE|MAILGUN|MAXMIND|MISTRAL|MULLVAD|NORDVPN|OPENROUTER|OPENWEATHER(?:MAP)?|PAGERDUTY|PORKBUN|PROTONVPN|ROUTE53|SENDGRID|TMDB|TWILIO)_/;

/** Matched against the name in upper snake case, in this order. */
const rules: readonly (readonly [RegExp, Location])[] = [
  [vendor, 'external'],
  [
    /(?:^|_)(?:CLIENT_SECRET|(?:API|BOT|CLAIM|TUNNEL|ACCESS)_TOKEN|(?:ACCESS|LICENSE)_KEY(?:_ID)?)$/,
    'external',
  ],
  [/(?:PASSWORD|PASSWD|_PASS|_PWD)$/, 'shared'],
  [/(?:^|_)(?:(?:WEBHOOK|OIDC|OAUTH|SHARED|HMAC)_(?:SECRET|TOKEN|KEY)|PSK)$/, 'shared'],
  [/(?:^|_)(?:SESSION|COOKIE|CSRF|NEXTAUTH)_(?:SECRET|KEY|SECRET_KEY)$/, 'vault-only'],
];

/** `names` are all the names of one value. `apps` are the workloads that use it. Undefined if nothing fits. */
export function suggestFromNames(
  names: readonly string[],
  apps: readonly string[] = [],
): Location | undefined {
  const words = names.map(upperSnakeCase);
  if (words.every((name) => setting.test(name) && !credential.test(name))) return 'not-secret';
  const isOwnApiKey = apps.some((app) => words.includes(`${upperSnakeCase(app)}_API_KEY`));
  const rule = rules.find(([pattern]) => words.some((name) => pattern.test(name)));
  return rule?.[1] ?? (isOwnApiKey ? 'vault-only' : undefined);
}

export function suggestLocation(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  path: VaultPath,
  key: KeyName,
): Location | undefined {
  if (findSuspectedEncryptionKeys(ports, path, [key]).length > 0) return 'encryption-key';
  const readers = ports.secretSync.readersOf(path);
  const inSecrets = readers.flatMap(({ reads, renamedInTemplate = [] }) => [
    ...reads.flatMap((read) => (read.path === path && read.property === key ? (read.secretKey ?? []) : [])),
    ...renamedInTemplate.flatMap(({ from, to }) => (from === key ? to : [])),
  ]);
  const apps = readers.flatMap((each) => ports.workloads.workloadsUsing(each.namespace, each.targetSecret));
  const byName = suggestFromNames(
    [key, ...inSecrets],
    apps.map(({ name }) => name),
  );
  return suggestFromPath(path, key, byName);
}

/** Corrects the suggestion for a key whose name says little, such as `token` at `cloudflare/zone-editor`. */
export function suggestFromPath(
  path: string,
  key: string,
  byName: Location | undefined,
): Location | undefined {
  if (byName === 'not-secret' || byName === 'vault-only') return byName;
  // `app` and `key` aren't Laravel's APP_KEY.
  const folders = path.split('/').filter((each) => each !== 'app');
  if (folders.some((folder) => looksLikeEncryptionKey(`${folder}_${key}`, []))) return 'encryption-key';
  return byName ?? (vendor.test(`${upperSnakeCase(folders.join('_'))}_`) ? 'external' : undefined);
}

/** Whether a key is named like a credential that a vendor, a database or an app's user table also stores. */
export function namesAnotherSystem(key: KeyName): boolean {
  const suggestion = suggestFromNames([key]);
  return suggestion === 'external' || suggestion === 'shared';
}
