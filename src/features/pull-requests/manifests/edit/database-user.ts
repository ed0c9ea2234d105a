/**
 * Edits manifests so that CloudNativePG sets a user's password from a Secret.
 *
 * CloudNativePG needs a Secret with `username`, `password` and its reload label, and a managed role that references
 * the Secret. Any Secret type works, and the type is never changed, because Kubernetes rejects that for an existing
 * Secret.
 */

import { isSeq } from 'yaml';
import { notEditable, planRefused } from '../../../../repository/errors.ts';
import { inferFormatting, writeFlowYaml, writeYaml } from '../../../../repository/formatting.ts';
import type { AdoptedPassword } from '../../../../repository/manifests.ts';
import {
  findPair,
  insertItem,
  insertPair,
  isRecord,
  mapsIn,
  nodeAt,
  nodeStart,
  type PlainMap,
  recordAt,
  textOf,
} from '../../../../repository/yaml.ts';
import { keyTemplate } from '../build-external-secret.ts';
import {
  addTemplateLine,
  type EditTarget,
  extractedNames,
  hasReplacingTemplate,
  keyTaken,
  type OpenExternalSecret,
  readsVaultKey,
  usesOnlyName,
} from './external-secret.ts';
import { addAt, applyChecked, isNonEmptyMap, type ObjectInFile, openObject, requireMap } from './object.ts';

type ManagedUser = Pick<AdoptedPassword, 'key' | 'user' | 'label'>;

/**
 * Adds the missing login keys and label to an ExternalSecret's target Secret. Throws manifest-exists if a key already
 * has a different value, manifest-missing or manifest-not-editable.
 */
export function addDatabaseUser(text: string, target: EditTarget, { key, user, label }: ManagedUser): string {
  const opened = openObject(text, target);
  const name = templateNameOf(opened, key);
  const withKeys = hasReplacingTemplate(opened.spec)
    ? addKeys(opened, { name, user })
    : addCopiedKeys(opened, { name, user });
  return addLabel(openObject(withKeys, target), label);
}

/** Returns the name by which the template refers to a Vault key. */
function templateNameOf({ spec, target }: OpenExternalSecret, key: string): string {
  const entry = mapsIn(spec['data']).find((each) => readsVaultKey(each, target, key));
  const name = entry === undefined ? extractedNames(spec, target, key)[0] : textOf(entry['secretKey']);
  if (name !== undefined) return name;
  throw planRefused({
    code: 'manifest-missing',
    activity: `looking for ${key} in ${target.file}`,
    problem: 'the ExternalSecret in Git doesn’t read this key',
    next: 'If the file was just changed, wait until it is deployed, then try again.',
  });
}

interface Keys {
  /** The name by which templates refer to the password. */
  readonly name: string;
  readonly user: string;
}

function addKeys(opened: OpenExternalSecret, { name, user }: Keys): string {
  const { text, target, spec } = opened;
  if (mapsIn(recordAt(spec, 'target', 'template')['templateFrom']).length > 0)
    throw notEditable(target.file, 'its template is defined elsewhere (templateFrom)');
  const { username, password } = recordAt(spec, 'target', 'template', 'data');
  assertSameUser(target, username, user);
  const withUser =
    username === undefined ? addAt(opened, ['target', 'template', 'data'], { username: user }) : text;
  return usesOnlyName(textOf(password), name)
    ? withUser
    : addTemplateLine(openObject(withUser, target), 'password', keyTemplate(name));
}

/**
 * Throws manifest-exists if the Secret's `username` is a different user, because CloudNativePG would reject that
 * Secret. A username that contains a template expression is accepted, because the bot can't evaluate it.
 */
function assertSameUser({ file }: ObjectInFile, username: unknown, user: string): void {
  if (username === undefined || username === user || textOf(username).includes('{{')) return;
  throw planRefused({
    code: 'manifest-exists',
    activity: `changing ${file}`,
    problem: `the username in the Secret is “${textOf(username)}”, not “${user}”`,
    next: 'Check which user the app logs in as, and specify that one.',
  });
}

/**
 * Adds the missing `username` and `password` keys to an ExternalSecret that copies every fetched value into its
 * Secret. They go in a template with `mergePolicy: Merge`, so that the Secret keeps its other keys.
 */
