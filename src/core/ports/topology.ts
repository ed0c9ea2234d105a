/** Which apps get which keys, and how the apps reach each other. Only the CLI reads this, with the user's kubeconfig. */

import type { Call } from '../async/call.ts';
import type { KeyName, VaultPath } from '../names/names.ts';

export interface Topology {
  readonly secrets: readonly SecretContent[];
  readonly searches: readonly Search[];
  readonly apps: readonly App[];
  readonly services: readonly AppService[];
  readonly routes: readonly PublicRoute[];
  /** The keys and paths whose values something other than the bot sets. */
  readonly managed: readonly ManagedKey[];
  /** One sentence for each thing that couldn't be read. */
  readonly unseen: readonly string[];
  /** Whether a kind of object is among them. */
  readonly isClusterPartial: boolean;
}

/** A key in Vault, as one ExternalSecret reads it. */
export interface StoredKey {
  readonly mount: string;
  readonly path: VaultPath;
  readonly key: KeyName;
  /** Set if `path` is a guess among these, because the ExternalSecret has several sources with unknown keys. */
  readonly possiblePaths?: readonly VaultPath[] | undefined;
  /** Whether the ExternalSecret's status shows that its namespace may read the path. */
  readonly isProven: boolean;
}

/** Text that the cluster's objects don't show. It is computed from these keys, if any. */
export interface UnknownText {
  readonly from: readonly StoredKey[];
}

/** Literal text, the value of a key, or unknown text. A literal may be secret, and must be validated before it is shown. */
export type Parts = readonly (string | StoredKey | UnknownText)[];

export const unknownText: Parts = [{ from: [] }];

/** An environment variable, a flag, a mounted file, or a setting in such a file. */
export interface Setting {
  readonly name: string;
  readonly value: Parts;
  /** The path of a mounted file. */
  readonly file?: string | undefined;
}

/** A path, or a key that may be an object. Its reader gets all the keys in it, without naming them. */
export interface WholeRead extends Pick<StoredKey, 'mount' | 'path'> {
  readonly under: string | undefined;
}

/** A `dataFrom.find`. Its namespace gets every key of the paths that it matches, without naming them. */
export interface Search extends Pick<StoredKey, 'mount'> {
  readonly namespace: string;
  mayMatch(path: VaultPath): boolean;
}

export interface SecretContent {
  readonly wholeReads: readonly WholeRead[];
  readonly namespace: string;
  /** The ExternalSecret, as `NAMESPACE/NAME`. */
  readonly reader: string;
  readonly keys: readonly StoredKey[];
  readonly settings: readonly Setting[];
}

/** A workload, or an object for which an operator runs pods. */
export interface App {
  readonly namespace: string;
  readonly name: string;
  /** The labels of its pods. */
  readonly labels: Readonly<Record<string, string>>;
  readonly containers: readonly AppContainer[];
  /** Set for an operator's object that declares database users. */
  readonly operator?: { readonly name: string; readonly users: readonly string[] } | undefined;
}

export interface AppContainer {
  readonly image: string;
  /** Set for an init container, or that of a Job. */
  readonly isTask: boolean;
  readonly ports: readonly { readonly name?: string | undefined; readonly containerPort: number }[];
  /** Of two with the same name, the later one counts. */
  readonly settings: readonly Setting[];
  /** Whether it gets all the keys of an object whose keys are unknown. */
  readonly hasUnknownSettings: boolean;
}

export interface AppService {
  readonly namespace: string;
  readonly name: string;
  readonly selector: Readonly<Record<string, string>>;
  readonly isHeadless: boolean;
  /** Set for an alias in DNS, whose selector has no effect. */
  readonly externalName?: string | undefined;
  readonly ports: readonly {
    readonly name?: string | undefined;
    readonly port: number;
    readonly targetPort: number | string;
  }[];
}

/** A host name of an Ingress or an HTTPRoute, with one of its Services. */
export interface PublicRoute {
  readonly host: string;
  readonly namespace: string;
  readonly service: string;
}

export interface ManagedKey extends Pick<StoredKey, 'mount' | 'path'> {
  /** Absent for a whole path. */
  readonly key?: string | undefined;
  readonly by: string;
}

export function keysInParts(parts: Parts): readonly StoredKey[] {
  return parts.flatMap((part) => (typeof part === 'string' ? [] : 'from' in part ? part.from : [part]));
}

/** Returns undefined unless all parts are literal. */
export function literalOf(parts: Parts | undefined): string | undefined {
  return parts?.every((part) => typeof part === 'string') ? parts.join('') : undefined;
}

/** Returns the key whose value the text is, with nothing around it. */
export function wholeKeyOf(parts: Parts | undefined): StoredKey | undefined {
  const [part, another] = parts ?? [];
  return typeof part === 'object' && 'key' in part && another === undefined ? part : undefined;
}

/** Turns parts into a string that can be parsed. `partsOf` turns a piece of that string back. */
export function markParts(parts: Parts): {
  readonly text: string;
  readonly partsOf: (piece: string) => Parts;
} {
  // Threat: a literal imitates the mark of a key.
  const marked = parts.map((part, at) =>
    typeof part === 'string' ? part.replaceAll('\uE000', '') : `\uE000${at}\uE000`,
  );
  return {
    text: marked.join(''),
    partsOf: (piece) =>
      piece.split('\uE000').flatMap((each, at) => (at % 2 === 0 ? each || [] : (parts[Number(each)] ?? []))),
  };
}

/** Returns the names of a path's keys, or undefined if Vault doesn't say. */
export type ListKeys = (mount: string, path: VaultPath) => Promise<readonly KeyName[] | undefined>;

/** The cluster as a person sees it with their own kubeconfig. */
export interface OwnTopology {
  /** A directory in the clone of the cluster's repository. */
  readonly folder?: string | undefined;
  /** Throws the cluster's errors if the ExternalSecrets can't be listed. */
  read(listKeys: ListKeys | undefined, call: Call): Promise<Topology>;
}
