/** What every protocol gets for one login, and what it answers. */

import type { Transport } from '../../clients/http.ts';
import type { Clock } from '../../core/clock.ts';
import type { LoginAnswer } from '../../ports/login-checks.ts';
import type { CheckSettings } from '../../ports/logins/settings.ts';
import type { IssuerCredential } from '../issuers/issuer.ts';

/** It comes from the chart, never from the bot or from Vault. */
export interface LoginTarget extends Omit<CheckSettings, 'path' | 'key' | 'url'> {
  readonly url: string;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Logs in exactly once. */
export type LogIn = (target: LoginTarget, credential: IssuerCredential) => Promise<LoginAnswer>;

export const loginTimeoutMs = 10_000;
