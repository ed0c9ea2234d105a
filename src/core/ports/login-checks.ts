/** The port for login checks: the worker logs in with a version of a key, and reports a fixed code. */

import { z } from 'zod';
import type { Call } from '../async/call.ts';
import type { KeyName, VaultPath } from '../names/names.ts';
import { LoginDoubt } from '../reasons/login-checks.ts';
import type { WorkerFailure } from './worker.ts';

/** The checks in one KV mount. A key has at most one. */
export interface LoginChecks {
  readonly checks: readonly LoginCheck[];

  /**
   * Creates the Job. An equal request finds the same Job, so repeating it never repeats a login. Throws like
   * `Worker.startRestore`.
   */
  start(request: LoginRequest, call: Call): Promise<void>;

  /** Waits until the request's Job has ended, like `Worker.awaitRestore`. */
  awaitOutcome(request: LoginRequest, call: Call): Promise<LoginOutcome>;
}

/** It comes from the configuration, never from Vault. */
export interface LoginCheck {
  readonly path: VaultPath;
  readonly key: KeyName;
  /** The key with an S3 key's ID. */
  readonly idKey?: KeyName | undefined;
  /** A preset or a protocol, such as `gitea` or `redis`. */
  readonly type: string;
  /** The server's URL, which may come from the preset. */
  readonly url: string;
  readonly user?: string | undefined;
  /** Whether the server has a value before Vault does, as with a vendor's token. */
  readonly isExternal: boolean;
  /** The rest of its settings as text, so that an edit can be noticed. */
  readonly details?: string | undefined;
  /** Not among the `details`, whose digest is stored with each test. */
  readonly options?: object | undefined;
}

export type LoginRequest = { readonly id: string } & LoginTask;

export type LoginTask =
  | {
      readonly action: 'test';
      readonly path: VaultPath;
      readonly key: KeyName;
      readonly version: number;
      /**
       * The value that should be refused: an older version, or a made-up value. Without it, the worker logs in once.
       *
       * With an older version, the worker tries `version`, then the older one. If they are accepted and refused, it tries
       * `version` again, because a locked account refuses everything. If both are accepted, or the older one can't be
       * read, it tries a made-up value. If `version` gets no clear answer, it stops. At most two logins are refused.
       */
      readonly control?: number | 'made-up' | undefined;
    }
  /** Logs in once with the current value of every check in the mount, except those in `skip`. */
  | { readonly action: 'test-all'; readonly skip: readonly Pick<LoginCheck, 'path' | 'key'>[] };

export const LoginStatus = z.enum(['accepted', 'refused', ...LoginDoubt.options]);
export type LoginStatus = z.infer<typeof LoginStatus>;

export interface LoginResult extends Pick<LoginCheck, 'path' | 'key'> {
  /** For the requested or current version. With a `control`, `accepted` also means that another value was refused. */
  readonly answer: LoginStatus;
  /** For the older version, if the worker got that far. */
  readonly old?: LoginStatus | undefined;
}

export type LoginOutcome =
  /** One result for each check that the request covers. */
  | { readonly state: 'done'; readonly results: readonly LoginResult[] }
  /** The Job ended without results. It may have tried some logins, and isn't retried. */
  | { readonly state: 'failed'; readonly reason: WorkerFailure }
  | { readonly state: 'running' };
