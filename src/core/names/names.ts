/** Defines the validated identifiers that the bot accepts from outside. */

import { z } from 'zod';
import { compareNames, trimEndSlashes, trimSlashes } from '../text.ts';

/**
 * The person or agent who made a request. The interface that received the request has already verified them as a full
 * member of the Slack workspace, or as the shell's user.
 */
export interface Actor {
  /** Stable and unique: a Slack user id (`U024BE7LH`), `terminal` for the command line, or `agent` for a coding agent. */
  readonly id: string;
  /** The display name. Never base a decision on it. */
  readonly name: string;
  readonly surface: 'slack' | 'terminal';
}

/**
 * An actor as read from a stored record. Threat: anyone who has the key that signs the bot's records can forge a
 * record, and name any actor in it.
 */
export const StoredActor = z.strictObject({
  id: z.string().max(64),
  name: z.string().max(200),
  surface: z.enum(['slack', 'terminal']),
});

/*
 * Validated identifiers are branded types, so a raw string can't reach a URL, a label or a command.
 *
 * The threats, all seen in practice:
 * - `..` and empty segments escape from a mount, because node-vault sends `kv/data/a/../../sys/policies` unchanged.
 *   Vault storage rejects `..` anywhere in a path, even inside a segment.
 * - `?` and `#` end the path of a URL and start a query that the attacker chooses.
 * - The server decodes `%` a second time. Control characters and line breaks forge log lines.
 * - Look-alike characters (Cyrillic "а", full-width "／", zero-width joiners) make two names look the same. Names are
 *   limited to ASCII, as in Kubernetes, so the bot writes exactly the name that a person approved.
 * - Names that are too long are rejected before they reach a label (63), a Lease name (253) or a card.
 */

export const vaultPathSegment = /^[A-Za-z0-9_][A-Za-z0-9._@+=~-]*$/;

/** The form of each kind of name, by its schema, for validators other than zod. */
export const nameForms = new Map<z.ZodType, RegExp>();

function pathProblem(path: string): string | undefined {
  if (path === '') return 'is empty';
  if (path.length > 512) return 'is longer than 512 characters';
  const segments = path.split('/');
  if (segments.includes('')) return 'has an empty segment';
  if (path.includes('..')) return 'must not contain two dots in a row';
  if (segments.some((part) => part.length > 128)) return 'has a segment longer than 128 characters';
  if (!segments.every((part) => vaultPathSegment.test(part))) {
    return 'can only contain letters, digits and . _ @ + = ~ -';
  }
  return undefined;
}

export function validatedString(problemOf: (text: string) => string | undefined) {
  return z.string().superRefine((text, context) => {
    const problem = problemOf(text);
    if (problem !== undefined) context.addIssue({ code: 'custom', message: problem });
  });
}

function pattern(form: RegExp, maxLength: number, problem: string) {
  const schema = validatedString((text) => {
    if (text === '') return 'is empty';
    if (text.length > maxLength) return `is longer than ${maxLength} characters`;
    return form.test(text) ? undefined : problem;
  });
  nameForms.set(schema, form);
  return schema;
}

const lowerLabel = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/;

const lowerSubdomain = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*$/;

/**
 * A Kubernetes namespace as its own cluster knows it: an RFC 1123 label. It can be used as a `QualifiedNamespace`, but
 * not the other way round, so a cluster prefix can't get into a manifest, a file name or a Vault path.
 */
export const Namespace = pattern(
  lowerLabel,
  63,
  'can only contain lowercase letters, digits and hyphens, and must start and end with a letter or digit',
)
  .brand<'Namespace'>()
  .brand<'QualifiedNamespace'>();
export type Namespace = z.infer<typeof Namespace>;

/** The name that the configuration gives a cluster. */
export const ClusterName = pattern(
  lowerLabel,
  32,
  'can only contain lowercase letters, digits and hyphens, and must start and end with a letter or digit',
).brand<'ClusterName'>();
export type ClusterName = z.infer<typeof ClusterName>;

/**
 * Identifies a namespace among those of all the clusters in a view: `media` or `staging:media`. Features compare it,
 * and pass it to the ports. To find its cluster, they call `locate` (locate.ts).
 */
export const QualifiedNamespace = validatedString((text) => {
  const colon = text.indexOf(':');
  const cluster = colon < 0 ? undefined : ClusterName.safeParse(text.slice(0, colon)).error;
  return (cluster ?? Namespace.safeParse(text.slice(colon + 1)).error)?.issues[0]?.message;
}).brand<'QualifiedNamespace'>();
export type QualifiedNamespace = z.infer<typeof QualifiedNamespace>;

