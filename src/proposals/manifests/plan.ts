/** Implements `Manifests` by combining the planners for each kind of change. */

import { dirname } from 'node:path/posix';
import { isFault } from '../../core/errors.ts';
import { formatObjectName, type ObjectName, ResourceName } from '../../core/names.ts';
import type { FetchSchema } from '../../ports/cluster.ts';
import {
  buildCertificate,
  buildExternalSecret,
  buildShortExternalSecret,
  checkDnsNames,
  checkProperties,
  type ExternalSecretParts,
} from './build.ts';
import { checkAgainstCluster, checkEncrypted, encryptionProblem } from './check.ts';
import { describeProposal } from './describe.ts';
import { addLogin, addRole, takeTurns } from './edit-database-login.ts';
import {
  addProperty,
  type EditResult,
  type EditTarget,
  emptyValueNotes,
  removeProperty,
} from './edit-external-secret.ts';
import { findNeighbours, formatKey, parseKey, readHabits, readLayout, writeManifest } from './habits.ts';
import { editChartTemplate, escapeForHelm, unescapeHelm } from './helm-chart.ts';
import type { TextFile } from './kustomization.ts';
import {
  type AdoptedPassword,
  bootstrapFolder,
  type Category,
  configuredPath,
  type FoundManifest,
  type ManifestKind,
  type ManifestName,
  type ManifestSettings,
  type Manifests,
  type NewCertificate,
  type NewEncryptedSecret,
  type NewExternalSecret,
  notEditable,
  type Plan,
  type PropertyChange,
  planRefused,
  type RepositorySnapshot,
  type RequestedProperty,
  type UsersInTurn,
  type WrittenObject,
} from './manifests.ts';
import { findEncryptedFile, findSite, type Located, locate, locateOwn, type Site } from './place.ts';
import { findReferences, kustomizationsNaming, namesFile, otherClusterNotes } from './references.ts';
import {
  checkNameIsFree,
  checkPlace,
  createsNamespace,
  type Listing,
  type LocatedObject,
  listFile,
  objectsIn,
  type Survey,
  secretNameOf,
  sharedWith,
  surveyAround,
  unlistFile,
} from './survey.ts';
import { parsesTo, plainDocuments, readDocuments } from './yaml.ts';

/** Plans manifests according to the configuration, and checks them against the cluster's own schemas. */
export function createManifests(settings: ManifestSettings, schemaOf: FetchSchema): Manifests {
  return {
    newExternalSecret: (snapshot, request) => planExternalSecret(settings, schemaOf, snapshot, request),
    addProperties: (snapshot, change) => planAddedProperties(settings, snapshot, change),
    removeProperties: (snapshot, change) => planRemovalOfProperties(settings, snapshot, change),
    adoptPassword: (snapshot, request) => planAdoptedPassword(settings, snapshot, request),
    takeTurns: (snapshot, request) => planUsersInTurn(settings, snapshot, request),
    newEncryptedSecret: (snapshot, request) => planEncryptedSecret(settings, snapshot, request),
    newCertificate: (snapshot, request) => planCertificate(settings, schemaOf, snapshot, request),
    find: (snapshot, name) => findManifest(settings, snapshot, name),
    createsNamespace: (repository, { category, target }) =>
      createsNamespace(repository, configuredPath(settings, category, target), target.namespace),
    encryptionProblem,
    references: (repository, path) => findReferences(settings, repository, path),
    writtenFile: planWrittenFile,
    remove: (snapshot, name) => planRemovedObject(settings, snapshot, name),
    describe: describeProposal,
  };
}

