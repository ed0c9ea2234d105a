/** Tells the processes in the sandbox how to reach its cluster. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Api, openApi } from '../api.ts';
import type { Vault } from '../vault.ts';
import { scratch } from './isolate.ts';

const file = join(scratch, 'cluster.json');

interface Access {
  readonly url: string;
  readonly ca: string;
  /** The admin's token. */
  readonly token: string;
  /** The path of the admin's kubeconfig file. */
  readonly adminFile: string;
  readonly vault: Vault;
}

/** A one-node cluster with real pods, Vault and External Secrets. The bot is not installed. */
export interface PodCluster extends Access {
  readonly adminApi: Api;
}

export function publishCluster(access: Access): void {
  writeFileSync(file, JSON.stringify(access));
}

export function isInSandbox(): boolean {
  return existsSync(file);
}

/** Connects to the sandbox's cluster. Throws outside the sandbox. */
export function openPodCluster(): PodCluster {
  const access: Access = JSON.parse(readFileSync(file, 'utf8'));
  return { ...access, adminApi: openApi(access) };
}
