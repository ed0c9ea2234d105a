/** Finds the Secrets that a pod spec uses. */

import { posix } from 'node:path';
import { z } from 'zod';
import { compactList } from '../../core/compact-list.ts';
import type { RequiredSecret, SecretReference, SubPath } from '../../core/ports/workloads.ts';
import { boundedText, intern, listOf, truncateText } from '../clients/kubernetes/fields.ts';

export interface NamedReference extends SecretReference {
  readonly secret: string;
  /** Set for a volume that no container mounts. Reloader ignores these. */
  readonly isUnmounted?: true;
}

const optional = z.boolean().nullish();

const Named = z.object({ name: boundedText().default(''), optional }).prefault({});

/** A literal value may be secret, so it is kept only if it refers to another variable or to a file. */
const Variable = z
  .object({
    name: boundedText().default(''),
    value: z.string().optional().catch(undefined),
    valueFrom: z
      .object({
        secretKeyRef: Named.unwrap()
          .extend({ key: boundedText().default('') })
          .prefault({}),
        configMapKeyRef: z.object({ optional }).nullish(),
      })
      .prefault({}),
  })
  .transform((variable) => ({
    ...variable,
    value: isReference(variable.name, variable.value) ? variable.value : undefined,
    /** Whether its value has a `$(NAME)`, through which it may pass on another variable. */
    isExpanded: variable.value?.includes('$(') === true,
  }));

/** Marks a variable that names the file from which a program reads the value. */
export const fileAffix = /^FILE__|_?_(?:FILE|PATH)$/;

function isReference(name: string, value: string | undefined): boolean {
  if (value === undefined || /^\$\([\w.-]{1,253}\)$/.test(value)) return true;
  return fileAffix.test(name) && /^\/[\w./-]{1,253}$/.test(value);
}

const Probe = z
  .object({
    initialDelaySeconds: z.number().optional(),
    periodSeconds: z.number().optional(),
    failureThreshold: z.number().optional(),
  })
  .optional();

/** Arguments may be secret, so only this is kept: whether they start Vault's agent or proxy. */
const RunsAgent = z
  .array(z.string())
  .transform((words) =>
    words.some((each) => /^(?:agent|proxy)$|\b(?:vault|bao) (?:agent|proxy)\b/.test(each)),
  )
  .optional()
  .catch(undefined);

const Container = z.object({
  name: boundedText().default(''),
  startupProbe: Probe,
  readinessProbe: Probe,
  livenessProbe: Probe,
  restartPolicy: z.string().optional(),
  image: boundedText().default(''),
  imagePullPolicy: z.string().optional().catch(undefined),
  command: RunsAgent,
  args: RunsAgent,
  env: listOf(Variable),
  envFrom: listOf(z.object({ prefix: boundedText().default(''), secretRef: Named })),
  volumeMounts: listOf(
    z.object({
      name: z.string(),
      mountPath: z.string().default(''),
      subPath: z.string().optional(),
      subPathExpr: z.string().optional(),
    }),
  ),
});

const Items = z.array(z.object({ key: boundedText(), path: z.string() })).nullish();

const StorageDriver = z.object({ secretRef: Named }).optional();

const Volume = z.object({
  name: z.string(),
  secret: z.object({ secretName: boundedText().default(''), items: Items, optional }).optional(),
  projected: z
    .object({ sources: listOf(z.object({ secret: Named.unwrap().extend({ items: Items }).optional() })) })
    .optional(),
  csi: z.object({ nodePublishSecretRef: Named }).optional(),
  azureFile: z.object({ secretName: boundedText().default('') }).optional(),
  cephfs: StorageDriver,
  flexVolume: StorageDriver,
  iscsi: StorageDriver,
  rbd: StorageDriver,
});

type Volume = z.infer<typeof Volume>;

/** The parts of a pod's spec that can name Secrets. */
export const PodSpec = z.object({
  containers: listOf(Container),
  initContainers: listOf(Container),
  imagePullSecrets: listOf(Named),
  serviceAccountName: boundedText().default(''),
  volumes: listOf(Volume),
});

export type PodSpec = z.infer<typeof PodSpec>;

