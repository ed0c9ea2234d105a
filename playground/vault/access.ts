/** Simulates the AppRole logins under `auth/lease` that `/secret lease` relies on. */

import { randomBytes } from 'node:crypto';
import type { Reply } from '../http-stand-in.ts';
import { noContent, notFound, refuse, type VaultRequest, withData } from './http.ts';

/** One user's request for temporary access to a role. */
export interface LeasedAccess {
  /** The role, such as `database/readonly`. */
  readonly role: string;
  readonly person: string;
  /**
   * The AppRole secret ID that identifies this request. Another user approves the request by registering the secret
   * ID in Vault, and only then can the requester log in with it. The bot looks it up to find out whether that has
   * happened.
   */
  readonly ticket: string;
  state: 'asked' | 'approved' | 'open' | 'ended';
  /** The expiry time of the ticket, or of the login once the user has logged in. */
  endsAt: number;
  /** The login's lease ID, as Vault lists it. */
  login?: string;
}

const ticketMs = 15 * 60_000;

/**
 * Tracks access requests and their logins. Users have no accounts in the mock, so the steps that they would perform
 * in Vault themselves (approve, log in, log out) are methods of this class.
 */
export class AccessLogins {
  readonly #all: LeasedAccess[] = [];
  readonly #people = new Map<string, number>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Gives a user an AppRole for a role such as `database/readonly`. A `maxMs` of 0 means no maximum lifetime. */
  allow(role: string, person: string, maxMs = 4 * 3_600_000): void {
    this.#people.set(`${role} ${person}`, maxMs);
  }

  maxMs(role: string, person: string): number | undefined {
    return this.#people.get(`${role} ${person}`);
  }

  /** Returns all requests, newest first. */
  all(): readonly LeasedAccess[] {
    for (const each of this.#all)
      if (each.state === 'open' && each.endsAt <= this.#now()) each.state = 'ended';
    return this.#all.toReversed();
  }

  /** Returns a ticket's expiry time if it is approved and unused. An unknown ticket is recorded as a new request. */
  look(role: string, person: string, ticket: string): number | undefined {
    const known = this.#all.find((each) => each.ticket === ticket);
    if (known?.state === 'approved') return known.endsAt;
    if (known === undefined) this.#all.push({ role, person, ticket, state: 'asked', endsAt: 0 });
    return undefined;
  }

  approve(access: LeasedAccess): void {
    access.state = 'approved';
    access.endsAt = this.#now() + ticketMs;
  }

  logIn(access: LeasedAccess, lengthMs = 3_600_000): void {
    access.state = 'open';
    access.endsAt = this.#now() + lengthMs;
    access.login = `h${randomBytes(32).toString('hex')}`;
  }

  logOut(access: LeasedAccess): void {
    access.state = 'ended';
  }

  open(role: string): readonly LeasedAccess[] {
    return this.all().filter((each) => each.role === role && each.state === 'open');
  }

  answers(path: string): boolean {
    return /^(?:sys\/leases\/lookup\/)?auth\/lease\/|^sys\/leases\/lookup$/.test(path);
  }

  /** Handles a request that has already passed the policy check. */
  answer({ path, body }: Pick<VaultRequest, 'path' | 'body'>): Reply {
    if (path === 'sys/leases/lookup') return this.#answerLogin(String(body['lease_id']));
    const [, listed] = /^sys\/leases\/lookup\/auth\/lease\/([^/]+\/[^/]+)\/login\/$/.exec(path) ?? [];
    if (listed !== undefined) {
      const keys = this.open(listed).map(({ login }) => login);
      return keys.length === 0 ? notFound : withData({ keys });
    }
    return this.#answerPerson(path, body);
  }

  #answerPerson(path: string, body: VaultRequest['body']): Reply {
    const [, role = '', person = '', rest] =
      /^auth\/lease\/([^/]+\/[^/]+)\/role\/([^/]+)(\/secret-id\/lookup)?$/.exec(path) ?? [];
    const maxMs = this.maxMs(role, person);
    if (rest === undefined)
      return maxMs === undefined
        ? notFound
        : withData({ token_max_ttl: maxMs / 1000, secret_id_num_uses: 1, secret_id_ttl: ticketMs / 1000 });
    if (maxMs === undefined) return refuse(500, `role "${person}" does not exist`);
    const until = this.look(role, person, String(body['secret_id']));
    return until === undefined ? noContent : withData({ expiration_time: new Date(until).toISOString() });
  }

  #answerLogin(id: string): Reply {
    const found = this.all().find(
      ({ role, login, state }) => state === 'open' && id === `auth/lease/${role}/login/${login}`,
    );
    return found === undefined
      ? refuse(400, 'invalid lease')
      : withData({ id, expire_time: new Date(found.endsAt).toISOString() });
  }
}
