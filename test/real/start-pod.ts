import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { freePort } from '../../playground/free-port.ts';
import { Configuration } from '../../src/setup/config/schema/schema.ts';
import type { Bundle } from '../support/bundle.ts';
import { type BotProcess, startBotProcess } from '../support/start-bot.ts';
import type { Answer } from './servers/api.ts';
import type { Account, RealCluster } from './servers/cluster.ts';

type Body = Answer['body'];

export interface PodOptions {
  readonly cluster: RealCluster;
  readonly bundle: Bundle;
  /** The pod's Deployment. */
  readonly of: Account;
  readonly slackApiUrl: string;
}

/**
 * Simulates the kubelet: starts the bot as a process with only the arguments, environment, files and
 * ServiceAccount from its Deployment. The only differences from a pod are the mount paths, the API server and
 * Slack addresses, and the probe port.
 */
export async function startPod({ cluster, bundle, of, slackApiUrl }: PodOptions): Promise<BotProcess> {
  const { adminApi, folder, url, ca, tokenOf } = cluster;
  const { spec } = (
    await adminApi.need('GET', `/apis/apps/v1/namespaces/${of.namespace}/deployments/${of.name}`)
  ).spec.template;
  const [container] = spec.containers;
  const root = join(folder, 'pod');
  const account = { namespace: of.namespace, name: spec.serviceAccountName };
  const token = join(root, 'var/run/secrets/kubernetes.io/serviceaccount/token');
  await write(token, await tokenOf(account));
  await write(join(dirname(token), 'ca.crt'), ca);
  for (const { name, mountPath } of container.volumeMounts) {
    const volume = spec.volumes.find((each: Body) => each.name === name);
    const files = await filesOf(cluster, account, volume);
    for (const [path, text] of Object.entries(files)) await write(join(root, mountPath, path), text);
  }
  const [config] = container.args.slice(container.args.indexOf('--config') + 1);
  const written = parse(await readFile(join(root, config), 'utf8'));
  const mounts: readonly string[] = container.volumeMounts.map((each: Body) => each.mountPath);
  const port = await freePort();
  // Parsing fills in the default file paths, which have to be moved too.
  const configuration = moveFiles(Configuration.parse(written), mounts, root) as Configuration;
  return startBotProcess({
    program: bundle.program,
    env: {
      ...bundle.env,
      ...Object.fromEntries((container.env ?? []).map((each: Body) => [each.name, each.value])),
    },
    configuration: {
      ...configuration,
      limits: written.limits,
      slack: { ...configuration.slack, apiUrl: slackApiUrl },
      kubernetes: {
        ...configuration.kubernetes,
        server: url,
        tokenFile: token,
        caFile: join(dirname(token), 'ca.crt'),
      },
      web: { ...configuration.web, port },
    },
  });
}

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text, { mode: 0o600 });
}

/** A volume's files, keyed by path. */
async function filesOf(
  { adminApi, tokenOf }: RealCluster,
  account: Account,
  { name, configMap, secret, projected }: Body,
): Promise<Readonly<Record<string, string>>> {
  const at = `/api/v1/namespaces/${account.namespace}`;
  if (configMap) return (await adminApi.need('GET', `${at}/configmaps/${configMap.name}`)).data;
  if (secret) {
    const { status, body } = await adminApi.call('GET', `${at}/secrets/${secret.secretName}`);
    if (status !== 200 && secret.optional !== true)
      throw new Error(`no pod starts without ${secret.secretName}`);
    const entries = secret.items.flatMap(({ key, path }: Body) => {
      const value = body.data?.[key];
      return value === undefined ? [] : [[path, Buffer.from(value, 'base64').toString()]];
    });
    return Object.fromEntries(entries);
  }
  const [source] = projected?.sources ?? [];
  if (source?.serviceAccountToken === undefined) throw new Error(`nothing here mounts the volume ${name}`);
  const { path, audience } = source.serviceAccountToken;
  return { [path]: await tokenOf(account, audience) };
}

/** Maps each mounted file to its local path. A file that no volume provides stays missing. */
function moveFiles(value: unknown, mounts: readonly string[], root: string): unknown {
  if (typeof value === 'string')
    return mounts.some((mount) => value.startsWith(`${mount}/`)) ? join(root, value) : value;
  if (Array.isArray(value)) return value.map((each) => moveFiles(each, mounts, root));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, moveFiles(each, mounts, root)]));
}
