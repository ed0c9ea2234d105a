/** Builds the manifests of a Flux Kustomization, with a small subset of kustomize. */

import {
  isObject,
  type JsonObject,
  type KubeObject,
  listAt,
  type Manifest,
  textAt,
  valueAt,
} from '../api/kube-object.ts';
import { readYaml } from '../read-yaml.ts';

/** The contents of a repository's branch. */
export interface GitTree {
  /** The full hash of the commit. */
  readonly commit: string;
  /** File contents by path from the root, without `./`. */
  readonly files: ReadonlyMap<string, string>;
}

/**
 * Reads a branch from the mock Git host or from memory. Returns undefined if the repository or branch doesn't exist.
 * A thrown error is reported as the reason why the fetch failed.
 */
export type ReadTree = (url: string, branch: string) => Promise<GitTree | undefined>;

/** A build failure, with the reason and message that kustomize-controller would report. */
export class BuildError extends Error {
  readonly reason: 'ArtifactFailed' | 'BuildFailed';

  constructor(reason: BuildError['reason'], message: string) {
    super(message);
    this.reason = reason;
  }
}

/**
 * Builds a directory. If it has a `kustomization.yaml`, its `resources` are used. Otherwise all YAML files under it
 * are used, except that subdirectories with their own `kustomization.yaml` are built from that. `namespace` is
 * supported, and so are `components` that add resources. Patches, generators and Helm are not. `added` lists further
 * components, relative to the directory.
 */
export function buildFolder(
  { files }: GitTree,
  folder: string,
  added: readonly unknown[] = [],
): readonly Manifest[] {
  const below = folder === '' ? '' : `${folder}/`;
  if (![...files.keys()].some((path) => path.startsWith(below))) {
    throw new BuildError(
      'ArtifactFailed',
      `kustomization path not found: stat /tmp/${folder}: no such file or directory`,
    );
  }
  return [folder, ...added.map((each) => join(folder, String(each)))].flatMap((each) =>
    build(files, each, new Set()),
  );
}

type Files = GitTree['files'];

function build(files: Files, folder: string, above: ReadonlySet<string>): readonly Manifest[] {
  if (above.has(folder)) throw new BuildError('BuildFailed', `kustomize build failed: cycle at '${folder}'`);
  const text = files.get(join(folder, 'kustomization.yaml'));
  if (text === undefined) return buildAll(files, folder, above);
  const [kustomization] = readYaml(text);
  const namespace = textAt(kustomization, 'namespace');
  const entries = [...listAt(kustomization, 'resources'), ...listAt(kustomization, 'components')];
  const built = entries.flatMap((resource) => {
    const path = join(folder, String(resource));
    if (files.has(path)) return readFile(files, path);
    if ([...files.keys()].some((each) => each.startsWith(`${path}/`))) {
      return build(files, path, new Set([...above, folder]));
    }
    const why = `accumulating resources from '${String(resource)}': no such file or directory`;
    throw new BuildError('BuildFailed', `kustomize build failed: accumulating resources: ${why}`);
  });
  return namespace === undefined ? built : built.map((manifest) => inNamespace(manifest, namespace));
}

/**
 * Builds a directory without a `kustomization.yaml`, like the one that Flux generates: it lists every file, but lists
 * a subdirectory as a whole if that has its own `kustomization.yaml`.
 */
function buildAll(files: Files, folder: string, above: ReadonlySet<string>): readonly Manifest[] {
  const below = folder === '' ? '' : `${folder}/`;
  const entries = [...files.keys()]
    .filter((path) => path.startsWith(below))
    .map((path) => ownedFolder(files, path, folder) ?? path);
  return [...new Set(entries)].toSorted().flatMap((entry) => {
    if (!files.has(entry)) return build(files, entry, new Set([...above, folder]));
    return /\.ya?ml$/.test(entry) ? readFile(files, entry) : [];
  });
}

/** Returns the topmost directory between `root` and `path` that has its own kustomization.yaml. */
function ownedFolder(files: Files, path: string, root: string): string | undefined {
  const parts = path.split('/').slice(0, -1);
  const depth = root === '' ? 0 : root.split('/').length;
  return parts
    .map((_, index) => parts.slice(0, index + 1).join('/'))
    .slice(depth)
    .find((folder) => files.has(`${folder}/kustomization.yaml`));
}

