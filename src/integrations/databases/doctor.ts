/** Assembles the doctor checks for credentials from the Vault database engine. */

import pLimit from 'p-limit';
import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listAll, listIfInstalled } from '../../clients/kubernetes/api.ts';
import { listOf } from '../../clients/kubernetes/fields.ts';
import type { Send } from '../../clients/kubernetes/request.ts';
import type { Call } from '../../core/call.ts';
import type { Text } from '../../core/card.ts';
import { isRecoverable } from '../../core/interruption.ts';
import type { Namespace, ResourceName } from '../../core/names.ts';
import { formatObjectName } from '../../core/names.ts';
import { parseDuration } from '../../core/time.ts';
import type { DoctorCheck, Finding } from '../../ports/doctor.ts';
import { findingsFor, listSome } from '../../ports/doctor.ts';
import type {
  DynamicRole,
  DynamicRoleStatus,
  Replica,
  StaticRole,
  StaticRoleStatus,
} from '../../ports/vault.ts';
import { credentialsPath } from '../../ports/vault.ts';
import type { Workload } from '../../ports/workloads.ts';
import type { InspectedStore, VaultClient } from '../external-secrets/doctor.ts';
import { checkStandbyReads, readStores, vaultClientOf } from '../external-secrets/doctor.ts';
import type { EngineLogin } from '../external-secrets/engine-logins.ts';
import { parseLogin, readLogin } from '../external-secrets/engine-logins.ts';
import type { Reference, SecretSummary } from '../external-secrets/external-secret.ts';
import { readExternalSecret } from '../external-secrets/external-secret.ts';
import type { Generator, VaultIdentity } from '../external-secrets/stores.ts';
import { layoutInOwnVault, readGenerator } from '../external-secrets/stores.ts';
import { propertiesInTemplate, SecretTemplate } from '../external-secrets/template.ts';
import type { OperatedUser } from './databases.ts';
import { listOperatedUsers } from './databases.ts';

export interface DatabasesInspection {
  readonly api: KubernetesApi;
  readonly send: Send;
  readonly vault: VaultIdentity;
  readonly replicas: (call: Call) => Promise<readonly Replica[]>;
  /** Returns undefined if the bot has no Vault. Throws the same errors as the Vault port. */
  readonly staticRole: (role: StaticRole, call: Call) => Promise<StaticRoleStatus | undefined>;
  /** Behaves like `staticRole`. */
  readonly dynamicRole: (role: DynamicRole, call: Call) => Promise<DynamicRoleStatus | undefined>;
  /** Throws cache-not-ready. */
  readonly workloadsUsing: (
    namespace: Namespace,
    secret: ResourceName,
    call: Call,
  ) => Promise<readonly Workload[]>;
}

const findings = findingsFor('Databases');

/**
 * Checks the credentials that External Secrets reads from the Vault database engine, for anything that would revoke
 * them while an app still uses them. Reports nothing if no such credentials are read.
 */
export function createDatabasesInspector(inspection: DatabasesInspection): DoctorCheck {
  return {
    area: 'Databases',
    async inspect(call) {
      const replicas = await inspection.replicas(call);
      const logins = await findLogins(inspection, replicas, call);
      if (logins.length === 0) return [];
      const [roles, shortLived, users, forgotten] = await Promise.all([
        readRoles(inspection, logins, call),
        findShortLived(inspection, logins, call),
        orIfUnseen(listOperatedUsers(inspection.api, call), [], call),
        findForgotten(inspection, logins, call),
      ]);
      return [
        ...checkTwoMasters(roles, users),
        ...checkEndedAtOnce(logins),
        ...checkLives(shortLived),
        ...checkTokens(logins.filter((login) => !shortLived.some((each) => each.login === login))),
        ...checkTtl(logins),
        ...checkRotated(forgotten, roles),
        ...checkRenewed(forgotten),
        ...checkStandbyReads(clientsOf(logins), replicas),
      ];
    },
  };
}

/**
 * Returns the fallback on a known error. Other checks already report the cause: the API server, Vault or a missing
 * permission.
 */
