/** The errors of the Kubernetes API server, with their real messages. */

import type { JsonObject } from './kube-object.ts';
import { qualifiedKind, qualifiedResource, type ResourceType } from './resource-types.ts';

/** An error that is returned to the client as a Status object. */
export class StatusError extends Error {
  readonly code: number;
  readonly status: JsonObject;

  constructor(code: number, reason: string | undefined, message: string, details?: JsonObject) {
    super(message);
    this.name = 'StatusError';
    this.code = code;
    this.status = {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Failure',
      message,
      ...(reason === undefined ? {} : { reason }),
      ...(details === undefined ? {} : { details }),
      code,
    };
  }
}

function detailsOf(type: Pick<ResourceType, 'group'>, name: string | undefined, kind: string): JsonObject {
  return {
    ...(name === undefined ? {} : { name }),
    ...(type.group === '' ? {} : { group: type.group }),
    kind,
  };
}

export function notFound(type: ResourceType, name: string): StatusError {
  const message = `${qualifiedResource(type)} "${name}" not found`;
  return new StatusError(404, 'NotFound', message, detailsOf(type, name, type.resource));
}

/** A POST used a name that already exists. */
export function alreadyExists(type: ResourceType, name: string): StatusError {
  const message = `${qualifiedResource(type)} "${name}" already exists`;
  return new StatusError(409, 'AlreadyExists', message, detailsOf(type, name, type.resource));
}

const modified =
  'the object has been modified; please apply your changes to the latest version and try again';

/** Another client wrote first, or a write's precondition isn't met. */
export function conflict(type: ResourceType, name: string, why: string = modified): StatusError {
  const message = `Operation cannot be fulfilled on ${qualifiedResource(type)} "${name}": ${why}`;
  return new StatusError(409, 'Conflict', message, detailsOf(type, name, type.resource));
}

/**
 * The error for a delete whose precondition isn't met. As on the real API server, the message names the kind
 * (`Secret`), whereas other conflicts name the resource (`secrets`).
 */
export function preconditionFailed(type: ResourceType, name: string, why: string): StatusError {
  const message = `Operation cannot be fulfilled on ${qualifiedKind(type)} "${name}": ${why}`;
  return new StatusError(409, 'Conflict', message, detailsOf(type, name, type.kind));
}

export interface FieldError {
  readonly field: string;
  readonly reason: 'FieldValueInvalid' | 'FieldValueRequired' | 'FieldValueTooLong' | 'FieldValueForbidden';
  readonly message: string;
}

export function invalid(type: ResourceType, name: string, errors: readonly FieldError[]): StatusError {
  return validationError(`${qualifiedKind(type)} "${name}"`, detailsOf(type, name, type.kind), errors);
}

/**
 * The error for a PUT without the resourceVersion that its kind requires. As on the real API server, the message
 * names the resource (`leases`), whereas other validation errors name the kind (`Lease`).
 */
export function versionRequired(type: ResourceType, name: string): StatusError {
  const message = 'Invalid value: 0: must be specified for an update';
  const fault: FieldError = { field: 'metadata.resourceVersion', reason: 'FieldValueInvalid', message };
  return validationError(`${qualifiedResource(type)} "${name}"`, detailsOf(type, name, type.resource), [
    fault,
  ]);
}

function validationError(what: string, details: JsonObject, errors: readonly FieldError[]): StatusError {
  const messages = errors.map(({ field, message }) => `${field}: ${message}`);
  const text = messages.length === 1 ? messages[0] : `[${messages.join(', ')}]`;
  const causes = errors.map(({ reason, message, field }) => ({ reason, message, field }));
  return new StatusError(422, 'Invalid', `${what} is invalid: ${text}`, { ...details, causes });
}

/** A list asked for a resource version that doesn't exist yet. */
export function tooLargeVersion(asked: number, current: number): StatusError {
  const message = `Timeout: Too large resource version: ${asked}, current: ${current}`;
  const causes = [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }];
  return new StatusError(504, 'Timeout', message, { causes, retryAfterSeconds: 1 });
}

/** A body or parameter can't be parsed. */
export function badRequest(message: string): StatusError {
  return new StatusError(400, 'BadRequest', message);
}

/** The token is missing or unknown. */
export function unauthorized(): StatusError {
  return new StatusError(401, 'Unauthorized', 'Unauthorized');
}

/** A watch or a page requests a version that the server no longer has. */
export function expired(message: string): StatusError {
  return new StatusError(410, 'Expired', message);
}

/** The error that clients see when etcd fails. */
export function internalError(message: string): StatusError {
  return new StatusError(500, 'InternalError', `Internal error occurred: ${message}`, {
    causes: [{ message }],
  });
}

/** No API is served at the path. */
export function noSuchResource(): StatusError {
  return new StatusError(404, 'NotFound', 'the server could not find the requested resource', {});
}

/** The caller lacks a permission. The message names the user, verb, resource and namespace. */
export function forbidden(access: {
  readonly user: string;
  readonly verb: string;
  readonly type: Pick<ResourceType, 'group' | 'resource'>;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
}): StatusError {
  const { user, verb, type, subresource, namespace, name } = access;
  const named = name === undefined ? '' : ` "${name}"`;
  const resource = subresource === undefined ? type.resource : `${type.resource}/${subresource}`;
  const where = namespace === undefined ? 'at the cluster scope' : `in the namespace "${namespace}"`;
  const message =
    `${qualifiedResource(type)}${named} is forbidden: User "${user}" cannot ${verb} resource ` +
    `"${resource}" in API group "${type.group}" ${where}`;
  return new StatusError(403, 'Forbidden', message, detailsOf(type, name, type.resource));
}

/** An anonymous caller requested a non-resource path. */
export function forbiddenPath(path: string): StatusError {
  const message = `forbidden: User "system:anonymous" cannot get path "${path}"`;
  return new StatusError(403, 'Forbidden', message, {});
}

/** The `dryRun` parameter has a value other than `All`. */
export function invalidDryRun(options: 'Create' | 'Update' | 'Patch' | 'Delete', asked: string): StatusError {
  const message = `Unsupported value: ["${asked}"]: supported values: "All"`;
  const causes = [{ reason: 'FieldValueNotSupported', message, field: 'dryRun' }];
  const details = { group: 'meta.k8s.io', kind: `${options}Options`, causes };
  return new StatusError(
    422,
    'Invalid',
    `${options}Options.meta.k8s.io "" is invalid: dryRun: ${message}`,
    details,
  );
}