/** Every reference to a Secret in a pod spec. References that differ only in their keys are merged. */
export function secretReferencesOf(pod: PodSpec): readonly NamedReference[] {
  const found: readonly NamedReference[] = [
    ...[...pod.initContainers, ...pod.containers].flatMap(envReferences),
    ...pod.volumes.flatMap((volume) => [...volumeReferences(volume, pod), ...driverReferences(volume)]),
    ...pod.imagePullSecrets.map(({ name }) => ({ secret: name, use: 'image pull' as const })),
  ];
  const groups = Map.groupBy(
    found.filter(({ secret }) => secret !== ''),
    ({ secret, use, isReadOnce, isUnmounted }) => `${use}/${isReadOnce}/${isUnmounted}/${secret}`,
  );
  return [...groups.values()].map((group) => group.reduce(mergeKeys));
}

/** A reference with more keys than this counts as reading every key, which limits the size of the cache. */
const maxKeys = 100;

function mergeKeys({ keys, ...reference }: NamedReference, other: NamedReference): NamedReference {
  if (keys === undefined || other.keys === undefined) return reference;
  return { ...reference, ...limitKeys([...keys, ...other.keys]) };
}

function limitKeys(keys: readonly string[]): Pick<SecretReference, 'keys'> {
  return keys.length > maxKeys ? {} : { keys: [...new Set(keys)].map(intern) };
}

function envReferences({ env, envFrom }: PodSpec['containers'][number]): readonly NamedReference[] {
  return [
    ...env.flatMap(({ valueFrom: { secretKeyRef } }) =>
      secretKeyRef.name === ''
        ? []
        : { secret: secretKeyRef.name, use: 'env' as const, keys: [intern(secretKeyRef.key)] },
    ),
    ...envFrom.map(({ secretRef }) => ({ secret: secretRef.name, use: 'env' as const })),
  ];
}

/** Leaves out optional references, and volumes that no container mounts. The size of the manifest limits the result. */
export function requiredSecretsOf(pod: PodSpec): readonly RequiredSecret[] {
  const all = [...pod.initContainers, ...pod.containers];
  const mounted = new Set(all.flatMap(({ volumeMounts }) => volumeMounts.map(({ name }) => name)));
  const uses = [
    ...all.flatMap(({ env }) =>
      env.map(({ valueFrom: { secretKeyRef } }) => ({ ...secretKeyRef, items: [secretKeyRef] })),
    ),
    ...all.flatMap(({ envFrom }) => envFrom.map(({ secretRef }) => ({ ...secretRef, items: [] }))),
    ...pod.volumes.filter(({ name }) => mounted.has(name)).flatMap(secretSourcesOf),
  ].filter(({ name, optional: isOptional }) => name !== '' && isOptional !== true);
  return compactList(
    [...Map.groupBy(uses, ({ name }) => name)].map(([secret, group]) => {
      const keys = new Set(group.flatMap(({ items }) => (items ?? []).map(({ key }) => key)));
      return { secret, keys: compactList([...keys].map(intern)) };
    }),
  );
}

/** Leaves out optional Secrets, and projected volumes in which another source may have the file. */
export function subPathsOf({ containers, initContainers, volumes }: PodSpec): readonly SubPath[] {
  const alone = volumes.filter(({ projected }) => (projected?.sources.length ?? 1) === 1);
  const sources = new Map(alone.map((volume) => [volume.name, secretSourcesOf(volume)[0]]));
  const mounts = [...initContainers, ...containers].flatMap(({ volumeMounts }) => volumeMounts);
  return mounts.flatMap(({ name, subPath }): readonly SubPath[] => {
    const source = sources.get(name);
    if (!subPath || source === undefined || source.optional === true) return [];
    const [secret, { keys }] = [source.name, keysUnder(source, subPath)];
    if (keys?.length === 0) return [{ secret, key: truncateText(subPath), isNotInItems: true }];
    // The keys of `items` are required anyway.
    return source.items?.length ? [] : (keys ?? []).map((key) => ({ secret, key }));
  });
}

