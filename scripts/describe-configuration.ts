/** Generates the configuration reference from the configuration's schema. */

import { stringify } from 'yaml';
import { z } from 'zod';
import { renamedPermissions } from '../src/engine/permissions/permissions.ts';
import { Configuration } from '../src/setup/config/schema/schema.ts';

/** The subset of JSON Schema that the configuration's schema converts to. */
interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly format?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | false;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
}

interface Key {
  readonly path: string;
  readonly schema: Schema;
  readonly required: boolean;
}

/** Returns the JSON Schema of the configuration file, for editors. */
export function configurationSchema(): Schema & Readonly<Record<string, unknown>> {
  const schema = z.toJSONSchema(Configuration, { io: 'input' }) as Schema;
  return { ...schema, title: 'Chatelaine configuration' };
}

/** Lists every configuration key in schema order. In a path, `[]` stands for each item of a list. */
export function configurationKeys(): readonly Key[] {
  return keysUnder(configurationSchema(), '');
}

function keysUnder(schema: Schema, prefix: string): readonly Key[] {
  return Object.entries(schema.properties ?? {}).flatMap(([name, each]) => {
    const path = prefix === '' ? name : `${prefix}.${name}`;
    return [
      { path, schema: each, required: schema.required?.includes(name) ?? false },
      ...nestedKeys(each, path),
    ];
  });
}

function nestedKeys(schema: Schema, path: string): readonly Key[] {
  if (isSecretSource(schema)) return [];
  // List the keys of every `anyOf` alternative. None is shown as required, because a user needs only one alternative.
  const ways = schema.anyOf?.flatMap((way) => keysUnder({ ...way, required: [] }, path));
  if (ways !== undefined) return ways;
  if (schema.items !== undefined) return keysUnder(schema.items, `${path}[]`);
  return keysUnder(schema, path);
}

function isSecretSource({ anyOf = [] }: Schema): boolean {
  return anyOf.some(({ properties = {} }) => 'env' in properties);
}

function describeType(schema: Schema): string {
  if (isSecretSource(schema)) return '`file: /path` or `env: NAME`';
  if (schema.anyOf !== undefined) return describeAlternatives(schema.anyOf);
  if (schema.enum !== undefined)
    return schema.enum
      .filter((each) => !Object.hasOwn(renamedPermissions, each))
      .map((each) => `\`${each}\``)
      .join(', ');
  if (schema.items !== undefined) return `list of ${describeType(schema.items)}`;
  if (schema.additionalProperties) return `map of name to ${describeType(schema.additionalProperties)}`;
  return describeScalar(schema);
}

function describeAlternatives(alternatives: readonly Schema[]): string {
  if (alternatives.some(({ type }) => type === 'integer')) return 'numeric ID';
  if (alternatives[0]?.type === 'string') return 'string';
  return alternatives.map(({ required = [] }) => `\`${required.join(', ')}\``).join(' or ');
}

function describeScalar({ type, format, minimum, maximum }: Schema): string {
  if (type === 'integer') return `${minimum} to ${maximum}`;
  if (type === 'number') return `decimal, ${minimum} to ${maximum}`;
  if (format === 'uri') return 'URL';
  return type === 'object' ? 'object' : (type ?? 'string');
}

function describeKey({ path, schema, required }: Key): string {
  const hasDefault = schema.default !== undefined && schema.properties === undefined;
  const facts = [
    ...[describeType(schema)].filter((type) => !['string', 'object', 'list of object'].includes(type)),
    ...(required ? ['**required**'] : []),
    ...(hasDefault ? [`default \`${inline(schema.default)}\``] : []),
  ];
  const name = `- \`${path}\`${facts.length === 0 ? '' : ` (${facts.join('; ')})`}`;
  return schema.description === undefined ? name : `${name}: ${schema.description}`;
}

/** Lists the keys by section. A key that another object also has only refers to that object. */
function keyLists(): string {
  const keys = configurationKeys();
  const parentOf = ({ path }: Key): string => path.replace(/\.[^.]+$/, '');
  const meaningOf = (key: Key): string => JSON.stringify({ ...key, path: key.path.split('.').at(-1) });
  const firsts = new Map(
    keys
      .toSorted((a, b) => a.path.split('.').length - b.path.split('.').length)
      .toReversed()
      .map((key) => [meaningOf(key), key]),
  );
  const overriddenBy = (key: Key): Key | undefined =>
    keys.find(({ path }) => path.startsWith('gitops.') && key.path === `clusters[].${path}`);
  const firstOf = (key: Key): Key => overriddenBy(key) ?? firsts.get(meaningOf(key)) ?? key;
  const repeats = keys.filter((key) => firstOf(key) !== key);
  const shown = keys.filter(
    (key) => !repeats.some(({ path }) => parentOf(key).replace(/\[\]$/, '') === path),
  );
  const rows = Map.groupBy(shown, (key) =>
    repeats.includes(key) ? `${parentOf(key)} ${parentOf(firstOf(key))}` : key,
  );
  return [...rows.values()]
    .flatMap(([key, ...more]) => {
      if (key === undefined) return [];
      if (!repeats.includes(key))
        return `${key.path.includes('.') ? '' : `\n### ${key.path}\n`}${describeKey(key)}`;
      return `- ${[key, ...more].map(({ path }) => `\`${path}\``).join(', ')}: As in \`${parentOf(firstOf(key))}\``;
    })
    .join('\n');
}

