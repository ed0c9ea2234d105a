/** Evaluates RBAC rules for the mock Kubernetes API server. */

import { createHash, randomBytes, randomUUID } from 'node:crypto';
import type { Received, Reply } from '../../http-stand-in.ts';
import {
  isObject,
  type JsonObject,
  type KubeObject,
  listAt,
  objectsAt,
  textAt,
  valueAt,
} from './kube-object.ts';
import { type Caller, wholeSeconds } from './object-api.ts';
import type { ObjectStore } from './object-store.ts';
import { typeOfKind } from './resource-types.ts';
import { badRequest, notFound } from './status-errors.ts';

/** A review API, such as TokenReview. Its objects are answered but not stored. */
interface Review {
  readonly group: string;
  readonly resource: string;
  answer(body: JsonObject, caller: Caller): JsonObject;
}

/** Returns the review APIs that the mock supports. */
export function reviews(store: ObjectStore, tokens: Tokens): readonly Review[] {
  return [
    {
      group: 'authentication.k8s.io',
      resource: 'tokenreviews',
      answer(body) {
        const audiences = listAt(body, 'spec', 'audiences').map(String);
        const token = textAt(body, 'spec', 'token') ?? '';
        return reviewStatus(tokens.review(token, audiences.length === 0 ? undefined : audiences));
      },
    },
    {
      group: 'authorization.k8s.io',
      resource: 'selfsubjectaccessreviews',
      answer(body, caller) {
        const asked = valueAt(body, 'spec', 'resourceAttributes');
        const subresource = textAt(asked, 'subresource');
        const resource = textAt(asked, 'resource') ?? '';
        const namespace = textAt(asked, 'namespace');
        const name = textAt(asked, 'name');
        const allowed = mayAccess(store, caller, {
          verb: textAt(asked, 'verb') ?? '',
          group: textAt(asked, 'group') ?? '',
          resource: subresource === undefined ? resource : `${resource}/${subresource}`,
          namespace,
          name,
        });
        return { allowed };
      },
    },
    {
      group: 'authorization.k8s.io',
      resource: 'selfsubjectrulesreviews',
      answer: (body, caller) => ({
        resourceRules: rulesFor(store, caller, textAt(body, 'spec', 'namespace') ?? ''),
        nonResourceRules: [{ verbs: ['get'], nonResourceURLs: ['/version', '/healthz'] }],
        incomplete: false,
      }),
    },
    {
      group: 'authentication.k8s.io',
      resource: 'selfsubjectreviews',
      answer: (_body, { username, uid = '', groups }) => ({ userInfo: { username, uid, groups } }),
    },
  ];
}

/** Omits `authenticated` if it is false, as Go does. */
function reviewStatus({ authenticated, user, audiences, error }: ReviewedToken): JsonObject {
  if (!authenticated || user === undefined) return { user: {}, error: error ?? 'invalid bearer token' };
  const { username, uid = '', groups } = user;
  return { authenticated, user: { username, uid, groups }, audiences: audiences ?? [] };
}

/** Responds with the submitted review and its status. */
export function answerReview(review: Review, received: Received, caller: Caller): Reply {
  const body = readJson(received.body);
  return { status: 201, body: { ...body, metadata: {}, status: review.answer(body, caller) } };
}

/** Answers POST …/serviceaccounts/<name>/token. Throws NotFound. */
export function answerTokenRequest(
  store: ObjectStore,
  tokens: Tokens,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  received: Received,
): Reply {
  const account = store.get('ServiceAccount', namespace, name);
  if (account === undefined) throw notFound(typeOfKind('ServiceAccount'), name);
  const spec = valueAt(readJson(received.body), 'spec');
  const audiences = listAt(spec, 'audiences').map(String);
  const seconds = Number(valueAt(spec, 'expirationSeconds') ?? 3_600);
  const issued = tokens.issue(namespace, name, audiences.length === 0 ? undefined : audiences, seconds);
  return {
    status: 201,
    body: {
      kind: 'TokenRequest',
      apiVersion: 'authentication.k8s.io/v1',
      metadata: { name, namespace, uid: account.metadata.uid, creationTimestamp: wholeSeconds(new Date()) },
      spec: { audiences: issued.audiences, expirationSeconds: seconds, boundObjectRef: null },
      status: { token: issued.token, expirationTimestamp: issued.expires },
    },
  };
}