function readFile(files: Files, path: string): readonly Manifest[] {
  return readYaml(files.get(path) ?? '')
    .filter((value) => value !== null && value !== undefined)
    .map((value) => {
      if (isNamedManifest(value)) return value;
      throw new BuildError(
        'BuildFailed',
        `kustomize build failed: accumulating resources: '${path}': missing metadata.name or kind in object`,
      );
    });
}

export function isNamedManifest(value: unknown): value is Manifest {
  return (
    isObject(value) &&
    textAt(value, 'apiVersion') !== undefined &&
    textAt(value, 'kind') !== undefined &&
    textAt(value, 'metadata', 'name') !== undefined
  );
}

/**
 * Sets a manifest's namespace, replacing any that it already has, as kustomize does. Namespace objects stay
 * unchanged.
 */
export function inNamespace(manifest: Manifest, namespace: string): Manifest {
  return manifest.kind === 'Namespace'
    ? manifest
    : { ...manifest, metadata: { ...manifest.metadata, namespace } };
}

function join(folder: string, path: string): string {
  const parts: string[] = [];
  for (const part of `${folder}/${path}`.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return parts.join('/');
}

/**
 * Applies a Kustomization's settings to built manifests: sets targetNamespace, substitutes `${…}` from its own
 * variables and from Secrets (`shared`), and adds its labels.
 *
 * The mock has no age key, so a SOPS-encrypted Secret is created with its encrypted text. That shows that the Secret
 * exists, not that it could be decrypted. Throws if such a Secret's Kustomization doesn't configure decryption.
 */
export function prepareManifests(
  kustomization: KubeObject,
  built: readonly Manifest[],
  shared: JsonObject = {},
): readonly Manifest[] {
  const { name, namespace = '' } = kustomization.metadata;
  const target = textAt(kustomization.spec, 'targetNamespace');
  const labels = {
    'kustomize.toolkit.fluxcd.io/name': name,
    'kustomize.toolkit.fluxcd.io/namespace': namespace,
  };
  const own = valueAt(kustomization.spec, 'postBuild', 'substitute');
  const variables =
    valueAt(kustomization.spec, 'postBuild') === undefined
      ? undefined
      : { ...shared, ...(isObject(own) ? own : {}) };
  return built.map((manifest) => {
    const placed = target === undefined ? manifest : inNamespace(manifest, target);
    const known = substitute(placed, variables);
    const opened = withoutSops(known, textAt(kustomization.spec, 'decryption', 'provider') === 'sops');
    const { metadata } = opened;
    return { ...opened, metadata: { ...metadata, labels: { ...metadata.labels, ...labels } } };
  });
}

/** Replaces `${NAME}` and `${NAME:=default}`. Like Flux, replaces variables without a value with nothing, and `$$` with `$`. */
function substitute(manifest: Manifest, values: unknown): Manifest {
  const isDisabled = ['labels', 'annotations'].some(
    (each) => textAt(manifest, 'metadata', each, 'kustomize.toolkit.fluxcd.io/substitute') === 'disabled',
  );
  if (!isObject(values) || isDisabled) return manifest;
  const text = JSON.stringify(manifest).replaceAll(
    /\$\$|\$\{([A-Za-z_]\w*)(?::=([^}]*))?\}/g,
    (_whole, name: string | undefined, otherwise = '') =>
      name === undefined ? '$' : JSON.stringify(String(values[name] ?? otherwise)).slice(1, -1),
  );
  return JSON.parse(text) as Manifest;
}

function withoutSops(manifest: Manifest, decrypts: boolean): Manifest {
  if (manifest.kind !== 'Secret') return manifest;
  const { sops, stringData, data, ...rest } = manifest;
  const { namespace, name } = manifest.metadata;
  if (sops !== undefined && !decrypts) {
    throw new Error(
      `Secret/${namespace ?? 'default'}/${name ?? ''} is SOPS encrypted, configuring decryption is required for this secret to be reconciled`,
    );
  }
  const encoded = (value: unknown): string => Buffer.from(String(value)).toString('base64');
  const plain = Object.entries(isObject(stringData) ? stringData : {});
  const given = Object.entries(isObject(data) ? data : {});
  return {
    ...rest,
    metadata: manifest.metadata,
    apiVersion: manifest.apiVersion,
    kind: manifest.kind,
    data: Object.fromEntries([
      ...given.map(([key, value]) => [key, sops === undefined ? value : encoded(value)] as const),
      ...plain.map(([key, value]) => [key, encoded(value)] as const),
    ]),
  };
}
