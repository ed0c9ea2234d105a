/** Plans the file for a new ExternalSecret, encrypted Secret or Certificate. */

import { dirname } from 'node:path/posix';
import { formatObjectName, type PlainObjectName, ResourceName } from '../../../../core/names/names.ts';
import { fillPath } from '../../../../core/names/path-templates.ts';
import type { FetchSchema } from '../../../../core/ports/cluster.ts';
import { describeUnit, isFluxUnit } from '../../../../repository/build-tool.ts';
import { checkEncrypted } from '../../../../repository/check-encrypted.ts';
import { formatKey, inferConventions, usesStore } from '../../../../repository/conventions.ts';
import { notEditable, planRefused } from '../../../../repository/errors.ts';
import { inferFormatting, inOrderOf, writeManifest } from '../../../../repository/formatting.ts';
import { escapeForHelm, unescapeHelm } from '../../../../repository/helm-chart.ts';
import type { TextFile } from '../../../../repository/kustomization.ts';
import {
  bootstrapFolder,
  type ManifestChange,
  type ManifestKind,
  type ManifestSettings,
  type NewCertificate,
  type NewEncryptedSecret,
  type NewExternalSecret,
  type RepositorySnapshot,
  type WrittenObject,
} from '../../../../repository/manifests.ts';
import { checkPlace, objectsIn, type Survey, surveyAround } from '../../../../repository/survey.ts';
import { isRecord, type PlainMap, parsesTo, textOf } from '../../../../repository/yaml.ts';
import { withAnnotations } from '../annotations.ts';
import { buildCertificate, checkDnsNames } from '../build-certificate.ts';
import {
  buildExternalSecret,
  buildShortExternalSecret,
  checkRequestedKeys,
  type ExternalSecretParts,
  secretNameFor,
} from '../build-external-secret.ts';
import { withChartVersion } from '../chart-version.ts';
import { checkApplied } from '../check-applied.ts';
import { checkAgainstCluster } from '../check-schema.ts';
import { chooseStoreFor, storeNotes, unmanagedStoreNotes } from '../choose-store.ts';
import { emptyValueNotes } from '../edit/external-secret.ts';
import { checkNameIsFree, secretNameOf } from '../find-object.ts';
import { listFile } from '../listing.ts';
import { findNeighbours } from '../neighbours.ts';
import { type NewApp, planNewApp } from '../new-app/new-app.ts';
import { newChartFiles } from '../new-chart.ts';
import { choosePlacement, type Placement } from '../place.ts';
import { doubtPlace, withUsualFileName } from '../refine-place.ts';
import { blockedKustomizationNotes } from './edit.ts';
import { withPlanned } from './planned-snapshot.ts';

/** Plans a new ExternalSecret that reads its values with `data`, or with `extract` and a template. */
export async function planExternalSecret(
  configured: ManifestSettings,
  schemaOf: FetchSchema,
  snapshot: RepositorySnapshot,
  request: NewExternalSecret,
): Promise<ManifestChange> {
  checkRequestedKeys(request.keys);
  const placement = await choosePlacement(configured, snapshot, request);
  const { settings, storeDoubt } = chooseStoreFor(configured, placement.survey, request);
  const neighbours = await findNeighbours(snapshot, placement.survey, {
    kind: 'ExternalSecret',
    template: settings.paths[request.category],
    target: request.target,
    prefers: ({ spec }) => isRecord(spec) && usesStore(spec, settings.store),
  });
  const conventions = inferConventions(neighbours, settings);
  const secret = secretNameFor(request.target.name, conventions.secretSuffix);
  checkNameIsFree(placement.survey, 'ExternalSecret', request.target, secret);
  const parts = {
    ...metadataFor(placement.survey, request.target),
    ...(conventions.hasNamespace && request.target),
    secret,
    key: formatKey(conventions.key ?? settings.key, settings.mount, request.path),
    how: request.how ?? conventions.read ?? settings.read,
    keys: request.keys,
  };
  const whole = await checkAgainstCluster(buildExternalSecret(parts, settings), schemaOf);
  const manifest =
    conventions.writesDefaults === false ? buildShortExternalSecret(parts, settings, conventions) : whole;
  const comparison = { settings, snapshot, request, neighbours };
  const plan = await planFile('ExternalSecret', await withUsualFileName(comparison, placement), {
    manifest: inOrderOf(conventions.model, withAnnotations(manifest, neighbours, placement)),
    neighbours,
    secret,
    request,
  });
  return {
    ...plan,
    doubt: await doubtPlace(comparison, placement),
    storeDoubt,
    notes: [
      ...unmanagedStoreNotes(settings, request, whole['spec']),
      ...plan.notes,
      ...storeNotes(settings, request.target),
      ...missingValueNotes(parts),
      ...blockedKustomizationNotes(placement.survey, request.keys),
    ],
  };
}