const secrets = '/var/run/secrets';

/**
 * The values that the example configuration shows for keys without a default. A key with `off` is commented out in
 * the example, because it is an alternative to another key or is rarely needed.
 */
const samples: Readonly<Record<string, { readonly value: unknown; readonly off?: true }>> = {
  'alerts.failingSeconds': { value: 60, off: true },
  'slack.botToken': { value: { file: `${secrets}/slack/bot-token` } },
  'slack.appToken': { value: { file: `${secrets}/slack/app-token` } },
  'slack.signingSecret': { value: { env: 'SLACK_SIGNING_SECRET' }, off: true },
  'slack.quietHours.from': { value: 21 },
  'slack.quietHours.to': { value: 7 },
  'slack.apiUrl': { value: 'https://slack.com/api/', off: true },
  'vault.address': { value: 'http://vault.security.svc:8200' },
  'vault.namespace': { value: 'team-a', off: true },
  'vault.caFile': { value: '/etc/chatelaine/vault-ca.pem', off: true },
  'vault.auth': {
    value: { kubernetes: { mount: 'kubernetes', role: 'chatelaine', tokenFile: `${secrets}/vault/token` } },
  },
  'vault.replicas': {
    value: [0, 1, 2].map((each) => ({
      name: `vault-${each}`,
      address: `http://vault-${each}.vault-internal.security.svc:8200`,
    })),
  },
  'kubernetes.kubeconfig': { value: '/etc/chatelaine/kubeconfig', off: true },
  'kubernetes.context': { value: 'home', off: true },
  'kubernetes.server': { value: 'https://kubernetes.example:6443', off: true },
  'kubernetes.tokenFile': { value: '/etc/chatelaine/kubernetes-token', off: true },
  'kubernetes.caFile': { value: '/etc/chatelaine/kubernetes-ca.pem', off: true },
  vaults: {
    value: [
      {
        name: 'staging',
        address: 'https://vault.staging.example.org',
        auth: { kubernetes: {} },
        skipDuplicateCheck: false,
      },
    ],
    off: true,
  },
  clusters: {
    value: [
      {
        name: 'staging',
        server: 'https://staging.example.org:6443',
        tokenFile: `${secrets}/clusters/staging/token`,
        caFile: `${secrets}/clusters/staging/ca.crt`,
        vaults: ['staging'],
        mounts: ['kv'],
        maxObjects: 20_000,
      },
      { name: 'production', local: true },
    ],
    off: true,
  },
  groups: {
    value: { 'platform-admins': ['U0000000001', 'terminal'], media: ['U0000000002', 'U0000000003'] },
  },
  grants: {
    value: [
      {
        to: ['platform-admins'],
        may: ['admin'],
        namespaces: ['*'],
      },
      { to: ['media'], may: ['developer'], namespaces: ['media'], paths: ['media/**'] },
      { to: ['*'], may: ['viewer'], namespaces: ['media', 'home'] },
    ],
  },
  'alerts.channel': { value: 'C0000000001' },
  'alerts.alertmanager': {
    value: {
      url: 'http://alertmanager-operated.monitoring.svc:9093',
      authorization: { file: '/var/run/secrets/alertmanager/authorization' },
      caFile: '/etc/alertmanager-ca/ca.crt',
      labels: { cluster: 'home' },
    },
    off: true,
  },
  'alerts.mention': { value: ['platform-admins'] },
  'git.caFile': { value: '/etc/chatelaine/git-ca.pem', off: true },
  'git.repository': { value: 'home/cluster' },
  'git.auth': {
    value: { app: { id: 123456, installation: 7890123, privateKey: { file: `${secrets}/git/app.pem` } } },
  },
  'git.webhook.secret': { value: { file: `${secrets}/git/webhook-secret` } },
  'git.people': { value: { U0000000001: ['ada'], U0000000002: ['robin', 'robin-work'] } },
  'gitops.issuer.name': { value: 'letsencrypt' },
  'recovery.shareHolders': { value: ['platform-admins'] },
  'worker.issuers': {
    value: [
      {
        name: 'garage',
        type: 'garage',
        url: 'http://garage.storage.svc:3903',
        secretName: 'garage-admin',
        entries: [
          {
            path: 'storage/backups',
            idKey: 'access-key-id',
            key: 'secret-access-key',
            user: 'backups',
          },
        ],
      },
      {
        name: 'minio',
        type: 'custom',
        image: 'registry.example.org/minio-issuer:1',
        command: ['/issuer.sh'],
        secretName: 'minio-admin',
        options: {},
        caCertificates: '',
        deleteAfter: '1d',
        entries: [
          {
            path: 'storage/photos',
            idKey: 'id',
            secretKey: 'secret',
            identity: 'photos',
            initialId: 'photos-1',
            lifetime: '90d',
          },
        ],
      },
      {
        name: 'shop',
        type: 'http',
        url: 'https://shop.example.org',
        request: { path: '/api/me' },
        change: [
          { path: '/api/session', keep: { id: 'user.id', token: 'token', kept: 'user.role' } },
          {
            method: 'PUT',
            path: '/api/users/$id',
            bearer: '$token',
            json: { password: '$new', role: '$kept' },
          },
        ],
        entries: [{ path: 'home/shop', key: 'owner-password', user: 'owner' }],
      },
    ],
    off: true,
  },
  'worker.checks': {
    value: [
      {
        path: 'git/gitea',
        key: 'password',
        type: 'gitea',
        url: 'http://gitea-http.git.svc:3000',
        user: 'admin',
      },
      {
        path: 'home/wiki',
        key: 'api-key',
        type: 'http',
        url: 'https://wiki.example.org',
        external: true,
        caCertificates: '',
        request: { path: '/api/me', headers: { 'X-Api-Key': '$value' } },
        accepted: [{ status: 200, json: { active: true } }],
        refused: [{ status: 403 }],
      },
      {
        path: 'home/wiki',
        key: 'db',
        type: 'postgresql',
        url: 'postgresql://db.home.svc/wiki',
        user: 'wiki',
        options: { tls: 'require' },
      },
      {
        path: 'home/wiki',
        key: 'secret',
        idKey: 'id',
        type: 's3',
        url: 'https://s3.example.org',
        options: { region: 'garage' },
      },
      {
        path: 'home/shop',
        key: 'password',
        type: 'http',
        url: 'https://shop.example.org/login',
        user: 'admin',
        request: { method: 'POST', form: { name: '$user', password: '$value' } },
      },
    ],
    off: true,
  },
  proxy: {
    value: {
      url: 'http://proxy.example.org:3128',
      credentials: { env: 'PROXY_LOGIN' },
      for: ['slack', 'git'],
    },
    off: true,
  },
  docsUrl: { value: 'https://github.com/home/chatelaine/blob/main/docs', off: true },
  'gitops.store': { value: { kind: 'ClusterSecretStore', name: 'vault' }, off: true },
  'gitops.secretPath': { value: '{namespace}/{app}', off: true },
  'signing.terminalKeys': { value: { file: `${secrets}/signing/terminal` } },
  'signing.agentKeys': { value: { file: `${secrets}/signing/agent` }, off: true },
  'web.port': { value: 8080 },
  'web.page.publicUrl': { value: 'https://secrets.example.org' },
};

