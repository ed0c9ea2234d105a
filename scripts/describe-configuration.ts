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
  if (type === 'integer' || type === 'number') return `${type}, ${minimum} to ${maximum}`;
  if (format === 'uri') return 'URL';
  return type === 'object' ? 'object' : (type ?? 'string');
}

function describeDefault({ schema, required }: Key): string {
  if (required) return '**required**';
  if (schema.default === undefined || schema.properties !== undefined) return '';
  return `\`${inline(schema.default)}\``;
}

/** Returns a Markdown table of all keys. */
function keyTable(): string {
  const rows = configurationKeys().map((key) =>
    [`\`${key.path}\``, describeType(key.schema), describeDefault(key), key.schema.description ?? '']
      .map((cell) => cell.replaceAll('|', '\\|'))
      .join(' | '),
  );
  return [
    '| Key | Type | Default | Description |',
    '|---|---|---|---|',
    ...rows.map((row) => `| ${row} |`),
  ].join('\n');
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

/** Returns a complete configuration with each key's description. A test loads it with the real configuration loader. */
export function exampleConfiguration(): string {
  return `${exampleOf(configurationSchema(), '', '').join('\n')}\n`;
}

function exampleOf(schema: Schema, prefix: string, indent: string): readonly string[] {
  return Object.entries(schema.properties ?? {}).flatMap(([name, each]) => {
    const path = prefix === '' ? name : `${prefix}.${name}`;
    const comment = each.description === undefined ? [] : [`${indent}# ${each.description}`];
    const sample = samples[path] ?? { value: each.default };
    if (each.properties !== undefined && !sample.off) {
      return [...comment, `${indent}${name}:`, ...exampleOf(each, path, `${indent}  `)];
    }
    if (sample.value === undefined) throw new Error(`there is no sample value for ${path}`);
    return [
      ...comment,
      ...entry(name, sample.value).map((line) => `${indent}${sample.off ? '# ' : ''}${line}`),
    ];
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
  return stringify(value, { collectionStyle: 'flow', lineWidth: 0, singleQuote: true }).trim();
}

/** Returns the text of docs/configuration.md. */
export function configurationPage(): string {
  return `# Configuration

This page lists every configuration key. **In an installed bot, they go under \`config\` in the Helm values,** as the [recipes](recipes.md) show.

The chart turns those values into one YAML file, which the CLI can read too. Pass the file's path with
\`--config FILE\` or the \`CHATELAINE_CONFIG\` environment variable. The default is \`chatelaine.yaml\` in the working directory.

The file contains no secrets. For each token or other credential, you specify the file or environment variable that contains it.

Chatelaine validates the configuration at startup, and reports all errors at once. Each error message includes the line number and the key, but never the
value. Unknown keys are rejected, so a misspelt key can't go unnoticed. You can use YAML anchors and merge keys (\`<<\`), and the file can end with \`---\`.

For completion and validation in your editor, start the file with this line:

\`\`\`yaml
# yaml-language-server: $schema=./docs/reference/chatelaine.schema.json
\`\`\`

## Keys

A key that ends in \`Seconds\`, \`Hours\` or \`Days\` takes a plain number in that unit. In a key's name, \`[]\` stands for each item of a list.
If a required key belongs to an optional section, you only need to set the key when you use that section.

${keyTable()}

## Grants without paths

If a grant lists specific namespaces and omits \`paths\`, its users can only write to a Vault path when both of these conditions are met:

- No other namespace reads the path.
- The ExternalSecrets that read the path were applied by Flux from your GitOps repository (\`git.repository\`).

Without these rules, anyone who can create an ExternalSecret could point it at another team's path, and then use the bot to overwrite that team's secret.
If you deploy with Argo CD, the second condition is never met, so you must set \`paths\` to allow writes. See [Permissions](permissions.md#grants-without-paths).

## Full example

Keys that are commented out in this example are either rarely needed or alternatives to other keys. A minimal configuration needs only \`slack.botToken\`,
\`slack.appToken\`, \`vault.address\`, \`vault.auth\`, \`groups\` and \`grants\`.

\`\`\`yaml
${exampleConfiguration()}\`\`\`

---
This page is generated from the schema in \`src/setup/config/schema/schema.ts\` by \`npm run docs\`.
`;
}
