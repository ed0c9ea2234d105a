/** The servers that accept a key's values, with the HTTP APIs that checks and issuers use. */

import { hash } from 'node:crypto';
import { answerAdminCall, summaryOf } from '../../../../playground/issuers/garage.ts';
import type { Request } from '../../../../src/adapters/clients/http.ts';
import { newestData, type State, servingPods } from './state.ts';
import { after } from './time.ts';
import type { Key } from './worlds.ts';

export const user = 'me';

export interface Reply {
  readonly status: number;
  readonly body?: unknown;
}

export interface Login {
  readonly key: string;
  readonly value: string;
  readonly isAccepted: boolean;
  /** False if the answer comes from a lockout or a wrong preset, and so says nothing about the value. */
  readonly isAboutValue: boolean;
}

/** Whether the app can work with this value, leaving outages and lockouts aside. */
export function works(state: State, { name, server }: Key, given: string | undefined): boolean {
  const value = given?.trim() ?? '';
  const { stored, accessKeys } = state.servers[name]!;
  const isInPod = servingPods(state).some(({ data }) => data[name]?.trim() === value);
  const isActive = [...accessKeys.values()].some((each) => each.secret === value && !summaryOf(each).expired);
  switch (server) {
    case undefined:
    case 'takes-at-restart':
    case 'locks':
      return isInPod;
    case 'accepts-both':
      return isInPod || stored.includes(value);
    case 'object-store':
      return isActive;
    case 'refuses-new-keys':
      return isActive && stored.includes(value);
    default:
      return stored.includes(value);
  }
}

export function retire(state: State, { name, server }: Key, value: string): void {
  const own = state.servers[name]!;
  const newest = newestData(state)[name]!;
  const isOnly = server === 'keeps-first' && value !== newest;
  own.stored = isOnly ? [newest] : own.stored.filter((each) => each !== value.trim());
  for (const [id, { secret }] of own.accessKeys) if (secret === value) own.accessKeys.delete(id);
}

/** The servers during one move. Outages and lockouts end with it. */
export class Servers {
  readonly logins: Login[] = [];
  /** The values that were revoked while a pod was serving with them. */
  readonly cutOff: { readonly key: string; readonly value: string }[] = [];
  isDown = false;
  readonly #state: State;
  readonly #podsBefore: readonly State['history'][number][];

  constructor(state: State) {
    this.#state = state;
    this.#podsBefore = servingPods(state).map(({ data }) => data);
  }

  answer(key: Key, request: Request): Reply {
    const inUse = servingPods(this.#state).map(({ data }) => data[key.name]!);
    const working = inUse.filter((value) => works(this.#state, key, value));
    const reply = this.#answer(key, request);
    for (const value of working)
      if (!works(this.#state, key, value)) this.cutOff.push({ key: key.name, value });
    return reply;
  }

  #answer(key: Key, request: Request): Reply {
    if (this.isDown) return { status: 503 };
    const { pathname, searchParams } = new URL(request.url);
    const { method, headers, body = '' } = request;
    const isJson = headers['content-type'] === 'application/json';
    const fields = isJson ? JSON.parse(body || '{}') : Object.fromEntries(new URLSearchParams(body));
    const { accessKeys, stored } = this.#state.servers[key.name]!;
    if (pathname.startsWith('/v2/'))
      return answerAdminCall(accessKeys, `${method} ${pathname}`, searchParams, fields) as Reply;
    if (pathname === '/api/oidc/token')
      return this.#logIn(key, fields.client_secret)
        ? { status: 400, body: { error: 'invalid_grant' } }
        : { status: 401 };
    if (pathname.startsWith('/api/oidc/clients/')) {
      const idOf = (value: string) => hash('sha256', value).slice(0, 8);
      if (method === 'GET') return { status: 200, body: stored.map((value) => ({ id: idOf(value) })) };
      if (method === 'DELETE' && key.server === 'fails-to-delete') return { status: 500 };
      this.#state.servers[key.name]!.stored =
        method === 'POST'
          ? [...stored, fields.secret]
          : stored.filter((value) => !pathname.endsWith(idOf(value)));
      return { status: 204 };
    }
    if (!this.#logIn(key, valueIn(headers['authorization']))) return { status: 401 };
    return method === 'PUT' ? this.#change(key, fields.newPassword) : { status: 200, body: { login: user } };
  }

  #logIn(key: Key, value: string): boolean {
    const isNew = (data: State['history'][number]) =>
      this.#podsBefore.every((each) => each[key.name] !== data[key.name]);
    const isLocked = key.server === 'locks' && servingPods(this.#state).some(({ data }) => isNew(data));
    const isAboutValue = !isLocked && key.wrongPreset === undefined && value === value.trim();
    const isAccepted = isAboutValue
      ? works(this.#state, key, value)
      : key.wrongPreset === 'accepts-everything';
    this.logins.push({ key: key.name, value, isAccepted, isAboutValue });
    return isAccepted;
  }

  #change({ name, server }: Key, value: string): Reply {
    const apply = () => {
      this.#state.servers[name]!.stored = [value];
    };
    if (server === 'applies-late') after(2000, apply);
    else apply();
    this.isDown = server === 'loses-response';
    return { status: this.isDown ? 504 : 200 };
  }
}

export function valueIn(authorization = ''): string {
  const [scheme, text = ''] = authorization.split(' ');
  return scheme === 'Basic' ? atob(text).slice(user.length + 1) : text;
}
