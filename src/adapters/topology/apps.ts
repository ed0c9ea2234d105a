/** Works out the settings of each container: its variables, flags and mounted files. */

import { posix } from 'node:path';
import { z } from 'zod';
import { Namespace, ResourceName } from '../../core/names/names.ts';
import {
  type App,
  type AppContainer,
  literalOf,
  markParts,
  type Parts,
  type Setting,
  unknownText,
} from '../../core/ports/topology.ts';
import { boundedText, listOf } from '../clients/kubernetes/fields.ts';
import { fileAffix } from '../workloads/pod-spec.ts';
import { configFileName, settingsInText } from './config-files.ts';
import { type Entries, entryOf, type Secrets, unknownEntries } from './secrets.ts';

export const ObjectMeta = z.object({ namespace: Namespace, name: ResourceName });

export const Labels = z.record(z.string(), z.string()).catch({});

const Named = z.object({ name: boundedText().default('') });

const KeyRef = Named.extend({ key: boundedText() }).nullish();

const Container = z.object({
  image: boundedText().default(''),
  restartPolicy: z.string().nullish(),
  command: listOf(z.string()),
  args: listOf(z.string()),
  ports: listOf(z.object({ name: z.string().optional(), containerPort: z.number() })),
  env: listOf(
    Named.extend({
      value: z.string().catch(''),
      valueFrom: z.object({ secretKeyRef: KeyRef, configMapKeyRef: KeyRef }).nullish(),
    }),
  ),
  envFrom: listOf(
    z.object({
      prefix: boundedText().default(''),
      secretRef: Named.nullish(),
      configMapRef: Named.nullish(),
    }),
  ),
  volumeMounts: listOf(Named.extend({ mountPath: boundedText(), subPath: boundedText().default('') })),
});

type Container = z.infer<typeof Container>;

const Files = Named.extend({
  secretName: boundedText().optional(),
  items: listOf(z.object({ key: boundedText(), path: boundedText() })),
}).nullish();

const Projection = z.object({ secret: Files, configMap: Files });

const Volume = Projection.extend({
  name: z.string(),
  projected: z.object({ sources: listOf(Projection) }).nullish(),
});

const Template = z.object({
  metadata: z.object({ labels: Labels }).catch({ labels: {} }),
  spec: z.object({
    containers: listOf(Container),
    initContainers: listOf(Container),
    volumes: listOf(Volume),
  }),
});

const Owner = z.object({
  metadata: ObjectMeta,
  spec: z.object({
    template: Template.optional(),
    jobTemplate: z.object({ spec: z.object({ template: Template }) }).optional(),
  }),
});

export interface PodOwner extends Pick<App, 'namespace' | 'name' | 'labels'> {
  readonly pod: z.infer<typeof Template>['spec'];
  readonly isJob: boolean;
}

export function readPodOwner(object: unknown): PodOwner | undefined {
  const { metadata, spec } = Owner.safeParse(object).data ?? {};
  const template = spec?.template ?? spec?.jobTemplate?.spec.template;
  if (metadata === undefined || template === undefined) return undefined;
  return { ...metadata, ...template.metadata, pod: template.spec, isJob: spec?.template === undefined };
}

function projectionsOf(volume: z.infer<typeof Volume>): readonly z.infer<typeof Projection>[] {
  return [volume, ...(volume.projected?.sources ?? [])];
}

/** Returns `NAMESPACE/NAME` for each ConfigMap that the pods use. */
export function configMapsOf({ namespace, pod }: PodOwner): readonly string[] {
  const inContainers = [...pod.initContainers, ...pod.containers].flatMap(({ env, envFrom }) => [
    ...env.map(({ valueFrom }) => valueFrom?.configMapKeyRef),
    ...envFrom.map(({ configMapRef }) => configMapRef),
  ]);
  const inVolumes = pod.volumes.flatMap(projectionsOf).map(({ configMap }) => configMap);
  return [...inContainers, ...inVolumes].flatMap((each) => (each ? `${namespace}/${each.name}` : []));
}

const ConfigMap = z.object({ metadata: ObjectMeta, data: Labels });

/** Threat: large or self-referring settings use up the memory, or the user's patience. */
const limits = { value: 1_000, file: 32_768, settings: 1_000, parts: 500 };

export function readConfigMap(
  object: unknown,
  wanted: ReadonlySet<string>,
): readonly [string, Entries] | undefined {
  const { metadata, data = {} } = ConfigMap.safeParse(object).data ?? {};
  const name = `${metadata?.namespace}/${metadata?.name}`;
  if (!wanted.has(name)) return undefined;
  const entries = Object.entries(data).map(([key, text]) => {
    const isShort = text.length <= (configFileName.test(key) ? limits.file : limits.value);
    return [key, isShort ? [text] : unknownText] as const;
  });
  return [name, { known: new Map(entries) }];
}

export interface Sources {
  readonly secrets: Secrets;
  readonly configMaps: ReadonlyMap<string, Entries>;
}

interface Lookup {
  secret(name: string): Entries;
  configMap(name: string): Entries;
}

export function toApp({ pod, isJob, ...owner }: PodOwner, { secrets, configMaps }: Sources): App {
  const lookup: Lookup = {
    secret: (name) => secrets.entriesOf(owner.namespace, name),
    configMap: (name) => configMaps.get(`${owner.namespace}/${name}`) ?? unknownEntries,
  };
  const read = (container: Container, isTask: boolean): AppContainer => ({
    image: container.image,
    isTask,
    ports: container.ports,
    ...settingsOf(container, mountsOf(container, pod, lookup), lookup),
  });
  return {
    ...owner,
    containers: [
      ...pod.containers.map((each) => read(each, isJob)),
      ...pod.initContainers.map((each) => read(each, isJob || each.restartPolicy !== 'Always')),
    ],
  };
}

