/** Recognizes an ExternalSecret whose template chooses between two database logins. */

import type { VaultPath } from '../../core/names/names.ts';
import type { UserPair, UserPairSide } from '../../core/ports/secret-sync.ts';
import { credentialsPath, type StaticRole } from '../../core/ports/vault.ts';
import { readCredential } from './engine-credentials.ts';
import type { Reference, SecretSummary } from './external-secret.ts';
import { type LayoutLookup, possiblePaths, type VaultLayout } from './key-paths.ts';
import { parsePath } from './names.ts';

/**
 * Returns undefined unless the ExternalSecret reads the passwords of two roles, plus the metadata key that says which
 * one is active.
 */
export function findUserPair(
  summary: SecretSummary,
  layoutOf: LayoutLookup,
  mount: string,
): UserPair | undefined {
  const { name, choice } = summary;
  if (choice === undefined) return undefined;
  const [path, otherPath] = metadataPaths(choice.by, layoutOf(choice.by.store, name.namespace), mount);
  if (path === undefined) return undefined;
  const fields = credentialFields(summary, layoutOf);
  const passwords = fields.filter(({ property }) => property === 'password');
  if (passwords.length !== 2) return undefined;
  const paths = { path, ...(otherPath !== undefined && { otherPath }) };
  // Report no logins unless the bot can see everything that goes into the Secret. Threat: another key of the Secret
  // always holds the same login, whichever is active, and a later rotation invalidates that login's password.
  const mayHaveOthers = summary.templateVaultKeys === undefined || fields.some(({ key }) => key === '');
  if (mayHaveOthers) return { ...paths, logins: [] };
  const [one, other] = passwords.map((each) => evaluateSide(each, fields, choice));
  return { ...paths, logins: one === undefined || other === undefined ? [] : [one, other] };
}

/**
 * Returns the Vault paths whose metadata a reference may read. Returns none for a store with the `openBao` provider,
 * which can't read metadata.
 */
function metadataPaths(
  reference: Reference,
  layout: VaultLayout | undefined,
  mount: string,
): readonly VaultPath[] {
  if (layout === undefined || layout.isOpenBao) return [];
  return possiblePaths(reference, layout, mount).flatMap((path) => parsePath(path) ?? []);
}

/** One field that an ExternalSecret reads from a static role. */
interface CredentialField {
  /** The field's name in the template. Empty for an `extract`, which supplies several names. */
  readonly key: string;
  readonly property: string | undefined;
  readonly role: StaticRole;
}

function credentialFields(
  { name, references }: SecretSummary,
  layoutOf: LayoutLookup,
): readonly CredentialField[] {
  return references.flatMap((reference) => {
    const layout = layoutOf(reference.store, name.namespace);
    const login = layout && readCredential(reference, layout);
    if (login?.kind !== 'static' || reference.how === 'find') return [];
    return { key: reference.secretKey ?? '', property: reference.property, role: login.role };
  });
}

/**
 * Evaluates the template with `active` set to this login's key. Returns undefined unless the Secret would then
 * demonstrably hold only this login.
 */
function evaluateSide(
  { key, role }: CredentialField,
  fields: readonly CredentialField[],
  choice: SecretSummary['choice'],
): UserPairSide | undefined {
  const active = choice?.by.secretKey ?? '';
  const parts = resolveConditionals(templateParts(choice?.templates.join('\n') ?? ''), active, key);
  const names = parts
    .filter((part) => part.includes('{{') && part !== `{{.${active}}}`)
    .map((part) => /^\{\{\.(\w+)(?: *\| *\w+)*\}\}$/.exec(part)?.[1]);
  const used = fields.filter((field) => names.includes(field.key));
  const isAlone = used.every((field) => credentialsPath(field.role) === credentialsPath(role));
  if (names.includes(undefined) || !names.includes(key) || !isAlone) return undefined;
  if (used.some(({ property }) => property === 'username')) return { key, role };
  const text = parts
    .map((part) => (part === `{{.${active}}}` ? key : part))
    .filter((part) => !part.includes('{{'));
  return { key, role, text: text.join('') };
}

/** Splits a template into literal text and actions. Actions lose their padding: `{{if eq .active "a"}}`. */
function templateParts(template: string): readonly string[] {
  return template
    .split(/(\{\{[^{}]*\}\})/)
    .map((part) =>
      part.startsWith('{{') && part.endsWith('}}')
        ? `{{${part.slice(2, -2).replace(/^-|-$/g, '').trim()}}}`
        : part,
    );
}

/**
 * Replaces each `{{if eq .NAME "text"}}…{{else}}…{{end}}` with the branch that applies. Other conditionals are left
 * as they are.
 */
function resolveConditionals(parts: readonly string[], name: string, value: string): readonly string[] {
  const start = parts.findIndex((part) => part.startsWith(`{{if eq .${name} "`));
  const other = parts.indexOf('{{else}}', start);
  const end = parts.indexOf('{{end}}', other);
  if (start < 0 || other < 0 || end < 0) return parts;
  const isChosen = parts[start] === `{{if eq .${name} "${value}"}}`;
  const side = isChosen ? parts.slice(start + 1, other) : parts.slice(other + 1, end);
  return [...parts.slice(0, start), ...side, ...resolveConditionals(parts.slice(end + 1), name, value)];
}
