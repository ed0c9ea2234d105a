/** Authenticates and routes requests to the mock GitHub API. */

import { createHash, createVerify } from 'node:crypto';
import type { Received, Reply } from '../http-stand-in.ts';
import { listActivity } from './activity.ts';
import { gitRoutes } from './git-routes.ts';
import { pullRoutes } from './pull-routes.ts';
import {
  type GitHostRequest,
  notFound,
  notInPlan,
  pageOf,
  type Route,
  readBody,
  refuse,
  time,
} from './request.ts';
import { type GitHostState, type GitHostToken, headOf, type Permission } from './state.ts';

/** Responds to a request as GitHub would, applying the faults that are switched on. */
export async function serveGitHost(state: GitHostState, received: Received): Promise<Reply> {
  const { faults } = state;
  if (faults.limitedUntil > state.now()) {
    const reset = String(Math.ceil(faults.limitedUntil / 1000));
    const headers = { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': reset };
    return refuse(403, 'API rate limit exceeded for user ID 1.', headers);
  }
  if (faults.tooFast) {
    const message =
      'You have exceeded a secondary rate limit. Please wait a few minutes before you try again.';
    return refuse(403, message, { 'x-ratelimit-remaining': '4711' });
  }
  const reply = await answer(state, received);
  const writes = received.method !== 'GET';
  if (writes && faults.loseAnswer > 0 && 'status' in reply && reply.status < 300) {
    faults.loseAnswer -= 1;
    return { take: (response) => response.socket?.destroy() };
  }
  return writes ? reply : withEtag(reply, received);
}

function answer(state: GitHostState, received: Received): Promise<Reply> | Reply {
  const { pathname, searchParams: query } = new URL(received.url, 'http://git-host');
  const body = readBody(received);
  if (body === undefined) return refuse(400, 'Problems parsing JSON');
  const [, token = ''] = /^\w+ (.+)$/.exec(received.headers['authorization'] ?? '') ?? [];
  if (/^\/api\/v3\/app\b/.test(pathname)) return handleAppRequest(state, pathname, token, received);
  const who = state.tokens.get(token);
  if (who === undefined) return refuse(401, 'Bad credentials');
  const version = received.headers['x-github-api-version'];
  if (version !== undefined && version !== apiVersion) return refuse(400, `${version} is not supported`);
  return handleTokenRequest(state, pathname, { method: received.method, path: '', query, body, who });
}

const root = '/api/v3';

const apiVersion = '2022-11-28';

const installationMs = 3_600_000;

function handleAppRequest(state: GitHostState, path: string, jwt: string, received: Received): Reply {
  const { method } = received;
  const { app } = state;
  if (app === undefined || !isSignedBy(jwt, app, state.now())) {
    return refuse(401, 'A JSON web token could not be decoded');
  }
  if (method === 'GET' && path === `${root}/app`)
    return { status: 200, body: { id: Number(app.id), slug: app.slug } };
  if (method !== 'POST' || path !== `${root}/app/installations/${app.installation}/access_tokens`)
    return notFound;
  const repositories = (readBody(received)?.['repositories'] as readonly string[] | undefined) ?? [];
  if (repositories.some((name) => name !== state.repository.split('/')[1])) {
    return refuse(422, 'There is at least one repository that is not accessible to the parent installation.');
  }
  // Like a real installation token, this has the form ghs_APPID_JWT and about 520 characters.
  const token = `ghs_${app.id}_playground.${'x'.repeat(500)}.${state.next()}`;
  const writes: readonly Permission[] = ['contents', 'pull_requests', 'statuses', 'issues'];
  state.tokens.set(token, { login: `${app.slug}[bot]`, role: 'write', writes: new Set(writes) });
  const permissions = { metadata: 'read', ...Object.fromEntries(writes.map((each) => [each, 'write'])) };
  return { status: 201, body: { token, expires_at: time(state.now() + installationMs), permissions } };
}

function isSignedBy(jwt: string, app: NonNullable<GitHostState['app']>, now: number): boolean {
  const [head = '', claims = '', signature = ''] = jwt.split('.');
  try {
    const parsed = JSON.parse(Buffer.from(claims, 'base64url').toString()) as Record<string, unknown>;
    const verify = createVerify('RSA-SHA256').update(`${head}.${claims}`);
    const { iss, iat, exp } = parsed;
    const inTime = Number(iat) * 1000 <= now && Number(exp) * 1000 > now && Number(exp) - Number(iat) <= 600;
    return String(iss) === app.id && inTime && verify.verify(app.publicKey(), signature, 'base64url');
  } catch {
    return false;
  }
}

function handleTokenRequest(
  state: GitHostState,
  pathname: string,
  request: GitHostRequest,
): Promise<Reply> | Reply {
  const { who } = request;
  const [owner = ''] = state.repository.split('/');
  const { ownedByPerson } = state.faults;
  if (pathname === `${root}/user`) return getAccount(who);
  if (pathname === `${root}/users/${owner}`) {
    return { status: 200, body: { login: owner, type: ownedByPerson ? 'User' : 'Organization' } };
  }
  const [, name = '', path = ''] = /^\/api\/v3\/repos\/([^/]+\/[^/]+)(\/.*)?$/.exec(pathname) ?? [];
  // GitHub repository names are case-insensitive.
  const isHere = name.toLowerCase() === state.repository.toLowerCase();
  if (!isHere || !canSeeRepository(who, owner, ownedByPerson)) return notFound;
  return routeRepositoryRequest(state, { ...request, path: decodeURIComponent(path) });
}

function getAccount({ login, scopes, expiration }: GitHostToken): Reply {
  const headers = {
    ...(scopes && { 'x-oauth-scopes': scopes.join(', ') }),
    ...(expiration && { 'github-authentication-token-expiration': expiration }),
  };
  return { status: 200, body: { login, type: 'User' }, headers };
}

/** Whether a token can see the private repository. If it can't, GitHub responds as if the repository didn't exist. */
function canSeeRepository({ login, scopes }: GitHostToken, owner: string, ownedByPerson: boolean): boolean {
  if (scopes !== undefined) return scopes.includes('repo');
  return !ownedByPerson || login === owner || login.endsWith('[bot]');
}

function checkWritePermission(
  { faults }: GitHostState,
  who: GitHostToken,
  needs: Permission,
): Reply | undefined {
  if (!who.writes.has(needs) || faults.lacks.has(needs)) {
    return refuse(403, 'Resource not accessible by personal access token', {
      'x-accepted-github-permissions': `${needs}=write`,
    });
  }
  return faults.archived ? refuse(403, 'Repository was archived so is read-only.') : undefined;
}

/** The routes for the repository itself, its branches, its webhooks and its rules. */
const repositoryRoutes: readonly Route[] = [
  { method: 'GET', path: /^$/, answer: getRepository },
  { method: 'GET', path: /^\/branches\/(.+)$/, answer: getBranch },
  { method: 'GET', path: /^\/activity$/, answer: listActivity },
  { method: 'GET', path: /^\/hooks$/, answer: listHooks },
  { method: 'GET', path: /^\/rules\/branches\/(.+)$/, answer: listRules },
  { method: 'GET', path: /^\/rulesets\/(\d+)$/, answer: getRuleset },
];

function getRepository(state: GitHostState, { who }: GitHostRequest): Reply {
  const { repository, faults } = state;
  const admin = who.role === 'admin';
  const push = who.role !== 'read';
  return {
    status: 200,
    body: {
      full_name: repository,
      private: true,
      archived: faults.archived,
      default_branch: 'main',
      html_url: `https://github.com/${repository}`,
      permissions: { admin, maintain: admin, push, triage: push, pull: true },
    },
  };
}

function listRules({ rules, faults }: GitHostState, { query }: GitHostRequest): Reply {
  return faults.freePlan ? notInPlan : { status: 200, body: pageOf(rules, query) };
}

function getRuleset(
  { rules, bypasses }: GitHostState,
  _request: GitHostRequest,
  [text]: readonly string[],
): Reply {
  const id = Number(text);
  if (!rules.some((rule) => rule.ruleset_id === id)) return notFound;
  return { status: 200, body: { id, current_user_can_bypass: bypasses.get(id) ?? 'never' } };
}

async function getBranch(
  state: GitHostState,
  _request: GitHostRequest,
  [branch = '']: readonly string[],
): Promise<Reply> {
  const sha = headOf(state, branch);
  if (sha === undefined) return notFound;
  const contexts = branch === 'main' ? [...state.required] : [];
  const checks = { enforcement_level: contexts.length > 0 ? 'everyone' : 'off', contexts };
  const protection = { enabled: contexts.length > 0, required_status_checks: checks };
  return { status: 200, body: { name: branch, commit: { sha }, protected: contexts.length > 0, protection } };
}

/** Lists webhooks. An account that isn't a repository admin gets a 404, so it can't tell whether any exist. */
function listHooks({ hooks }: GitHostState, { who, query }: GitHostRequest): Reply {
  if (who.role !== 'admin') return notFound;
  const body = pageOf(hooks, query).map(({ url, active, events, contentType, lastCode }, index) => ({
    type: 'Repository',
    id: index + 1,
    name: 'web',
    active,
    events,
    config: { url, content_type: contentType, insecure_ssl: '0', secret: '********' },
    last_response:
      lastCode === undefined
        ? { code: null, status: 'unused', message: null }
        : { code: lastCode, status: lastCode < 300 ? 'active' : 'misconfigured', message: null },
  }));
  return { status: 200, body };
}

const routes: readonly Route[] = [...gitRoutes, ...pullRoutes, ...repositoryRoutes];

function routeRepositoryRequest(state: GitHostState, request: GitHostRequest): Promise<Reply> | Reply {
  for (const { method, path, needs, answer: reply } of routes) {
    const found = method === request.method ? path.exec(request.path) : null;
    if (found === null) continue;
    const refusal = needs === undefined ? undefined : checkWritePermission(state, request.who, needs);
    return refusal ?? reply(state, request, found.slice(1));
  }
  return notFound;
}

function withEtag(reply: Reply, received: Received): Reply {
  if (!('status' in reply) || reply.status !== 200) return reply;
  const text = JSON.stringify(reply.body);
  const etag = `W/"${createHash('sha256').update(text).digest('hex')}"`;
  if (received.headers['if-none-match'] === etag) return { status: 304, headers: { etag } };
  return { ...reply, headers: { ...reply.headers, etag } };
}