async function orIfUnseen<Seen>(seen: Promise<Seen>, otherwise: Seen, { signal }: Call): Promise<Seen> {
  try {
    return await seen;
  } catch (error) {
    if (!isRecoverable(error, { signal })) throw error;
    return otherwise;
  }
}

/** The credentials that one ExternalSecret reads from one role. */
interface Login extends EngineLogin {
  readonly reader: SecretSummary;
  readonly through: Through;
  /** Whether the Secret receives `ttl`, the time left until the next rotation. */
  readonly takesTtl: boolean;
}

interface Through extends VaultClient {
  readonly isGenerator: boolean;
  /** A generator's Kubernetes auth settings, if it uses that method. */
  readonly auth?: InspectedStore['auth'];
}

async function findLogins(
  { api, send, vault }: DatabasesInspection,
  replicas: readonly Replica[],
  call: Call,
): Promise<readonly Login[]> {
  // Also match stores that point at a single Vault node.
  const identity = { ...vault, addresses: [...vault.addresses, ...replicas.map(({ address }) => address)] };
  const look = async (): Promise<readonly Login[]> => {
    const [stores, generators] = await Promise.all([
      readStores(api, call),
      listGenerators(send, identity, call),
    ]);
    if (generators.length === 0 && !stores.some(({ vault: layout }) => layout?.version === 'v1')) return [];
    const read = (object: unknown): readonly Login[] | undefined => {
      try {
        return readLogins(object, { identity, stores, generators });
      } catch {
        // The cache also skips objects that can't be parsed, and logs them.
        return undefined;
      }
    };
    return (await listAll(send, 'ExternalSecret', read, call)).items.flat();
  };
  return orIfUnseen(look(), [], call);
}