/** Plans a new ExternalSecret that reads its values with `data`, or with `extract` and a template. */
export async function planExternalSecret(
  settings: ManifestSettings,
  schemaOf: FetchSchema,
  snapshot: RepositorySnapshot,
  request: NewExternalSecret,
): Promise<Plan> {
  checkProperties(request.properties);
  const site = await findSite(settings, snapshot, request);
  const neighbours = await neighboursFor(settings, site, 'ExternalSecret', request);
  const habits = readHabits(neighbours, settings);
  const { name } = request.target;
  const suffix = name.endsWith('-secret') ? '' : (habits.secretSuffix ?? '-secret');
  const secret = `${name}${suffix}`;
  checkNameIsFree(site.survey, 'ExternalSecret', request.target, secret);
  const parts = {
    ...metadataFor(site.survey, request.target),
    secret,
    key: formatKey(habits.key ?? settings.key, settings.mount, request.path),
    how: request.how ?? habits.read ?? settings.read,
    properties: request.properties,
  };
  const whole = await checkAgainstCluster(buildExternalSecret(parts, settings), schemaOf);
  const manifest =
    habits.spellsDefaults === false
      ? buildShortExternalSecret(parts, settings, habits.hasInterval === true)
      : whole;
  const plan = planFile('ExternalSecret', site, { manifest, neighbours, secret, request });
  return {
    ...plan,
    notes: [...plan.notes, ...missingValueNotes(parts), ...holdUpNotes(site.survey, request.properties)],
  };
}

/** Warns about empty values: once the Vault path exists, a template renders a missing key as an empty string. */
function missingValueNotes({
  how,
  properties,
}: Pick<ExternalSecretParts, 'how' | 'properties'>): readonly string[] {
  const isPathMissing = properties.every(({ isValuePending }) => isValuePending === true);
  if (how === 'data' || isPathMissing) return [];
  return properties.flatMap((each) => emptyValueNotes(each, each.property));
}

/**
 * Returns example files, nearest first: those of the same kind that Flux builds with the new file, then those of
 * other apps.
 */
async function neighboursFor(
  { paths }: ManifestSettings,
  { survey }: Site,
  kind: ManifestKind,
  { category, target }: { readonly category: Category; readonly target: ObjectName },
): Promise<readonly TextFile[]> {
  const sameFolder = survey.files.filter(({ objects }) => objects.some((each) => each.kind === kind));
  return [...sameFolder, ...(await findNeighbours(survey.repository, paths[category], target))];
}

function metadataFor(
  survey: Survey,
  { namespace, name }: ObjectName,
): Pick<ObjectName, 'name'> & Partial<ObjectName> {
  return { name, ...((survey.namespace === undefined || survey.isInChart) && { namespace }) };
}

interface Content {
  readonly manifest: Manifest;
  readonly neighbours: readonly TextFile[];
  readonly secret: string;
  readonly request: { readonly target: ObjectName };
}

type Manifest = Readonly<Record<string, unknown>>;

function planFile(kind: ManifestKind, { survey, path, notes }: Site, content: Content): Plan {
  const { manifest, neighbours, secret, request } = content;
  const text = writeManifest(manifest, readLayout(neighbours));
  if (!parsesTo(text, [manifest])) throw new Error('a new manifest reads otherwise than it was built');
  const listing = listFile(survey, path);
  return {
    files: [{ path, text: survey.isInChart ? escapeForHelm(text) : text }, ...listing.files],
    notes: [...notes, ...(survey.isComplete ? [] : [incompleteNote(survey)]), ...listing.notes],
    object: {
      kind,
      target: request.target,
      path,
      secret: ResourceName.parse(secret),
      builtBy: survey.covering?.kustomization,
    },
  };
}

async function planWrittenFile(
  snapshot: RepositorySnapshot,
  { kind, target, path }: WrittenObject,
  text: string,
): Promise<Plan> {
  const survey = await surveyAround(snapshot, path, target);
  checkPlace(survey, target);
  const [object] = objectsIn(text);
  const secret = object && ResourceName.safeParse(secretNameOf(survey, object)).data;
  if (secret === undefined || (await snapshot.repository.readFile(path)) !== undefined)
    throw notEditable(path, 'it has changed since');
  if (survey.isInChart && unescapeHelm(text).expressions.length > 0)
    throw notEditable(path, 'it is now part of a Helm chart, and its template expressions aren’t escaped');
  checkNameIsFree(survey, kind, target, secret);
  const listing = listFile(survey, path);
  return {
    files: [{ path, text }, ...listing.files],
    notes: listing.notes,
    object: { kind, target, path, secret, builtBy: survey.covering?.kustomization },
  };
}

