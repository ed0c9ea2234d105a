import { z } from 'zod';
import type { Call, Clock } from '../../core/call.ts';
import { ChatelaineError, describeUnknown, type ErrorCode, isFault } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import { headerSafe } from '../../core/text.ts';
import type { StoreName } from '../../ports/cluster.ts';
import { exchange, type HttpResponse, type NoResponse, retryAfterMs, sendOnce } from '../http.ts';
import type { Connection, ServerClock } from './connection.ts';

export interface SendOptions {
  readonly connection: Connection;
  readonly clock: Clock;
  readonly serverClock: ServerClock;
  readonly log: Log;
  /** From 0 to 1. */
  readonly random: () => number;
  readonly userAgent: string;
}

/** Sends one request and returns its JSON. Throws a ChatelaineError for anything else. */
export type Send = (ask: Ask, call: Call) => Promise<unknown>;

export interface Ask extends Asked {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly contentType?: string;
  /** For all attempts together. Default: 10 s. */
  readonly timeoutMs?: number;
  /** Nothing is stored, whatever the method. */
  readonly onlyAsks?: boolean;
}

const defaultTimeoutMs = 10_000;

/**
 * The only place that sends requests to the API server, and that turns its refusals into errors for people.
 * Bodies of refusals are searched for a policy's name and go nowhere else.
 */
export function createSend(options: SendOptions): Send {
  const { clock, random, log } = options;
  return async (ask, call) => {
    const started = clock.monotonic();
    const fields = () => ({ ...fieldsOf(ask, call), ms: Math.round(clock.monotonic() - started) });
    const how = {
      clock,
      random,
      doing: ask.doing,
      timeoutMs: ask.timeoutMs ?? defaultTimeoutMs,
      isRepeatable: ask.method === 'GET' || ask.onlyAsks === true,
      toFault: (error: NoResponse) => noAnswerFault(ask, error),
    };
    try {
      const answer = await exchange(how, call.signal, (signal) =>
        sendWithToken(options, ask, { ...call, signal }),
      );
      const body = bodyOf(ask, answer, clock.now());
      log.trace(fields(), 'kubernetes answered');
      return body;
    } catch (error) {
      const { status, wrong: reason } = isFault(error) ? error : {};
      log.debug({ ...fields(), code: describeUnknown(error), status, reason }, 'kubernetes did not do it');
      throw error;
    }
  };
}

function bodyOf(ask: Ask, answer: HttpResponse, now: number): unknown {
  if (answer.status < 200 || answer.status >= 300) throw refusalFault(ask, answer, now);
  if (!answer.isJson) throw unexpectedAnswer(ask);
  return answer.body;
}

/** A request refused for its token was not carried out, so even a write is sent again with a new token. */
async function sendWithToken(options: SendOptions, ask: Ask, call: Call): Promise<HttpResponse> {
  const answer = await send(options, ask, call);
  if (answer.status !== 401) return answer;
  options.connection.forgetToken();
  return send(options, ask, call);
}

async function send(
  { connection, serverClock, userAgent }: SendOptions,
  ask: Ask,
  call: Call,
): Promise<HttpResponse> {
  const { headers, dispatcher } = await connection.authorise().catch((error: unknown) => {
    throw credentialFault(ask, error);
  });
  const { method, body, contentType = 'application/json' } = ask;
  const readDate = serverClock.startReading();
  const answer = await sendOnce(dispatcher, {
    method,
    url: urlOf(connection.server, ask),
    headers: {
      ...headers,
      accept: 'application/json',
      'user-agent': userAgentOf(userAgent, call),
      ...(body === undefined ? {} : { 'content-type': contentType }),
    },
    body: body === undefined ? undefined : JSON.stringify(body),
    signal: call.signal,
  });
  readDate(answer.header('date'));
  return answer;
}

function credentialFault(ask: Ask, error: unknown): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-denied',
    doing: ask.doing,
    wrong: `the bot's credentials for Kubernetes can’t be read (${systemCode(error)})`,
    state: 'Nothing changed.',
    next: 'Check the token and CA files that the configuration names.',
  });
}

function systemCode(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return typeof code === 'string' && /^\w{1,40}$/.test(code) ? code : 'no code';
}

function urlOf(server: string, { path, query }: Ask): string {
  return query === undefined ? server + path : `${server}${path}?${new URLSearchParams(query).toString()}`;
}

/** `chatelaine/1.2.0 request/7f3a9c01 actor/U024BE7LH`: this ends up in the API server's audit log. */
function userAgentOf(base: string, { requestId, actor }: Call): string {
  const who = actor === undefined ? '' : ` actor/${headerSafe(actor.id)}`;
  return `${base} request/${headerSafe(requestId)}${who}`;
}

function fieldsOf({ method, where }: Ask, { requestId, actor }: Call) {
  const named = where === 'version' ? {} : { kind: where.kind, namespace: where.namespace, name: where.name };
  return { ...named, requestId, actor: actor?.id, method };
}

