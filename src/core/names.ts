/** Defines the validated identifiers that the bot accepts from outside. */

import { z } from 'zod';
import { trimEndSlashes } from './text.ts';

/**
 * The requester. The surface has already verified them as a full member of the Slack workspace, or as the shell's
 * user.
 */
export interface Actor {
  /** Stable and unique: a Slack user id (`U024BE7LH`), `terminal` for the command line, or `agent` for a coding agent. */
  readonly id: string;
  /** The display name. Never base a decision on it. */
  readonly name: string;
  readonly surface: 'slack' | 'terminal';
}

/** An actor as read from a stored record. Threat: anyone who has a signing key can forge an actor. */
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
 * Vault storage rejects `..` anywhere in a path, even inside a segment.
 * - `?` and `#` end the path of a URL and start a query that the attacker chooses.
 * - The server decodes `%` a second time. Control characters and line breaks forge log lines.
 * - Look-alike characters (Cyrillic "а", full-width "／", zero-width joiners) make two names look the same. Names are
 * limited to ASCII, as in Kubernetes, so the bot writes exactly the name that a person approved.
 * - Names that are too long are rejected before they reach a label (63), a Lease name (253) or a card.
 */

const vaultPathSegment = /^[A-Za-z0-9_][A-Za-z0-9._@+=~-]*$/;

function pathProblem(path: string): string | undefined {
  if (path === '') return 'is empty';
  if (path.length > 512) return 'is longer than 512 characters';
  const segments = path.split('/');
  if (segments.includes('')) return 'has an empty segment';
  if (path.includes('..')) return 'has two dots in a row';
  if (segments.some((part) => part.length > 128)) return 'has a segment longer than 128 characters';
  if (!segments.every((part) => vaultPathSegment.test(part))) {
    return "has a character that isn't allowed (letters, digits and . _ @ + = ~ - are)";
  }
  return undefined;
}

function checked(problemOf: (text: string) => string | undefined) {
  return z.string().superRefine((text, context) => {
    const problem = problemOf(text);
    if (problem !== undefined) context.addIssue({ code: 'custom', message: problem });
  });
}

function pattern(form: RegExp, maxLength: number, problem: string) {
  return checked((text) => {
    if (text === '') return 'is empty';
    if (text.length > maxLength) return `is longer than ${maxLength} characters`;
    return form.test(text) ? undefined : problem;
  });
}

const lowerLabel = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/;

const lowerSubdomain = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*$/;

/** A Kubernetes namespace: an RFC 1123 label. */
export const Namespace = pattern(
  lowerLabel,
  63,
  'may hold lower-case letters, digits and -, and must begin and end with a letter or digit',
).brand<'Namespace'>();
export type Namespace = z.infer<typeof Namespace>;

/** A Kubernetes object's name: an RFC 1123 subdomain. */
export const ResourceName = pattern(
  lowerSubdomain,
  253,
  'may hold lower-case letters, digits, - and ., and must begin and end with a letter or digit',
).brand<'ResourceName'>();
export type ResourceName = z.infer<typeof ResourceName>;

/** A path under a KV mount, without the mount and without `data/`: `media/jellyfin`. */
export const VaultPath = checked(pathProblem).brand<'VaultPath'>();
export type VaultPath = z.infer<typeof VaultPath>;

/** A mount's path, without leading or trailing slashes: `kv`, `team-a/kv`. */
export const VaultMount = checked(pathProblem).brand<'VaultMount'>();
export type VaultMount = z.infer<typeof VaultMount>;

/** The name of a role in the Vault database engine, limited to the characters that Vault accepts. */
export const RoleName = pattern(
  /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9_])?$/,
  128,
  'may hold letters, digits and . _ -, and must begin and end with a letter, a digit or _',
).brand<'RoleName'>();
export type RoleName = z.infer<typeof RoleName>;

/**
 * A key of a KV secret. It follows the rules for keys in a Kubernetes Secret, because it usually becomes such a key.
 */