/** Parses a request body as a JSON object. Throws BadRequest. */
export function readJson(text: string): JsonObject {
  try {
    const value: unknown = JSON.parse(text);
    if (isObject(value)) return value;
  } catch {
    // Invalid JSON gets the same error as a non-object, below.
  }
  throw badRequest('the object provided is unrecognized: json parse error');
}

/** The attributes of a request that RBAC checks. */
interface Access {
  readonly verb: string;
  readonly group: string;
  /** Includes the subresource: `serviceaccounts/token`. */
  readonly resource: string;
  readonly namespace?: string;
  readonly name?: string;
}

/** The permissions that the built-in roles grant to every authenticated account, limited to the APIs served here. */
const everybody: readonly string[] = [
  'create authorization.k8s.io selfsubjectaccessreviews',
  'create authorization.k8s.io selfsubjectrulesreviews',
  'create authentication.k8s.io selfsubjectreviews',
];

/** The permissions of the built-in `system:auth-delegator` role. */
const delegator: readonly string[] = [
  'create authentication.k8s.io tokenreviews',
  'create authorization.k8s.io subjectaccessreviews',
];

/** Whether the stored roles and bindings allow a request. Anything that they don't grant is denied. */
export function mayAccess(store: ObjectStore, caller: Caller, access: Access): boolean {
  if (caller.groups.includes('system:masters')) return true;
  if (everybody.includes(`${access.verb} ${access.group} ${access.resource}`)) return true;
  return bindingsOf(store, caller, access.namespace).some((binding) => roleGives(store, binding, access));
}

function bindingsOf(
  store: ObjectStore,
  caller: Caller,
  namespace: string | undefined,
): readonly KubeObject[] {
  const wide = store.list('ClusterRoleBinding');
  const narrow = namespace === undefined ? [] : store.list('RoleBinding', namespace);
  return [...wide, ...narrow].filter((binding) => bindsCaller(binding, caller));
}

/** Returns all rules that apply to a caller in a namespace, as SelfSubjectRulesReview lists them. */
function rulesFor(store: ObjectStore, caller: Caller, namespace: string): readonly JsonObject[] {
  if (caller.groups.includes('system:masters')) return [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }];
  const own = everybody.map((line): JsonObject => {
    const [verb = '', group = '', resource = ''] = line.split(' ');
    return { verbs: [verb], apiGroups: [group], resources: [resource] };
  });
  const given = bindingsOf(store, caller, namespace).flatMap((binding) =>
    objectsAt(roleOf(store, binding), 'rules'),
  );
  return [...own, ...given];
}

function bindsCaller(binding: KubeObject, { username, groups }: Caller): boolean {
  return objectsAt(binding, 'subjects').some((subject) => {
    const name = textAt(subject, 'name') ?? '';
    switch (subject['kind']) {
      case 'ServiceAccount':
        return username === accountName(textAt(subject, 'namespace') ?? binding.metadata.namespace, name);
      case 'Group':
        return groups.includes(name);
      default:
        return username === name;
    }
  });
}

function accountName(namespace: string | undefined, name: string): string {
  return `system:serviceaccount:${namespace ?? ''}:${name}`;
}

function roleGives(store: ObjectStore, binding: KubeObject, access: Access): boolean {
  if (textAt(binding, 'roleRef', 'name') === 'system:auth-delegator') {
    return delegator.includes(`${access.verb} ${access.group} ${access.resource}`);
  }
  return objectsAt(roleOf(store, binding), 'rules').some((rule) => {
    const covers = (field: string, value: string): boolean => {
      const list = listAt(rule, field);
      return list.includes('*') || list.includes(value);
    };
    const names = listAt(rule, 'resourceNames');
    const named = names.length === 0 || (access.name !== undefined && names.includes(access.name));
    return (
      named &&
      covers('verbs', access.verb) &&
      covers('apiGroups', access.group) &&
      covers('resources', access.resource)
    );
  });
}

