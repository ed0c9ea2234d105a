/** Finds the line of `chatelaine write` in a message, and runs it against a harness's fakes or a mock world. */

import { type Received, type Reply, startHttpStandIn } from '../../playground/http-stand-in.ts';
import { readRequest } from '../../playground/vault/http.ts';
import { handleKv } from '../../playground/vault/kv-handlers.ts';
import type { World } from '../../playground/world.ts';
import type { FakeCluster } from './fake-cluster.ts';
import type { FakeVault } from './fake-vault.ts';
import { runWriteLine, type WriteShell } from './run-write.ts';

const printedLine =
  /chatelaine write \S+ [^\n`"]*?--(?:request|fingerprint) [\w-]+(?: --context [\w.-]+)?(?: --yes)?/g;

/** Returns the last line in the text. Throws if it has none. */
export function lineIn(text: string): string {
  const line = text.match(printedLine)?.at(-1);
  if (line === undefined) throw new Error(`no line of chatelaine write in: ${text}`);
  return line;
}

interface Fakes {
  readonly vault: FakeVault;
  readonly cluster?: Pick<FakeCluster, 'external'>;
}

interface FakeShell extends Partial<WriteShell> {
  /** The cluster's Secrets, such as `{ 'media/app': { TOKEN: 'value' } }`. */
  readonly secrets?: Readonly<Record<string, Readonly<Record<string, string | Buffer>>>>;
}

/**
 * Runs the last line in `text` as a script, which pipes in `piped` and confirms a copy. With `types`, a person runs it.
 * For example: `await runOnFakes(harness, wordsOf(card), { piped: 'value\n' })`.
 */
export async function runOnFakes(fakes: Fakes, text: string, { secrets = {}, ...shell }: FakeShell = {}) {
  const line = lineIn(text);
  const server = await startHttpStandIn('fakes', (received) =>
    received.url.startsWith('/v1/') ? asVault(fakes, received) : asCluster(fakes, secrets, received),
  );
  const context = /--context (\S+)/.exec(line)?.[1] ?? 'fake';
  const kubeconfig = JSON.stringify({
    clusters: [{ name: 'fake', cluster: { server: server.url, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'fake', user: { token: 'fake' } }],
    contexts: [{ name: context, context: { cluster: 'fake', user: 'fake' } }],
    'current-context': context,
  });
  const env = { VAULT_ADDR: server.url, VAULT_TOKEN: 'fake', ...shell.env };
  try {
    return await runWriteLine(`${line} --yes`, { kubeconfig, ...shell, env });
  } finally {
    await server.close();
  }
}

/** Like `runOnFakes`, for the playground's mock servers. */
export function runInWorld(
  { vault, kubernetes }: Pick<World, 'vault' | 'kubernetes'>,
  text: string,
  shell: Partial<WriteShell> = {},
) {
  const env = { VAULT_ADDR: vault.url, VAULT_TOKEN: vault.rootToken, ...shell.env };
  const kubeconfig = kubernetes.kubeconfig(kubernetes.adminToken);
  return runWriteLine(`${lineIn(text)} --yes`, { kubeconfig, ...shell, env });
}

function asVault({ vault }: Fakes, received: Received): Reply {
  const request = readRequest(received, () => undefined);
  if (request === undefined) return { status: 400 };
  if (request.path === 'sys/seal-status')
    return { status: 200, body: { sealed: false, cluster_id: vault.knownClusterId() } };
  const [, kind = '', ...segments] = request.path.split('/');
  const where = { kind, secret: segments.join('/'), visibleUntil: Number.POSITIVE_INFINITY };
  const reply = handleKv(vault.store, { ...request, ...where, who: 'somebody', product: 'openbao' });
  // The mock server's times are whole seconds, but the fake's have milliseconds.
  const { data } = ('body' in reply ? (reply.body ?? {}) : {}) as { data?: Times };
  for (const { version, at } of vault.store.entry(where.secret)?.versions.values() ?? []) {
    const times = data?.version === version ? data : data?.versions?.[version];
    if (times !== undefined) times.created_time = new Date(at).toISOString();
  }
  return reply;
}

interface Times {
  version?: number;
  created_time?: string;
  versions?: Record<number, Times>;
}

function asCluster({ cluster }: Fakes, secrets: NonNullable<FakeShell['secrets']>, { url }: Received): Reply {
  const [, namespace, kind, name] = /\/namespaces\/([^/]+)\/(\w+)\/([^/?]+)/.exec(url) ?? [];
  const values = kind === 'secrets' ? secrets[`${namespace}/${name}`] : undefined;
  if (values !== undefined) {
    const data = Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]);
    return { status: 200, body: { metadata: { name }, data: Object.fromEntries(data) } };
  }
  const reader = kind === 'externalsecrets' ? cluster?.external.get(`${namespace}/${name}`) : undefined;
  if (reader === undefined) return { status: 404, body: { kind: 'Status', reason: 'NotFound', code: 404 } };
  const spec = { target: { name: reader.targetSecret } };
  return { status: 200, body: { metadata: { name, uid: reader.uid }, spec } };
}
