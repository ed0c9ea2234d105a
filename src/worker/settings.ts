/** The settings and parameters that all of the worker's commands share. */

import { readFileSync } from 'node:fs';
import { z } from 'zod';
import type { OutboundProxy } from '../adapters/clients/proxy.ts';
import { withoutVaultUiPath } from '../core/pasted-values.ts';
import type { ReportedFailure } from '../core/ports/worker-job.ts';
import type { VaultAccess } from './vault-session.ts';

export type WorkerEnvironment = Readonly<Record<string, string | undefined>>;

/** The settings come from the chart, and so from Git. The bot can only select one of these Vaults and mounts. */
export const WorkerSettings = z.object({
  role: z.string().min(1),
  tokenFile: z.string().min(1),
  proxy: z
    .object({ url: z.url(), for: z.array(z.string()), credentialsFile: z.string().optional() })
    .optional(),
  vaults: z
    .array(
      z.object({
        name: z.string(),
        // Like the bot, accept a URL that was copied from Vault's web UI.
        address: z.url({ protocol: /^https?$/ }).overwrite(withoutVaultUiPath),
        namespace: z.string().optional(),
        ca: z.string().optional(),
        login: z.string().min(1),
        mounts: z.array(z.string()),
      }),
    )
    .min(1),
});

export type WorkerSettings = z.infer<typeof WorkerSettings>;

export interface WorkerResult {
  /** The attempted action, worded as the subject of the log line. */
  readonly subject?: string;
  readonly failure?: ReportedFailure;
  /** The termination message. The bot can read it, so it has only fixed codes. */
  readonly report?: string;
}

export function parseSettings<Parsed>(schema: z.ZodType<Parsed>, text = ''): Parsed | undefined {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

export const VersionParameter = z
  .string()
  .regex(/^[1-9]\d{0,8}$/)
  .transform(Number);

export function accessTo(vault: WorkerSettings['vaults'][number], settings: WorkerSettings): VaultAccess {
  const { address, namespace, ca, login } = vault;
  const { role, tokenFile } = settings;
  const proxy = workerProxyFor(settings, 'vault');
  return { address, namespace, ca, proxy, auth: { kind: 'kubernetes', mount: login, role, tokenFile } };
}

export function workerProxyFor(
  { proxy }: WorkerSettings,
  use: 'vault' | 'issuers',
): OutboundProxy | undefined {
  if (proxy?.for.includes(use) !== true) return undefined;
  const { url, credentialsFile: file } = proxy;
  return { url, credentials: file === undefined ? undefined : () => readFileSync(file, 'utf8').trim() };
}
