/* Fills in the placeholders of a frozen configuration file, such as `@VAULT@`, with the mock servers. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { freePort } from '../../../../playground/free-port.ts';
import type { World } from '../../../../playground/world.ts';

export type Ports = Readonly<Record<'health' | 'page' | 'metrics' | 'webhook', number>>;

export async function reservePorts(): Promise<Ports> {
  return {
    health: await freePort(),
    page: await freePort(),
    metrics: await freePort(),
    webhook: await freePort(),
  };
}

/** Returns the path of a new file that is deleted when the world closes. */
export function writeTemporaryFile(world: World, content: string): string {
  const path = join(dirname(world.config), randomBytes(8).toString('hex'));
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

export function fillConfiguration(template: string, world: World, ports: Ports): string {
  const { slack, vault, kubernetes, gitHost } = world;
  const file = (content: string): string => writeTemporaryFile(world, content);
  const kubeconfig = kubernetes.kubeconfig(kubernetes.botToken);
  const values: Readonly<Record<string, () => string | number | undefined>> = {
    SLACK: () => slack.apiUrl,
    VAULT: () => vault.url,
    ...Object.fromEntries(vault.replicas.map(({ url }, index) => [`VAULT_${index}`, () => url])),
    VAULT_JWT_FILE: () => file(kubernetes.issueToken('chatelaine', 'chatelaine', ['vault'])),
    VAULT_TOKEN_FILE: () => file(vault.tokenFor(['chatelaine'])),
    KUBERNETES: () => kubernetes.url,
    KUBERNETES_TOKEN_FILE: () => file(kubernetes.botToken),
    KUBECONFIG_FILE: () => file(kubeconfig),
    CONTEXT: () => /current-context"?:\s*"?([\w-]+)/.exec(kubeconfig)?.[1],
    GIT: () => gitHost.url,
    GIT_TOKEN_FILE: () => file(gitHost.botToken),
    GIT_APP_KEY_FILE: () => file(gitHost.app.privateKey()),
    CA_FILE: () => file(rootCertificates[0] ?? ''),
    SOME_KEY_FILE: () => file(randomBytes(32).toString('hex')),
    ...Object.fromEntries(
      Object.entries(ports).map(([name, port]) => [`PORT_${name.toUpperCase()}`, () => port]),
    ),
  };
  return template.replace(/@([A-Z_0-9]+)@/g, (placeholder, name: string) => {
    const value = values[name]?.();
    if (value === undefined) throw new Error(`unknown placeholder ${placeholder}`);
    return String(value);
  });
}
