/** Builds a new ExternalSecret object. */

import { parseDuration } from '../../../core/time.ts';
import { type Conventions, defaultPolicies } from '../../../repository/conventions.ts';
import { planRefused } from '../../../repository/errors.ts';
import type { ManifestSettings, NewExternalSecret, RequestedKey } from '../../../repository/manifests.ts';
import type { PlainMap } from '../../../repository/yaml.ts';

export interface ExternalSecretParts {
  readonly name: string;
  readonly namespace?: string;
  readonly secret: string;
  readonly key: string;
  readonly how: 'data' | 'extract';
  readonly keys: readonly RequestedKey[];
}

/** Names the Secret of a new ExternalSecret. */
export function secretNameFor(name: string, suffix = '-secret'): string {
  return /-(?:secrets?|env)$/.test(name) ? name : `${name}${suffix}`;
}

/** Builds the minimal form of the ExternalSecret, omitting fields that have their default in the CRD schema. */
export function buildShortExternalSecret(
  parts: ExternalSecretParts,
  { store, refreshInterval }: ManifestSettings,
  { hasInterval = false, policies }: Pick<Conventions, 'hasInterval' | 'policies'>,
): PlainMap {
  const { name, namespace, how, secret, key, keys } = parts;
  const interval = goDuration(refreshInterval);
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, ...(namespace !== undefined && { namespace }) },
    spec: {
      ...((hasInterval || interval !== '1h0m0s') && { refreshInterval: interval }),
      secretStoreRef: { kind: store.kind, name: store.name },
      target: {
        name: secret,
        ...policies,
        ...(how === 'extract' && { template: { data: templateData(keys) } }),
      },
      ...(how === 'data'
        ? { data: keys.map((each) => dataEntry(key, each, false)) }
        : { dataFrom: [{ extract: { key } }] }),
    },
  };
}

/**
 * Builds the ExternalSecret with its defaults written out, and its fields in the order that is easiest to read.
 * `checkAgainstCluster` later adds any other defaults from the cluster's CRD schema.
 */
export function buildExternalSecret(parts: ExternalSecretParts, settings: ManifestSettings): PlainMap {
  const { name, namespace, how } = parts;
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, ...(namespace !== undefined && { namespace }) },
    spec: {
      refreshInterval: goDuration(settings.refreshInterval),
      secretStoreRef: { kind: settings.store.kind, name: settings.store.name },
      target: {
        name: parts.secret,
        ...defaultPolicies,
        ...templateField(parts),
      },
      ...(how === 'data'
        ? { data: parts.keys.map((each) => dataEntry(parts.key, each)) }
        : { dataFrom: [{ extract: remoteRef(parts.key) }] }),
    },
  };
}

/**
 * Formats a duration as Go does: `1h` becomes `1h0m0s`. External Secrets rewrites the whole object in this form when
 * it adds its finalizer. Flux would treat any other form as drift, and apply the object again.
 */
function goDuration(duration: string): string {
  const seconds = parseDuration(duration) / 1000;
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor((seconds % 3600) / 60)];
  const [inHours, inMinutes] = [hours > 0 ? `${hours}h` : '', seconds >= 60 ? `${minutes}m` : ''];
  return `${inHours}${inMinutes}${seconds % 60}s`;
}

/**
 * Returns the `template` field, which only `extract` needs. `extract` reads every key at the Vault path, and the
 * template limits the Secret to the requested keys.
 */
function templateField({ how, keys }: ExternalSecretParts): object {
  if (how === 'data') return {};
  const data = templateData(keys);
  // External Secrets adds empty metadata when it rewrites the object. Including it here avoids drift.
  return { template: { engineVersion: 'v2', mergePolicy: 'Replace', metadata: {}, data } };
}

export function templateData(keys: readonly RequestedKey[]): Readonly<Record<string, string>> {
  return Object.fromEntries(keys.map((each) => [each.secretKey ?? each.key, keyTemplate(each.key)]));
}

/** Returns a Go template that renders one key. */
export function keyTemplate(key: string): string {
  return isGoIdentifier(key) ? `{{ .${key} }}` : `{{ index . "${key}" }}`;
}

/**
 * Whether a key can be written as `.name` in a template. That form is preferred because it fails if the key is
 * missing, whereas the alternative, `index . "name"`, renders an empty string.
 */
export function isGoIdentifier(key: string): boolean {
  return /^[A-Za-z_]\w*$/.test(key);
}

/** Builds one entry of `spec.data`. */
export function dataEntry(
  key: string,
  { key: property, secretKey }: RequestedKey,
  writesDefaults = true,
): PlainMap {
  return {
    secretKey: secretKey ?? property,
    remoteRef: writesDefaults ? remoteRef(key, property) : { key, property },
  };
}

function remoteRef(key: string, property?: string): PlainMap {
  return {
    key,
    ...(property !== undefined && { property }),
    conversionStrategy: 'Default',
    decodingStrategy: 'None',
    metadataPolicy: 'None',
  };
}

/** Throws bad-argument if these keys can't form a valid Secret. */
export function checkRequestedKeys(keys: NewExternalSecret['keys']): void {
  const problem = keysProblem(keys);
  if (problem === undefined) return;
  throw planRefused({
    code: 'bad-argument',
    activity: 'checking the keys',
    problem: problem,
    next: 'Specify each key once, using only letters, digits, dots, underscores and hyphens.',
    argument: 'properties',
  });
}

function keysProblem(keys: NewExternalSecret['keys']): string | undefined {
  if (keys.length === 0) return 'no key was given';
  if (keys.length > 100) return `${keys.length} keys were given, but the limit is 100`;
  const names = keys.map(({ key }) => key);
  const secretKeys = keys.map(({ key, secretKey }) => secretKey ?? key);
  const twice =
    names.find((each, at) => names.indexOf(each) !== at) ??
    secretKeys.find((each, at) => secretKeys.indexOf(each) !== at);
  if (twice !== undefined) return `the key “${twice}” is listed twice`;
  const problem = secretKeys.find((each) => !isSecretKey(each));
  return problem === undefined ? undefined : 'one of the names isn’t a valid Secret key';
}

/**
 * Whether a string is a valid key for a Kubernetes Secret. Threat: path traversal. Keys become file names when the
 * Secret is mounted, so one that starts with `..` could escape the mount directory.
 */
export function isSecretKey(key: string): boolean {
  return /^[-._a-zA-Z0-9]{1,253}$/.test(key) && key !== '.' && !key.startsWith('..');
}
