/** What every protocol gets for one login, and what it answers. */

import type { LoginStatus } from '../../core/ports/login-checks.ts';
import type { IssuerCredential } from '../issuers/issuer.ts';
import type { LoginTarget } from './target.ts';

/** Logs in exactly once. */
export type LogIn = (target: LoginTarget, credential: IssuerCredential) => Promise<LoginStatus>;

export const loginTimeoutMs = 10_000;