function settingsOf(
  container: Container,
  mounts: readonly Mount[],
  lookup: Lookup,
): Pick<AppContainer, 'settings' | 'hasUnknownSettings'> {
  const { variables, hasUnknownSettings } = variablesOf(container, lookup);
  const readFile = (file: string): Parts =>
    mounts.map((mount) => mount.read(file)).find((each) => each !== undefined) ?? unknownText;
  const fromFiles = [...variables].flatMap(([name, value]) => {
    const file = fileAffix.test(name) ? literalOf(value) : undefined;
    return file?.startsWith('/') ? { name: name.replace(fileAffix, ''), value: readFile(file) } : [];
  });
  const resolve = (name: string): Parts =>
    (name.startsWith('/') ? readFile(name) : variables.get(name)) ?? unknownText;
  const files = mounts.flatMap((mount) => mount.files);
  const plain = [...variables].map(([name, value]) => ({ name, value }));
  const inTexts = [...files, ...plain].flatMap(({ name, value }) => settingsInText(name, value));
  const expanded = [...inTexts, ...flagsOf(container)].map(({ name, value }) => ({
    name,
    value: expand(value, anyReference, resolve),
  }));
  // A variable that names a file says more about it than the file's own name.
  const named = new Set(fromFiles.map(({ value }) => value));
  const secretFiles = files.filter(({ value }) => literalOf(value) === undefined && !named.has(value));
  const settings = [...secretFiles, ...expanded, ...plain, ...fromFiles];
  return {
    settings: settings.slice(-limits.settings),
    hasUnknownSettings: hasUnknownSettings || settings.length > limits.settings,
  };
}

function variablesOf({ env, envFrom }: Container, lookup: Lookup) {
  const variables = new Map<string, Parts>();
  const sources = envFrom.map(({ prefix, secretRef, configMapRef }) => ({
    prefix,
    ...(secretRef ? lookup.secret(secretRef.name) : lookup.configMap(configMapRef?.name ?? '')),
  }));
  for (const { prefix, known } of sources)
    for (const [name, value] of known) variables.set(prefix + name, value);
  const earlier = (name: string): Parts => variables.get(name) ?? unknownText;
  for (const { name, value, valueFrom } of env)
    variables.set(
      name,
      valueFrom ? referredValue(valueFrom, lookup) : expand([value], /\$\(([\w.-]+)\)/, earlier),
    );
  return { variables, hasUnknownSettings: sources.some(({ other }) => other !== undefined) };
}

function referredValue(
  { secretKeyRef: secret, configMapKeyRef: config }: NonNullable<Container['env'][number]['valueFrom']>,
  lookup: Lookup,
): Parts {
  if (secret) return entryOf(lookup.secret(secret.name), secret.key);
  return config ? entryOf(lookup.configMap(config.name), config.key) : unknownText;
}

/** `$(NAME)`, `${NAME}`, `$NAME`, and Grafana's `$__env{NAME}` and `$__file{PATH}`. */
const anyReference = /\$(?:__env|__file)?[({]?([\w/][\w./-]*(?=[)}])|\w+)[)}]?/;

function expand(value: Parts, reference: RegExp, resolve: (name: string) => Parts): Parts {
  const parts = value.flatMap((part): Parts => {
    if (typeof part !== 'string') return [part];
    const pieces = part.length > limits.file ? [] : part.split(reference, limits.parts);
    return pieces.flatMap((piece, at): Parts => (at % 2 === 1 ? resolve(piece) : piece ? [piece] : []));
  });
  return parts.length < limits.parts && markParts(parts).text.length <= limits.file ? parts : unknownText;
}

function flagsOf({ command, args }: Container): readonly Setting[] {
  const line = [...command, ...args].join(' ').slice(0, limits.file);
  const flags = line.matchAll(/(?:^|\s)--([\w.-]{1,100})[= ]["']?([^\s"'-][^\s"']*)/g);
  return [...flags].map(([, name = '', value = '']) => ({ name, value: [value] }));
}

interface Mount {
  readonly files: readonly Setting[];
  /** Undefined if the file isn't in this mount. */
  read(file: string): Parts | undefined;
}

function mountsOf(
  { volumeMounts }: Container,
  { volumes }: PodOwner['pod'],
  lookup: Lookup,
): readonly Mount[] {
  return volumeMounts.slice(0, 100).flatMap((mount) =>
    volumes
      .filter(({ name }) => name === mount.name)
      .flatMap(projectionsOf)
      .flatMap(({ secret, configMap }) => {
        if (secret) return toMount(mount, lookup.secret(secret.secretName ?? secret.name), secret.items);
        return configMap ? toMount(mount, lookup.configMap(configMap.name), configMap.items) : [];
      }),
  );
}

function toMount(
  { mountPath, subPath }: Container['volumeMounts'][number],
  entries: Entries,
  items: NonNullable<z.infer<typeof Files>>['items'],
): Mount {
  const keys = subPath === '' ? [...entries.known.keys()] : [subPath];
  const files = (items.length > 0 ? items : keys.map((key) => ({ key, path: key })))
    .filter(({ path }) => subPath === '' || path === subPath)
    .map(({ key, path }) => {
      const file = subPath === '' ? posix.join(mountPath, path) : mountPath;
      return { name: posix.basename(file), value: entryOf(entries, key), file };
    });
  const isOpen = items.length === 0 && subPath === '';
  const unlisted = (file: string): Parts | undefined =>
    isOpen && posix.dirname(file) === posix.join(mountPath, '.').replace(/(?<=.)\/$/, '')
      ? entries.other?.(posix.basename(file))
      : undefined;
  return { files, read: (file) => files.find((each) => each.file === file)?.value ?? unlisted(file) };
}
