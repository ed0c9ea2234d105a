/** The faults that can be injected into the mock Vault. */

import type { CommonFaults } from '../http-stand-in.ts';
import type { DatabaseFaults } from './database-engine.ts';

/** Faults that can be switched at runtime. A fault that is a number of upcoming requests counts down as they occur. */
export interface VaultFaults extends CommonFaults, DatabaseFaults {
  /** No policy has rules for the KV mounts. */
  denied: boolean;
  /** Vault can't reach the API server, so it can't review the token of a Kubernetes login. */
  reviewsFail: boolean;
  /** The only audit device can't write, so Vault fails every request except those for its status. */
  auditFails: boolean;
  /** The number of upcoming data writes that conflict with a version that another client has just written. */
  conflict: number;
  /** The number of upcoming data writes that succeed, but whose connection is closed before the response. */
  loseAnswer: number;
  /** How far reads from standbys lag behind, in milliseconds. */
  standbyLag: number;
}