function incompleteNote({ folder, covering }: Survey): string {
  return covering === undefined
    ? `Only ${folder} was looked through for the same names.`
    : `${covering.path} builds more files than were looked through for the same names.`;
}

export function planAddedProperties(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  change: PropertyChange,
): Promise<Plan> {
  return planPropertyEdits(settings, snapshot, change, (text, target, property) =>
    addProperty(text, target, property),
  );
}

type PropertyEdit = (
  text: string,
  target: EditTarget,
  property: PropertyChange['properties'][number],
) => EditResult;

async function planPropertyEdits(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  change: PropertyChange,
  editProperty: PropertyEdit,
): Promise<Plan> {
  checkProperties(change.properties);
  const { survey, found, target } = await locateToEdit(settings, snapshot, change);
  const { file } = found;
  const notes: string[] = [];
  const text = editFile(found, (before) =>
    change.properties.reduce((current, each) => {
      const edited = editProperty(current, target, each);
      notes.push(...edited.notes);
      return edited.text;
    }, before),
  );
  const files = text === file.text ? [] : [{ path: file.path, text }];
  const allNotes =
    files.length === 0
      ? notes
      : [
          ...notes,
          ...(await otherClusterNotes(snapshot, file.path)),
          ...holdUpNotes(survey, change.properties),
        ];
  return { files, notes: allNotes, object: plannedObject(survey, found, 'ExternalSecret', change.target) };
}

/** Returns the file's text after an edit. In a Helm chart, the edit sees the text without Helm's escapes. */
function editFile({ file, object }: LocatedObject, edit: (text: string) => string): string {
  return file.isInChart ? editChartTemplate(file, object.documentIndex, edit) : edit(file.text);
}

/** Finds an ExternalSecret's file, and builds the `EditTarget` for one Vault path. */
async function locateToEdit(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  change: Omit<PropertyChange, 'properties'> & { readonly file?: string | undefined },
): Promise<Located & { readonly target: EditTarget }> {
  const name = { kind: 'ExternalSecret' as const, target: change.target, path: change.file };
  const located = await locateOwn(settings, snapshot, name);
  const { file, object } = located.found;
  const spelling = readHabits([file], settings).key ?? settings.key;
  const target = {
    file: file.path,
    documentIndex: object.documentIndex,
    readsPath: (key: string) => parseKey(key, settings.mount) === change.path,
    propertiesAt: (key: string) => change.existing?.get(parseKey(key, settings.mount)) ?? [],
    substituted: located.survey.covering?.substitute !== undefined,
    key: formatKey(spelling, settings.mount, change.path),
  };
  return { ...located, target };
}

