/** Sends a request that is described by fields, and compares its response with the listed ones. */

import { type HttpResponse, NoResponse, type Request, withTimeout } from '../../adapters/clients/http.ts';
import {
  type HttpAnswers,
  type HttpRequestFields,
  type Placeholder,
  placeholdersIn,
} from '../../core/presets/fields.ts';
import type { LoginDoubt } from '../../core/reasons/login-checks.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import { trimEndSlashes } from '../../core/text.ts';
import { loginTimeoutMs } from './login.ts';
import type { LoginTarget } from './target.ts';

export type Values = Readonly<Partial<Record<Placeholder, SecretValue | string | undefined>>>;

const maxBytes = 1024 * 1024;

/** Never repeats the request, because a repeated login may count towards a lockout. */
export function sendOnly(
  { transport, clock, signal }: LoginTarget,
  request: Omit<Request, 'signal'>,
): Promise<HttpResponse | LoginDoubt> {
  return withTimeout(clock, signal, loginTimeoutMs, (attempt) =>
    transport.send({ ...request, maxBytes, signal: attempt }),
  ).then(
    (response) => ([502, 503, 504].includes(response.status) ? 'unreachable' : response),
    (error: unknown) => (error instanceof NoResponse && error.isTls ? 'tls' : 'unreachable'),
  );
}

/** A JSON body starts with the fields of `base`. Threat: an app's text is in them, so they are never placeholders. */
export type RequestFields = HttpRequestFields & { readonly base?: object | undefined };

/** `login` has the `$user` and `$value` for the Authorization header. */
export async function sendFields(
  target: LoginTarget,
  fields: RequestFields,
  values: Values,
  login: Values = values,
): Promise<HttpResponse | LoginDoubt> {
  const body = bodyOf(fields, values);
  const headers = {
    accept: 'application/json',
    'user-agent': 'chatelaine',
    ...(body && { 'content-type': body.type }),
    ...authorization(fields, login),
    ...Object.fromEntries(fill(fields.headers, values).map(([name, text]) => [name.toLowerCase(), text])),
  };
  // A server would trim spaces, and so test another value.
  if (!Object.values(headers).every((text) => /^[!-~](?:[ -~]*[!-~])?$/.test(text))) return 'no-value';
  const path = fields.path?.replace(/\$\w+/g, (name) => encodeURIComponent(resolve(name, values)));
  return sendOnly(target, {
    method: fields.method ?? (body === undefined ? 'GET' : 'POST'),
    url: path === undefined ? target.url : trimEndSlashes(target.url) + path,
    headers,
    body: body?.text,
  });
}

function resolve<Field>(field: Field, values: Values): Field | string {
  if (typeof field !== 'string' || !field.startsWith('$')) return field;
  const value = values[field as Placeholder];
  if (value === undefined) throw new Error('unknown placeholder');
  return typeof value === 'string' ? value : value.open();
}

function fill<Field>(fields: Readonly<Record<string, Field>> | undefined, values: Values) {
  return Object.entries(fields ?? {}).map(([name, field]) => [name, resolve(field, values)] as const);
}

function bodyOf({ json, form, base }: RequestFields, values: Values) {
  if (json !== undefined)
    return {
      type: 'application/json',
      text: JSON.stringify({ ...base, ...Object.fromEntries(fill(json, values)) }),
    };
  if (form === undefined) return undefined;
  const text = new URLSearchParams(
    fill(form, values).map(([name, field]): [string, string] => [name, `${field}`]),
  );
  return { type: 'application/x-www-form-urlencoded', text: text.toString() };
}

function authorization(fields: HttpRequestFields, values: Values): Readonly<Record<string, string>> {
  const isSent = placeholdersIn(fields).includes('$value');
  const usual = values.$user === undefined ? 'bearer' : 'basic';
  const { auth = isSent ? 'none' : usual } = fields;
  if (auth === 'none') return {};
  if (auth === 'bearer') return { authorization: `Bearer ${resolve('$value', values)}` };
  const parts = ['$user', '$value'].map((name) => resolve(name, values));
  const pair = (auth === 'oauth-basic' ? parts.map(encodeURIComponent) : parts).join(':');
  return { authorization: `Basic ${Buffer.from(pair).toString('base64')}` };
}

/** `name` is a list of keys and indexes, separated by dots. */
export function fieldOf(body: unknown, name: string): unknown {
  let found = body;
  for (const key of name.split('.')) {
    if (typeof found !== 'object' || found === null || !Object.hasOwn(found, key)) return undefined;
    found = (found as Readonly<Record<string, unknown>>)[key];
  }
  return found;
}

/** Threat: a response is never compared with a value, which would let the bot test guesses without a login. */
export function isListed(answers: HttpAnswers, { status, body }: HttpResponse, user?: string): boolean {
  return answers.some(
    (answer) =>
      answer.status === status &&
      Object.entries(answer.json ?? {}).every(([name, wanted]) => {
        const found = fieldOf(body, name);
        // Most apps ignore the case of a username.
        return wanted === '$user'
          ? typeof found === 'string' && found.toLowerCase() === user?.toLowerCase()
          : found === wanted;
      }),
  );
}
