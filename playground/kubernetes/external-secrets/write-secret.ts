/** Writes the target Secret of an ExternalSecret. */

import { parseDocument } from 'yaml';
import { z } from 'zod';
import { type KubeObject, type Manifest, objectAt, sameJson, textAt } from '../api/kube-object.ts';
import type { ObjectApi } from '../api/object-api.ts';
import { typeOfKind } from '../api/resource-types.ts';
import { type EventRecorder, operatorCaller } from './events.ts';
import { dataHash, objectHash } from './hashes.ts';
import { ProviderError, type Values } from './provider.ts';
import { renderTemplate } from './render-template.ts';
import type { ExternalSecretSpec } from './spec.ts';

/** The result of a reconcile, as shown by its Ready condition. */
export interface Outcome {
  readonly status: 'True' | 'False';
  readonly reason:
    | 'SecretSynced'
    | 'SecretSyncedError'
    | 'SecretDeleted'
    | 'SecretMissing'
    | 'SecretOwnedByOther';
  readonly message: string;
  /** The message of the Warning Event, if the reconcile failed. */
  readonly event?: string;
  /** Set if External Secrets 2.14 appends `event` to the message. */
  readonly isQuoted?: true;
  /** The reason that 2.14 gives, if it differs. */
  readonly newerReason?: Outcome['reason'];
  /** If true, the failure isn't retried automatically. */
  readonly final?: boolean;
  /** The Secret that the ExternalSecret is bound to. */
  readonly binding?: string;
}

interface SecretWriter {
  readonly api: ObjectApi;
  readonly events: EventRecorder;
}

const secretType = typeOfKind('Secret');
const options = { caller: operatorCaller };

/** Writes the values to the Secret, following the creation and deletion policies. */
export function writeSecret(
  writer: SecretWriter,
  source: KubeObject,
  spec: ExternalSecretSpec,
  values: Values,
): Outcome {
  const { creationPolicy, deletionPolicy } = spec.target;
  const { namespace } = source.metadata;
  const name = targetName(source, spec);
  const existing = writer.api.store.get('Secret', namespace, name);
  if (values.size === 0 && deletionPolicy !== 'Merge') {
    if (deletionPolicy === 'Delete') return deleteSecret(writer, source, existing);
    return synced('secret retained due to DeletionPolicy=Retain');
  }
  if (creationPolicy === 'None') return synced('secret synced');
  if (creationPolicy === 'Merge' && existing === undefined) {
    const message = 'secret will not be created due to CreationPolicy=Merge';
    return { status: 'True', reason: 'SecretMissing', message };
  }
  const other = ownerOf(existing);
  if (other !== undefined && other !== source.metadata.name) {
    const event = `unable to mutate secret ${name}: secret is owned by another ExternalSecret: ${other}`;
    const taken = failed('target is owned by another ExternalSecret', event, true);
    return { ...taken, isQuoted: true, newerReason: 'SecretOwnedByOther' };
  }
  return writeRendered(writer, source, () => renderSecret(source, spec, values, existing), existing);
}

function synced(message: string, binding?: string): Outcome {
  return { status: 'True', reason: 'SecretSynced', message, binding };
}

function failed(message: string, event: string, final = false): Outcome {
  return { status: 'False', reason: 'SecretSyncedError', message, event, final };
}

function deleteSecret(
  { api, events }: SecretWriter,
  source: KubeObject,
  existing: KubeObject | undefined,
): Outcome {
  const message = 'secret deleted due to DeletionPolicy=Delete';
  if (existing !== undefined) {
    const { namespace, name } = existing.metadata;
    api.remove(secretType, { namespace, name }, {}, options);
    events.record(source, 'Normal', 'Deleted', message);
  }
  return { status: 'True', reason: 'SecretDeleted', message };
}

function writeRendered(
  { api, events }: SecretWriter,
  source: KubeObject,
  render: () => Manifest,
  existing: KubeObject | undefined,
): Outcome {
  try {
    const wanted = render();
    const { namespace, name = '' } = wanted.metadata;
    if (existing === undefined) {
      api.create(secretType, namespace, wanted, options);
      events.record(source, 'Normal', 'Created', 'secret created');
      return synced('secret synced', name);
    }
    if (existing['immutable'] === true && !sameJson(existing.data, wanted['data'])) {
      const event = `unable to update secret ${name}: secret is immutable`;
      return { ...failed('could not update secret, target is immutable', event, true), isQuoted: true };
    }
    const written = api.patch(secretType, { namespace, name }, () => wanted, options);
    if (written !== existing) events.record(source, 'Normal', 'Updated', 'secret updated');
    return synced('secret synced', name);
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error;
    const prefix = existing === undefined ? '' : `unable to mutate secret ${existing.metadata.name}: `;
    return failed('could not update secret', `${prefix}${error.message}`);
  }
}

function ownerOf(secret: KubeObject | undefined): string | undefined {
  const owner = secret?.metadata.ownerReferences?.find(({ controller }) => controller === true);
  return owner?.kind === 'ExternalSecret' ? owner.name : undefined;
}

const managed = 'reconcile.external-secrets.io/managed';
const createdBy = 'reconcile.external-secrets.io/created-by';
const hashAnnotation = 'reconcile.external-secrets.io/data-hash';

