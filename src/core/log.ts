/** Writes structured logs whose fields are limited to an allowlist. */

import { type DestinationStream, pino } from 'pino';

export interface Log {
  trace(fields: LogFields, message: string): void;
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
}

/**
 * The fields that a log line may have. The type is an allowlist: there is no field for a secret value, a body, a
 * header or a raw error. Log messages are constant, and all variable data goes into fields.
 */
export interface LogFields {
  readonly requestId?: string | undefined;
  readonly operation?: string | undefined;
  readonly kind?: string | undefined;
  readonly step?: string | undefined;
  readonly actor?: string | undefined;
  readonly command?: string | undefined;
  readonly cluster?: string | undefined;
  readonly vault?: string | undefined;
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
  readonly path?: string | undefined;
  readonly properties?: readonly string[] | undefined;
  readonly version?: number | undefined;
  readonly replica?: string | undefined;
  readonly code?: string | undefined;
  readonly status?: number | undefined;
  readonly method?: string | undefined;
  readonly attempt?: number | undefined;
  readonly count?: number | undefined;
  readonly ms?: number | undefined;
  readonly reason?: string | undefined;
  readonly outcome?: string | undefined;
  readonly address?: string | undefined;
  readonly right?: string | undefined;
}

/**
 * Creates a pino logger that writes one JSON object per line. Nothing needs to be redacted, because the allowlist has
 * no field for an error, a request or a body.
 */
export function createLog(level: string, version: string, destination?: DestinationStream): Log {
  const options = { level, base: { version }, timestamp: pino.stdTimeFunctions.isoTime, serializers: {} };
  const logger = destination === undefined ? pino(options) : pino(options, destination);
  return {
    trace: (fields: LogFields, message: string) => logger.trace(allowed(fields), message),
    debug: (fields: LogFields, message: string) => logger.debug(allowed(fields), message),
    info: (fields: LogFields, message: string) => logger.info(allowed(fields), message),
    warn: (fields: LogFields, message: string) => logger.warn(allowed(fields), message),
    error: (fields: LogFields, message: string) => logger.error(allowed(fields), message),
  };
}

/** Enforces `LogFields` at run time, because the type checker misses objects that were spread or cast. */
const allowedFields: Readonly<Record<keyof LogFields, true>> = {
  requestId: true,
  operation: true,
  kind: true,
  step: true,
  actor: true,
  command: true,
  cluster: true,
  vault: true,
  namespace: true,
  name: true,
  path: true,
  properties: true,
  version: true,
  replica: true,
  code: true,
  status: true,
  method: true,
  attempt: true,
  count: true,
  ms: true,
  reason: true,
  outcome: true,
  address: true,
  right: true,
};

function allowed(fields: LogFields): LogFields {
  const entries = Object.entries(fields).filter(
    ([key, value]) =>
      Object.hasOwn(allowedFields, key) && (Array.isArray(value) || typeof value !== 'object'),
  );
  return Object.fromEntries(entries);
}

/** Adds these fields to every line. */
export function withLogFields(log: Log, always: LogFields): Log {
  const at =
    (level: keyof Log) =>
    (fields: LogFields, message: string): void =>
      log[level]({ ...always, ...fields }, message);
  return { trace: at('trace'), debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

/** Discards everything. Used in tests, and for plain output on the command line. */
export const silentLog: Log = {
  trace: () => undefined,
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};