export async function planAdoptedPassword(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: AdoptedPassword,
): Promise<Plan> {
  const { survey, found, target } = await locateToEdit(settings, snapshot, request);
  const object = plannedObject(survey, found, 'ExternalSecret', request.target);
  const texts = new Map([[found.file.path, found.file.text]]);
  const before = new Map(texts);
  texts.set(
    found.file.path,
    editFile(found, (text) => addLogin(text, target, request)),
  );
  if (request.cluster !== undefined) {
    // Search next to the ExternalSecret first, because many apps keep their own Cluster there.
    const name = { kind: 'Cluster' as const, target: request.cluster, path: found.file.path };
    const cluster = await locateOwn(settings, snapshot, name);
    const { path, text } = cluster.found.file;
    before.set(path, text);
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
  const others = await Promise.all(files.map(({ path }) => otherClusterNotes(snapshot, path)));
  return { files, notes: [...new Set(others.flat())], object };
}

async function planUsersInTurn(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: UsersInTurn,
): Promise<Plan> {
  const { survey, found, target } = await locateToEdit(settings, snapshot, request);
  const { path } = found.file;
  const store = { kind: settings.store.kind, name: settings.store.name };
  return {
    files: [{ path, text: editFile(found, (text) => takeTurns(text, target, { ...request, store })) }],
    notes: await otherClusterNotes(snapshot, path),
    object: plannedObject(survey, found, 'ExternalSecret', request.target),
  };
}

function plannedObject(
  survey: Survey,
  { file, object }: LocatedObject,
  kind: ManifestKind,
  target: ObjectName,
): Plan['object'] {
  const secret = ResourceName.safeParse(secretNameOf(survey, object));
  return {
    kind,
    target,
    path: file.path,
    secret: secret.success ? secret.data : target.name,
    builtBy: survey.covering?.kustomization,
  };
}

export function planRemovalOfProperties(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  change: PropertyChange,
): Promise<Plan> {
  return planPropertyEdits(settings, snapshot, change, (text, target, { property }) =>
    removeProperty(text, target, property),
  );
}

/** Chooses the file's path and kustomization entry. The caller supplies the encrypted text. */
export async function planEncryptedSecret(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: NewEncryptedSecret,
): Promise<Plan> {
  const { survey, path, notes: placeNotes } = await findSite(settings, snapshot, request);
  checkDecryption(survey, path);
  checkNameIsFree(survey, 'Secret', request.target, request.target.name);
  const substituted = survey.covering?.substitute !== undefined;
  const text = await request.encrypted(path, { ...metadataFor(survey, request.target), substituted });
  const notes = checkEncrypted({ path, text }, request.target, substituted);
  const isByHand = dirname(path) === bootstrapFolder && survey.covering === undefined;
  const listing = isByHand ? { files: [], notes: [] } : listFile(survey, path);
  return {
    files: [{ path, text }, ...listing.files],
    notes: [...placeNotes, ...notes, ...listing.notes],
    object: {
      kind: 'Secret',
      target: request.target,
      path,
      secret: request.target.name,
      builtBy: survey.covering?.kustomization,
    },
  };
}

/** Threat: one encrypted file that Flux can't decrypt stops the whole Kustomization from being applied. */
function checkDecryption({ covering }: Survey, path: string): void {
  if (covering?.decrypts !== false) return;
  throw planRefused({
    code: 'manifest-refused',
    doing: `looking for a place for ${path}`,
    wrong: `the Kustomization of ${covering.path === '' ? 'the root' : covering.path} doesn’t decrypt files, and would fail on one`,
    next: 'Give it spec.decryption with provider: sops and the secret of the age key, then ask again.',
  });
}

export async function planCertificate(
  settings: ManifestSettings,
  schemaOf: FetchSchema,
  snapshot: RepositorySnapshot,
  request: NewCertificate,
): Promise<Plan> {
  checkDnsNames(request.dnsNames);
  const issuer = request.issuer ?? settings.issuer;
  if (issuer === undefined) throw noIssuer(request.target);
  const site = await findSite(settings, snapshot, request);
  const { name } = request.target;
  const secret = name.endsWith('-tls') ? name : `${name}-tls`;
  checkNameIsFree(site.survey, 'Certificate', request.target, secret);
  const parts = { ...metadataFor(site.survey, request.target), secret, dnsNames: request.dnsNames, issuer };
  const manifest = await checkAgainstCluster(buildCertificate(parts), schemaOf);
  const neighbours = await neighboursFor(settings, site, 'Certificate', request);
  return planFile('Certificate', site, { manifest, neighbours, secret, request });
}

function noIssuer(target: ObjectName): Error {
  return planRefused({
    code: 'bad-argument',
    doing: `proposing the Certificate ${formatObjectName(target)}`,
    wrong: 'no issuer was named, and none is configured',
    next: 'Name one, or set gitops.issuer of the configuration.',
  });
}

export async function findManifest(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ManifestName,
): Promise<FoundManifest | undefined> {
  const { kind, target } = name;
  try {
    const { survey, found } = await locate(settings, snapshot, name);
    return {
      ...plannedObject(survey, found, kind, target),
      sharedWith: await sharedWith(snapshot, survey, found.file),
    };
  } catch (error) {
    if (!isFault(error, 'manifest-missing')) throw error;
  }
  const path = kind === 'Secret' ? await findEncryptedFile(snapshot, target) : undefined;
  return path === undefined ? undefined : { kind: 'File', target, path, secret: target.name };
}

/** Removes the object's file and the entry that lists it, or only its document if others share the file. */
export async function planRemovedObject(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ManifestName,
): Promise<Plan> {
  const located = await locateOwn(settings, snapshot, name);
  const { file, object } = located.found;
  // Survey again around the file, which may not be in the directory that was searched. Its kustomization file is near
  // it.
  const survey = await surveyAround(snapshot, file.path, name.target, located.survey.covering);
  const planned = plannedObject(survey, located.found, name.kind, name.target);
  await assertFluxCanDoWithout(snapshot, planned);
  const notes = [
    ...(await otherClusterNotes(snapshot, file.path)),
    ...mentionNotes(survey, file.path, planned.secret),
  ];
  const remainingText = withoutDocument(file, object.documentIndex);
  if (remainingText !== undefined)
    return { files: [{ path: file.path, text: remainingText }], notes, object: planned };
  const listing = unlistFile(survey, file.path);
  await assertNobodyElseNames(survey, file.path, listing);
  return {
    files: [{ path: file.path, remove: true }, ...listing.files],
    notes: [...notes, ...listing.notes],
    object: planned,
  };
}

/** Threat: without its deploy key or age key, Flux can't apply anything, including a revert of this change. */
async function assertFluxCanDoWithout(
  snapshot: RepositorySnapshot,
  { target, secret }: Plan['object'],
): Promise<void> {
  const users = await snapshot.neededBy({ namespace: target.namespace, name: secret });
  if (users.length === 0) return;
  throw planRefused({
    code: 'manifest-refused',
    doing: `taking out the Secret ${target.namespace}/${secret}`,
    wrong: `${users.join(', ')} can’t work without it`,
    next: 'Switch Flux to another one first.',
  });
}

async function assertNobodyElseNames(survey: Survey, path: string, { files }: Listing): Promise<void> {
  const changed = files.flatMap((file) => ('text' in file ? [file] : []));
  const others = (await kustomizationsNaming(survey.repository, path)).filter((each) => {
    const after = changed.find((file) => file.path === each);
    return after === undefined || namesFile(after, path);
  });
  if (others.length > 0)
    throw notEditable(path, `${others.join(', ')} would still name it, and could build nothing then`);
}

/** Warns about the Kustomizations that will be blocked from the merge until someone enters the value. */
function holdUpNotes({ covering }: Survey, properties: readonly RequestedProperty[]): readonly string[] {
  const pending = properties.filter(({ isValuePending }) => isValuePending === true);
  const { holdsUp = [] } = covering ?? {};
  if (pending.length === 0 || holdsUp.length === 0) return [];
  const names = pending.map(({ property }) => property).join(', ');
  return [
    `Have ${names} at hand when this is merged: until it is entered, Flux applies nothing new of ${holdsUp.join(', ')}.`,
  ];
}

/** Warns about files that still mention a Secret that is being removed. */
function mentionNotes({ files }: Survey, ownPath: string, secret: string): readonly string[] {
  const pattern = new RegExp(`(?<![\\w.-])${secret.replaceAll('.', '\\.')}(?![\\w.-])`);
  const users = files
    .filter(({ path, text }) => path !== ownPath && pattern.test(text))
    .map(({ path }) => path);
  return users.length === 0
    ? []
    : [
        `${users.join(', ')} still refers to the Secret ${secret}: remove that reference before you merge the pull request.`,
      ];
}

/** Removes one document from a file's text. Returns undefined if it was the only one. */
function withoutDocument({ path, text }: LocatedObject['file'], documentIndex: number): string | undefined {
  const documents = readDocuments(text) ?? [];
  const plain = plainDocuments(text);
  if (plain === undefined) throw notEditable(path, 'it is only valid YAML after Helm has rendered it');
  const others = plain.filter((each, index) => index !== documentIndex && each !== null);
  if (others.length === 0) return undefined;
  const start = documents[documentIndex]?.range[0] ?? 0;
  const end = documents[documentIndex + 1]?.range[0] ?? text.length;
  const result = text.slice(0, start) + text.slice(end);
  if (!parsesTo(result, plain.toSpliced(documentIndex, 1)))
    throw notEditable(path, 'its documents can’t be told apart safely');
  return result;
}
