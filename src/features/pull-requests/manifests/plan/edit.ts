/** Plans edits to an existing ExternalSecret. */

import { formatObjectName } from '../../../../core/names/names.ts';
import { formatKey, inferConventions, parseKey } from '../../../../repository/conventions.ts';
import { HelmRefusal } from '../../../../repository/errors.ts';
import { writeFlowYaml } from '../../../../repository/formatting.ts';
import { editChartTemplate, escapeSnippet } from '../../../../repository/helm-chart.ts';
import type {
  AdoptedPassword,
  KeyChange,
  ManifestChange,
  ManifestSettings,
  RepositorySnapshot,
  RequestedKey,
  UserPairRequest,
} from '../../../../repository/manifests.ts';
import type { Survey } from '../../../../repository/survey.ts';
import { checkRequestedKeys, dataEntry, keyTemplate } from '../build-external-secret.ts';
import { withChartVersion } from '../chart-version.ts';
import { withStoreFor } from '../choose-store.ts';
import { addDatabaseUser, addRole } from '../edit/database-user.ts';
import { addKey, type EditResult, type EditTarget } from '../edit/external-secret.ts';
import { convertToUserPair } from '../edit/user-pair.ts';
import type { LocatedObject } from '../find-object.ts';
import { type LocatedManifest, locateUnshared, plannedObject } from '../locate.ts';
import { otherClusterNotes } from '../other-clusters.ts';

export function planAddedKeys(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  change: KeyChange,
): Promise<ManifestChange> {
  return planKeyEdits(settings, snapshot, change, addKey).catch((error: unknown) => {
    throw error instanceof HelmRefusal ? withSnippet(error, settings, change) : error;
  });
}

/** Tells the user what to add to a Helm template that the bot can't edit. */
function withSnippet(
  { code, activity, problem }: HelmRefusal,
  { key, mount }: ManifestSettings,
  { path, keys }: KeyChange,
): HelmRefusal {
  const entries = keys.map(
    (each) => `\`- ${writeFlowYaml(dataEntry(formatKey(key, mount, path), each, false))}\``,
  );
  const lines = keys
    .map((each) => each.secretKey ?? each.key)
    .map((name) => `\`${name}: '${escapeSnippet(keyTemplate(name))}'\``);
  return new HelmRefusal({
    code: code === 'manifest-missing' ? code : 'manifest-not-editable',
    activity,
    problem,
    next: `In your own pull request, add this to spec.data: ${entries.join(' and ')}. If the ExternalSecret has spec.target.template.data, add this there too: ${lines.join(' and ')}.`,
  });
}

type KeyEdit = (text: string, target: EditTarget, requested: KeyChange['keys'][number]) => EditResult;

export async function planKeyEdits(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  change: KeyChange,
  applyKeyEdit: KeyEdit,
): Promise<ManifestChange> {
  checkRequestedKeys(change.keys);
  const { survey, found, target } = await locateToEdit(settings, snapshot, change);
  const { file } = found;
  const notes: string[] = [];
  const text = editFile(found, (before) =>
    change.keys.reduce((current, each) => {
      const edited = applyKeyEdit(current, target, each);
      notes.push(...edited.notes);
      return edited.text;
    }, before),
  );
  const files = text === file.text ? [] : [{ path: file.path, text }];
  if (files.length > 0)
    notes.push(
      ...(await otherClusterNotes(snapshot, file.path, survey)),
      ...blockedKustomizationNotes(survey, change.keys),
    );
  const object = plannedObject(survey, found, 'ExternalSecret', change.target);
  return withChartVersion(survey, file.isInChart, { files, notes, object });
}

/** Returns the file's text after an edit. In a Helm chart, the edit sees the text without Helm's escapes. */
function editFile({ file, object }: LocatedObject, edit: (text: string) => string): string {
  return file.isInChart ? editChartTemplate(file, object.documentIndex, edit) : edit(file.text);
}

