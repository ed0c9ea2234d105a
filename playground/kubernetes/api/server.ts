/** The request pipeline of the mock Kubernetes API server. */

import type { Handler, Received, Reply } from '../../http-stand-in.ts';
import { answerReview, mayAccess, reviews, type Tokens } from './access.ts';
import { type ApiRequest, type ApiServer, answerObject } from './answer-object.ts';
import type { Caller } from './object-api.ts';
import { openapi } from './openapi.ts';
import { groupVersionOf, type ResourceType, resourceTypes, typeOfKind } from './resource-types.ts';
import { readRoute, readUnknown, verbOf } from './route.ts';
import { forbidden, forbiddenPath, noSuchResource, StatusError, unauthorized } from './status-errors.ts';

/** Returns a handler that authenticates, authorizes and then executes each request. */
export function serveApi(server: ApiServer): Handler {
  return (received) => {
    try {
      const proxied = throughProxy(server, received);
      if (proxied !== undefined) return proxied;
      const reply = isMissing(server, received) ? noSuchPage : answer(server, received);
      return isLost(server, received, reply) ? cut : reply;
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      return { status: error.code, body: error.status };
    }
  };
}

/** Handles `/api/v1/namespaces/security/pods/vault-0:8200/proxy/…`. Returns undefined for any other path. */
function throughProxy(server: ApiServer, received: Received): Promise<Reply> | undefined {
  const { pathname } = new URL(received.url, 'http://kubernetes');
  const [, namespace, pod, path = ''] =
    /^\/api\/v1\/namespaces\/([^/]+)\/pods\/([^/:]+):\d+\/proxy(\/.*)$/.exec(pathname) ?? [];
  if (pod === undefined || server.askPod === undefined) return undefined;
  const caller = authenticate(server.tokens, received);
  const access = { verb: 'get', group: '', resource: 'pods/proxy', namespace };
  if (!mayAccess(server.api.store, caller, access)) {
    throw forbidden({
      user: caller.username,
      type: typeOfKind('Pod'),
      name: pod,
      subresource: 'proxy',
      ...access,
    });
  }
  return server.askPod(pod, path).then((reply) => reply ?? noSuchPage);
}

const cut: Reply = { take: (_response, request) => request.socket.destroy() };

function isLost({ faults }: ApiServer, { method, url }: Received, reply: Reply): boolean {
  const changed = method !== 'GET' && !url.includes('dryRun') && 'status' in reply && reply.status < 300;
  if (!changed || faults.loseAnswer === 0) return false;
  faults.loseAnswer -= 1;
  return true;
}

function answer(server: ApiServer, received: Received): Reply {
  const url = new URL(received.url, 'http://kubernetes');
  const open = publicEndpoint(url.pathname);
  if (open !== undefined) return open;
  const caller = authenticate(server.tokens, received);
  const told = discovery(url.pathname) ?? openapi(url.pathname);
  if (caller === anonymous && told !== undefined) throw forbiddenPath(url.pathname);
  const special = told ?? answerReviews(server, received, url.pathname, caller);
  if (special !== undefined) return special;
  const route = readRoute(url.pathname);
  const verb = route === undefined ? undefined : verbOf(received.method, route, url.searchParams);
  if (route === undefined || verb === undefined) return unknownPath(server, received, url, caller);
  const request: ApiRequest = { received, route, verb, query: url.searchParams, caller };
  authorize(server, request);
  return answerObject(server, request);
}

function isMissing({ faults }: ApiServer, { url }: Received): boolean {
  return faults.missingGroups.has(/^\/apis\/([^/?]+)/.exec(url)?.[1] ?? '');
}

const noSuchPage: Reply = {
  status: 404,
  headers: { 'content-type': 'text/plain; charset=utf-8' },
  body: '404 page not found\n',
};

/** A caller without a token, who can only read the health and version endpoints. */
const anonymous: Caller = { username: 'system:anonymous', groups: ['system:unauthenticated'] };

function authenticate(tokens: Tokens, { headers }: Received): Caller {
  const header = headers['authorization'] ?? '';
  if (header === '') return anonymous;
  const token = /^Bearer (\S+)$/.exec(header)?.[1];
  const { user } = token === undefined ? {} : tokens.review(token);
  if (user === undefined) throw unauthorized();
  return user;
}