/** A Kubernetes object's name: an RFC 1123 subdomain. */
export const ResourceName = pattern(
  lowerSubdomain,
  253,
  'can only contain lowercase letters, digits, hyphens and dots, and must start and end with a letter or digit',
).brand<'ResourceName'>();
export type ResourceName = z.infer<typeof ResourceName>;

/** A path under a KV mount, without the mount and without `data/`: `media/jellyfin`. */
export const VaultPath = validatedString(pathProblem).brand<'VaultPath'>();
export type VaultPath = z.infer<typeof VaultPath>;

/** A Vault path as a person writes it in the configuration, where slashes at either end are ignored. */
export const WrittenVaultPath = z.string().overwrite(trimSlashes).pipe(VaultPath);

/** A mount's path, without leading or trailing slashes: `kv`, `team-a/kv`. */
export const VaultMount = validatedString(pathProblem).brand<'VaultMount'>();
export type VaultMount = z.infer<typeof VaultMount>;

/** The name of a role in the Vault database engine, limited to the characters that Vault accepts. */
export const RoleName = pattern(
  /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9_])?$/,
  128,
  'can only contain letters, digits, dots, underscores and hyphens, and must start and end with a letter, a digit or an underscore',
).brand<'RoleName'>();
export type RoleName = z.infer<typeof RoleName>;

/**
 * A key of a KV secret. It follows the rules for keys in a Kubernetes Secret, because it usually becomes such a key.
 */
export const KeyName = pattern(
  // A leading dot is common (`.dockerconfigjson`); dots alone are not a name.
  /^(?:\.?[A-Za-z0-9_])[A-Za-z0-9._-]*$/,
  253,
  'can only contain letters, digits, dots, underscores and hyphens, and must start with a letter, a digit or an underscore (a single leading dot is also allowed)',
).brand<'KeyName'>();
export type KeyName = z.infer<typeof KeyName>;

/** The full hash of a Git commit, SHA-1 or SHA-256. */
export const CommitId = validatedString((text) =>
  /^(?:[0-9a-f]{40}|[0-9a-f]{64})$/.test(text) ? undefined : 'is not a full commit hash',
).brand<'CommitId'>();
export type CommitId = z.infer<typeof CommitId>;

/** An object in one of the clusters of a view. */
export interface ObjectName {
  readonly namespace: QualifiedNamespace;
  readonly name: ResourceName;
}

/** An object as its own cluster knows it, and as manifests name it. */
export interface PlainObjectName extends ObjectName {
  readonly namespace: Namespace;
}

/** Returns the name for use in a manifest. Throws if it has a cluster, because the object is then in another one. */
export function manifestName({ namespace, name }: ObjectName): PlainObjectName {
  return { namespace: Namespace.parse(namespace), name };
}

/** Formats a name the way users type it: `media/jellyfin`. */
export function formatObjectName(object: ObjectName): string {
  return `${object.namespace}/${object.name}`;
}

export function byName(a: ObjectName, b: ObjectName): number {
  return compareNames(a.namespace, b.namespace) || compareNames(a.name, b.name);
}

/** Whether two dotted names are the same key, or one is nested in the other. */
export function keysOverlap(one: string, other: string): boolean {
  return one === other || one.startsWith(`${other}.`) || other.startsWith(`${one}.`);
}

/** The namespace of a name that `formatObjectName` has formatted, such as `media` of `media/jellyfin`. */
export function namespaceOf(name: string): QualifiedNamespace {
  return QualifiedNamespace.parse(name.split('/')[0]);
}

/** Stands for the namespace of something that has none, or several. Only a grant for every namespace matches it. */
export const everyNamespace = '*' as Namespace;

/**
 * Normalises a typed name, so that `Jellyfin`, `media/jellyfin/` and a name in backticks are accepted.
 * Threat: some letters of other alphabets become ASCII when lowercased, so only ASCII letters are changed.
 */
export function tidyName(typed: string): string {
  const text = restoreAsterisks(typed).trim();
  const isCode = text.length > 2 && text.startsWith('`') && text.endsWith('`');
  return lowerCase(trimEndSlashes(isCode ? text.slice(1, -1) : text));
}

/** Cards in Slack show the look-alike U+2217 for an asterisk that might start bold text, and users copy it. */
export function restoreAsterisks(text: string): string {
  return text.replaceAll('\u2217', '*');
}

/** Lowercases ASCII letters only. */
export function lowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

export const slackUserIdPattern = /^[UW][A-Z0-9]{2,20}$/;
