/** The caller. `nobody` sends no token, and `unknown` sends a token that belongs to no account. */
export type Who = 'bot' | 'admin' | 'nobody' | 'unknown';

/** A request, and the parts of its response that the bot relies on. */
export interface Step {
  /** Default: the bot. */
  readonly as?: Who;
  /**
   * For example, `GET /api/v1/events?limit=1`. `$version` is the value that an earlier step saved
   * under that name.
   */
  readonly ask: string;
  /** `$names` are substituted in every string of the body too. */
  readonly body?: unknown;
  /** Default: a merge patch for PATCH, otherwise JSON. */
  readonly contentType?: string;
  readonly status: number;
  /**
   * Matched against the body, which may have more fields. A string must equal the body or be
   * contained in it.
   */
  readonly answer?: unknown;
  /** Fields that the body must not have, as paths: `metadata.continue`. */
  readonly absent?: readonly string[];
  /**
   * Values to save for later steps: each name, and its path in the body, such as
   * `metadata.resourceVersion`.
   */
  readonly keep?: Readonly<Record<string, string>>;
  /** Repeats the request until the response matches. */
  readonly until?: true;
}

export interface ContractCase {
  readonly what: string;
  /** Receives a name that is unique to this case. */
  readonly steps: (name: string) => readonly Step[];
}

/** A watch, the steps to run while it is open, and the expected events. */
export interface WatchCase {
  readonly what: string;
  readonly before?: (name: string) => readonly Step[];
  /** The collection's path and a query. */
  readonly watch: (name: string) => string;
  readonly during?: (name: string) => readonly Step[];
  /** Matched against the events one by one, in this order; more may follow. */
  readonly seen: (name: string) => readonly unknown[];
  /** The server ends the watch without any further events. */
  readonly ends?: true;
}