export const PropertyName = pattern(
  // A leading dot is common (`.dockerconfigjson`); dots alone are not a name.
  /^(?:\.?[A-Za-z0-9_])[A-Za-z0-9._-]*$/,
  253,
  'may hold letters, digits and . _ -, and must begin with a letter, a digit, _ or a dot before one of them',
).brand<'PropertyName'>();
export type PropertyName = z.infer<typeof PropertyName>;

/** The full hash of a Git commit, SHA-1 or SHA-256. */
export const CommitId = checked((text) =>
  /^(?:[0-9a-f]{40}|[0-9a-f]{64})$/.test(text) ? undefined : 'is not the whole hash of a commit',
).brand<'CommitId'>();
export type CommitId = z.infer<typeof CommitId>;

/** An object in the cluster: namespace and name. */
export interface ObjectName {
  readonly namespace: Namespace;
  readonly name: ResourceName;
}

/** Formats a name the way users type it: `media/jellyfin`. */
export function formatObjectName(object: ObjectName): string {
  return `${object.namespace}/${object.name}`;
}

/** The namespace of a name that `formatObjectName` has formatted, such as `media` of `media/jellyfin`. */
export function namespaceOf(name: string): Namespace {
  return Namespace.parse(name.split('/')[0]);
}

/**
 * Normalises a typed name, so that `Jellyfin`, `media/jellyfin/` and a name in backticks are accepted.
 * Threat: some letters of other alphabets become ASCII when lowercased, so only ASCII letters are changed.
 */
export function tidyName(typed: string): string {
  const text = typed.trim();
  const isCode = text.length > 2 && text.startsWith('`') && text.endsWith('`');
  return lowerCase(trimEndSlashes(isCode ? text.slice(1, -1) : text));
}

/** Lowercases ASCII letters only. */
export function lowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

/*
 * Names in a Git repository. They are branded too, so that a raw string can't reach a Git host URL.
 *
 * Threats:
 * - `..` escapes from a repository or from an API route.
 * - `?`, `#` and `%` end or change a URL.
 * - Control characters and look-alikes make two paths look the same in a review.
 * - A path in `.git` belongs to Git itself. Once checked out, the file could run as a hook.
 * - A branch that is named like a commit is mistaken for that commit.
 */

const gitNameSegment = /^[A-Za-z0-9._@+=~-]+$/;

const invalidCharacter = "has a character that isn't allowed (letters, digits and . _ @ + = ~ - are)";

function filePathProblem(path: string): string | undefined {
  if (path === '') return 'is empty';
  if (path.length > 512) return 'is longer than 512 characters';
  const parts = path.split('/');
  if (parts.includes('')) return 'has an empty segment';
  if (path.includes('..') || parts.includes('.')) return 'has a segment of dots, or two dots in a row';
  if (parts.some((part) => part.toLowerCase() === '.git')) return 'is in .git, which is Git’s own';
  return parts.every((part) => gitNameSegment.test(part)) ? undefined : invalidCharacter;
}

function branchProblem(name: string): string | undefined {
  if (name === '') return 'is empty';
  if (name.length > 200) return 'is longer than 200 characters';
  const parts = name.split('/');
  if (parts.includes('') || name.includes('..')) return 'has an empty segment, or two dots in a row';
  if (parts.some((part) => /^[.-]|\.$|\.lock$/i.test(part))) {
    return 'has a segment that begins with . or -, or ends with . or .lock';
  }
  if (!parts.every((part) => /^[A-Za-z0-9._+=-]+$/.test(part))) {
    return "has a character that isn't allowed (letters, digits and . _ + = - are)";
  }
  return /^[0-9a-f]{40,64}$/.test(name) ? 'reads like the id of a commit' : undefined;
}

