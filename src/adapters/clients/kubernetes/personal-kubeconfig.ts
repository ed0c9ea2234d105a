/** Makes a person's own kubeconfig behave as it does with kubectl. */

import { type SpawnOptions, spawn } from 'node:child_process';
import type { KubeConfig } from '@kubernetes/client-node';
import { proxyFromVariables } from '../proxy-variables.ts';

/** Applies `HTTPS_PROXY` to the clusters that have no `proxy-url`. */
export function applyProxyVariables(config: KubeConfig, env: NodeJS.ProcessEnv): void {
  config.clusters = config.clusters.map((cluster) => {
    const proxy = proxyFromVariables(cluster.server, env);
    if (cluster.proxyUrl || proxy === undefined) return cluster;
    const login = proxy.credentials?.().split(':').map(encodeURIComponent).join(':');
    return { ...cluster, proxyUrl: login === undefined ? proxy.url : proxy.url.replace('//', `//${login}@`) };
  });
}

/**
 * Shows a credential plugin's standard error, where it prints login prompts and the reason for a failure. client-node
 * hides it, and has no option for that, so this replaces the private function that starts the plugin.
 */
export function showPluginOutput(
  config: KubeConfig,
  output: Pick<NodeJS.WritableStream, 'write'> = process.stderr,
): void {
  const start = (command: string, args: readonly string[] | undefined, options: SpawnOptions) => {
    const plugin = spawn(command, args ?? [], {
      ...options,
      stdio: [process.stdin.isTTY ? 'inherit' : 'ignore', 'pipe', 'pipe'],
    });
    plugin.stderr.on('data', (text: string) => output.write(text));
    return plugin;
  };
  for (const authenticator of Reflect.get(config, 'authenticators') as readonly object[])
    if ('execFn' in authenticator) authenticator.execFn = start;
}