/** Warns about empty values: once the Vault path exists, a template renders a missing key as an empty string. */
function missingValueNotes({ how, keys }: Pick<ExternalSecretParts, 'how' | 'keys'>): readonly string[] {
  const isPathMissing = keys.every(({ isValuePending }) => isValuePending === true);
  if (how === 'data' || isPathMissing) return [];
  return keys.flatMap((each) => emptyValueNotes(each, each.key));
}

function metadataFor(
  survey: Survey,
  { namespace, name }: PlainObjectName,
): Pick<PlainObjectName, 'name'> & Partial<PlainObjectName> {
  return { name, ...((survey.namespace === undefined || survey.isInChart) && { namespace }) };
}

interface Content {
  readonly manifest: PlainMap;
  readonly neighbours: readonly TextFile[];
  readonly secret: string;
  readonly request: { readonly target: PlainObjectName };
}

function planFile(
  kind: ManifestKind,
  { survey, path, notes, files = [], declaration }: Placement,
  content: Content,
): Promise<ManifestChange> {
  const { manifest, neighbours, secret, request } = content;
  const text = writeManifest(manifest, inferFormatting(neighbours, textOf(manifest['apiVersion'])));
  if (!parsesTo(text, [manifest]))
    throw new Error('the generated manifest doesn’t match the requested object');
  const listing = listFile(survey, path);
  return withChartVersion(survey, survey.isInChart, {
    files: [{ path, text: survey.isInChart ? escapeForHelm(text) : text }, ...files, ...listing.files],
    notes: [...notes, ...(survey.isComplete ? [] : [incompleteNote(survey)]), ...listing.notes],
    object: {
      kind,
      target: request.target,
      path,
      secret: ResourceName.parse(secret),
      builtBy: survey.covering?.id,
      declaration,
    },
  });
}

export async function planWrittenFile(
  settings: ManifestSettings,
  base: RepositorySnapshot,
  written: WrittenObject,
  text: string,
): Promise<ManifestChange> {
  const { kind, target, path } = written;
  const { files, unit, declaration } = await supportFor(settings, base, written);
  const snapshot = withPlanned(base, files);
  const survey = await surveyAround(snapshot, path, target, unit);
  checkPlace(survey, target);
  const [object] = objectsIn(text);
  const secret = object && ResourceName.safeParse(secretNameOf(survey, object)).data;
  if (secret === undefined || (await snapshot.repository.readFile(path)) !== undefined)
    throw notEditable(path, 'it has changed since the request was made');
  if (survey.isInChart && unescapeHelm(text).expressions.length > 0)
    throw notEditable(
      path,
      'it has been moved into a Helm chart, and its External Secrets template isn’t escaped for Helm',
    );
  checkNameIsFree(survey, kind, target, secret);
  if (dirname(path) !== bootstrapFolder) await checkApplied(snapshot, survey, path, target);
  const listing = listFile(survey, path);
  return withChartVersion(survey, survey.isInChart, {
    files: [{ path, text }, ...files, ...listing.files],
    notes: listing.notes,
    object: { kind, target, path, secret, builtBy: survey.covering?.id, declaration },
  });
}

/** Plans the files that a written file needs around it. A pull request that had no new unit never gains one. */
async function supportFor(
  { paths }: ManifestSettings,
  base: RepositorySnapshot,
  { target, path, declaration }: WrittenObject,
): Promise<Partial<NewApp> & Pick<NewApp, 'files'>> {
  if (declaration === undefined) return { files: await newChartFiles(base, dirname(path)) };
  const template = Object.values(paths).find((each) => fillPath(each, target) === path);
  const app = template && (await planNewApp(base, template, target));
  if (app === undefined) throw notEditable(declaration.path, 'it has changed since the request was made');
  return app;
}