/** A file or directory, relative to the repository root: `kubernetes/apps/media/kustomization.yaml`, `.sops.yaml`. */
export const RepoPath = checked(filePathProblem).brand<'RepoPath'>();
export type RepoPath = z.infer<typeof RepoPath>;

/** A branch, without `refs/heads/`: `main`, `chatelaine/new-7f3a9c`. */
export const BranchName = checked(branchProblem).brand<'BranchName'>();
export type BranchName = z.infer<typeof BranchName>;

const owner = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,99})$/;

const repository = /^[A-Za-z0-9_.-]{1,100}$/;

/** A repository on its host: `owner/name`. */
export const RepositoryName = checked((text) => {
  const [first = '', second = '', ...more] = text.split('/');
  const isValid = more.length === 0 && owner.test(first) && repository.test(second);
  return isValid && !text.includes('..') && second !== '.'
    ? undefined
    : 'must be owner/name, as the host has it';
}).brand<'RepositoryName'>();
export type RepositoryName = z.infer<typeof RepositoryName>;

/** An account on the Git host; a GitHub app is `name[bot]`. Hosts ignore its case. */
export const GitLogin = z
  .string()
  .regex(/^[A-Za-z0-9_](?:[A-Za-z0-9._-]{0,99})(?:\[bot\])?$/, 'is not the name of an account')
  .brand<'ForgeLogin'>();
export type GitLogin = z.infer<typeof GitLogin>;

export function isSameLogin(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

/*
 * The configured template for the location of new files in the repository:
 * `kubernetes/apps/{namespace}/{app}/app/externalsecret.yaml`.
 * Threat: a template that escapes from the repository, or creates a file that Git or a CI system runs.
 */

const templateSegment = /^(?:[A-Za-z0-9._@+=~-]|\{namespace\}|\{app\})+$/;

function templateProblem(template: string): string | undefined {
  const segments = template.split('/');
  if (template.length > 256) return 'is longer than 256 characters';
  if (template.includes('..') || segments.some((each) => each === '' || each === '.')) {
    return 'has an empty segment, or one of dots';
  }
  if (!segments.every((each) => templateSegment.test(each))) {
    return "has a character that isn't allowed (letters, digits, . _ @ + = ~ -, {namespace} and {app} are)";
  }
  if (segments.some((each) => /^\.git/i.test(each))) return 'is in a folder of Git’s own, or of its host’s';
  if (!template.includes('{app}')) return 'must hold {app}: else every secret has the same file';
  return /\.ya?ml$/.test(template) ? undefined : 'must end with .yaml or .yml';
}

/** A file path relative to the repository root, with the placeholders `{namespace}` and `{app}`. */
export const PathTemplate = z
  .string()
  .superRefine((text, context) => {
    const problem = templateProblem(text);
    if (problem !== undefined) context.addIssue({ code: 'custom', message: problem });
  })
  .brand<'PathTemplate'>();
export type PathTemplate = z.infer<typeof PathTemplate>;

/** The template for a new secret's Vault path, relative to the mount: `{namespace}/{app}`. */
export const SecretPathTemplate = z
  .string()
  .refine(
    (text) => text.includes('{app}') && VaultPath.safeParse(fillTemplate(text, 'a', 'b')).success,
    'must be a path of Vault with {app} in it: else every secret has the same path',
  )
  .brand<'SecretPathTemplate'>();
export type SecretPathTemplate = z.infer<typeof SecretPathTemplate>;

/** Returns the Vault path for an object's values. */
export function fillSecretPath(template: SecretPathTemplate, { namespace, name }: ObjectName): VaultPath {
  return VaultPath.parse(fillTemplate(template, namespace, name));
}

function fillTemplate(template: string, namespace: string, name: string): string {
  return template.replaceAll('{namespace}', namespace).replaceAll('{app}', name);
}

/** Returns the file path for an object. `{app}` is the object's name. */
export function fillPath(template: PathTemplate, { namespace, name }: ObjectName): string {
  return fillTemplate(template, namespace, name);
}
