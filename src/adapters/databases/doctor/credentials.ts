/** Finds the database credentials that ExternalSecrets read from Vault. */

import { z } from 'zod';
import { formatObjectName } from '../../../core/names/names.ts';
import { listSome } from '../../../core/ports/doctor.ts';
import { credentialsPath, type Replica, type StaticRole } from '../../../core/ports/vault.ts';
import { parseDuration } from '../../../core/time.ts';
import { listOf } from '../../clients/kubernetes/fields.ts';
import { listAll, listIfInstalled } from '../../clients/kubernetes/list.ts';
import type { Send } from '../../clients/kubernetes/request.ts';
import {
  type EngineCredential,
  parseCredential,
  readCredential,
} from '../../external-secrets/engine-credentials.ts';
import {
  type Reference,
  readExternalSecret,
  type SecretSummary,
} from '../../external-secrets/external-secret.ts';
import { type InspectedStore, readStores } from '../../external-secrets/stores/checks.ts';
import { type VaultClient, vaultClientOf } from '../../external-secrets/stores/standby-reads.ts';
import {
  type Generator,
  layoutInOwnVault,
  readGenerator,
  type VaultIdentity,
} from '../../external-secrets/stores/stores.ts';
import { SecretTemplate, vaultKeysInTemplate } from '../../external-secrets/template/template.ts';
import { type DatabasesCheckOptions, type Inspection, withFallback } from './context.ts';

/** The credentials that one ExternalSecret reads from one role. */
export interface Credential extends EngineCredential {
  readonly reader: SecretSummary;
  readonly through: CredentialSource;
  /** Whether the Secret receives `ttl`, the time left until the next rotation. */
  readonly takesTtl: boolean;
}

interface CredentialSource extends VaultClient {
  readonly isGenerator: boolean;
  /** A generator's Kubernetes auth settings, if it uses that method. */
  readonly auth?: InspectedStore['auth'];
}

export async function findCredentials(
  { api, send, vault }: DatabasesCheckOptions,
  replicas: readonly Replica[],
  call: Inspection,
): Promise<readonly Credential[]> {
  // Also match stores that point at a single Vault node.
  const identity = { ...vault, addresses: [...vault.addresses, ...replicas.map(({ address }) => address)] };
  const listLogins = async (): Promise<readonly Credential[]> => {
    const [stores, generators] = await Promise.all([
      readStores(api, call),
      listGenerators(send, identity, call),
    ]);
    if (generators.length === 0 && !stores.some(({ vault: layout }) => layout?.version === 'v1')) return [];
    const read = (object: unknown): readonly Credential[] | undefined => {
      try {
        return readCredentials(object, { identity, stores, generators });
      } catch {
        // Skip an object that can't be parsed. The cache skips it too, and already logs it.
        return undefined;
      }
    };
    return (await listAll(send, 'ExternalSecret', read, call)).items.flat();
  };
  return withFallback(listLogins(), [], call);
}

/** Lists the generators that read from the bot's Vault. */
async function listGenerators(
  send: Send,
  identity: VaultIdentity,
  call: Inspection,
): Promise<readonly Generator[]> {
  const read = (object: unknown): Generator | undefined => {
    try {
      const generator = readGenerator(object);
      return layoutInOwnVault(generator, identity) && generator;
    } catch {
      return undefined;
    }
  };
  const listed = listIfInstalled(send, 'VaultDynamicSecret', read, call);
  return (await withFallback(listed, undefined, call)) ?? [];
}

/** The parts of an ExternalSecret that its summary leaves out. */
const Details = z.object({
  spec: z.object({
    target: z.object({ template: SecretTemplate.optional() }).prefault({}),
    dataFrom: listOf(
      z.object({
        sourceRef: z
          .object({ generatorRef: z.object({ kind: z.string(), name: z.string() }).optional() })
          .optional(),
      }),
    ),
  }),
});

type Template = z.infer<typeof Details>['spec']['target']['template'];

