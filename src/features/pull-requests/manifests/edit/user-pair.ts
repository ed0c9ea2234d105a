/**
 * Converts an ExternalSecret from one database user to a user pair: two users, of which the app uses one at a time.
 */

import { activeUserField } from '../../../../core/ports/secret-sync.ts';
import { notEditable, planRefused } from '../../../../repository/errors.ts';
import type { UserPairRequest, UserPairUser } from '../../../../repository/manifests.ts';
import {
  isRecord,
  mapsIn,
  nodeAt,
  nodeEnd,
  nodeStart,
  type PlainMap,
  recordAt,
  textOf,
} from '../../../../repository/yaml.ts';
import { keyTemplate } from '../build-external-secret.ts';
import { startTemplate } from './database-user.ts';
import {
  appendDataEntry,
  type EditTarget,
  keyTaken,
  type OpenExternalSecret,
  removeEntryAt,
  usesName,
  withTemplateData,
} from './external-secret.ts';
import { addAt, applyChecked, type ObjectInFile, openObject } from './object.ts';

interface UserPairEdit extends Pick<UserPairRequest, 'role' | 'users' | 'path'> {
  /** The secret store that can read `path`. */
  readonly store: { readonly kind: string; readonly name: string };
}

/**
 * Edits an ExternalSecret that reads one Vault static role, so that it reads two and its template selects the active
 * one. Throws manifest-missing, manifest-exists if a key is already in use, or manifest-not-editable.
 */
export function convertToUserPair(
  text: string,
  target: EditTarget,
  { role, users, path, store }: UserPairEdit,
): string {
  const opened = openObject(text, target);
  const entries = mapsIn(opened.spec['data']);
  const old = entries.filter((each) => readsRole(each, role));
  const password = old.find((each) => recordAt(each, 'remoteRef')['property'] === 'password');
  if (password === undefined) {
    throw planRefused({
      code: 'manifest-missing',
      activity: `looking for the password of ${role} in ${target.file}`,
      problem: 'the ExternalSecret has no data entry for this password',
      next: 'Make the change in your own pull request, as described in docs/databases.md.',
    });
  }
  const taken = entries.map(({ secretKey }) => textOf(secretKey));
  for (const key of [...users.map((each) => each.key), activeUserField]) {
    if (taken.includes(key)) throw keyTaken(target, key);
  }
  const added = [
    ...users.map((user) => entryLike(password, user)),
    {
      secretKey: activeUserField,
      // When fetching metadata, External Secrets doesn't accept a key that is prefixed with the mount.
      remoteRef: { key: path, metadataPolicy: 'Fetch', property: activeUserField },
      sourceRef: { storeRef: store },
    },
  ];
  const templated = selectUserInTemplates(opened, old, users);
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

function entryLike(password: PlainMap, { key, role }: UserPairUser): PlainMap {
  const remoteRef = recordAt(password, 'remoteRef');
  const path = [...textOf(remoteRef['key']).split('/').slice(0, -1), role].join('/');
  return { ...password, secretKey: key, remoteRef: { ...remoteRef, key: path } };
}

/**
 * Rewrites the template to select the active login wherever it used the old one. If there is no template, creates one
 * that keeps each fetched value under its own key.
 */
function selectUserInTemplates(
  opened: OpenExternalSecret,
  old: readonly PlainMap[],
  users: UserPairRequest['users'],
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
      'its template settings would copy the passwords of both database users into the Secret',
    );
  const keys = mapsIn(spec['data']).map(({ secretKey }) => textOf(secretKey));
  const templates = isRecord(data) ? data : Object.fromEntries(keys.map((key) => [key, keyTemplate(key)]));
  const chosen = Object.fromEntries(
    Object.entries(templates).map(([key, template]) => [
      key,
      withUserSelection(target, textOf(template), { old, users }),
    ]),
  );
  if (!isRecord(data)) {
    const started = openObject(startTemplate(opened), target);
    return addAt(started, ['target', 'template', 'data'], chosen);
  }
  return Object.entries(chosen)
    .filter(([key, template]) => template !== data[key])
    .reduce((current, [key, template]) => replaceTemplate(openObject(current, target), key, template), text);
}

/** Matches a template action that reads a single field, optionally piped through functions. */
const fieldAction = /\{\{-? *(?:\.([A-Za-z_]\w*)|index \. "([^"]+)") *(\|[^{}]*)?\}\}/g;

function withUserSelection(
  { file }: ObjectInFile,
  template: string,
  { old, users: [one, other] }: { readonly old: readonly PlainMap[] } & Pick<UserPairRequest, 'users'>,
): string {
  const choose = (first: string, second: string): string =>
    `{{ if eq .${activeUserField} "${one.key}" }}${first}{{ else }}${second}{{ end }}`;
  const chosen = template.replace(fieldAction, (whole, dotted?: string, indexed?: string, pipe = '') => {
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
  throw notEditable(
    file,
    `its template uses the key ${textOf(left['secretKey'])} in an expression that is too complex to rewrite`,
  );
}

function replaceTemplate(opened: OpenExternalSecret, key: string, template: string): string {
  const { doc, spec } = opened;
  const data = recordAt(spec, 'target', 'template', 'data');
  const node = nodeAt(doc.contents, 'spec', 'target', 'template', 'data', key);
  const edit = { start: nodeStart(node), end: nodeEnd(node), text: `'${template.replaceAll("'", "''")}'` };
  return applyChecked(opened, edit, withTemplateData(spec, { ...data, [key]: template }));
}
