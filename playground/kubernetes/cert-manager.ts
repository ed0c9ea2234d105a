/** Simulates cert-manager. */

import { randomBytes } from 'node:crypto';
import { type JsonObject, type KubeObject, keyOf, objectsAt, textAt } from './api/kube-object.ts';
import { type Caller, type ObjectApi, wholeSeconds } from './api/object-api.ts';
import { typeOfKind } from './api/resource-types.ts';
import { type Controller, type ControllerContext, controllerOf, pause } from './controller.ts';
import { WorkQueue } from './work-queue.ts';

const caller: Caller = {
  username: 'system:serviceaccount:cert-manager:cert-manager',
  groups: ['system:masters'],
};
const day = 86_400_000;
/** These match cert-manager's defaults: a certificate is valid for three months, and is renewed with a third left. */
const validMs = 90 * day;
const renewBeforeMs = 30 * day;

const upToDate = {
  status: 'True',
  reason: 'Ready',
  message: 'Certificate is up to date and has not expired',
};
const missing = {
  status: 'False',
  reason: 'DoesNotExist',
  message: 'Issuing certificate as Secret does not exist',
};

/** Issues Certificates that have no Secret yet or whose renewal was requested. */
export function startCertManager(context: ControllerContext): Controller {
  const { api, timing, faults, now } = context;

  const queue = new WorkQueue(4, async (key) => {
    await pause(timing.reconcileMs);
    const [namespace = '', name = ''] = key.split('/');
    const read = (): KubeObject | undefined => api.store.get('Certificate', namespace, name);
    const certificate = read();
    if (certificate === undefined || !isDue(api, certificate)) return;
    markIssuing(api, certificate, wholeSeconds(now()));
    // Pause so that clients can observe the Issuing state.
    await pause(timing.reconcileMs);
    const current = read();
    if (current === undefined) return;
    const error = issuerError(api, current);
    if (error !== undefined) {
      request(api, current, { status: 'False', reason: 'Pending', message: error }, now());
      queue.add(key, Math.max(50, timing.reconcileMs * 10));
    } else if (faults.failingIssuances.has(key)) fail(api, current, now());
    else issue(api, current, now());
  });
  const add = ({ metadata }: KubeObject): void => queue.add(keyOf(metadata.namespace, metadata.name));
  for (const each of api.store.list('Certificate')) add(each);
  const stops = [
    api.store.listen('Certificate', ({ type, object, previous }) => {
      const changed = object.metadata.generation !== previous?.metadata.generation;
      if (type !== 'DELETED' && (changed || isIssuing(object) !== isIssuing(previous))) add(object);
    }),
    ...(['Issuer', 'ClusterIssuer'] as const).map((kind) =>
      api.store.listen(kind, ({ type, object }) => {
        if (type !== 'DELETED') markIssuerReady(api, object, wholeSeconds(now()));
      }),
    ),
  ];
  for (const kind of ['Issuer', 'ClusterIssuer']) {
    for (const issuer of api.store.list(kind)) markIssuerReady(api, issuer, wholeSeconds(now()));
  }
  return controllerOf(queue, stops);
}

function isIssuing(certificate: KubeObject | undefined): boolean {
  return conditionOf(certificate, 'Issuing')?.['status'] === 'True';
}

function conditionOf(object: KubeObject | undefined, type: string): JsonObject | undefined {
  return objectsAt(object, 'status', 'conditions').find((each) => each['type'] === type);
}

/**
 * Whether a Certificate needs to be issued: its Issuing condition is true, or its Secret doesn't exist. A failed
 * issuance is only retried if a client sets Issuing to true again, whereas the real cert-manager retries after an
 * hour.
 */
function isDue(api: ObjectApi, certificate: KubeObject): boolean {
  if (isIssuing(certificate)) return true;
  if (conditionOf(certificate, 'Issuing') !== undefined) return false;
  const { namespace } = certificate.metadata;
  return api.store.get('Secret', namespace, textAt(certificate.spec, 'secretName') ?? '') === undefined;
}

function markIssuing(api: ObjectApi, certificate: KubeObject, time: string): void {
  const isNew = conditionOf(certificate, 'Ready') === undefined;
  if (isIssuing(certificate) && !isNew) return;
  const issuing = isIssuing(certificate) ? [] : [{ type: 'Issuing', ...missing, status: 'True' }];
  const ready = isNew ? [{ type: 'Ready', ...missing }] : [];
  writeConditions(api, certificate, { set: [...ready, ...issuing], time });
}

function issue(api: ObjectApi, certificate: KubeObject, now: Date): void {
  const { namespace = '', name } = certificate.metadata;
  const secretName = textAt(certificate.spec, 'secretName') ?? '';
  const revision = Number(certificate.status?.['revision'] ?? 0) + 1;
  request(
    api,
    certificate,
    { status: 'True', reason: 'Issued', message: 'Certificate fetched from issuer successfully' },
    now,
  );
  putSecret(api, namespace, secretName, name);
  const notAfter = new Date(now.getTime() + validMs);
  writeConditions(api, certificate, {
    set: [{ type: 'Ready', ...upToDate }],
    removed: ['Issuing'],
    more: {
      revision,
      notBefore: wholeSeconds(now),
      notAfter: wholeSeconds(notAfter),
      renewalTime: wholeSeconds(new Date(notAfter.getTime() - renewBeforeMs)),
    },
    time: wholeSeconds(now),
  });
}