/** Lists the generators that read from the bot's Vault. */
async function listGenerators(
  send: Send,
  identity: VaultIdentity,
  call: Call,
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
  return (await orIfUnseen(listed, undefined, call)) ?? [];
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
function readLogins(object: unknown, sources: Sources): readonly Login[] {
  const { target, dataFrom } = Details.parse(object).spec;
  const reader = readExternalSecret(object);
  const { template } = target;
  const generated = dataFrom.flatMap(({ sourceRef }) => {
    const { kind, name } = sourceRef?.generatorRef ?? {};
    return kind === 'VaultDynamicSecret' && name !== undefined
      ? generatedLogin(name, reader, template, sources)
      : [];
  });
  return [...generated, ...reader.references.flatMap((each) => storedLogin(each, reader, template, sources))];
}

function generatedLogin(
  name: string,
  reader: SecretSummary,
  template: Template,
  { generators }: Sources,
): readonly Login[] {
  const generator = generators.find((each) => each.name === name && each.namespace === reader.name.namespace);
  const login = parseLogin(generator?.path ?? '');
  if (generator === undefined || login === undefined) return [];
  const what = `VaultDynamicSecret ${generator.namespace}/${name}`;
  const { vault, auth } = generator;
  return [
    {
      ...login,
      reader,
      through: { what, server: vault.server, isGenerator: true, auth },
      takesTtl: login.kind === 'static' && takes(template, 'ttl'),
    },
  ];
}

/** The usual names of KV mounts. Such a mount may have a folder named `creds`, but its values don't expire. */
const kvMount = /^(?:kv|secret)/;

function storedLogin(
  reference: Reference,
  reader: SecretSummary,
  template: Template,
  { stores, identity }: Sources,
): readonly Login[] {
  const { kind, name } = reference.store;
  const store = stores.find(
    (each) =>
      each.kind === kind &&
      each.name === name &&
      (kind === 'ClusterSecretStore' || each.namespace === reader.name.namespace),
  );
  const layout = layoutInOwnVault(store, identity);
  const login = layout && readLogin(reference, layout);
  if (store === undefined || login === undefined || kvMount.test(login.role.mount)) return [];
  return [
    {
      ...login,
      reader,
      through: { ...vaultClientOf(store), isGenerator: false },
      takesTtl: login.kind === 'static' && bringsTtl(reference, template),
    },
  ];
}

function bringsTtl(reference: Reference, template: Template): boolean {
  if (reference.how === 'extract') return takes(template, 'ttl');
  if (reference.how === 'find' || reference.property === undefined) return false;
  return reference.property === 'ttl' && takes(template, reference.secretKey ?? '');
}

/** Whether a property ends up in the Secret. Returns false with `templateFrom`, where that is unknown. */
function takes(template: Template, property: string): boolean {
  if (template !== undefined && template.templateFrom.length > 0) return false;
  return propertiesInTemplate(template)?.includes(property) ?? true;
}

/** Describes each login once. */
function describeLogins(logins: readonly Login[]): string {
  return listSome([...new Set(logins.map(describeLogin))]);
}

function describeLogin({ reader, role, kind, through }: Login): string {
  return `${formatObjectName(reader.name)} reads ${pathOf(role, kind)} through ${through.what}`;
}

function pathOf(role: StaticRole, kind: Login['kind']): string {
  return kind === 'static' ? credentialsPath(role) : `${role.mount}/creds/${role.name}`;
}

/** A static role with its settings in Vault. */
interface SeenRole extends StaticRoleStatus {
  readonly role: StaticRole;
  readonly path: string;
}

/** Each role costs one request to Vault. */
const maxRoles = 50;

async function readRoles(
  { staticRole }: DatabasesInspection,
  logins: readonly Login[],
  call: Call,
): Promise<readonly SeenRole[]> {
  const ofVault = logins.filter(({ kind }) => kind === 'static').map(({ role }) => role);
  const roles = [...new Map(ofVault.map((role) => [credentialsPath(role), role])).values()];
  const limit = pLimit(6);
  const seen = await Promise.all(
    roles.slice(0, maxRoles).map((role) =>
      limit(async () => {
        const status = await orIfUnseen(staticRole(role, call), undefined, call);
        return status && { ...status, role, path: `${role.mount}/static-roles/${role.name}` };
      }),
    ),
  );
  return seen.filter((each) => each !== undefined);
}

/**
 * Finds users whose password both Vault and an operator set. The operator doesn't notice Vault's new password. At its
 * next reconcile it restores its own, and Vault keeps serving the invalid one. CloudNativePG reconciles when its
 * Cluster changes or PostgreSQL starts; mariadb-operator every ten hours.
 */
function checkTwoMasters(roles: readonly SeenRole[], users: readonly OperatedUser[]): readonly Finding[] {
  return roles.flatMap(({ user, path }) => {
    const same = users.filter((each) => each.user === user);
    const [first] = same;
    if (first === undefined) return [];
    const where = same.map((each) => `${each.kind} ${formatObjectName(each)}`);
    return [
      findings.warning(
        `Vault and ${first.operator} both set the password of ${user}: its app is locked out when ${first.operator} puts its own back`,
        `${path}, ${listSome([...new Set(where)])}; whether on one server can’t be seen from here`,
        separate(first, path),
      ),
    ];
  });
}

function separate({ kind, namespace, name, user, isOwner }: OperatedUser, path: string): Text {
  const object = `${kind} ${namespace}/${name}`;
  if (isOwner) {
    return [
      `${user} owns the database of ${object}, whose password CloudNativePG always sets. Give the app another user, and that a role in Vault. Then: `,
      { code: `bao delete ${path}` },
    ];
  }
  const field = kind === 'MariaDB User' ? 'passwordSecretKeyRef' : 'passwordSecret';
  const place = kind === 'Cluster' ? `${user} in spec.managed.roles` : 'its spec';
  return [`In ${object}, take `, { code: field }, ` from ${place}: then only Vault sets it`];
}

/**
 * After each read through a store, External Secrets revokes its token, and Vault drops the user that the token
 * created. The ExternalSecret stays Ready.
 */
function checkEndedAtOnce(logins: readonly Login[]): readonly Finding[] {
  const ended = logins.filter(({ kind, through }) => kind === 'dynamic' && !through.isGenerator);
  const [first] = ended;
  if (first === undefined) return [];
  return [
    findings.error(
      'database users end as soon as they are read: the store revokes its token, and Vault drops the user',
      describeLogins(ended),
      [
        'Have Vault keep one user, and read ',
        { code: `static-creds/${first.role.name}` },
        ' there; or use the generator VaultDynamicSecret in place of the store',
      ],
    ),
  ];
}

/** A dynamic user that expires before External Secrets reads the next one. */
interface ShortLived {
  readonly login: Login;
  readonly longestMs: number;
}

async function findShortLived(
  { dynamicRole }: DatabasesInspection,
  logins: readonly Login[],
  call: Call,
): Promise<readonly ShortLived[]> {
  const made = logins.filter(({ kind, through }) => kind === 'dynamic' && through.isGenerator);
  const limit = pLimit(6);
  const found = await Promise.all(
    made.slice(0, maxRoles).map((login) =>
      limit(async () => {
        const { longestMs } = (await orIfUnseen(dynamicRole(login.role, call), undefined, call)) ?? {};
        const nextMs = refreshMs(login.reader);
        const isShort = longestMs !== undefined && nextMs !== undefined && longestMs <= nextMs;
        return isShort ? { login, longestMs } : undefined;
      }),
    ),
  );
  return found.filter((each) => each !== undefined);
}

function checkLives(shortLived: readonly ShortLived[]): readonly Finding[] {
  const [first] = shortLived;
  if (first === undefined) return [];
  const evidence = shortLived.map(
    ({ login: { reader, role }, longestMs }) =>
      `${formatObjectName(reader.name)} reads again after ${reader.refreshInterval}, ${role.mount}/roles/${role.name} has default_ttl ${longestMs / 1000}s`,
  );
  return [
    findings.error('database users end before the next ones are read', listSome([...new Set(evidence)]), [
      'Have each ExternalSecret read sooner: ',
      { code: `refreshInterval: ${Math.max(1, Math.floor(first.longestMs / 120_000))}m` },
    ]),
  ];
}

/** A dynamic user expires with the token that created it, and only Vault knows that token's lifetime. */
function checkTokens(logins: readonly Login[]): readonly Finding[] {
  const made = logins.filter(({ kind, through }) => kind === 'dynamic' && through.isGenerator);
  const once = made.filter(({ reader }) => refreshMs(reader) === undefined);
  const again = made.filter(({ reader }) => refreshMs(reader) !== undefined);
  return [
    ...(once.length === 0
      ? []
      : [
          findings.error(
            'database users end, and External Secrets never reads the next ones',
            describeLogins(once),
            [
              'Set ',
              { code: 'refreshPolicy: Periodic' },
              ' and a ',
              { code: 'refreshInterval' },
              ' shorter than the token_ttl of the generator’s role',
            ],
          ),
        ]),
    ...(again.length === 0 ? [] : [unseenTokens(again)]),
  ];
}

function unseenTokens(logins: readonly Login[]): Finding {
  const longestFirst = logins.toSorted((a, b) => (refreshMs(b.reader) ?? 0) - (refreshMs(a.reader) ?? 0));
  const evidence = longestFirst.map(({ reader, through }) => {
    const by = through.auth === undefined ? through.what : `Vault’s role ${through.auth.role}`;
    return `${formatObjectName(reader.name)} reads again after ${reader.refreshInterval}, by ${by}`;
  });
  return findings.unknown(
    'whether database users live until the next ones are read',
    listSome([...new Set(evidence)]),
    lengthenToken(longestFirst),
  );
}

function lengthenToken(logins: readonly Login[]): Text {
  const first = logins.find(({ through }) => through.auth !== undefined);
  const { auth } = first?.through ?? {};
  if (auth === undefined) return 'The token of each generator has to live longer than that and a restart.';
  const hours = Math.ceil((2 * (refreshMs(first?.reader) ?? 0)) / 3_600_000);
  return [
    'A person who may: ',
    { code: `bao read auth/${auth.mountPath}/role/${auth.role}` },
    ' should say a token_ttl longer than that and a restart, or 0, which is 32 days. To change it: ',
    { code: `bao write auth/${auth.mountPath}/role/${auth.role} token_ttl=${hours}h` },
  ];
}

/** Returns undefined if the ExternalSecret doesn't refresh periodically. */
function refreshMs(reader: SecretSummary | undefined): number | undefined {
  const interval = parseDuration(reader?.refreshInterval ?? '');
  return reader?.refreshPolicy === 'Periodic' && interval > 0 ? interval : undefined;
}

function checkTtl(logins: readonly Login[]): readonly Finding[] {
  const taking = logins.filter(({ takesTtl }) => takesTtl);
  if (taking.length === 0) return [];
  return [
    findings.warning(
      'Secrets take the ttl of a database password: they change at every refresh, and Reloader restarts their apps each time',
      describeLogins(taking),
      [
        'Take only the login, in the ExternalSecret’s spec.target: ',
        { code: 'template: { data: { username: "{{ .username }}", password: "{{ .password }}" } }' },
      ],
    ),
  ];
}

/** A login, with a workload that keeps the old credentials when they change. */
interface Forgotten extends Login {
  readonly workload: Workload;
}

async function findForgotten(
  { workloadsUsing }: DatabasesInspection,
  logins: readonly Login[],
  call: Call,
): Promise<readonly Forgotten[]> {
  const found = await Promise.all(
    logins.map(async (login) => {
      const { name, targetSecret } = login.reader;
      const using = await orIfUnseen(workloadsUsing(name.namespace, targetSecret, call), [], call);
      return using.filter(keepsOldValue).map((workload) => ({ ...login, workload }));
    }),
  );
  return found.flat();
}

/**
 * Whether the workload keeps the old value until someone restarts it. A CronJob reads the new value on its next run.
 */
function keepsOldValue({ kind, uses, replicas, restartedBy }: Workload): boolean {
  const isFixed = uses.includes('env') || uses.includes('subPath');
  return isFixed && kind !== 'CronJob' && replicas > 0 && restartedBy.who !== 'reloader';
}

/** Within a year, homelab apps are restarted for some other reason anyway. */
const longMs = 365 * 24 * 3_600_000;

function checkRotated(forgotten: readonly Forgotten[], roles: readonly SeenRole[]): readonly Finding[] {
  const soon = forgotten.flatMap((login) => {
    const seen = roles.find(({ role }) => credentialsPath(role) === credentialsPath(login.role));
    if (login.kind === 'dynamic' || seen === undefined || (seen.periodMs ?? 0) >= longMs) return [];
    const { path, user, periodMs } = seen;
    const when = periodMs === undefined ? 'rotation_schedule' : `rotation_period ${periodMs / 1000}s`;
    return [{ ...login, path, user, says: `${describeWorkload(login)}: ${path} has ${when}` }];
  });
  const [first] = soon;
  if (first === undefined) return [];
  return [
    findings.warning(
      'apps lose their database login by themselves: Vault sets a new password, and nothing restarts them',
      listSome([...new Set(soon.map(({ says }) => says))]),
      [
        'For each: ',
        { code: `bao write ${first.path} username=${shellWord(first.user)} rotation_period=8760h` },
        '. For a new one, ',
        { code: `/secret rotate ${formatObjectName(first.reader.name)}` },
        ' restarts the app, too. Or ',
        ...byReloader(first),
      ],
    ),
  ];
}

/** Threat: a database username that runs code in the shell of the person who pastes the command. */
function shellWord(text: string): string {
  return /^[\w.@-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

function checkRenewed(forgotten: readonly Forgotten[]): readonly Finding[] {
  const ending = forgotten.filter(
    ({ kind, through, reader }) =>
      kind === 'dynamic' && through.isGenerator && refreshMs(reader) !== undefined,
  );
  const [first] = ending;
  if (first === undefined) return [];
  return [
    findings.warning(
      'apps lose their database login by themselves: their user ends, and nothing restarts them with the next one',
      listSome([
        ...new Set(ending.map((each) => `${describeWorkload(each)}: ${pathOf(each.role, each.kind)}`)),
      ]),
      ['For each, ', ...byReloader(first)],
    ),
  ];
}

function describeWorkload({ workload }: Forgotten): string {
  return `${workload.kind} ${formatObjectName(workload)}`;
}

function byReloader(login: Forgotten) {
  return [
    'have Reloader restart it: ',
    { code: 'reloader.stakater.com/auto: "true"' },
    ` in the annotations of ${describeWorkload(login)}`,
  ];
}

function clientsOf(logins: readonly Login[]): readonly VaultClient[] {
  return [...new Map(logins.map(({ through }) => [through.what, through])).values()];
}