/** The Secret that an ExternalSecret should have. Throws ProviderError if its template can't be rendered. */
function renderSecret(
  source: KubeObject,
  spec: ExternalSecretSpec,
  values: Values,
  existing: KubeObject | undefined,
): Manifest {
  const { target } = spec;
  // An existing immutable target is left as it is, and reported as synced.
  const content =
    existing !== undefined && target.immutable === true
      ? keptContent(existing)
      : newContent(source, spec, values, existing);
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: targetName(source, spec),
      namespace: source.metadata.namespace ?? '',
      labels: { ...content.labels, ...ownerLabel(source, target.creationPolicy), [managed]: 'true' },
      annotations: { ...content.annotations, [hashAnnotation]: dataHash(content.data) },
      ...(content.managedFields && { managedFields: content.managedFields }),
      ...(target.creationPolicy === 'Owner' ? { ownerReferences: [ownerReference(source)] } : {}),
    },
    type: content.type,
    ...(target.immutable === true ? { immutable: true } : {}),
    data: content.data,
  };
}

interface Content {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly type: string;
  readonly data: Readonly<Record<string, string>>;
  readonly managedFields?: KubeObject['metadata']['managedFields'];
}

function keptContent(existing: KubeObject): Content {
  const { labels = {}, annotations = {} } = existing.metadata;
  return { labels, annotations, type: textAt(existing, 'type') ?? 'Opaque', data: existing.data ?? {} };
}

function newContent(
  source: KubeObject,
  spec: ExternalSecretSpec,
  values: Values,
  existing: KubeObject | undefined,
): Content {
  const kept = existing === undefined ? undefined : keptContent(existing);
  const own = ownMetadata(source, spec);
  const labels: Record<string, string> = { ...kept?.labels, ...own.labels };
  delete labels[createdBy];
  const data = renderData(spec, values);
  return {
    labels,
    annotations: { ...kept?.annotations, ...own.annotations },
    type: spec.target.template?.type ?? kept?.type ?? 'Opaque',
    ...(spec.target.creationPolicy === 'Merge' ? mergeData(source, data, existing) : { data }),
  };
}

/** A merge keeps the keys of others, but removes those that this ExternalSecret wrote before and no longer has. */
function mergeData(
  source: KubeObject,
  data: Content['data'],
  existing: KubeObject | undefined,
): Pick<Content, 'data' | 'managedFields'> {
  const manager = `externalsecrets.external-secrets.io/${source.metadata.name}`;
  const entries = existing?.metadata.managedFields ?? [];
  const owned = objectAt(entries.find((each) => each['manager'] === manager)?.['fieldsV1'], 'f:data');
  const others = Object.fromEntries(
    Object.entries(existing?.data ?? {}).filter(([key]) => !(`f:${key}` in owned)),
  );
  const written = Object.keys(data).filter((key) => others[key] !== data[key]);
  const fieldsV1 = { 'f:data': Object.fromEntries(written.map((key) => [`f:${key}`, {}])) };
  return {
    data: { ...others, ...data },
    managedFields: [
      ...entries.filter((each) => each['manager'] !== manager),
      { manager, operation: 'Update', fieldsV1 },
    ],
  };
}

/** Returns `target.name`, which defaults to the ExternalSecret's name. */
export function targetName({ metadata }: KubeObject, { target }: ExternalSecretSpec): string {
  return target.name === undefined || target.name === '' ? metadata.name : target.name;
}

/**
 * Returns the labels and annotations to copy: those of the template, or of the ExternalSecret if it has no template.
 */
function ownMetadata({ metadata }: KubeObject, { target }: ExternalSecretSpec) {
  const { labels, annotations } = target.template === undefined ? metadata : (target.template.metadata ?? {});
  return { labels, annotations };
}

function ownerLabel({ metadata }: KubeObject, policy: string): Readonly<Record<string, string>> {
  return policy === 'Owner' ? { [createdBy]: objectHash(`${metadata.namespace}/${metadata.name}`) } : {};
}

function ownerReference({ apiVersion, kind, metadata }: KubeObject) {
  const { name, uid } = metadata;
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

function renderData({ target }: ExternalSecretSpec, values: Values): Readonly<Record<string, string>> {
  const data: Record<string, string> = {};
  const templates = Object.entries(target.template?.data ?? {});
  const literals = renderLiterals(target, values);
  if (templates.length + literals.length === 0 || target.template?.mergePolicy === 'Merge') {
    for (const [key, value] of values) data[key] = base64(value);
  }
  for (const [key, value] of literals) data[key] = base64(value);
  for (const [key, template] of templates) data[key] = base64(renderTemplate(key, template, values));
  return data;
}

function base64(value: string): string {
  return Buffer.from(value, 'utf8').toString('base64');
}

/** Renders the `templateFrom` literals, each of which yields a YAML map. Templates in other objects are ignored. */
function renderLiterals(
  { template }: ExternalSecretSpec['target'],
  values: Values,
): readonly [string, string][] {
  return (template?.templateFrom ?? []).flatMap(({ literal, target = 'Data' }) => {
    if (literal === undefined || target !== 'Data') return [];
    const document = parseDocument(renderTemplate('literal', literal, values), { schema: 'failsafe' });
    const map = z.record(z.string(), z.string()).safeParse(document.errors.length === 0 && document.toJS());
    if (!map.success) throw new ProviderError("could not unmarshal template to 'map[string][]byte'");
    return Object.entries(map.data);
  });
}

/** Whether a Secret is still as External Secrets left it. */
export function isSecretValid(secret: KubeObject | undefined, { target }: ExternalSecretSpec): boolean {
  if (target.creationPolicy === 'Orphan') return true;
  if (secret === undefined) return false;
  const { labels = {}, annotations = {} } = secret.metadata;
  return labels[managed] === 'true' && annotations[hashAnnotation] === dataHash(secret.data ?? {});
}
