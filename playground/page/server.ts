/** Serves the playground's web page, which imitates Slack. */

import { randomBytes, timingSafeEqual } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { assetsDirectory } from '../files.ts';
import type { GitHostWebsite } from '../git-host/website.ts';
import { type Received, type Reply, startHttpStandIn } from '../http-stand-in.ts';
import { people } from '../slack/seed.ts';
import type { SlackStandIn } from '../slack/stand-in.ts';
import { type PageContext, perform } from './actions.ts';
import type { PagePanel, PageSwitch } from './panels.ts';
import { streamChanges } from './stream.ts';

interface PageOptions {
  /** If 0 or absent, a free port is used. */
  readonly port?: number;
  readonly slack: SlackStandIn;
  /** A Git host whose pull requests are shown and can be approved, merged and closed. */
  readonly git?: GitHostWebsite;
  readonly panels?: readonly PagePanel[];
  readonly switches?: readonly PageSwitch[];
  /** The user who is selected initially. Default: the requester. */
  readonly user?: string;
  /** A short description of each user's permissions, by user ID. */
  readonly roles?: Readonly<Record<string, string>>;
  /** Example commands, offered as completions. The welcome text shows the first three. */
  readonly examples?: readonly string[];
  /** Secrets that are broken on purpose. Messages about them are labelled as staged. */
  readonly staged?: readonly string[];
}

export interface PageServer {
  readonly url: string;
  close(): Promise<void>;
}

/** Starts the page's server on 127.0.0.1. Throws if the port is in use. */
export async function startPage(options: PageOptions): Promise<PageServer> {
  const token = randomBytes(24).toString('base64url');
  const asset = await readAssets(token);
  const context: PageContext = {
    slack: options.slack,
    git: options.git,
    panels: options.panels ?? [],
    switches: options.switches ?? [],
    staged: options.staged ?? [],
  };

  async function answer(received: Received): Promise<Reply> {
    const refusal = rejectionReason(received, token);
    if (refusal !== undefined) return { status: 403, body: { problem: refusal } };
    const { pathname, searchParams } = new URL(received.url, 'http://page.invalid');
    if (received.method === 'POST' && pathname.startsWith('/do/')) {
      const performed = await perform(context, pathname.slice('/do/'.length), received.body);
      return { status: performed.ok ? 200 : 400, body: performed };
    }
    if (received.method !== 'GET') return { status: 405 };
    if (pathname === '/world') return { status: 200, body: describeWorld(options) };
    if (pathname === '/events') {
      return { take: (response) => streamChanges(context, searchParams.get('user') ?? '', response) };
    }
    return asset(pathname);
  }

  const http = await startHttpStandIn('page', answer, { port: options.port ?? 0 });
  return { url: http.url, close: () => http.close() };
}

/** Returns the data that doesn't change while the page is open. */
function describeWorld({ slack, user, roles = {}, examples = [], staged = [] }: PageOptions): unknown {
  const { team, app, users, channels } = slack.seed;
  return {
    team: team.name,
    me: user ?? people.requester,
    bot: app.botUser,
    commands: app.commands,
    shortcuts: app.shortcuts ?? [],
    examples,
    staged,
    people: users.map(({ id, name, realName, kind }) => ({
      id,
      name,
      realName,
      kind,
      role: roles[id] ?? '',
    })),
    channels: channels.map(({ id, name }) => ({ id, name })),
  };
}

/** The header that the page's own scripts send. */
const tokenHeader = 'x-playground-token';

/**
 * Returns the reason to reject a request, or undefined to accept it. This defends against two threats. A site that
 * points its own name at 127.0.0.1 (DNS rebinding) sends its own Host header. A site that posts here from a form or
 * script (request forgery) sends another Origin and has no token.
 */
function rejectionReason(received: Received, token: string): string | undefined {
  const { host = '', origin } = received.headers;
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(host))
    return 'this page is only served on 127.0.0.1 and localhost';
  if (origin !== undefined && origin !== `http://${host}`) return 'this request came from another site';
  if (received.method === 'GET') return undefined;
  if (!tokenMatches(received.headers[tokenHeader] ?? '', token))
    return 'the page token is missing or invalid';
  if (!received.headers['content-type']?.startsWith('application/json'))
    return 'the content type must be application/json';
  return undefined;
}

function tokenMatches(given: string, token: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(token)];
  return a.length === b.length && timingSafeEqual(a, b);
}

const types: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
};

/** These headers forbid external resources, inline scripts and styles, and embedding in frames. */
const securityHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
};

/** Reads the page's files once. `token` is inserted into index.html, and authorizes requests that change something. */
async function readAssets(token: string): Promise<(path: string) => Reply> {
  const files = new Map<string, Reply>();
  for (const name of await readdir(assetsDirectory)) {
    const text = await readFile(new URL(name, assetsDirectory), 'utf8');
    const type = types[name.split('.').at(-1) ?? ''];
    if (type === undefined) continue;
    const body = name === 'index.html' ? text.replace('{{token}}', token) : text;
    const reply: Reply = { status: 200, body, headers: { ...securityHeaders, 'content-type': type } };
    files.set(name === 'index.html' ? '/' : `/${name}`, reply);
  }
  return (path) =>
    files.get(path) ?? {
      status: 404,
      body: 'not found',
      headers: { ...securityHeaders, 'content-type': 'text/plain' },
    };
}