function incompleteNote({ folder, covering }: Survey): string {
  return covering === undefined
    ? `Make sure that this name isn’t already used elsewhere in the repository. Chatelaine only searched ${folder}.`
    : `${covering.path} builds too many files to check all of them for name conflicts.`;
}

/** Chooses the file's path and kustomization entry. The caller supplies the encrypted text. */
export async function planEncryptedSecret(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: NewEncryptedSecret,
): Promise<ManifestChange> {
  const { target } = request;
  const { survey, path, notes: placeNotes } = await choosePlacement(settings, snapshot, request);
  checkDecryption(survey, path);
  checkNameIsFree(survey, 'Secret', target, target.name);
  const substituted = survey.covering?.substitute !== undefined;
  const text = await request.encrypted(path, { ...metadataFor(survey, target), substituted });
  const notes = checkEncrypted({ path, text }, target, substituted);
  const isByHand = dirname(path) === bootstrapFolder && survey.covering === undefined;
  const listing = isByHand ? { files: [], notes: [] } : listFile(survey, path);
  return {
    files: [{ path, text }, ...listing.files],
    notes: [...placeNotes, ...notes, ...listing.notes],
    object: { kind: 'Secret', target, path, secret: target.name, builtBy: survey.covering?.id },
  };
}

/**
 * Throws manifest-refused if nothing would decrypt a SOPS file at this path. Threat: one encrypted file that Flux
 * can't decrypt stops the whole Kustomization from being applied.
 */
function checkDecryption({ covering, isInChart }: Survey, path: string): void {
  if (covering?.decrypts !== false) return;
  if (isInChart || !isFluxUnit(covering)) {
    throw planRefused({
      code: 'manifest-refused',
      activity: `planning the encrypted file ${path}`,
      problem: `${isInChart ? 'Helm' : describeUnit(covering)} doesn’t decrypt SOPS files, so the Secret would contain the encrypted text instead of the real value`,
      next: 'To store the secret in Vault instead, run the command again with --category infrastructure. If the Secret is needed before Vault starts, create it with kubectl.',
    });
  }
  throw planRefused({
    code: 'manifest-refused',
    activity: `planning the encrypted file ${path}`,
    problem: `the Flux Kustomization for ${covering.path === '' ? 'the repository root' : covering.path} has no decryption configured, so it would fail to apply an encrypted file`,
    next: 'In that Kustomization, set spec.decryption.provider to sops and point spec.decryption.secretRef at the Secret that holds your age key. Then try again.',
  });
}

export async function planCertificate(
  settings: ManifestSettings,
  schemaOf: FetchSchema,
  snapshot: RepositorySnapshot,
  request: NewCertificate,
): Promise<ManifestChange> {
  const { target, dnsNames } = request;
  checkDnsNames(dnsNames);
  const issuer = request.issuer ?? settings.issuer;
  if (issuer === undefined) throw noIssuer(target);
  const placement = await choosePlacement(settings, snapshot, request);
  const { name } = target;
  const secret = name.endsWith('-tls') ? name : `${name}-tls`;
  checkNameIsFree(placement.survey, 'Certificate', target, secret);
  const parts = { ...metadataFor(placement.survey, target), secret, dnsNames, issuer };
  const manifest = await checkAgainstCluster(buildCertificate(parts), schemaOf);
  const neighbours = await findNeighbours(snapshot, placement.survey, {
    kind: 'Certificate',
    template: settings.paths[request.category],
    target,
  });
  return planFile('Certificate', placement, { manifest, neighbours, secret, request });
}

function noIssuer(target: PlainObjectName): Error {
  return planRefused({
    code: 'bad-argument',
    activity: `proposing the Certificate ${formatObjectName(target)}`,
    problem: 'no cert-manager Issuer was given, and no default is configured',
    next: 'Specify a cert-manager Issuer, or set gitops.issuer in the configuration.',
  });
}