/** Returns a complete configuration. A test loads it with the real configuration loader. */
export function exampleConfiguration(): string {
  return `${exampleOf(configurationSchema(), '', '').join('\n')}\n`;
}

function exampleOf(schema: Schema, prefix: string, indent: string): readonly string[] {
  return Object.entries(schema.properties ?? {}).flatMap(([name, each]) => {
    const path = prefix === '' ? name : `${prefix}.${name}`;
    const sample = samples[path] ?? { value: each.default };
    if (each.properties !== undefined && !sample.off) {
      return [`${indent}${name}:`, ...exampleOf(each, path, `${indent}  `)];
    }
    if (sample.value === undefined) throw new Error(`there is no sample value for ${path}`);
    return entry(name, sample.value).map((line) => `${indent}${sample.off ? '# ' : ''}${line}`);
  });
}

/**
 * Formats a key as YAML. Lists of objects and the `groups` map get one line per item, and other values a single line.
 */
function entry(name: string, value: unknown): readonly string[] {
  if (Array.isArray(value) && typeof value[0] === 'object') {
    return [`${name}:`, ...value.map((each) => `  - ${inline(each)}`)];
  }
  if (name === 'groups') {
    return [`${name}:`, ...Object.entries(value as object).map(([key, each]) => `  ${key}: ${inline(each)}`)];
  }
  return [`${name}: ${inline(value)}`];
}

function inline(value: unknown): string {
  return stringify(value, {
    collectionStyle: 'flow',
    flowCollectionPadding: false,
    lineWidth: 0,
    singleQuote: true,
  }).trim();
}

/** Returns the text of docs/configuration.md. */
export function configurationPage(): string {
  return `# Configuration

This page lists every configuration key. **In an installed bot, they go under \`config\` in the Helm values,** as the [recipes](recipes.md) show.

The CLI reads the same keys from \`--config FILE\`, \`CHATELAINE_CONFIG\` or \`chatelaine.yaml\`. The file contains no secrets: each credential names a file or an
environment variable. Unknown keys are errors, and YAML anchors and merge keys work. Editors can use the [schema](reference/chatelaine.schema.json).

A minimal configuration needs \`slack.botToken\`, \`slack.appToken\`, \`vault.address\`, \`vault.auth\`, \`groups\` and \`grants\`. Without Slack, it needs \`alerts.alertmanager\` instead of the tokens and groups. The
[full example](reference/chatelaine.example.yaml) has every key.

## Keys

\`[]\` stands for each item of a list. A required key is only required if you use its section.
${keyLists()}

---
Generated by \`npm run docs\`.
`;
}