/** Finds an ExternalSecret's file, and builds the `EditTarget` for one Vault path. */
async function locateToEdit(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  change: Omit<KeyChange, 'keys'> & { readonly file?: string | undefined },
): Promise<LocatedManifest & { readonly target: EditTarget }> {
  const name = { kind: 'ExternalSecret' as const, target: change.target, path: change.file };
  const located = await locateUnshared(settings, snapshot, name);
  const { file, object } = located.found;
  const format =
    inferConventions(
      file.objects.map(({ plain }) => ({ manifest: plain })),
      settings,
    ).key ?? settings.key;
  const target = {
    file: file.path,
    documentIndex: object.documentIndex,
    name: formatObjectName(change.target),
    readsPath: (key: string) => parseKey(key, settings.mount) === change.path,
    keysReadAt: (key: string) => change.existing?.get(parseKey(key, settings.mount)) ?? [],
    substituted: located.survey.covering?.substitute !== undefined,
    key: formatKey(format, settings.mount, change.path),
  };
  return { ...located, target };
}

export async function planAdoptedPassword(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: AdoptedPassword,
): Promise<ManifestChange> {
  const { survey, found, target } = await locateToEdit(settings, snapshot, request);
  const object = plannedObject(survey, found, 'ExternalSecret', request.target);
  const before = new Map([[found.file.path, found.file.text]]);
  const texts = new Map([
    [found.file.path, editFile(found, (text) => addDatabaseUser(text, target, request))],
  ]);
  let inChart = found.file.isInChart ? survey : undefined;
  if (request.cluster !== undefined) {
    // Search next to the ExternalSecret first, because many apps keep their own Cluster there.
    const name = { kind: 'Cluster' as const, target: request.cluster, path: found.file.path };
    const cluster = await locateUnshared(settings, snapshot, name);
    const { path, text } = cluster.found.file;
    before.set(path, text);
    if (cluster.found.file.isInChart) inChart ??= cluster.survey;
    const at = { file: path, documentIndex: cluster.found.object.documentIndex };
    // The Cluster may be in the same file as the ExternalSecret, so continue from the edited text.
    const role = { user: request.user, secret: object.secret };
    const file = { ...cluster.found.file, text: texts.get(path) ?? text };
    texts.set(
      path,
      editFile({ ...cluster.found, file }, (current) => addRole(current, at, role)),
    );
  }
  const files = [...texts].flatMap(([path, text]) => (text === before.get(path) ? [] : [{ path, text }]));
  const others = await Promise.all(files.map(({ path }) => otherClusterNotes(snapshot, path, survey)));
  const plan = { files, notes: [...new Set(others.flat())], object };
  return inChart === undefined ? plan : withChartVersion(inChart, true, plan);
}

export async function planUserPair(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: UserPairRequest,
): Promise<ManifestChange> {
  const { survey, found, target } = await locateToEdit(settings, snapshot, request);
  const { path } = found.file;
  const { kind, name } = withStoreFor(settings, survey, request.target).store;
  const store = { kind, name };
  return withChartVersion(survey, found.file.isInChart, {
    files: [
      { path, text: editFile(found, (text) => convertToUserPair(text, target, { ...request, store })) },
    ],
    notes: await otherClusterNotes(snapshot, path, survey),
    object: plannedObject(survey, found, 'ExternalSecret', request.target),
  });
}

/**
 * Warns if some values will still be missing after the merge, and other Flux Kustomizations depend on this one. They
 * are blocked until someone enters the values, because the ExternalSecret isn't Ready without them.
 */
export function blockedKustomizationNotes(
  { covering }: Survey,
  keys: readonly RequestedKey[],
): readonly string[] {
  const pending = keys.filter(({ isValuePending }) => isValuePending === true);
  const { holdsUp = [] } = covering ?? {};
  if (pending.length === 0 || holdsUp.length === 0) return [];
  const names = pending.map(({ key }) => key).join(', ');
  return [
    `Be ready to enter ${names} as soon as this is merged. While a value is missing, Flux can’t apply changes to ${holdsUp.join(', ')}.`,
  ];
}