function addCopiedKeys(opened: OpenExternalSecret, { name, user }: Keys): string {
  const { text, target, spec } = opened;
  const templates = recordAt(spec, 'target', 'template', 'data');
  assertSameUser(target, templates['username'], user);
  const keys = [...copiedKeys(opened), ...Object.keys(templates)];
  const hasPassword = name === 'password' || usesOnlyName(textOf(templates['password']), name);
  const missing = {
    ...(keys.includes('username') ? {} : { username: user }),
    ...(hasPassword ? {} : { password: keyTemplate(name) }),
  };
  if (Object.keys(missing).length === 0) return text;
  if ('password' in missing && keys.includes('password')) throw keyTaken(target, 'password');
  const started = openObject(startTemplate(opened), target);
  const isMerged = recordAt(started.spec, 'target', 'template')['mergePolicy'] === 'Merge';
  const merged = isMerged ? started.text : addAt(started, ['target', 'template'], { mergePolicy: 'Merge' });
  return addAt(openObject(merged, target), ['target', 'template', 'data'], missing);
}

/**
 * Returns the keys that the Secret receives without a template. Throws manifest-not-editable if they can't be
 * determined.
 */
function copiedKeys({ spec, target }: OpenExternalSecret): readonly string[] {
  const extracts = mapsIn(spec['dataFrom']);
  if (extracts.some((each) => !isRecord(each['extract']) || 'rewrite' in each))
    throw notEditable(target.file, 'Chatelaine can’t tell which keys the resulting Secret contains');
  return [
    ...mapsIn(spec['data']).map(({ secretKey }) => textOf(secretKey)),
    ...extracts.flatMap((each) => target.keysReadAt(textOf(recordAt(each, 'extract')['key']))),
  ];
}

/**
 * Copies the ExternalSecret's labels and annotations into a new template. External Secrets copies them to the Secret
 * only while there is no template.
 */
export function startTemplate(opened: OpenExternalSecret): string {
  const { text, metadata, spec } = opened;
  const copied = Object.fromEntries(
    Object.entries(metadata).filter(
      ([key, own]) => ['annotations', 'labels'].includes(key) && isNonEmptyMap(own),
    ),
  );
  return isNonEmptyMap(recordAt(spec, 'target', 'template')) || !isNonEmptyMap(copied)
    ? text
    : addAt(opened, ['target', 'template', 'metadata'], copied);
}

function addLabel(opened: OpenExternalSecret, label: string): string {
  const { text, target, metadata, spec } = opened;
  const template = recordAt(spec, 'target', 'template');
  const labels = isNonEmptyMap(template)
    ? recordAt(template, 'metadata', 'labels')
    : recordAt(metadata, 'labels');
  return label in labels
    ? text
    : addAt(openObject(startTemplate(opened), target), ['target', 'template', 'metadata', 'labels'], {
        [label]: 'true',
      });
}

interface Role {
  readonly user: string;
  readonly secret: string;
}

/**
 * Edits a CloudNativePG Cluster to read a user's password from a Secret. Throws manifest-exists or
 * manifest-not-editable.
 */
export function addRole(text: string, target: ObjectInFile, { user, secret }: Role): string {
  const opened = openObject(text, target);
  const { doc, spec } = opened;
  const managed = recordAt(spec, 'managed');
  const roles = mapsIn(managed['roles']);
  const at = roles.findIndex(({ name }) => name === user);
  const passwordSecret = { name: secret };
  const withRoles = (changed: readonly PlainMap[]): PlainMap => ({
    ...spec,
    managed: { ...managed, roles: changed },
  });
  if (at >= 0) {
    const role = roles[at] ?? {};
    const named = isRecord(role['passwordSecret']) ? textOf(role['passwordSecret']['name']) : undefined;
    if (named === secret) return text;
    if (named !== undefined) throw otherSecretError(target, user, named);
    const map = requireMap(target, nodeAt(doc.contents, 'spec', 'managed', 'roles', at));
    const lines = writeYaml({ passwordSecret }, inferFormatting([{ path: target.file, text }]));
    const changed = withRoles(roles.with(at, { ...role, passwordSecret }));
    return applyChecked(opened, insertPair(text, map, lines), changed);
  }
  const role = { name: user, login: true, passwordSecret };
  if (roles.length === 0) return addAt(opened, ['managed'], { roles: [role] });
  const pair = findPair(nodeAt(doc.contents, 'spec', 'managed'), 'roles');
  if (!isSeq(pair?.value))
    throw notEditable(target.file, 'spec.managed.roles is an alias, or comes from a merge key');
  const location = { text, list: pair.value, keyAt: nodeStart(pair.key) };
  const formatting = inferFormatting([{ path: target.file, text }]);
  const lines = pair.value.flow === true ? [writeFlowYaml(role)] : writeYaml(role, formatting);
  const edit = insertItem(location, roles.length, lines);
  return applyChecked(opened, edit, withRoles([...roles, role]));
}

function otherSecretError({ file }: ObjectInFile, user: string, secret: string): Error {
  return planRefused({
    code: 'manifest-exists',
    activity: `changing ${file}`,
    problem: `the role ${user} already gets its password from the Secret ${secret}`,
    next: 'In your own pull request, change the source of that Secret, or point the role at a different Secret.',
  });
}