/** Whether the container names the Secret, but would also start without it. */
export function isOptionalSecret(
  { volumes }: PodSpec,
  { env, envFrom }: PodSpec['containers'][number],
  secret: string,
): boolean {
  const uses = [
    ...env.map(({ valueFrom }) => valueFrom.secretKeyRef),
    ...envFrom.map(({ secretRef }) => secretRef),
    ...volumes.flatMap(secretSourcesOf),
  ].filter(({ name }) => name === secret);
  return uses.length > 0 && uses.every((each) => each.optional === true);
}

export interface VolumeSource {
  readonly optional?: boolean | null | undefined;
  readonly name: string;
  readonly items?: z.infer<typeof Items>;
}

export function secretSourcesOf({ secret, projected }: Volume): readonly VolumeSource[] {
  return [
    ...(secret === undefined ? [] : [{ ...secret, name: secret.secretName }]),
    ...(projected?.sources.flatMap((source) => source.secret ?? []) ?? []),
  ];
}

function volumeReferences(volume: Volume, pod: PodSpec): readonly NamedReference[] {
  const { name } = volume;
  const sources = secretSourcesOf(volume);
  if (sources.length === 0) return [];
  const mountsIn = (containers: PodSpec['containers'], isInit: boolean) =>
    containers.flatMap(({ volumeMounts, restartPolicy }) =>
      volumeMounts
        .filter((mount) => mount.name === name)
        // An init container with this restart policy is a sidecar, which keeps running.
        .map((mount) => ({ ...mount, isReadOnce: isInit && restartPolicy !== 'Always' })),
    );
  const mounts = [...mountsIn(pod.initContainers, true), ...mountsIn(pod.containers, false)];
  return sources.flatMap((source): readonly NamedReference[] => {
    const whole = { secret: source.name, use: 'volume' as const, ...keysUnder(source) };
    if (mounts.length === 0) return [{ ...whole, isUnmounted: true }];
    return mounts.map(({ subPath, subPathExpr, isReadOnce }) => {
      // The kubelet never updates a subPath mount. The file that a subPathExpr selects differs from pod to pod.
      if (subPath || subPathExpr)
        return { secret: source.name, use: 'subPath', ...keysUnder(source, subPath) };
      return isReadOnce ? { ...whole, isReadOnce } : whole;
    });
  });
}

/** The keys whose files are at or under a path in the volume. Without `items`, each file is named after its key. */
function keysUnder({ items }: VolumeSource, subPath = ''): Pick<SecretReference, 'keys'> {
  const clean = (path: string): string => posix.join('/', path, '/');
  const root = clean(subPath);
  // The kubelet keeps the files in directories such as `..data`, which contain every key.
  const isWhole = root === '/' || root.startsWith('/..');
  if (items == null || items.length === 0) return isWhole ? {} : { keys: [truncateText(root.slice(1, -1))] };
  return limitKeys(items.filter(({ path }) => isWhole || clean(path).startsWith(root)).map(({ key }) => key));
}

/** A storage driver reads its credentials when it mounts the volume. */
function driverReferences({
  csi,
  azureFile,
  cephfs,
  flexVolume,
  iscsi,
  rbd,
}: Volume): readonly NamedReference[] {
  const drivers = [cephfs, flexVolume, iscsi, rbd].map((driver) => driver?.secretRef.name);
  return [csi?.nodePublishSecretRef.name, azureFile?.secretName, ...drivers].flatMap((secret) =>
    secret === undefined ? [] : { secret, use: 'volume', isReadOnce: true, isUnmounted: true },
  );
}

/** Returns an image that each new pod pulls by its tag. Nothing sets the default policy in a custom resource's template. */
export function floatingImageOf({ containers, initContainers }: PodSpec): {
  readonly floatingImage?: string;
} {
  const found = [...containers, ...initContainers].find(({ image, imagePullPolicy }) => {
    if (image === '' || image.includes('@')) return false;
    const [, tag = 'latest'] = posix.basename(image).split(':');
    return imagePullPolicy === undefined ? tag === 'latest' : imagePullPolicy === 'Always';
  });
  return found === undefined ? {} : { floatingImage: intern(found.image) };
}
