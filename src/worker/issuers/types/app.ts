/** Changes a password or a client secret in the app that stores it, with the HTTP requests of a preset or the user's own. */

import { z } from 'zod';
import { type HttpResponse, isServerError } from '../../../adapters/clients/http.ts';
import type { ChangeCaveat } from '../../../core/ports/issuers.ts';
import { changePresets, isAppType, type PresetStep } from '../../../core/presets/changes.ts';
import { type ChangeStep, placeholdersIn } from '../../../core/presets/fields.ts';
import { loginPresets } from '../../../core/presets/presets.ts';
import type { LoginDoubt } from '../../../core/reasons/login-checks.ts';
import { SecretValue } from '../../../core/secret-value.ts';
import { hasReason, WorkerError } from '../../error.ts';
import { fieldOf, isListed, type RequestFields, sendFields, type Values } from '../../logins/request.ts';
import type { LoginTarget } from '../../logins/target.ts';
import { requireShape } from '../http.ts';
import type { AppIssuer, IssuerContext, PreparedChange } from '../issuer.ts';
import { isSameExcept } from '../same-object.ts';
import { readAdminKey, requireSetting } from '../settings.ts';

/** Threat: the app's text goes into later requests, so it is bounded, and can't be a relative path. */
const Kept = z
  .union([z.string(), z.number().transform(String), z.array(z.string()).transform((all) => all.join())])
  .pipe(
    z
      .string()
      .max(16_384)
      .regex(/^(?!\.+$)/),
  );

function keptFrom({ keep = {} }: ChangeStep, body: unknown): Values {
  return Object.fromEntries(
    Object.entries(keep).map(([name, field]) => {
      const kept = Kept.safeParse(fieldOf(body, field)).data;
      if (kept === undefined) throw new WorkerError('issuer-unexpected');
      return [`$${name}`, new SecretValue(kept)];
    }),
  );
}

/** The results of the earlier requests. */
interface Lookup {
  readonly values: Values;
  /** The object that the change edits, and the request that read it. */
  readonly edited?: { readonly step: PresetStep; readonly body: unknown } | undefined;
}

const retryPausesMs = [500, 2_000];