/** Every kind that the bot asks the API server for, and where its objects are. */
export const resources = {
  ExternalSecret: { base: '/apis/external-secrets.io/v1', plural: 'externalsecrets' },
  SecretStore: { base: '/apis/external-secrets.io/v1', plural: 'secretstores' },
  ClusterSecretStore: { base: '/apis/external-secrets.io/v1', plural: 'clustersecretstores' },
  VaultDynamicSecret: {
    base: '/apis/generators.external-secrets.io/v1alpha1',
    plural: 'vaultdynamicsecrets',
  },
  Deployment: { base: '/apis/apps/v1', plural: 'deployments' },
  StatefulSet: { base: '/apis/apps/v1', plural: 'statefulsets' },
  DaemonSet: { base: '/apis/apps/v1', plural: 'daemonsets' },
  CronJob: { base: '/apis/batch/v1', plural: 'cronjobs' },
  Kustomization: { base: '/apis/kustomize.toolkit.fluxcd.io/v1', plural: 'kustomizations' },
  HelmRelease: { base: '/apis/helm.toolkit.fluxcd.io/v2', plural: 'helmreleases' },
  GitRepository: { base: '/apis/source.toolkit.fluxcd.io/v1', plural: 'gitrepositories' },
  Certificate: { base: '/apis/cert-manager.io/v1', plural: 'certificates' },
  CertificateRequest: { base: '/apis/cert-manager.io/v1', plural: 'certificaterequests' },
  Issuer: { base: '/apis/cert-manager.io/v1', plural: 'issuers' },
  ClusterIssuer: { base: '/apis/cert-manager.io/v1', plural: 'clusterissuers' },
  // CloudNativePG's.
  Cluster: { base: '/apis/postgresql.cnpg.io/v1', plural: 'clusters' },
  DatabaseRole: { base: '/apis/postgresql.cnpg.io/v1', plural: 'databaseroles' },
  // Several groups have a User. MariaDB's own object isn't asked for: its status has a hash of root's password.
  'MariaDB User': { base: '/apis/k8s.mariadb.com/v1alpha1', plural: 'users' },
  'RabbitMQ User': { base: '/apis/rabbitmq.com/v1beta1', plural: 'users' },
  Job: { base: '/apis/batch/v1', plural: 'jobs' },
  ServiceAccount: { base: '/api/v1', plural: 'serviceaccounts' },
  Event: { base: '/api/v1', plural: 'events' },
  Lease: { base: '/apis/coordination.k8s.io/v1', plural: 'leases' },
  // Only with a person's own kubeconfig, before the bot is installed.
  Namespace: { base: '/api/v1', plural: 'namespaces' },
  Pod: { base: '/api/v1', plural: 'pods' },
  // Reviews of the caller's own account, which anybody may create and which are not stored.
  SelfSubjectReview: { base: '/apis/authentication.k8s.io/v1', plural: 'selfsubjectreviews' },
  SelfSubjectAccessReview: { base: '/apis/authorization.k8s.io/v1', plural: 'selfsubjectaccessreviews' },
  SelfSubjectRulesReview: { base: '/apis/authorization.k8s.io/v1', plural: 'selfsubjectrulesreviews' },
} as const;

export type ResourceKind = keyof typeof resources;

/** An object, or a whole collection if there is no name. */
export interface Where {
  readonly kind: ResourceKind;
  readonly namespace?: string;
  readonly name?: string;
  /** Only the object's status, which needs a separate right. */
  readonly subresource?: 'status';
}

/** Names are encoded, although they have all been validated before they get here. */
export function pathOf({ kind, namespace, name, subresource }: Where): string {
  const { base, plural } = resources[kind];
  const inNamespace = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  const object = name === undefined ? '' : `/${encodeURIComponent(name)}`;
  return `${base}${inNamespace}/${plural}${object}${subresource === undefined ? '' : `/${subresource}`}`;
}

export function whereOfStore({ kind, namespace, name }: StoreName): Where {
  return { kind, name, namespace };
}

/** For people: `ExternalSecret media/jellyfin`, `deployments`. */
export function describeWhere({ kind, namespace, name }: Where): string {
  if (name !== undefined) return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
  return `${resources[kind].plural}${namespace === undefined ? '' : ` in ${namespace}`}`;
}

/** A request to the API server, in words for people. */
export interface Asked {
  readonly verb: 'get' | 'list' | 'watch' | 'create' | 'update' | 'patch' | 'delete';
  readonly where: Where | 'version';
  /** As a gerund: "annotating media/jellyfin". */
  readonly doing: string;
}

const nothingChanged = 'Nothing changed.';

