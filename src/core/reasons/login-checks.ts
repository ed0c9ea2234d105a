/** What a login with a value has shown, or why that is unknown. */

import { z } from 'zod';
import { commandExample } from '../cards/message.ts';
import { withParameters } from './table.ts';

/** Each completes "…, because". */
const doubts = {
  unreachable:
    'the worker couldn’t reach it. If it runs in the cluster, use its `NAME.NAMESPACE.svc` address',
  tls: 'its TLS certificate isn’t trusted, or it has a public address and its settings don’t use TLS',
  unexpected: 'its answer means neither accepted nor refused',
  'accepts-anything': 'it accepts a made-up value too',
  inconsistent: 'it accepted the value and then refused it, so the account may be locked',
  'not-allowed':
    'it doesn’t allow this kind of login. The account may be disabled or need a second factor, or the client or token may be of another kind',
  locked: 'the account may be locked, and then refuses the right value too',
  'near-lockout': 'another refused login could lock the account. Try again in a few minutes',
  'no-value': 'the worker couldn’t get the value from Vault',
  'vault-denied': 'the check’s Vault policy doesn’t cover the path. Run `chatelaine init vault` again',
  'not-run': 'the worker didn’t run the check',
} as const;

/** Why a check can't tell whether a value works. */
export const LoginDoubt = z.enum(Object.keys(doubts) as (keyof typeof doubts)[]);

export type LoginDoubt = z.infer<typeof LoginDoubt>;

export function describeLoginDoubt(doubt: LoginDoubt): string {
  return doubts[doubt];
}

/** `server` is the host of the check's URL, and `app` the product that runs there, if that is known. */
const login = { server: z.string(), app: z.string().optional(), key: z.string() };

function subjectOf({ server, app }: { readonly server: string; readonly app?: string | undefined }): string {
  return app ?? `the server at ${server}`;
}

const old = z.enum(['refused', 'accepted', 'untested']);

export const loginCheckReasons = {
  'login-accepted': withParameters({ ...login, old }, ({ key, old: answer, ...at }) => ({
    complete: {
      refused: `${subjectOf(at)} accepted the new ${key}, and refused the old one`,
      accepted: `${subjectOf(at)} accepted the new ${key}, and still accepts the old one`,
      untested: `${subjectOf(at)} accepted ${key}. No older value was tested`,
    }[answer],
  })),
  'login-refused': withParameters({ ...login, old }, ({ key, old: answer, ...at }) => ({
    complete: {
      refused: `${subjectOf(at)} refused the new ${key}, and the old one too`,
      accepted: `${subjectOf(at)} refused the new ${key}, and still accepts the old one`,
      untested: `${subjectOf(at)} refused ${key}`,
    }[answer],
  })),
  'old-login-unknown': withParameters({ ...login, doubt: LoginDoubt }, ({ key, doubt, ...at }) => ({
    complete: `${subjectOf(at)} accepted the new ${key}. The check can’t tell whether it refuses the old one, because ${doubts[doubt]}`,
  })),
  'login-unknown': withParameters({ ...login, doubt: LoginDoubt }, ({ key, doubt, ...at }) => ({
    complete: `the check can’t tell whether ${subjectOf(at)} accepts the new ${key}, because ${doubts[doubt]}`,
  })),
  'login-check-failed': withParameters({ ...login, error: z.string() }, ({ key, error, ...at }) => ({
    complete: `the new ${key} wasn’t tested at ${at.app ?? at.server}, because ${error}`,
  })),
  'login-never-accepted': withParameters(login, ({ key, ...at }) => ({
    complete: `${subjectOf(at)} refused the new ${key}, but it didn’t accept the old one before the change either, so the check may be wrong. Review its URL and user`,
  })),
  'login-may-not-be-loaded': withParameters(login, ({ key, ...at }) => ({
    complete: `${subjectOf(at)} refused the new ${key}, but may not have loaded it yet`,
  })),
  'login-not-tested': withParameters(login, ({ key, ...at }) => ({
    complete: `the new ${key} wasn’t tested at ${at.app ?? at.server}, because the delivery didn’t finish`,
  })),
  /** `type` is the app's preset. */
  'first-start-password': withParameters(
    {
      app: z.string(),
      type: z.string(),
      target: z.string().optional(),
      path: z.string(),
      key: z.string(),
    },
    ({ app, path, target = path, key }) => ({
      complete: `${app} may read ${key} only at its first start. If so, it keeps accepting the old password and refuses the new one. No login was tested. If its chart resets the password at every start, confirm that once with ${commandExample('secret policy', { target, properties: [key], path, location: 'vault-only', confirm: true })}`,
    }),
  ),
};