/** Handles an unserved path. Permissions are checked first. Only built-in API groups respond with a Status object. */
function unknownPath({ api }: ApiServer, { method }: Received, url: URL, caller: Caller): Reply {
  const asked = readUnknown(url.pathname);
  if (asked !== undefined) {
    const verb = verbOf(method, asked, url.searchParams) ?? 'get';
    const { group } = asked.type;
    if (!mayAccess(api.store, caller, { verb, group, resource: asked.type.resource })) {
      throw forbidden({ user: caller.username, verb, ...asked });
    }
    const known = asked.groupVersion.includes('/')
      ? `/apis/${asked.groupVersion}`
      : `/api/${asked.groupVersion}`;
    const isCustom = resourceTypes.some((type) => type.group === group && type.custom);
    if (discovery(known) !== undefined && !isCustom) throw noSuchResource();
  }
  return noSuchPage;
}

function answerReviews(
  { api, tokens, faults }: ApiServer,
  received: Received,
  path: string,
  caller: Caller,
): Reply | undefined {
  const review = reviews(api.store, tokens).find(
    ({ group, resource }) => path === `/apis/${group}/v1/${resource}`,
  );
  if (review === undefined || received.method !== 'POST') return undefined;
  const access = { verb: 'create', group: review.group, resource: review.resource };
  if (faults.denied || !mayAccess(api.store, caller, access)) {
    const message = `${review.resource}.${review.group} is forbidden: User "${caller.username}" cannot create resource "${review.resource}" in API group "${review.group}" at the cluster scope`;
    throw new StatusError(403, 'Forbidden', message, { group: review.group, kind: review.resource });
  }
  return answerReview(review, received, caller);
}

function authorize({ api, faults }: ApiServer, { route, verb, caller }: ApiRequest): void {
  const { type, namespace, name, subresource } = route;
  const place = {
    namespace,
    name,
  };
  const resource = subresource === undefined ? type.resource : `${type.resource}/${subresource}`;
  if (!faults.denied && mayAccess(api.store, caller, { verb, group: type.group, resource, ...place })) return;
  throw forbidden({
    user: caller.username,
    verb,
    type,
    ...place,
    subresource,
  });
}

const version = {
  major: '1',
  minor: '34',
  gitVersion: 'v1.34.4',
  gitCommit: '0000000000000000000000000000000000000000',
  gitTreeState: 'clean',
  buildDate: '2026-02-10T12:00:00Z',
  goVersion: 'go1.26.8',
  compiler: 'gc',
  platform: 'linux/amd64',
};

const verbs = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch'];

/** Serves the health and version endpoints, which need no token. */
function publicEndpoint(path: string): Reply | undefined {
  if (['/readyz', '/livez', '/healthz'].includes(path)) {
    return { status: 200, headers: { 'content-type': 'text/plain; charset=utf-8' }, body: 'ok' };
  }
  return path === '/version' ? { status: 200, body: version } : undefined;
}

/** Serves API discovery: the groups, versions and resources. Returns undefined for any other path. */
function discovery(path: string): Reply | undefined {
  const [root, group, groupVersion, ...more] = path.split('/').filter((part) => part !== '');
  if (more.length > 0) return undefined;
  if (root === 'api' && groupVersion === undefined) {
    if (group === undefined) return { status: 200, body: { kind: 'APIVersions', versions: ['v1'] } };
    return resourceList('', group);
  }
  if (root !== 'apis') return undefined;
  if (group === undefined) {
    return { status: 200, body: { kind: 'APIGroupList', apiVersion: 'v1', groups: groups().map(groupOf) } };
  }
  if (groupVersion !== undefined) return resourceList(group, groupVersion);
  if (!groups().includes(group)) return undefined;
  return { status: 200, body: { kind: 'APIGroup', apiVersion: 'v1', ...groupOf(group) } };
}

function groups(): readonly string[] {
  return [...new Set(resourceTypes.map((type) => type.group))].filter((group) => group !== '');
}

function groupOf(name: string): Readonly<Record<string, unknown>> {
  const preferredVersion = { groupVersion: `${name}/v1`, version: 'v1' };
  return { name, versions: [preferredVersion], preferredVersion };
}

function resourceList(group: string, version: string): Reply | undefined {
  const types = resourceTypes.filter((type) => type.group === group && type.version === version);
  const [first] = types;
  if (first === undefined) return undefined;
  const body = {
    kind: 'APIResourceList',
    apiVersion: 'v1',
    groupVersion: groupVersionOf(first),
    resources: types.flatMap(resourceEntries),
  };
  return { status: 200, body };
}

function resourceEntries(type: ResourceType): readonly Readonly<Record<string, unknown>>[] {
  const entry = {
    name: type.resource,
    singularName: type.singular,
    namespaced: type.namespaced,
    kind: type.kind,
    verbs,
  };
  if (!type.status) return [entry];
  const status = { ...entry, name: `${type.resource}/status`, verbs: ['get', 'patch', 'update'] };
  return [entry, status];
}