export function openIssuer({ settings, entry, transport, clock, signal }: IssuerContext): AppIssuer {
  const { type, request, accepted, refused, secretName } = settings;
  if (!isAppType(type)) throw new WorkerError('invalid-settings');
  const steps: readonly PresetStep[] = settings.change ?? changePresets[type].steps ?? [];
  const at = steps.findIndex((step) => placeholdersIn(step).includes('$new'));
  const change = steps[at];
  if (change === undefined) throw new WorkerError('invalid-settings');
  const url = requireSetting(z.url({ protocol: /^https?$/ }), settings.url);
  const user = entry.identity;
  const target: LoginTarget = { type, url, user, request, accepted, refused, transport, clock, signal };

  function send(step: ChangeStep & RequestFields, values: Values): ReturnType<typeof sendFields> {
    const used = placeholdersIn(step);
    const $adminToken = used.includes('$adminToken') ? readAdminKey(settings, 'token') : undefined;
    const all = { ...values, $adminToken };
    const hasOwnLogin = used.some((name) => name === '$adminToken' || name === '$token');
    const auth = step.auth ?? (hasOwnLogin && step.bearer === undefined ? 'none' : undefined);
    if (step.bearer !== undefined)
      return sendFields(target, { ...step, auth: 'bearer' }, all, { $value: all[step.bearer] });
    if (secretName === undefined || auth === 'none') return sendFields(target, { ...step, auth }, all);
    const admin = {
      $user: readAdminKey(settings, 'username').open(),
      $value: readAdminKey(settings, 'password'),
    };
    // The admin Secret would be left with the old password.
    if (admin.$user.toLowerCase() === user.toLowerCase()) throw new WorkerError('wrong-identity');
    return sendFields(target, { ...step, auth: auth ?? 'basic' }, all, admin);
  }

  const succeeded = (step: ChangeStep, response: HttpResponse): boolean =>
    step.accepted === undefined ? response.status < 300 : isListed(step.accepted, response, user);

  async function read(step: PresetStep, values: Values): Promise<unknown> {
    const response = await send(step, values);
    if (typeof response === 'string') throw unanswered(response);
    if (response.status === 401 || response.status === 403)
      throw new WorkerError(secretName === undefined ? 'admin-required' : 'issuer-denied');
    // An earlier attempt may have lost its response.
    const isGone = step.method === 'DELETE' && response.status === 404;
    if (!isGone && !succeeded(step, response)) throw new WorkerError('issuer-unexpected');
    return step.activeField === undefined ? response.body : onlyActive(response.body, step.activeField);
  }

  async function run(list: readonly PresetStep[], given: Values, request = read): Promise<Lookup> {
    let found: Lookup = { values: given };
    for (const step of list) {
      const body = await request(step, found.values);
      const values = { ...found.values, ...keptFrom(step, body) };
      found = { ...found, values, ...(step.changes && { edited: { step, body } }) };
    }
    return found;
  }

  /** The clients are locked out by now, so this only outlasts a brief fault. */
  async function readWithRetries(step: PresetStep, values: Values): Promise<unknown> {
    const isRepeatable = step.method === 'DELETE' || step.changes !== undefined;
    for (const pauseMs of isRepeatable ? retryPausesMs : []) {
      try {
        return await read(step, values);
      } catch (error) {
        if (!hasReason(error, 'issuer-unreachable', 'issuer-unexpected')) throw error;
        await clock.sleep(pauseMs, signal);
      }
    }
    return read(step, values);
  }

  async function finish({ values, edited }: Lookup): Promise<ChangeCaveat | undefined> {
    const isCleanedUp = await run(steps.slice(at + 1), values, readWithRetries).then(
      () => true,
      () => false,
    );
    // The purpose of a custom request is unknown. The login check shows whether the old value still works.
    if (!isCleanedUp && settings.change === undefined) return 'old-secret-kept';
    if (edited === undefined) return undefined;
    const after = await readWithRetries(edited.step, values).catch(() => undefined);
    return isSameExcept(edited.body, after, edited.step.changes ?? []) ? undefined : 'settings-changed';
  }

  const known = { $user: user, $realm: url.split('/').findLast(Boolean) };
  return {
    target,
    async checkAdmin() {
      if (secretName !== undefined)
        await run(
          steps.slice(0, at).filter((step) => !placeholdersIn(step).includes('$value')),
          known,
        );
    },
    async prepare(old): Promise<PreparedChange> {
      if (changePresets[type].takesTokens) await requirePassword(target, old);
      const { values, edited } = await run(steps.slice(0, at), { ...known, $value: old });
      const base = change.sendsBack && requireShape(z.looseObject({}), edited?.body);
      return {
        async set(value) {
          const response = await send({ ...change, base }, { ...values, $new: value });
          if (typeof response === 'string' || isServerError(response)) return 'unknown';
          return response.status < 400 ? 'answered' : 'rejected';
        },
        finish: (value) => finish({ values: { ...values, $value: value }, edited }),
      };
    },
  };
}

/** A token passes the app's login as well as the password does, but only a token works without a username. */
async function requirePassword(target: LoginTarget, value: SecretValue): Promise<void> {
  const request = { ...loginPresets[target.type].request, auth: 'bearer' } as const;
  const response = await sendFields(target, request, { $value: value });
  // A header can carry any token.
  if (response === 'no-value') return;
  if (typeof response === 'string') throw unanswered(response);
  if (response.status === 401) return;
  throw new WorkerError(response.status === 200 ? 'stored-token' : 'issuer-unexpected');
}

function unanswered(doubt: LoginDoubt): WorkerError {
  return new WorkerError(doubt === 'tls' ? 'issuer-tls' : 'issuer-unreachable');
}

function onlyActive(list: unknown, field: string): unknown {
  const active = requireShape(z.array(z.unknown()), list).filter((each) => fieldOf(each, field) !== false);
  if (active.length > 1) throw new WorkerError('several-secrets');
  return active[0];
}
