/** Defines the configured templates for the paths of new secrets. */

import { z } from 'zod';
import { type PlainObjectName, VaultPath, validatedString } from './names.ts';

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
    return 'has an empty segment, a . segment, or two dots in a row';
  }
  if (!segments.every((each) => templateSegment.test(each))) {
    return 'can only contain letters, digits, . _ @ + = ~ -, {namespace} and {app}';
  }
  if (segments.some((each) => /^\.git/i.test(each))) return 'is inside a directory that starts with .git';
  if (!template.includes('{app}')) return 'must contain {app}, so that each secret gets its own file';
  return /\.ya?ml$/.test(template) ? undefined : 'must end with .yaml or .yml';
}

/** A file path relative to the repository root, with the placeholders `{namespace}` and `{app}`. */
export const PathTemplate = validatedString(templateProblem).brand<'PathTemplate'>();

export type PathTemplate = z.infer<typeof PathTemplate>;

/** A directory that a user chose for a new file. The same threats apply as for a template. */
export const ManifestDirectory = z
  .string()
  .refine(
    (text) => text === '.' || (!text.includes('{') && templateProblem(`${text}/{app}.yaml`) === undefined),
    'must be a directory relative to the repository root, such as apps/media/jellyfin',
  );

/** The template for a new secret's Vault path, relative to the mount: `{namespace}/{app}`. */
export const SecretPathTemplate = z
  .string()
  .refine(
    (text) => text.includes('{app}') && VaultPath.safeParse(fillTemplate(text, 'a', 'b')).success,
    'must be a Vault path that contains {app}, so that each secret gets its own path',
  )
  .brand<'SecretPathTemplate'>();

export type SecretPathTemplate = z.infer<typeof SecretPathTemplate>;

export const defaultSecretPath = '{namespace}/{app}' as SecretPathTemplate;

/** Returns the Vault path for an object's values. */
export function fillSecretPath(
  template: SecretPathTemplate,
  { namespace, name }: PlainObjectName,
): VaultPath {
  return VaultPath.parse(fillTemplate(template, namespace, name));
}

function fillTemplate(template: string, namespace: string, name: string): string {
  return template.replaceAll('{namespace}', namespace).replaceAll('{app}', name);
}

/** Returns the file path for an object. `{app}` is the object's name. */
export function fillPath(template: PathTemplate, { namespace, name }: PlainObjectName): string {
  return fillTemplate(template, namespace, name);
}

/** Matches the paths that a template, or a part of one, can produce. Captures the groups `namespace` and `app`. */
export function templatePattern(template: string): RegExp {
  const source = template.replace(/\{(\w+)\}|[.+]/g, (part, name: string | undefined, at: number) => {
    if (name === undefined) return `\\${part}`;
    return template.indexOf(part) === at ? `(?<${name}>[^/]+)` : `\\k<${name}>`;
  });
  return new RegExp(`^${source}$`);
}