function roleOf(store: ObjectStore, binding: KubeObject): KubeObject | undefined {
  const name = textAt(binding, 'roleRef', 'name') ?? '';
  return textAt(binding, 'roleRef', 'kind') === 'ClusterRole'
    ? store.get('ClusterRole', undefined, name)
    : store.get('Role', binding.metadata.namespace, name);
}

/** The result of a TokenReview. */
export interface ReviewedToken {
  readonly authenticated: boolean;
  readonly user?: Caller;
  readonly audiences?: readonly string[];
  readonly error?: string;
}

interface IssuedToken {
  readonly token: string;
  readonly expires: string;
  readonly audiences: readonly string[];
}

/** The API server's own audience. The server rejects tokens issued for any other audience. */
const ownAudience = 'https://kubernetes.default.svc';

interface Held {
  readonly caller: Caller;
  readonly audiences: readonly string[];
  /** The expiry time in epoch milliseconds. */
  readonly expires: number;
  readonly account?: { readonly namespace: string; readonly name: string };
}

const administrator: Caller = {
  username: 'administrator',
  groups: ['system:masters', 'system:authenticated'],
};

/** The issued bearer tokens, stored by hash. */
export class Tokens {
  readonly #held = new Map<string, Held>();
  readonly #store: ObjectStore;
  readonly #now: () => Date;

  constructor(store: ObjectStore, now: () => Date) {
    this.#store = store;
    this.#now = now;
  }

  /** Issues a cluster admin token, for tests and the playground's page. */
  issueAdministrator(): string {
    const token = randomBytes(24).toString('base64url');
    const expires = Number.POSITIVE_INFINITY;
    this.#held.set(hash(token), { caller: administrator, audiences: [ownAudience], expires });
    return token;
  }

  /** Issues a ServiceAccount token in the real form (a JWT). Throws if there is no such account. */
  issue(
    namespace: string,
    name: string,
    audiences: readonly string[] = [ownAudience],
    seconds = 3_600,
  ): IssuedToken {
    const account = this.#store.get('ServiceAccount', namespace, name);
    if (account === undefined) throw new Error(`no ServiceAccount ${namespace}/${name}`);
    const { uid } = account.metadata;
    const username = `system:serviceaccount:${namespace}:${name}`;
    const issuedAt = Math.floor(this.#now().getTime() / 1_000);
    const claims = {
      aud: audiences,
      exp: issuedAt + seconds,
      iat: issuedAt,
      iss: ownAudience,
      jti: randomUUID(),
      'kubernetes.io': { namespace, serviceaccount: { name, uid } },
      nbf: issuedAt,
      sub: username,
    };
    const token = [{ alg: 'RS256', kid: 'playground' }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .concat(randomBytes(64).toString('base64url'))
      .join('.');
    const groups = ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'];
    const expires = (issuedAt + seconds) * 1_000;
    const caller = { username, uid, groups };
    this.#held.set(hash(token), { caller, audiences, expires, account: { namespace, name } });
    return { token, expires: wholeSeconds(new Date(expires)), audiences };
  }

  /** Identifies a token's owner. The token must be valid for one of the audiences, and its account must still exist. */
  review(token: string, audiences: readonly string[] = [ownAudience]): ReviewedToken {
    const held = this.#held.get(hash(token));
    if (held === undefined || held.expires <= this.#now().getTime() || !this.#stillThere(held)) {
      return { authenticated: false, error: 'invalid bearer token' };
    }
    const good = held.audiences.filter((audience) => audiences.includes(audience));
    if (good.length === 0) {
      const error = `token audiences ${JSON.stringify(held.audiences)} is invalid for the target audiences ${JSON.stringify(audiences)}`;
      return { authenticated: false, error };
    }
    return { authenticated: true, user: held.caller, audiences: good };
  }

  #stillThere({ account, caller }: Held): boolean {
    if (account === undefined) return true;
    const found = this.#store.get('ServiceAccount', account.namespace, account.name);
    return found?.metadata.uid === caller.uid;
  }
}

function hash(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
