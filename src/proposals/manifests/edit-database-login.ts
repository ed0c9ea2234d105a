/**
 * Edits manifests so that CloudNativePG sets a user's password from a Secret.
 *
 * CloudNativePG needs a Secret with `username`, `password` and its reload label, and a managed role that references
 * the Secret. Any Secret type works, and the type is never changed, because Kubernetes rejects that for an existing
 * Secret.
 */

import { isSeq } from 'yaml';
import { activeLogin } from '../../ports/cluster.ts';
import { propertyTemplate } from './build.ts';
import {
  addTemplateLine,
  appendDataEntry,
  applyChecked,
  type EditTarget,
  extractedNames,
  hasReplacingTemplate,
  keyTaken,
  type ObjectInFile,
  type OpenExternalSecret,
  type OpenObject,
  openObject,
  readsProperty,
  removeEntryAt,
  requireMap,
  usesName,
  usesOnlyName,
  withTemplateData,
} from './edit-external-secret.ts';
import { readLayout, writeYaml } from './habits.ts';
import {
  type AdoptedPassword,
  notEditable,
  planRefused,
  type UserInTurn,
  type UsersInTurn,
} from './manifests.ts';
import {
  detectEol,
  findPair,
  insertItem,
  insertPair,
  isRecord,
  mapsIn,
  nodeAt,
  nodeEnd,
  nodeStart,
  type PlainMap,
  removePair,
  textOf,
} from './yaml.ts';

type Login = Pick<AdoptedPassword, 'property' | 'user' | 'label'>;

/**
 * Adds the missing login keys and label to an ExternalSecret's target Secret. Throws manifest-exists if a key already
 * has a different value, manifest-missing or manifest-not-editable.
 */
export function addLogin(text: string, target: EditTarget, { property, user, label }: Login): string {
  const opened = openObject(text, target);
  const name = nameOf(opened, property);
  const withKeys = hasReplacingTemplate(opened.spec)
    ? addKeys(opened, { name, user })
    : addCopiedKeys(opened, { name, user });
  return addLabel(openObject(withKeys, target), label);
}