interface Sources {
  readonly identity: VaultIdentity;
  readonly stores: readonly InspectedStore[];
  readonly generators: readonly Generator[];
}

/** Throws a ZodError for anything but an ExternalSecret. */
function readCredentials(object: unknown, sources: Sources): readonly Credential[] {
  const { target, dataFrom } = Details.parse(object).spec;
  const reader = readExternalSecret(object);
  const { template } = target;
  const generated = dataFrom.flatMap(({ sourceRef }) => {
    const { kind, name } = sourceRef?.generatorRef ?? {};
    return kind === 'VaultDynamicSecret' && name !== undefined
      ? credentialFromGenerator(name, reader, template, sources)
      : [];
  });
  return [
    ...generated,
    ...reader.references.flatMap((each) => credentialFromStore(each, reader, template, sources)),
  ];
}

function credentialFromGenerator(
  name: string,
  reader: SecretSummary,
  template: Template,
  { generators }: Sources,
): readonly Credential[] {
  const generator = generators.find((each) => each.name === name && each.namespace === reader.name.namespace);
  const login = parseCredential(generator?.path ?? '');
  if (generator === undefined || login === undefined) return [];
  const what = `VaultDynamicSecret ${generator.namespace}/${name}`;
  const { vault, auth } = generator;
  return [
    {
      ...login,
      reader,
      through: { what, server: vault.server, isGenerator: true, auth },
      takesTtl: login.kind === 'static' && templateDelivers(template, 'ttl'),
    },
  ];
}

/**
 * Matches the usual names of KV mounts, which the checks skip. A KV mount may have a folder named `creds` that looks
 * like a database engine path, but its values don't expire.
 */
const kvMount = /^(?:kv|secret)/;

function credentialFromStore(
  reference: Reference,
  reader: SecretSummary,
  template: Template,
  { stores, identity }: Sources,
): readonly Credential[] {
  const { kind, name } = reference.store;
  const store = stores.find(
    (each) =>
      each.kind === kind &&
      each.name === name &&
      (kind === 'ClusterSecretStore' || each.namespace === reader.name.namespace),
  );
  const layout = layoutInOwnVault(store, identity);
  const login = layout && readCredential(reference, layout);
  if (store === undefined || login === undefined || kvMount.test(login.role.mount)) return [];
  return [
    {
      ...login,
      reader,
      through: { ...vaultClientOf(store), isGenerator: false },
      takesTtl: login.kind === 'static' && referenceDeliversTtl(reference, template),
    },
  ];
}

function referenceDeliversTtl(reference: Reference, template: Template): boolean {
  if (reference.how === 'extract') return templateDelivers(template, 'ttl');
  if (reference.how === 'find' || reference.property === undefined) return false;
  return reference.property === 'ttl' && templateDelivers(template, reference.secretKey ?? '');
}

/** Whether a property ends up in the Secret. Returns false with `templateFrom`, where that is unknown. */
function templateDelivers(template: Template, property: string): boolean {
  if (template !== undefined && template.templateFrom.length > 0) return false;
  return vaultKeysInTemplate(template)?.includes(property) ?? true;
}

/** Describes each login once. */
export function describeCredentials(logins: readonly Credential[]): string {
  return listSome([...new Set(logins.map(describeCredential))]);
}

function describeCredential({ reader, role, kind, through }: Credential): string {
  return `${formatObjectName(reader.name)} reads ${pathOf(role, kind)} through ${through.what}`;
}

export function pathOf(role: StaticRole, kind: Credential['kind']): string {
  return kind === 'static' ? credentialsPath(role) : `${role.mount}/creds/${role.name}`;
}

/** Returns undefined if the ExternalSecret doesn't refresh periodically. */
export function refreshMs(reader: SecretSummary | undefined): number | undefined {
  const interval = parseDuration(reader?.refreshInterval ?? '');
  return reader?.refreshPolicy === 'Periodic' && interval > 0 ? interval : undefined;
}