/** Writes the TLS Secret. It has the right keys, but contains random data instead of real certificates. */
function putSecret(api: ObjectApi, namespace: string, name: string, certificate: string): void {
  const type = typeOfKind('Secret');
  const made = (): string => Buffer.from(`stand-in ${randomBytes(24).toString('base64')}`).toString('base64');
  const manifest = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/tls',
    metadata: { name, namespace, annotations: { 'cert-manager.io/certificate-name': certificate } },
    data: { 'tls.crt': made(), 'tls.key': made(), 'ca.crt': made() },
  };
  if (api.store.get('Secret', namespace, name) === undefined)
    api.create(type, namespace, manifest, { caller });
  else api.patch(type, { namespace, name }, () => manifest, { caller });
}

function fail(api: ObjectApi, certificate: KubeObject, now: Date): void {
  const why = 'Vault failed to sign certificate: role "web" doesn\'t allow this name';
  request(api, certificate, { status: 'False', reason: 'Failed', message: why }, now);
  const message = `The certificate request has failed to complete and will be retried: ${why}`;
  const failure = { type: 'Issuing', status: 'False', reason: 'Failed', message };
  const attempts = Number(certificate.status?.['failedIssuanceAttempts'] ?? 0) + 1;
  const time = wholeSeconds(now);
  writeConditions(api, certificate, {
    set: [failure],
    more: { lastFailureTime: time, failedIssuanceAttempts: attempts },
    time,
  });
}

/** Creates or updates the CertificateRequest for the next revision. Older and failed requests are removed. */
function request(
  api: ObjectApi,
  { metadata, spec, status }: KubeObject,
  ready: Readonly<Record<string, string>>,
  now: Date,
): void {
  const { namespace = '', name, uid } = metadata;
  const type = typeOfKind('CertificateRequest');
  const revision = String(Number(status?.['revision'] ?? 0) + 1);
  const requestName = `${name}-${revision}`;
  removeRequests(api, { uid, except: requestName });
  if (api.store.get('CertificateRequest', namespace, requestName) === undefined) {
    const annotations = {
      'cert-manager.io/certificate-name': name,
      'cert-manager.io/certificate-revision': revision,
    };
    const ownerReferences = [
      { apiVersion: 'cert-manager.io/v1', kind: 'Certificate', name, uid, controller: true },
    ];
    const manifest = {
      apiVersion: 'cert-manager.io/v1',
      kind: 'CertificateRequest',
      metadata: { name: requestName, namespace, annotations, ownerReferences },
      spec: { issuerRef: spec?.['issuerRef'] ?? {}, request: '' },
    };
    api.create(type, namespace, manifest, { caller });
  }
  const conditions = [{ type: 'Ready', ...ready, lastTransitionTime: wholeSeconds(now) }];
  api.patch(type, { namespace, name: requestName }, (latest) => ({ ...latest, status: { conditions } }), {
    caller,
    subresource: 'status',
  });
}

/** Removes a Certificate's requests. The one named `except` is kept unless it has failed. */
function removeRequests(
  api: ObjectApi,
  { uid, except }: { readonly uid: string | undefined; readonly except: string },
): void {
  for (const each of api.store.list('CertificateRequest')) {
    const { namespace = '', name, ownerReferences } = each.metadata;
    const isOwn = ownerReferences?.some((owner) => owner.uid === uid) === true;
    const isOver = name !== except || conditionOf(each, 'Ready')?.['reason'] === 'Failed';
    if (isOwn && isOver) api.remove(typeOfKind('CertificateRequest'), { namespace, name }, {}, { caller });
  }
}

/** Returns cert-manager's message if the issuer is missing or not ready, and otherwise undefined. */
function issuerError(api: ObjectApi, { metadata, spec }: KubeObject): string | undefined {
  const kind = textAt(spec, 'issuerRef', 'kind') ?? 'Issuer';
  const name = textAt(spec, 'issuerRef', 'name') ?? '';
  const issuer = api.store.get(kind, kind === 'ClusterIssuer' ? undefined : metadata.namespace, name);
  if (issuer === undefined) {
    return `Referenced "${kind}" not found: ${kind.toLowerCase()}.cert-manager.io "${name}" not found`;
  }
  if (conditionOf(issuer, 'Ready')?.['status'] === 'True') return undefined;
  return `Referenced issuer does not have a Ready status condition`;
}

/** Makes an issuer Ready if it has no such condition yet. */
function markIssuerReady(api: ObjectApi, issuer: KubeObject, time: string): void {
  if (conditionOf(issuer, 'Ready') !== undefined) return;
  const ready = { type: 'Ready', status: 'True', reason: 'IsReady', message: '' };
  writeConditions(api, issuer, { set: [ready], time });
}

interface ConditionUpdate {
  readonly set: readonly JsonObject[];
  /** The types of conditions to remove. */
  readonly removed?: readonly string[];
  /** Status fields besides the conditions. */
  readonly more?: JsonObject;
  readonly time: string;
}

function writeConditions(api: ObjectApi, { kind, metadata }: KubeObject, written: ConditionUpdate): void {
  const { set, removed = [], more = {}, time } = written;
  const { namespace, name } = metadata;
  const current = api.store.get(kind, namespace, name);
  if (current === undefined) return;
  const types: readonly unknown[] = [...removed, ...set.map(({ type }) => type)];
  const conditions = [
    ...objectsAt(current, 'status', 'conditions').filter(({ type }) => !types.includes(type)),
    ...set.map((each) => ({
      ...each,
      lastTransitionTime: time,
      observedGeneration: metadata.generation ?? 1,
    })),
  ];
  const status = { ...current.status, ...more, conditions };
  api.patch(typeOfKind(kind), { namespace, name }, (latest) => ({ ...latest, status }), {
    caller,
    subresource: 'status',
  });
}