/** Returns the name by which the template refers to a Vault key. */
function nameOf({ spec, target }: OpenExternalSecret, property: string): string {
  const entry = mapsIn(spec['data']).find((each) => readsProperty(each, target, property));
  const name = entry === undefined ? extractedNames(spec, target, property)[0] : textOf(entry['secretKey']);
  if (name !== undefined) return name;
  throw planRefused({
    code: 'manifest-missing',
    doing: `looking for ${property} in ${target.file}`,
    wrong: 'the ExternalSecret doesn’t read it there',
    next: 'If somebody has just changed it, ask again once Flux has applied that.',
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
    throw notEditable(target.file, 'its template comes from elsewhere (templateFrom)');
  const { username, password } = recordAt(spec, 'target', 'template', 'data');
  assertSameUser(target, username, user);
  const withUser =
    username === undefined ? addAt(opened, ['target', 'template', 'data'], { username: user }) : text;
  return usesOnlyName(textOf(password), name)
    ? withUser
    : addTemplateLine(openObject(withUser, target), 'password', propertyTemplate(name));
}

/**
 * CloudNativePG rejects a Secret whose `username` is a different user. A templated username can't be evaluated here,
 * so it is accepted.
 */
function assertSameUser({ file }: ObjectInFile, username: unknown, user: string): void {
  if (username === undefined || username === user || textOf(username).includes('{{')) return;
  throw planRefused({
    code: 'manifest-exists',
    doing: `changing ${file}`,
    wrong: `its Secret is for the user ${textOf(username)}, not for ${user}`,
    next: 'See which of them the app logs in as, and name that one.',
  });
}

/**
 * Handles a Secret that receives every fetched value under its own key. Only the missing login keys need a template,
 * which is merged in.
 */
function addCopiedKeys(opened: OpenExternalSecret, { name, user }: Keys): string {
  const { text, target, spec } = opened;
  const templates = recordAt(spec, 'target', 'template', 'data');
  assertSameUser(target, templates['username'], user);
  const keys = [...copiedKeys(opened), ...Object.keys(templates)];
  const hasPassword = name === 'password' || usesOnlyName(textOf(templates['password']), name);
  const missing = {
    ...(keys.includes('username') ? {} : { username: user }),
    ...(hasPassword ? {} : { password: propertyTemplate(name) }),
  };
  if (Object.keys(missing).length === 0) return text;
  if ('password' in missing && keys.includes('password')) throw keyTaken(target, 'password');
  const begun = openObject(beginTemplate(opened), target);
  const isMerged = recordAt(begun.spec, 'target', 'template')['mergePolicy'] === 'Merge';
  const merged = isMerged ? begun.text : addAt(begun, ['target', 'template'], { mergePolicy: 'Merge' });
  return addAt(openObject(merged, target), ['target', 'template', 'data'], missing);
}

/**
 * Returns the keys that the Secret receives without a template. Throws manifest-not-editable if they can't be
 * determined.
 */
function copiedKeys({ spec, target }: OpenExternalSecret): readonly string[] {
  const extracts = mapsIn(spec['dataFrom']);
  if (extracts.some((each) => !isRecord(each['extract']) || 'rewrite' in each))
    throw notEditable(target.file, 'what its Secret has already can’t be told');
  return [
    ...mapsIn(spec['data']).map(({ secretKey }) => textOf(secretKey)),
    ...extracts.flatMap((each) => target.propertiesAt(textOf(recordAt(each, 'extract')['key']))),
  ];
}

/**
 * Copies the ExternalSecret's labels and annotations into a new template. External Secrets copies them to the Secret
 * only while there is no template.
 */
function beginTemplate(opened: OpenExternalSecret): string {
  const { text, metadata, spec } = opened;
  const copied = Object.fromEntries(
    Object.entries(metadata).filter(([key, own]) => ['annotations', 'labels'].includes(key) && isFilled(own)),
  );
  return isFilled(recordAt(spec, 'target', 'template')) || !isFilled(copied)
    ? text
    : addAt(opened, ['target', 'template', 'metadata'], copied);
}

function addLabel(opened: OpenExternalSecret, label: string): string {
  const { text, target, metadata, spec } = opened;
  const template = recordAt(spec, 'target', 'template');
  const labels = isFilled(template) ? recordAt(template, 'metadata', 'labels') : recordAt(metadata, 'labels');
  return label in labels
    ? text
    : addAt(openObject(beginTemplate(opened), target), ['target', 'template', 'metadata', 'labels'], {
        [label]: 'true',
      });
}

/** Adds keys to a map under `spec`, creating any missing parent maps. Throws manifest-not-editable. */
function addAt(opened: OpenObject, path: readonly string[], added: PlainMap): string {
  const { text, target, doc, spec } = opened;
  const isThere = (depth: number): boolean => isFilled(recordAt(spec, ...path.slice(0, depth)));
  let depth = path.length;
  while (depth > 0 && !isThere(depth)) depth -= 1;
  const [key, ...below] = path.slice(depth);
  const nested = below.reduceRight<PlainMap>((inner, each) => ({ [each]: inner }), added);
  const layout = readLayout([{ path: target.file, text }]);
  const lines = writeYaml(key === undefined ? added : { [key]: nested }, layout);
  const map = requireMap(target, nodeAt(doc.contents, 'spec', ...path.slice(0, depth)));
  const insertion = insertPair(text, map, lines);
  // An empty map such as `metadata: {}` is replaced in place.
  const empty = key === undefined ? undefined : removePair(text, map, key);
  const indent = ' '.repeat(columnOf(text, nodeStart(map.items[0]?.key)));
  const eol = detectEol(text);
  const edit =
    empty === undefined
      ? insertion
      : { ...empty, text: lines.map((line) => `${indent}${line}${eol}`).join('') };
  return applyChecked(opened, edit, withAdded(spec, path, added));
}

function columnOf(text: string, at: number): number {
  return at - (text.lastIndexOf('\n', at - 1) + 1);
}

/** Returns the map at a path, or an empty map if there is none. */
function recordAt(map: PlainMap, ...path: readonly string[]): PlainMap {
  return path.reduce<PlainMap>((outer, key) => {
    const inner = outer[key];
    return isRecord(inner) ? inner : {};
  }, map);
}

function isFilled(value: unknown): boolean {
  return isRecord(value) && Object.keys(value).length > 0;
}

function withAdded(map: PlainMap, [key, ...below]: readonly string[], added: PlainMap): PlainMap {
  if (key === undefined) return { ...map, ...added };
  return { ...map, [key]: withAdded(recordAt(map, key), below, added) };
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
    if (named !== undefined) throw otherSecret(target, user, named);
    const map = requireMap(target, nodeAt(doc.contents, 'spec', 'managed', 'roles', at));
    const lines = writeYaml({ passwordSecret }, readLayout([{ path: target.file, text }]));
    const changed = withRoles(roles.with(at, { ...role, passwordSecret }));
    return applyChecked(opened, insertPair(text, map, lines), changed);
  }
  const role = { name: user, login: true, passwordSecret };
  if (roles.length === 0) return addAt(opened, ['managed'], { roles: [role] });
  const pair = findPair(nodeAt(doc.contents, 'spec', 'managed'), 'roles');
  if (!isSeq(pair?.value)) throw notEditable(target.file, 'its list of roles can’t be told apart safely');
  const location = { text, list: pair.value, keyAt: nodeStart(pair.key) };
  const lines = writeYaml(role, readLayout([{ path: target.file, text }]));
  const edit = insertItem(location, roles.length, lines);
  return applyChecked(opened, edit, withRoles([...roles, role]));
}

function otherSecret({ file }: ObjectInFile, user: string, secret: string): Error {
  return planRefused({
    code: 'manifest-exists',
    doing: `changing ${file}`,
    wrong: `the password of ${user} comes from the Secret ${secret} there`,
    next: 'Change what makes that Secret, or have its role name another one, in a pull request of your own.',
  });
}

interface Turns extends Pick<UsersInTurn, 'role' | 'users' | 'path'> {
  /** The secret store that can read `path`. */
  readonly store: { readonly kind: string; readonly name: string };
}

/**
 * Edits an ExternalSecret that reads one Vault static role, so that it reads two and its template selects the active
 * one. Throws manifest-missing, manifest-exists if a key is already in use, or manifest-not-editable.
 */
export function takeTurns(text: string, target: EditTarget, { role, users, path, store }: Turns): string {
  const opened = openObject(text, target);
  const entries = mapsIn(opened.spec['data']);
  const old = entries.filter((each) => readsRole(each, role));
  const password = old.find((each) => recordAt(each, 'remoteRef')['property'] === 'password');
  if (password === undefined) {
    throw planRefused({
      code: 'manifest-missing',
      doing: `looking for the password of ${role} in ${target.file}`,
      wrong: 'the ExternalSecret doesn’t read it there by name',
      next: 'Write it as docs/databases.md has it, in a pull request of your own.',
    });
  }
  const taken = entries.map(({ secretKey }) => textOf(secretKey));
  for (const key of [...users.map((each) => each.key), activeLogin]) {
    if (taken.includes(key)) throw keyTaken(target, key);
  }
  const added = [
    ...users.map((user) => entryLike(password, user)),
    {
      secretKey: activeLogin,
      // When fetching metadata, External Secrets doesn't accept a key that is prefixed with the mount.
      remoteRef: { key: path, metadataPolicy: 'Fetch', property: activeLogin },
      sourceRef: { storeRef: store },
    },
  ];
  const templated = chooseInTemplate(opened, old, users);
  const withBoth = added.reduce(
    (current, entry) => appendDataEntry(openObject(current, target), entry),
    templated,
  );
  return old.reduce((current) => {
    const next = openObject(current, target);
    return removeEntryAt(
      next,
      mapsIn(next.spec['data']).findIndex((each) => readsRole(each, role)),
    );
  }, withBoth);
}

/** Matches a key such as `static-creds/paperless`, with or without the engine's mount as a prefix. */
function readsRole(entry: PlainMap, role: string): boolean {
  return (
    textOf(recordAt(entry, 'remoteRef')['key']).split('/').slice(-2).join('/') === `static-creds/${role}`
  );
}

function entryLike(password: PlainMap, { key, role }: UserInTurn): PlainMap {
  const remoteRef = recordAt(password, 'remoteRef');
  const path = [...textOf(remoteRef['key']).split('/').slice(0, -1), role].join('/');
  return { ...password, secretKey: key, remoteRef: { ...remoteRef, key: path } };
}

/**
 * Rewrites the template to select the active login wherever it used the old one. If there is no template, creates one
 * that keeps each fetched value under its own key.
 */
function chooseInTemplate(
  opened: OpenExternalSecret,
  old: readonly PlainMap[],
  users: UsersInTurn['users'],
): string {
  const { text, target, spec } = opened;
  const { data, templateFrom, mergePolicy } = recordAt(spec, 'target', 'template');
  if (
    mapsIn(templateFrom).length > 0 ||
    mergePolicy === 'Merge' ||
    (data === undefined && 'dataFrom' in spec)
  )
    throw notEditable(
      target.file,
      'its Secret gets more than a template names, so it would have both passwords',
    );
  const keys = mapsIn(spec['data']).map(({ secretKey }) => textOf(secretKey));
  const templates = isRecord(data)
    ? data
    : Object.fromEntries(keys.map((key) => [key, propertyTemplate(key)]));
  const chosen = Object.fromEntries(
    Object.entries(templates).map(([key, template]) => [
      key,
      inTurn(target, textOf(template), { old, users }),
    ]),
  );
  if (!isRecord(data)) {
    const begun = openObject(beginTemplate(opened), target);
    return addAt(begun, ['target', 'template', 'data'], chosen);
  }
  return Object.entries(chosen)
    .filter(([key, template]) => template !== data[key])
    .reduce((current, [key, template]) => replaceTemplate(openObject(current, target), key, template), text);
}

/** Matches a template action that reads a single field, optionally piped through functions. */
const field = /\{\{-? *(?:\.([A-Za-z_]\w*)|index \. "([^"]+)") *(\|[^{}]*)?\}\}/g;

function inTurn(
  { file }: ObjectInFile,
  template: string,
  { old, users: [one, other] }: { readonly old: readonly PlainMap[] } & Pick<UsersInTurn, 'users'>,
): string {
  const choose = (first: string, second: string): string =>
    `{{ if eq .${activeLogin} "${one.key}" }}${first}{{ else }}${second}{{ end }}`;
  const chosen = template.replace(field, (whole, dotted?: string, indexed?: string, pipe = '') => {
    const entry = old.find(({ secretKey }) => secretKey === (dotted ?? indexed));
    const property = entry && recordAt(entry, 'remoteRef')['property'];
    if (property === 'password') {
      const end = pipe === '' ? ' }}' : ` ${pipe.trim()} }}`;
      return choose(`{{ .${one.key}${end}`, `{{ .${other.key}${end}`);
    }
    return property === 'username' && pipe === '' ? choose(one.name, other.name) : whole;
  });
  const left = old.find(({ secretKey }) => usesName(chosen, textOf(secretKey)));
  if (left === undefined) return chosen;
  throw notEditable(file, `its template does more with ${textOf(left['secretKey'])} than to name it`);
}

function replaceTemplate(opened: OpenExternalSecret, key: string, template: string): string {
  const { doc, spec } = opened;
  const data = recordAt(spec, 'target', 'template', 'data');
  const node = nodeAt(doc.contents, 'spec', 'target', 'template', 'data', key);
  const edit = { start: nodeStart(node), end: nodeEnd(node), text: `'${template.replaceAll("'", "''")}'` };
  return applyChecked(opened, edit, withTemplateData(spec, { ...data, [key]: template }));
}
