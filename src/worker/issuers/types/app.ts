/** Changes a password or a client secret in the app that stores it, with the HTTP requests of a preset or the user's own. */

import { z } from 'zod';
import { type HttpResponse, isServerError } from '../../../clients/http.ts';
import { SecretValue } from '../../../core/secret-value.ts';
import { changePresets, isAppType } from '../../../ports/logins/changes.ts';
import { type ChangeStep, placeholdersIn } from '../../../ports/logins/fields.ts';
import { WorkerError } from '../../error.ts';
import { fieldOf, isListed, sendFields, type Values } from '../../logins/request.ts';
import type { LoginTarget } from '../../logins/target.ts';
import type { AppIssuer, IssuerContext, PreparedChange } from '../issuer.ts';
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

function keptFrom({ keep = {} }: ChangeStep, { body }: HttpResponse): Values {
  return Object.fromEntries(
    Object.entries(keep).map(([name, field]) => {
      const kept = Kept.safeParse(fieldOf(body, field)).data;
      if (kept === undefined) throw new WorkerError('issuer-unexpected');
      return [`$${name}`, new SecretValue(kept)];
    }),
  );
}

export function openIssuer({ settings, entry, transport, clock, signal }: IssuerContext): AppIssuer {
  const { type, request, accepted, refused, secretName } = settings;
  if (!isAppType(type)) throw new WorkerError('invalid-settings');
  const steps = settings.change ?? changePresets[type].steps ?? [];
  const at = steps.findIndex((step) => placeholdersIn(step).includes('$new'));
  const change = steps[at];
  if (change === undefined) throw new WorkerError('invalid-settings');
  const url = requireSetting(z.url({ protocol: /^https?$/ }), settings.url);
  const user = entry.identity;
  const target: LoginTarget = { type, url, user, request, accepted, refused, transport, clock, signal };

  function send(step: ChangeStep, values: Values): ReturnType<typeof sendFields> {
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

  async function run(list: readonly ChangeStep[], given: Values): Promise<Values> {
    let values = given;
    for (const step of list) {
      const response = await send(step, values);
      if (typeof response === 'string')
        throw new WorkerError(response === 'tls' ? 'issuer-tls' : 'issuer-unreachable');
      if (response.status === 401 || response.status === 403)
        throw new WorkerError(secretName === undefined ? 'admin-required' : 'issuer-denied');
      if (!succeeded(step, response)) throw new WorkerError('issuer-unexpected');
      values = { ...values, ...keptFrom(step, response) };
    }
    return values;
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
      const values = await run(steps.slice(0, at), { ...known, $value: old });
      return {
        async set(value) {
          const response = await send(change, { ...values, $new: value });
          if (typeof response === 'string' || isServerError(response)) return 'unknown';
          return response.status < 400 ? 'answered' : 'rejected';
        },
        finish: async (value) => void (await run(steps.slice(at + 1), { ...values, $value: value })),
      };
    },
  };
}
