/* Reads the frozen samples in ../releases, which has one directory for each release. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { Block } from '../../../../playground/slack/shapes.ts';
import { sample } from '../../../support/sample.ts';
import type { JsonSchema } from './json-schema.ts';
import { expandSample } from './shared-parts.ts';

/** By environment variable. */
export type SigningKeys = Readonly<Record<'SIGNING_KEYS' | 'TERMINAL_KEYS' | 'AGENT_KEYS', string>>;

export interface CommandSample {
  readonly command: string;
  readonly permission: string;
  readonly args: object;
}

export interface MetadataSample {
  readonly version: number;
  readonly keys: readonly string[];
  readonly custom: Readonly<Record<string, string>>;
}

export interface PullRequestSample {
  readonly title: string;
  readonly body: string;
  readonly branch: string;
  readonly head: string;
  readonly commitMessage: string;
  /** The new content of each changed file, or null if the file is deleted. */
  readonly files: Readonly<Record<string, string | null>>;
}

export interface MessageSample {
  readonly ts: string;
  readonly channel: string;
  readonly text: string;
  readonly blocks: readonly Block[];
}

export interface TerminalSample {
  readonly exitCode: number;
  /** Paths and types, such as `table.columns: array`. Empty if the output is not JSON. */
  readonly fields: readonly string[];
  readonly state?: string | undefined;
}

export interface OutcomeSample {
  readonly exitCode: number;
  readonly outcome: string;
  /** What the command changed, such as `value media/jellyfin#api-key`. Sorted. */
  readonly writes: readonly string[];
}

export interface McpTool {
  readonly name: string;
  readonly inputSchema: JsonSchema;
  readonly annotations?: { readonly readOnlyHint?: boolean };
}

/** Sorted lists of names, by category. A list may grow, but must not lose an entry. */
export type NameLists = Readonly<Record<string, readonly string[]>>;

/** What an installation with two clusters stored. */
export interface ClustersSample {
  readonly frozenAt: string;
  /** Each operation, at each step that it saved, in order. */
  readonly journals: Readonly<Record<string, KubeObject>>;
  /** The other records. */
  readonly leases: Readonly<Record<string, KubeObject>>;
  /** The path of a one-time link for `staging:media/preview` that has not been used. */
  readonly link: string;
  readonly locks: NameLists;
  /** The steps and the state schema of each kind of operation in `journals`. */
  readonly operations: Readonly<
    Record<string, { readonly steps: readonly string[]; readonly schema: JsonSchema }>
  >;
}

/** The Vault metadata with which a command confirmed that several clusters share a database. */
export interface SharedDatabaseSample {
  readonly path: string;
  readonly command: string;
  readonly custom: Readonly<Record<string, string>>;
}

/** The JSON files of a release, by path without the extension. Older releases only keep `about`, `names`, `steps` and `stored/`. */
export interface Samples {
  about: { readonly version: string; readonly frozenAt: string; readonly keys: SigningKeys };
  commands: Readonly<Record<string, CommandSample>>;
  shortcuts: readonly string[];
  terminal: Readonly<Record<string, TerminalSample>>;
  /** By command line. */
  outcomes: Readonly<Record<string, OutcomeSample>>;
  mcp: {
    readonly protocolVersion: string;
    readonly tools: readonly McpTool[];
    readonly resultFields: readonly string[];
  };
  metrics: NameLists;
  /** Annotations, metadata keys and other names that the bot writes to other systems. */
  names: NameLists;
  steps: NameLists;
  locks: NameLists;
  'configuration/schema': JsonSchema;
  'chart/values.schema': JsonSchema;
  'stored/record-schemas': Readonly<Record<string, JsonSchema>>;
  'stored/state-schemas': Readonly<Record<string, JsonSchema>>;
  /** The Leases of a running installation, except journals. */
  'stored/leases': Readonly<Record<string, KubeObject>>;
  /** Each operation, at each step that it saved. */
  'stored/journals': Readonly<Record<string, KubeObject>>;
  'stored/metadata': Readonly<Record<string, MetadataSample>>;
  /** Open pull requests, in order from #1. */
  'stored/pull-requests': readonly PullRequestSample[];
  'stored/messages': readonly MessageSample[];
  /** The path of a one-time link that has not been used. */
  'stored/link': string;
  /** By the way in which the clusters use Vault. Releases that support only one cluster don't have this file. */
  'stored/clusters': Readonly<Record<string, ClustersSample>>;
  'stored/shared-databases': SharedDatabaseSample;
}

export interface Release {
  readonly name: string;
  readonly directory: string;
  read<Name extends keyof Samples>(name: Name): Samples[Name];
  has(name: keyof Samples): boolean;
  text(path: string): string;
}

export const repositoryRoot = join(import.meta.dirname, '../../../..');

export const releasesDirectory = join(import.meta.dirname, '..', 'releases');

export function openRelease(name: string, directory = join(releasesDirectory, name)): Release {
  const text = (path: string): string => readFileSync(join(directory, path), 'utf8');
  const has = (sample: string): boolean => existsSync(join(directory, `${sample}.json`));
  const read = (sample: string): never => expandSample(JSON.parse(text(`${sample}.json`))) as never;
  return { name, directory, has, text, read };
}

/** Oldest first. */
export const releases: readonly Release[] = readdirSync(releasesDirectory, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => openRelease(name))
  .toSorted((a, b) => a.read('about').frozenAt.localeCompare(b.read('about').frozenAt));

/** The releases for tests that start the bot or the CLI: the oldest and the newest, or all in a full run. */
export const sampledReleases = sample(releases, (_, index) => index === 0 || index === releases.length - 1);

export function newestRelease(): Release {
  const newest = releases.at(-1);
  if (newest === undefined) throw new Error(`${releasesDirectory} has no release`);
  return newest;
}

/** Reads a file of the current code. */
export function readProjectFile(path: string): string {
  return readFileSync(join(repositoryRoot, path), 'utf8');
}

/** Returns `category: name` for each frozen name that the current code lacks. */
export function missingNames(frozen: NameLists, current: NameLists): readonly string[] {
  return Object.entries(frozen).flatMap(([category, names]) =>
    names.filter((name) => !current[category]?.includes(name)).map((name) => `${category}: ${name}`),
  );
}

export function sortedSet(names: Iterable<string>): readonly string[] {
  return [...new Set(names)].toSorted();
}