/** The error for an unsuccessful answer, whose body is only searched for a policy's name and never shown. */
export function refusalFault(asked: Asked, answer: HttpResponse, now: number): ChatelaineError {
  const { status } = answer;
  const denial = policyDenial(answer);
  const pause = status === 429 ? retryAfterMs(answer) : undefined;
  const at = { doing: asked.doing, status, retryAt: pause === undefined ? undefined : now + pause };
  if (denial !== undefined) {
    return new ChatelaineError({
      ...at,
      code: 'kubernetes-refused-by-policy',
      wrong: `the admission policy ${denial.policy} refused it`,
      state: nothingChanged,
      next: 'Compare the policy in the cluster with the one in manifests/chart/templates.',
      candidates: [denial.policy],
    });
  }
  const words = describeRefusal(asked, status);
  return new ChatelaineError({ ...at, state: nothingChanged, ...words });
}

interface Denial {
  readonly policy: string;
}

/**
 * The ValidatingAdmissionPolicy that refused the request, if one did. The API server has no code for this,
 * only this cause (staging/src/k8s.io/apiserver/pkg/admission/plugin/policy/validating/dispatcher.go), and
 * the policy chooses the status code.
 */
export function policyDenial({ body }: Pick<HttpResponse, 'body'>): Denial | undefined {
  for (const { message } of causesOf(body)) {
    const policy =
      /^ValidatingAdmissionPolicy '([^']{1,253})' (?:with binding '[^']{1,253}' )?denied request:/.exec(
        message,
      )?.[1];
    if (policy !== undefined) return { policy };
  }
  return undefined;
}

const Status = z.object({
  details: z
    .object({ causes: z.array(z.object({ message: z.string().catch('') })).catch([]) })
    .catch({ causes: [] }),
});

function causesOf(body: unknown): readonly { readonly message: string }[] {
  return Status.safeParse(body).data?.details.causes ?? [];
}

interface RefusalText {
  readonly code: ErrorCode;
  readonly wrong: string;
  readonly next: string;
  readonly state?: string;
}

const unknownState = 'The change may have been made or not. It is safe to ask again.';

function describeRefusal(asked: Asked, status: number): RefusalText {
  if (status === 401) {
    return {
      code: 'kubernetes-denied',
      wrong: 'the API server rejects the bot’s token',
      next: "Check the bot's ServiceAccount and its token.",
    };
  }
  if (status === 403) {
    return {
      code: 'kubernetes-denied',
      wrong: `the bot's account may not ${asked.verb} ${resourceOf(asked)}`,
      next: 'The chart installs its roles: `/vault doctor` shows the command.',
    };
  }
  if (status === 404) {
    return {
      code: 'kubernetes-missing',
      wrong: missingReason(asked),
      next: 'See what there is with `/secret list`.',
    };
  }
  if (status === 409) {
    return { code: 'kubernetes-conflict', wrong: 'somebody else changed it meanwhile', next: 'Ask again.' };
  }
  if (status === 429 || status >= 500) {
    return {
      code: 'kubernetes-unreachable',
      wrong: `the API server is failing (HTTP ${status})`,
      next: "Check the cluster's control plane, then ask again.",
      // A gateway, or a server that gave up halfway, may still have made the change.
      ...(status === 429 || isRead(asked) ? {} : { state: unknownState }),
    };
  }
  return {
    code: 'kubernetes-unexpected',
    wrong: `the API server gave an unexpected answer (HTTP ${status})`,
    next: "Look at the API server's log for this request.",
  };
}

function resourceOf({ where }: Asked): string {
  if (where === 'version') return 'the version';
  const { plural } = resources[where.kind];
  const what = where.subresource === undefined ? plural : `${plural}/${where.subresource}`;
  return where.namespace === undefined ? what : `${what} in ${where.namespace}`;
}

function missingReason({ where }: Asked): string {
  if (where === 'version') return 'there is no such address on the API server';
  if (where.name !== undefined) return `there is no ${where.kind} of that name`;
  return `the cluster does not know ${resources[where.kind].plural}${installHint(where.kind)}`;
}

const installers: readonly (readonly [group: string, maker: string])[] = [
  ['external-secrets.io', 'External Secrets'],
  ['toolkit.fluxcd.io', 'Flux'],
  ['cert-manager.io', 'cert-manager'],
];

function installHint(kind: ResourceKind): string {
  const installer = installers.find(([group]) => resources[kind].base.includes(group))?.[1];
  return installer === undefined ? '' : `: ${installer} is not installed`;
}

function isRead({ verb }: Asked): boolean {
  return verb === 'get' || verb === 'list' || verb === 'watch';
}

/** The error for a request that got no answer. */
export function noAnswerFault(asked: Asked, { isSent, why }: NoResponse): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-unreachable',
    doing: asked.doing,
    wrong: `the API server ${why}`,
    state: isSent && !isRead(asked) ? unknownState : nothingChanged,
    isUnsure: isSent && !isRead(asked),
    next: 'Check that the API server is up and that the bot can reach it, then ask again.',
  });
}

/** The error for a successful response with unexpected content. */
export function unexpectedAnswer(asked: Asked): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-unexpected',
    doing: asked.doing,
    wrong: 'the API server’s answer makes no sense',
    state: isRead(asked) ? nothingChanged : unknownState,
    isUnsure: !isRead(asked),
    next: 'Check whether a proxy stands between the bot and the API server.',
  });
}
