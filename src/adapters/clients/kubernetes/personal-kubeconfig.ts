/** Makes a person's own kubeconfig behave as it does with kubectl. */

import { type SpawnOptions, spawn } from 'node:child_process';
import type { KubeConfig } from '@kubernetes/client-node';

interface PluginRunner {
  getCredential?: (user: unknown) => Promise<unknown>;
}

/** Starts one credential plugin at a time. client-node would start one for each waiting request, and each may open a browser. */
export function limitPlugins(config: KubeConfig): void {
  for (const runner of Reflect.get(config, 'authenticators') as readonly PluginRunner[]) {
    const run = runner.getCredential?.bind(runner);
    if (run === undefined) continue;
    let running: Promise<unknown> | undefined;
    runner.getCredential = (user) =>
      (running ??= run(user).finally(() => {
        running = undefined;
      }));
  }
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
    // The CLI discards input between its questions, but the plugin may ask one of its own.
    const isTaken = process.stdin.isRaw;
    if (isTaken) process.stdin.pause().setRawMode(false);
    const plugin = spawn(command, args ?? [], {
      ...options,
      stdio: [process.stdin.isTTY ? 'inherit' : 'ignore', 'pipe', 'pipe'],
    });
    if (isTaken) plugin.once('close', () => process.stdin.setRawMode(true).resume());
    plugin.stderr.on('data', (text: string) => output.write(text));
    return plugin;
  };
  for (const authenticator of Reflect.get(config, 'authenticators') as readonly object[])
    if ('execFn' in authenticator) authenticator.execFn = start;
}
