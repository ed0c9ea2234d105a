/** Simulates the Vault database secrets engine, including the database behind it. */

import { randomBytes } from 'node:crypto';
import type { Reply } from '../http-stand-in.ts';
import { noContent, refuse, type VaultRequest, withData } from './http.ts';

interface Role {
  readonly user: string;
  readonly rotationPeriod: number;
  password: string;
  rotatedAt: number;
}

/** Faults of the database that the engine sets passwords in. */
export interface DatabaseFaults {
  /** The database refuses connections, so nothing can be rotated. */
  databaseDown: boolean;
  /**
   * The number of upcoming rotations that change the password in the database, after which Vault crashes before
   * storing it. Vault then keeps serving the old password, which no longer works. Observed with OpenBao 2.4.
   */
  forgetRotation: number;
}

/** The engine mounted at `database`. Static roles must be created first, but any dynamic role name works. */
export class DatabaseEngine {
  readonly #roles = new Map<string, Role>();
  readonly #accepted = new Map<string, string>();
  readonly #faults: DatabaseFaults;
  readonly #now: () => number;

  constructor(faults: DatabaseFaults, now: () => number) {
    this.#faults = faults;
    this.#now = now;
  }

  /** Creates a static role and sets its first password, as Vault does. `rotationPeriod` is in seconds. */
  create(name: string, user: string, rotationPeriod = 86_400): void {
    this.#roles.set(name, { user, rotationPeriod, password: '', rotatedAt: 0 });
    this.rotate(name);
  }

  accepts(user: string, password: string | undefined): boolean {
    return password !== undefined && this.#accepted.get(user) === password;
  }

  /** Returns the data at `database/static-creds/NAME`, which External Secrets reads. */
  credentials(name: string): Readonly<Record<string, unknown>> | undefined {
    const role = this.#roles.get(name);
    return (
      role && {
        username: role.user,
        password: role.password,
        last_vault_rotation: isoTime(role.rotatedAt),
        ttl: 3_600,
      }
    );
  }

  /** Returns the data at `database/creds/NAME`. Each read creates a new user, which the mock never revokes. */
  makeUser(role: string): Readonly<Record<string, unknown>> | undefined {
    if (this.#faults.databaseDown) return undefined;
    const [username, password] = [
      `v-${role}-${randomBytes(6).toString('hex')}`,
      randomBytes(15).toString('base64url'),
    ];
    this.#accepted.set(username, password);
    return { username, password };
  }

  answers(path: string): boolean {
    return path.startsWith('database/');
  }

  answer({ path, operation }: Pick<VaultRequest, 'path' | 'operation'>): Reply {
    const [, kind, name = ''] = path.split('/');
    if (kind === 'roles') return withData({ default_ttl: 7_200, max_ttl: 86_400 });
    const role = this.#roles.get(name);
    if (kind === 'rotate-role' && operation === 'write') {
      if (role === undefined) return refuse(400, 'no static role found for role name');
      return this.rotate(name)
        ? noContent
        : refuse(500, 'unable to finish rotating credentials; retries will continue');
    }
    if (role === undefined) return refuse(404, '');
    if (kind === 'static-creds') return withData(this.credentials(name) ?? {});
    return withData({
      username: role.user,
      last_vault_rotation: isoTime(role.rotatedAt),
      rotation_period: role.rotationPeriod,
    });
  }

  /** Rotates a static role's password. Tests also call this to simulate the end of the rotation period. */
  rotate(name: string): boolean {
    const role = this.#roles.get(name);
    if (role === undefined || this.#faults.databaseDown) return false;
    const password = randomBytes(15).toString('base64url');
    this.#accepted.set(role.user, password);
    if (this.#faults.forgetRotation > 0) {
      this.#faults.forgetRotation -= 1;
      return false;
    }
    role.password = password;
    role.rotatedAt = Math.max(this.#now(), role.rotatedAt + 1);
    return true;
  }
}

function isoTime(milliseconds: number): string {
  return new Date(milliseconds).toISOString();
}
