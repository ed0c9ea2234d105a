import { signingKeys } from '../../../playground/configuration.ts';
import type { Received } from '../../../playground/http-stand-in.ts';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import { app } from '../../../playground/slack/seed.ts';
import type { World } from '../../../playground/world.ts';
import type { BotWorld } from '../../support/bot-world.ts';
import type { Place, SearchedValue } from './find-leaks.ts';

/** Records every state of every object except Secrets, because journals only exist for seconds. */
export function keepObjects({ kubernetes }: World): { readonly places: () => readonly Place[] } {
  const kept = new Map<string, Set<string>>();
  kubernetes.onChange(({ object }) => keep(kept, object));
  return {
    places: () => [...kept].map(([at, states]) => ({ at, text: [...states].join('\n') })),
  };
}

function keep(kept: Map<string, Set<string>>, object: KubeObject): void {
  const { kind, metadata } = object;
  if (kind === 'Secret') return;
  const at = `${kind} ${metadata.namespace ?? ''}/${metadata.name}`;
  const states = kept.get(at) ?? new Set<string>();
  // Drop the fields that change on every write. They are bulky and irrelevant.
  const { managedFields: _, resourceVersion: __, ...rest } = metadata as unknown as Record<string, unknown>;
  states.add(JSON.stringify({ ...object, metadata: rest }));
  kept.set(at, states);
}

/** Everything that the mock servers received: URLs, headers and bodies. */
export function receivedPlaces(transcript: readonly Received[]): readonly Place[] {
  const all = new Map<string, Set<string>>();
  const add = (at: string, text: string): void => {
    if (text !== '') all.set(at, (all.get(at) ?? new Set()).add(text));
  };
  for (const { server, method, url, headers, body } of transcript) {
    const [path = ''] = url.split('?');
    add(`${server} url`, url);
    add(`${server} body ${method} ${path}`, body);
    for (const [name, text] of Object.entries(headers)) add(`${server} header ${name}`, text);
  }
  return [...all].map(([at, texts]) => ({ at, text: [...texts].join('\n') }));
}

/** Everything stored in Slack, and the metadata stored in Vault. */
export function keptPlaces({ slack, vault }: BotWorld): readonly Place[] {
  return [
    { at: 'Slack messages', text: JSON.stringify(slack.history) },
    { at: 'custom_metadata', text: JSON.stringify(vault.list().map((path) => [path, vault.custom(path)])) },
  ];
}

/**
 * The values of every Vault version and every attempted write. Private keys are split into lines. Public keys
 * are also in Vault, but may be shown.
 */
export function secretValues({ vault, transcript }: BotWorld): readonly SearchedValue[] {
  const values = new Map<string, string>();
  const publicKeys: string[] = [];
  const note = (name: string, data: unknown): void => {
    for (const [key, value] of Object.entries((data ?? {}) as Record<string, unknown>)) {
      if (typeof value !== 'string') continue;
      if (key.endsWith('.pub')) publicKeys.push(value);
      else for (const line of secretLines(value)) values.set(line, `${name} ${key}`);
    }
  };
  for (const path of vault.list()) {
    for (const { version } of vault.versions(path))
      note(`${path} v${version}`, vault.read(path, version)?.data);
  }
  for (const { method, url, body } of transcript) {
    if (isValueWrite(method, url)) note(`written ${url}`, (JSON.parse(body) as { data: unknown }).data);
  }
  const mayBeAt = ({ at }: Place): boolean => /^vault(?:-\d)? body (?:PATCH|POST) \/v1\/kv\/data\//.test(at);
  return [...values]
    .filter(([value]) => !publicKeys.some((key) => key.includes(value.slice(0, 16))))
    .map(([value, name]) => ({ name, value, mayBeAt }));
}

/** Leave out the non-secret parts of a key: its header and footer, and age's recipient comment. */
function secretLines(value: string): readonly string[] {
  const lines = value.split('\n').filter((line) => line !== '');
  return lines.length === 1 ? [value] : lines.filter((line) => line.length > 16 && !/^(-----|#)/.test(line));
}

function isValueWrite(method: string, url: string): boolean {
  return ['PATCH', 'POST', 'PUT'].includes(method) && url.startsWith('/v1/kv/data/');
}

/**
 * The bot's own credentials. Each is allowed only in one header or in the login request to its own server.
 */
export function ownTokens({ kubernetes, gitHost: forge, transcript }: BotWorld): readonly SearchedValue[] {
  const vaultTokens = new Set(transcript.flatMap(({ headers }) => headers['x-vault-token'] ?? []));
  const jwts = new Set(transcript.flatMap(({ url, body }) => jwtOf(url, body)));
  return [
    own('Slack bot token', app.botToken, /^slack header authorization$/),
    own('Slack app token', app.appToken, /^slack header authorization$/),
    own('Git token', forge.botToken, /^git-host header authorization$/),
    own('Kubernetes token', kubernetes.botToken, /^kubernetes header authorization$/),
    ...Object.entries(signingKeys).map(([name, key]) => own(name, key, /^nowhere$/)),
    ...[...vaultTokens].map((token) => own('Vault token', token, /^vault(?:-\d)? header x-vault-token$/)),
    ...[...jwts].map((jwt) => own('login token', jwt, /^vault body POST \/v1\/auth\/kubernetes\/login$/)),
  ];
}

function own(name: string, value: string, home: RegExp): SearchedValue {
  return { name, value, whole: true, mayBeAt: ({ at }) => home.test(at) };
}

function jwtOf(url: string, body: string): readonly string[] {
  return url === '/v1/auth/kubernetes/login' ? [(JSON.parse(body) as { jwt: string }).jwt] : [];
}
