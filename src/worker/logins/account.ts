/** Logs in to one account, in a way that can't lock it. */

import { randomBytes } from 'node:crypto';
import type { LoginResult, LoginStatus } from '../../core/ports/login-checks.ts';
import { type LoginProtocol, loginPresets } from '../../core/presets/presets.ts';
import type { LoginDoubt } from '../../core/reasons/login-checks.ts';
import { SecretValue } from '../../core/secret-value.ts';
import type { IssuerCredential } from '../issuers/issuer.ts';
import { findPlaintextRisk } from '../plaintext.ts';
import type { LogIn } from './login.ts';
import type { LoginTarget } from './target.ts';

/** A Job only parses the protocols that it needs. */
const protocols: Readonly<Record<LoginProtocol, () => Promise<LogIn>>> = {
  http: async () => (await import('./protocols/http.ts')).logIn,
  s3: async () => (await import('./protocols/s3.ts')).logIn,
  redis: async () => (await import('./protocols/redis.ts')).logIn,
  postgresql: async () => (await import('./protocols/database.ts')).logInToPostgresql,
  mariadb: async () => (await import('./protocols/database.ts')).logInToMariadb,
};

/** Grafana and Argo CD lock an account after five. */
const maxRefusals = 2;

/** A credential, or the reason why Vault didn't provide it. */
export type Candidate = IssuerCredential | LoginDoubt;

export class Account {
  #refusals = 0;
  #pauseMs = 0;

  /**
   * Never throws. Answers `not-run` once two logins have been refused. A credential of another kind is a wrong value
   * only if it `isNew`. Otherwise, its refusal would be taken for its revocation.
   */
  async logIn(target: LoginTarget, candidate: Candidate, isNew = false): Promise<LoginStatus> {
    if (typeof candidate === 'string') return candidate;
    const isOther = loginPresets[target.type].otherCredentials?.test(candidate.secret.open());
    return isOther && !isNew ? 'not-allowed' : this.#send(target, candidate);
  }

  async #send(target: LoginTarget, candidate: IssuerCredential): Promise<LoginStatus> {
    if (this.#refusals >= maxRefusals) return 'not-run';
    if (this.#pauseMs > 0) await target.clock.sleep(this.#pauseMs, target.signal).catch(() => undefined);
    if (target.signal.aborted) return 'not-run';
    const risk = await findPlaintextRisk(target, target.clock);
    if (risk !== undefined) return risk;
    const { protocol = 'http', pauseMs = 0 } = loginPresets[target.type];
    const answer = await protocols[protocol]()
      .then((logIn) => logIn(target, candidate))
      .catch(() => 'unexpected' as const);
    // A preset that has gone stale may not recognise a refusal.
    const mayBeRefused = ['refused', 'unexpected', 'not-allowed'].includes(answer);
    if (mayBeRefused) this.#refusals += 1;
    this.#pauseMs = mayBeRefused ? pauseMs : 0;
    return answer;
  }
}

export function madeUpLike({ id }: IssuerCredential): IssuerCredential {
  return { id, secret: new SecretValue(randomBytes(20).toString('hex')) };
}

/** The sequence that `LoginRequest.control` describes. Threat: only the server compares values, never the worker. */
export async function prove(
  target: LoginTarget,
  value: Candidate,
  control: Candidate | 'made-up' | undefined,
): Promise<Pick<LoginResult, 'answer' | 'old'>> {
  if (typeof value === 'string') return { answer: value };
  const account = new Account();
  const answer = await account.logIn(target, value, control !== undefined);
  if (control === undefined || (answer !== 'accepted' && answer !== 'refused')) return { answer };
  const old = control === 'made-up' ? undefined : await account.logIn(target, control);
  if (answer === 'refused') return { answer, old };
  if (old === 'refused') return confirmRefusal(await account.logIn(target, value));
  const madeUp = await account.logIn(target, madeUpLike(value));
  if (madeUp === 'refused') return { answer, old };
  return { answer: madeUp === 'accepted' ? 'accepts-anything' : madeUp, old };
}

/** The old value's refusal counts only if the new one is still accepted, because a locked account refuses both. */
function confirmRefusal(again: LoginResult['answer']): Pick<LoginResult, 'answer' | 'old'> {
  if (again === 'accepted') return { answer: again, old: 'refused' };
  const doubt = again === 'refused' ? 'inconsistent' : again;
  return { answer: doubt, old: doubt };
}
