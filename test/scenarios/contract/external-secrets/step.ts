/** The expected Ready condition. */
export interface Ready {
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
}

type Data = Readonly<Record<string, unknown>>;

/** The expected state of an ExternalSecret and its Secret after a reconcile. */
export interface End {
  readonly ready: Ready;
  /**
   * All of the Secret's data, decoded, or `none` if the Secret doesn't exist. Checked only if
   * given.
   */
  readonly data?: Data | 'none' | ((name: string) => Data);
  /** For a failure: part of the Event's message. */
  readonly event?: string | RegExp;
  /** Matched against the ExternalSecret and against the Secret. */
  readonly object?: object;
  readonly secret?: object;
}

/**
 * A change to Vault or to the spec, followed by the force-sync annotation, and the expected result.
 */
export interface Act extends Partial<End> {
  /** The contents of a new version, or null to delete the newest version. */
  readonly write?: Readonly<Record<string, unknown>> | null;
  /** Merged into the spec in the same patch as the annotation. */
  readonly spec?: object;
  /**
   * `proven`: the status refers to exactly the annotated object. `fails`: an Event reports the
   * failure, and the status still refers to the previous sync. `ignored`: nothing happens, although
   * another ExternalSecret is synced.
   */
  readonly force: 'proven' | 'fails' | 'ignored';
}

export interface SyncCase {
  readonly what: string;
  /** The data at `contract/<name>` in Vault, or null for a missing path. Default: `usual`. */
  readonly value?: Readonly<Record<string, unknown>> | null;
  readonly customMetadata?: Readonly<Record<string, string>>;
  readonly metadata?: object;
  /** Overrides for the default spec, which reads `api-key`. */
  readonly spec?: (name: string) => object;
  readonly begins: End;
  readonly acts?: readonly Act[];
}

export const usual = { 'api-key': 'first', other: 'sibling' };

export const synced: Ready = { status: 'True', reason: 'SecretSynced', message: 'secret synced' };
export const failed: Ready = {
  status: 'False',
  reason: 'SecretSyncedError',
  message: 'could not get secret data from provider',
};

/** A spec that reads one value with this reference. */
export function reading(remoteRef: object): object {
  return { data: [{ secretKey: 'api-key', remoteRef }] };
}

/** A spec that reads whole secrets. */
export function readingFrom(...dataFrom: readonly object[]): object {
  return { data: [], dataFrom };
}
