/** Everything that outlasts a move, as plain data, so that the search can copy a state instead of replaying it. */

import type { Keys } from '../../../../playground/issuers/garage.ts';
import type { KvEntry } from '../../../../playground/vault/kv-store.ts';
import type { Lease } from '../../../../src/core/ports/leases.ts';
import { closedLabel } from '../../../../src/engine/records/records.ts';
import { path } from './worlds.ts';

export type Data = Readonly<Record<string, string>>;

export interface AppPod {
  readonly generation: number;
  readonly data: Data;
  readonly createdAt: number;
  readonly restartMark?: string | undefined;
  /** Set if it started with a Secret from a backup. */
  readonly isRestored?: true;
  phase: 'starting' | 'ready' | 'crashing' | 'terminating';
}

export interface ClusterState {
  /** The contents of the Kubernetes Secret. */
  secret: Data;
  syncedAt: number;
  /** Set if the ExternalSecret was created again. */
  syncsSince?: number;
  generation: number;
  restartMark?: string;
  pods: AppPod[];
  /** Set while the first app is scaled to zero: the values of its last pod. */
  lastRun?: Data | undefined;
  /** The only pod of the second app. It has one key. */
  second?: AppPod;
  /** Counts the changes to the Secret. */
  secretVersion: number;
  readonly operator: { isDown: boolean; seenVersion: number };
}

export interface ServerState {
  /** The values that the server itself keeps. */
  stored: string[];
  readonly accessKeys: Keys;
}

export interface LeakReport {
  /** Every value that the path had held until then. */
  readonly values: readonly string[];
  /** Those that were in the newest version, the Secret or a pod. */
  readonly inUse: readonly string[];
}

/** What the judge remembers. */
export interface Memory {
  reports: LeakReport[];
  /** Values whose leak a person has closed with `mark-revoked`. */
  closed: string[];
  /** Those that the person has called revoked. */
  revoked: string[];
  /** The first values, and those that a login has shown to work. */
  seenWorking: string[];
  /** The first values, until a login has accepted them. */
  untested: string[];
  /** Values that a person has entered a second time, or removed from their server, without telling the bot. */
  hidden: string[];
  /** The versions that someone copied from an older one, without the bot. */
  rolledBack: number[];
  /** Values that a server refused at their latest login. */
  seenRefused: string[];
  /** The tokens that a person has revoked at their vendor, and then told the bot. */
  revokedAsTold: string[];
  /** The to-do list's items, which say what `mark-revoked` applies to. */
  listed: { readonly key?: string; readonly version?: number; readonly asksToRevoke: boolean }[];
}

export type Upset = 'erase' | 'lose-report' | 'rename' | 'add-again' | 'restore-namespace';

export interface State {
  now: number;
  moves: number;
  vault: KvEntry;
  /** The data of every version, even if Vault no longer has it. Version 1 comes first. */
  history: Data[];
  /** The same for the paths that the app read before this one. */
  readonly earlierPaths: Data[];
  vaultPath: string;
  leases: Lease[];
  readonly cluster: ClusterState;
  /** By the name of the key. */
  readonly servers: Record<string, ServerState>;
  readonly memory: Memory;
  /** What has happened behind the bot's back. A sequence has at most one of these. */
  upset?: Upset;
  /** Set once the ExternalSecret is deleted. The pods keep running. */
  isUnread?: true;
  /** Set once Vault has lost the path with its metadata, until it has a new one. */
  isDeleted?: true | undefined;
}

export function newestData({ history }: State): Data {
  return history.at(-1) ?? {};
}

/** The name of the ExternalSecret. */
export function secretName({ upset }: State): string {
  return upset === 'rename' ? 'apps/site' : path;
}

export function isGone({ isUnread, isDeleted }: State): boolean {
  return isUnread === true || isDeleted === true;
}

/** The keys that the app needs, and that the newest version lacks. */
export function droppedKeys(state: State): string[] {
  return Object.keys(state.servers).filter((name) => !(name in newestData(state)));
}

/** Every version that the app's paths have had, oldest first. */
export function allData({ earlierPaths, history }: State): Data[] {
  return [...earlierPaths, ...history];
}

export function readableVersions({ vault, isDeleted }: State): number[] {
  if (isDeleted) return [];
  const live = [...vault.versions.values()].filter((each) => !each.destroyed && each.deletedAt === undefined);
  return live.map(({ version }) => version);
}

export function readableValues(state: State, key: string): string[] {
  return readableVersions(state).flatMap((version) => state.history[version - 1]?.[key] ?? []);
}

export function isDelivered(state: State): boolean {
  const newest = newestData(state);
  return allPods(state).every(({ data }) =>
    Object.entries(data).every(([key, value]) => newest[key] === value),
  );
}

export function allPods({ cluster: { pods, second } }: State): AppPod[] {
  return second === undefined ? pods : [...pods, second];
}

/** The pods that serve requests. */
export function servingPods({ cluster }: State): AppPod[] {
  return cluster.pods.filter(({ phase }) => phase === 'ready' || phase === 'terminating');
}

/** Names a value after the first version that held it, such as `password@v2`. */
export function nameOf({ history }: State, key: string, value: string | undefined): string {
  if (value === undefined) return `no ${key}`;
  const index = history.findIndex((data) => data[key]?.trim() === value.trim());
  return `${key}@${index < 0 ? 'unknown' : `v${index + 1}`}`;
}

export function isClosed({ labels }: Lease): boolean {
  return closedLabel in labels;
}

export function hasOpenJournal(leases: Iterable<Lease>): boolean {
  return [...leases].some((each) => each.name.startsWith('op-') && !isClosed(each));
}
