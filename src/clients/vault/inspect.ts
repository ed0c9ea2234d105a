/** Runs the doctor checks for Vault. */

import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import type { Call } from '../../core/call.ts';
import type { Text } from '../../core/card.ts';
import { type ChatelaineError, isFault } from '../../core/errors.ts';
import type { VaultMount, VaultPath } from '../../core/names.ts';
import { count, trimEndSlashes } from '../../core/text.ts';
import {
  checkClock,
  type Finding,
  findingsFor,
  type Inspector,
  listSome,
  type MakeProblem,
} from '../../ports/inspector.ts';
import {
  credentialsPath,
  isExpiringSoon,
  type Replica,
  type SecretMetadata,
  type StaticRole,
  undeleteCommand,
} from '../../ports/vault.ts';
import { getMetadata, type Kv, parseAnswer } from './read.ts';
import { fetchReplicas, type ReplicaAddress, raftPath } from './replicas.ts';
import { type Attempt, answerFault, CapabilitiesSelf, sendRequest, type Wire } from './request.ts';
import { actorHeaders, type IssuedToken, logIn, revokeToken, type VaultAuth } from './session.ts';

export interface VaultInspection {
  readonly wire: Wire;
  readonly mount: VaultMount;
  readonly auth: VaultAuth;
  readonly replicas: readonly ReplicaAddress[];
  readonly reads: (call: Call) => Promise<VaultReads>;
}

/**
 * Checks Vault from the bot's point of view. It logs in separately and revokes that token afterwards, because the
 * token in use may predate a breaking change to the role.
 */
export function createVaultInspector(inspection: VaultInspection): Inspector {
  const { wire, auth, replicas } = inspection;
  return {
    area: 'Vault',
    async inspect(call) {
      const states = await fetchReplicas(replicas, wire, call.signal);
      const clocks = await inspectClocks(replicas, wire, call.signal);
      const login = await inspectLogin(wire, auth, call.signal);
      const { issued } = login;
      const rest =
        issued === undefined
          ? [findings.unknown('what the bot may do in Vault', 'it takes a login to ask')]
          : await inspectWithToken(inspection, issued.token, call);
      return [...checkReplicas(states), ...clocks, ...login.findings, ...rest, ...manualChecks(auth)];
    },
  };
}

/**
 * Compares each Vault node's clock (its Date header) with the bot's. Unreachable nodes are reported by another check.
 */
export async function inspectClocks(
  replicas: readonly ReplicaAddress[],
  { transport, clock }: Pick<Wire, 'transport' | 'clock'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const found = await Promise.all(
    replicas.map(async ({ name, address }) => {
      const before = clock.now();
      const url = `${trimEndSlashes(address)}/v1/sys/seal-status`;
      const attempt = { method: 'GET', url, headers: { 'x-vault-request': 'true' }, signal };
      const answer = await transport.send(attempt).catch(() => undefined);
      const theirs = Date.parse(answer?.header('date') ?? '');
      if (Number.isNaN(theirs)) return [];
      return [checkClock(findings, name, { server: theirs, before, after: clock.now() })];
    }),
  );
  return found.flat();
}

export interface LoginInspection {
  readonly findings: readonly Finding[];
  readonly issued?: IssuedToken;
}

/** Logs in as the bot would after a restart. A token that is still valid doesn't prove that the role still works. */
export async function inspectLogin(
  wire: Wire,
  auth: VaultAuth,
  signal: AbortSignal,
): Promise<LoginInspection> {
  try {
    const issued = await logIn(wire, auth, signal);
    return {
      issued,
      findings: [loggedIn(auth, issued), ...checkPolicies(issued), ...checkLifetime(auth, issued)],
    };
  } catch (error) {
    if (!isFault(error)) throw error;
    // Sealed or unreachable nodes are also reported by another check.
    if (error.code !== 'vault-login') return { findings: [findingsFor('Vault').fromError('error', error)] };
    return { findings: [await refusedLogin(error, auth, wire.clock.now())] };
  }
}

function loggedIn(auth: VaultAuth, { policies }: IssuedToken): Finding {
  const how =
    auth.kind === 'kubernetes' ? `auth/${auth.mount}, role ${auth.role}` : `the token in ${auth.file}`;
  return findings.ok('the bot can log in', `${how}: policies ${policies.join(', ') || 'none'}`);
}

function checkPolicies({ policies }: IssuedToken): readonly Finding[] {
  const evidence = `the token's policies: ${policies.join(', ') || 'none'}`;
  const role = {
    code: 'bao write auth/kubernetes/role/chatelaine token_policies=chatelaine token_no_default_policy=true',
  };
  const fix = [role, ', and the rest as manifests/vault/setup.sh has it'];
  if (policies.includes('root')) {
    return [
      findings.error(
        "the bot has the root's token: it may do everything, and read every secret",
        evidence,
        fix,
      ),
    ];
  }
  const others = policies.filter((name) => name !== 'default');
  return [
    ...(policies.includes('default')
      ? [
          findings.warning(
            'the token has the policy `default`, which gives more than the bot needs',
            evidence,
            fix,
          ),
        ]
      : []),
    ...(others.length > 1
      ? [findings.warning('the token has several policies, whose rights add up', evidence, fix)]
      : []),
  ];
}

function checkLifetime(auth: VaultAuth, { ttl }: IssuedToken): readonly Finding[] {
  if (auth.kind === 'kubernetes' && ttl > 0) return [];
  const evidence =
    ttl === 0
      ? 'the token never ends'
      : `the token is kept in ${auth.kind === 'kubernetes' ? auth.tokenFile : auth.file}`;
  return [
    findings.warning('the bot does not log in with a token that ends by itself', evidence, [
      'Use ',
      { code: 'vault.auth.kubernetes' },
      ', with the role of manifests/vault/setup.sh',
    ]),
  ];
}

async function refusedLogin(
  { wrong, next }: ChatelaineError,
  auth: VaultAuth,
  now: number,
): Promise<Finding> {
  const claims = auth.kind === 'kubernetes' ? await readClaims(auth.tokenFile) : undefined;
  if (claims === undefined)
    return findings.error(`the bot can't log in: ${wrong}`, 'Vault refused the login', next);
  const { aud, sub, exp } = claims;
  const ended = exp !== undefined && exp * 1000 < now ? ', and it has ended' : '';
  const evidence = `the token is of ${sub || 'nobody'}, for the audience ${aud.join(', ') || 'none'}${ended}`;
  return findings.error(`the bot can't log in: ${wrong}`, evidence, next);
}

/**
 * The ServiceAccount token claims that determine whether a login succeeds. They aren't secret. The signature is
 * ignored.
 */
const Claims = z.object({
  aud: z.union([z.string().transform((one) => [one]), z.array(z.string())]).catch([]),
  sub: z.string().catch(''),
  exp: z.number().optional().catch(undefined),
});

async function readClaims(file: string): Promise<z.infer<typeof Claims> | undefined> {
  try {
    const payload = (await readFile(file, 'utf8')).split('.')[1] ?? '';
    return Claims.safeParse(JSON.parse(Buffer.from(payload, 'base64url').toString('utf8'))).data;
  } catch {
    return undefined;
  }
}

/** The maximum number of paths, and of roles, whose capabilities are checked. They all go in one request. */
const maxPathsToInspect = 200;

async function inspectWithToken(
  inspection: VaultInspection,
  token: string,
  call: Call,
): Promise<readonly Finding[]> {
  const { wire, mount, auth } = inspection;
  const headers = { ...actorHeaders(call), 'x-vault-token': token };
  const kv: Kv = {
    mount,
    clock: wire.clock,
    ask: (attempt, request, { signal }) =>
      sendRequest(wire, attempt, { ...request, headers: { ...request.headers, ...headers } }, signal),
  };
  try {
    const all = await inspection.reads(call);
    const paths = all.paths.slice(0, maxPathsToInspect);
    const reads = { paths, staticRoles: all.staticRoles.slice(0, maxPathsToInspect) };
    const [rights, secrets] = await Promise.all([
      inspectRights(kv, reads, call),
      inspectPaths(kv, { paths, awaited: all.awaited }, call),
    ]);
    return [...rights, ...secrets];
  } finally {
    if (auth.kind === 'kubernetes') await revokeToken(wire, headers);
  }
}

async function inspectRights(kv: Kv, reads: VaultReads, call: Call): Promise<readonly Finding[]> {
  const path = 'sys/capabilities-self';
  const attempt: Attempt = {
    doing: 'asking Vault what the bot may do',
    path,
    capability: 'update',
    writes: false,
  };
  const request = { method: 'POST', path, json: { paths: pathsToAsk(kv.mount, reads) } } as const;
  const answer = await kv.ask(attempt, request, call);
  if (answer.status === 403) {
    return [
      findings.warning(
        'the policy is not the one of this version: the bot may not ask what it may do',
        'update on sys/capabilities-self is refused; so its other rights are not known',
        writePolicy,
      ),
    ];
  }
  if (answer.status !== 200) return [findings.fromError('unknown', answerFault(attempt, answer))];
  const { data } = parseAnswer(attempt, CapabilitiesSelf, answer);
  return checkCapabilities(kv.mount, reads, new Map(Object.entries(data)));
}

/** Lower than the limit for capabilities, because each path's metadata takes its own request. */
const maxPathsToRead = 50;

/** Checks that the secrets exist and that their versions are protected, without reading any value. */
export async function inspectPaths(
  kv: Kv,
  { paths, awaited = [] }: Pick<VaultReads, 'paths' | 'awaited'>,
  call: Call,
): Promise<readonly Finding[]> {
  const read = await Promise.all(
    paths.slice(0, maxPathsToRead).map(async (path) => {
      const metadata = await getMetadata(kv, path, call).catch((error: unknown) => {
        if (isFault(error, 'vault-missing')) return undefined;
        // Missing permissions are reported by the policy check.
        if (isFault(error)) return 'unseen' as const;
        throw error;
      });
      return { path, where: `${kv.mount}/${path}`, metadata };
    }),
  );
  // A path can have metadata before its first value is written.
  const isMissing = ({ metadata }: (typeof read)[number]): boolean =>
    metadata === undefined || (metadata !== 'unseen' && metadata.currentVersion === 0);
  const existing = read.flatMap((each) =>
    typeof each.metadata === 'object' && !isMissing(each)
      ? [{ where: each.where, metadata: each.metadata }]
      : [],
  );
  const missing = read
    .filter((each) => isMissing(each) && !awaited.includes(each.path))
    .map(({ where }) => where);
  return [
    ...checkMissing(missing),
    ...checkVersions(existing),
    ...checkExpiry(kv, existing),
    checkCas(kv, existing),
  ];
}

function checkMissing(missing: readonly string[]): readonly Finding[] {
  if (missing.length === 0) return [];
  const fix = 'Write a first value there, or fix the key in the ExternalSecret.';
  return [
    findings.warning(
      `ExternalSecrets read ${count(missing.length, 'path')} never written to`,
      listSome(missing),
      fix,
    ),
  ];
}

type ReadSecrets = readonly { readonly where: string; readonly metadata: SecretMetadata }[];

/** With fewer versions than this, one day's rotations can push out the last version that was verified to work. */
const fewVersions = 4;

function checkVersions(existing: ReadSecrets): readonly Finding[] {
  const gone = existing.filter(({ metadata }) => metadata.versions.at(-1)?.state !== 'live');
  const [firstGone] = gone;
  const few = existing.filter(
    ({ metadata }) => metadata.maxVersions < fewVersions && metadata.maxVersionsIs === 'exact',
  );
  const [firstFew] = few;
  return [
    ...(firstGone === undefined
      ? []
      : [
          findings.warning(
            'the newest version is deleted where ExternalSecrets read',
            listSome(gone.map(({ where }) => where)),
            [
              { code: undeleteCommand(firstGone.where, firstGone.metadata.currentVersion) },
              ', or a new value',
            ],
          ),
        ]),
    ...(firstFew === undefined
      ? []
      : [
          findings.warning(
            'so few versions are kept that rotations soon drop the last one that was proven',
            listSome(few.map(({ where, metadata }) => `${where}: ${metadata.maxVersions}`)),
            ['For each: ', { code: `bao kv metadata patch -max-versions=500 ${firstFew.where}` }],
          ),
        ]),
  ];
}

function checkExpiry({ clock }: Kv, existing: ReadSecrets): readonly Finding[] {
  const expiring = existing.filter(({ metadata }) => isExpiringSoon(metadata, clock.now()));
  if (expiring.length === 0) return [];
  return [
    findings.warning(
      'Vault will soon delete the newest version of a secret that is in use',
      listSome(expiring.map(({ where }) => where)),
      [
        'Rotate each secret. To stop new versions from expiring, first turn off ',
        { code: 'delete_version_after' },
        ' on the path and the mount.',
      ],
    ),
  ];
}

/** Check-and-set is required if either the path or the mount says so, but the bot can read only the path's setting. */
function checkCas({ mount }: Kv, existing: ReadSecrets): Finding {
  if (existing.length > 0 && existing.every(({ metadata }) => metadata.casRequired)) {
    return findings.ok(
      'check-and-set is required for each secret',
      `cas_required in the metadata of ${count(existing.length, 'path')}`,
    );
  }
  return findings.unknown(
    `whether ${mount} requires check-and-set, and how many versions it keeps`,
    `the paths don't say it themselves, and the bot has no right to read ${mount}/config`,
    [
      'A person who may: ',
      { code: `bao read ${mount}/config` },
      ' should say cas_required true and max_versions 500 or more. To change one: ',
      { code: `bao write ${mount}/config max_versions=500` },
    ],
  );
}

/** Reports whether Vault has an active node, and any node that is unavailable. */
export function checkReplicas(replicas: readonly Replica[]): readonly Finding[] {
  const active = replicas.find(({ state }) => state === 'active');
  const serving = active !== undefined;
  const each = replicas.flatMap((replica) => checkReplica(replica, active));
  const first = serving
    ? findings.ok('a replica is active', `${active.name} at ${active.address}`)
    : findings.error('no replica is active: no secret can be read or written', describe(replicas), [
        'See each with ',
        { code: '/vault status' },
        ', and what unseals it',
      ]);
  return [first, ...each, ...checkServerVersions(replicas)];
}

function checkReplica(replica: Replica, active: Replica | undefined): readonly Finding[] {
  const { name, address, state, unseal, unsealKey, why } = replica;
  const report = active === undefined ? findings.error : findings.warning;
  if (state === 'sealed' && unsealKey !== undefined) {
    const fix = `Its ${unsealKey} unseals it, not shares: check that key and the log of ${name}, then restart ${name}.`;
    return [report(`${name} is sealed`, `${address} says so`, fix)];
  }
  if (state === 'sealed') {
    const given = unseal === undefined ? '' : `, ${unseal.given} of ${unseal.needed} shares given`;
    const command = `bao operator unseal -address=${address}`;
    return [
      report(`${name} is sealed`, `${address} says so${given}`, ['People with a share: ', { code: command }]),
    ];
  }
  if (state === 'uninitialised') {
    return [
      report(`${name} is not initialised`, `${address} says so`, [
        {
          code:
            active === undefined
              ? `bao operator init -address=${address}`
              : `bao operator raft join -address=${address} ${active.address}`,
        },
      ]),
    ];
  }
  if (state === 'unreachable') {
    const fix = `Look at vault.address and vault.replicas, at the pod, and at the network policy between the two.`;
    return [report(`${name} can't be reached`, `${address} ${why ?? 'gave no answer'}`, fix)];
  }
  return [];
}

function describe(replicas: readonly Replica[]): string {
  return replicas
    .map(({ name, state, why }) => `${name} ${state}${why === undefined ? '' : ` (${why})`}`)
    .join(', ');
}

/** Different versions are normal only during an upgrade. */
function checkServerVersions(replicas: readonly Replica[]): readonly Finding[] {
  const versions = new Set(replicas.flatMap(({ version }) => version ?? []));
  if (versions.size < 2) return [];
  return [
    findings.warning(
      'the replicas run different versions',
      replicas.map(({ name, version }) => `${name} ${version ?? 'unknown'}`).join(', '),
      'Finish the upgrade: all replicas at one version.',
    ),
  ];
}

/** Lists the checks that the bot deliberately lacks permission to run, with the commands for a Vault admin. */
export function manualChecks(auth: VaultAuth): readonly Finding[] {
  return [
    findings.unknown(
      'whether the policy lets custom_metadata alone be changed',
      'Vault does not tell a token which parameters it is allowed',
      [
        'A person who may: ',
        { code: 'bao policy read chatelaine' },
        ' against manifests/vault/chatelaine.hcl',
      ],
    ),
    findings.unknown('whether the audit log names who asked', 'reading it takes sudo', [
      'A person who may: ',
      { code: 'bao read sys/config/auditing/request-headers' },
      ' has X-Chatelaine-Actor and X-Chatelaine-Request; ',
      { code: 'bao audit list' },
      ' has a device. Else manifests/vault/setup.sh and server.hcl',
    ]),
    ...(auth.kind === 'kubernetes'
      ? [
          findings.unknown(
            'whether a stronger role is bound to the same ServiceAccount',
            `the bot has no right to read auth/${auth.mount}/role`,
            [
              'A person who may: ',
              { code: `bao list auth/${auth.mount}/role` },
              ', then ',
              { code: `bao read auth/${auth.mount}/role/NAME` },
              ': none but this one may name chatelaine or *',
            ],
          ),
        ]
      : []),
  ];
}

/** The token's capabilities for each path, such as `read`, `deny` or `root`. */
export type Capabilities = ReadonlyMap<string, readonly string[]>;

/** The Vault paths and roles that ExternalSecrets are known to read. */
export interface VaultReads {
  /** Relative to the bot's mount. */
  readonly paths: readonly VaultPath[];
  /** The paths that are still waiting for their value after a merged pull request. */
  readonly awaited?: readonly VaultPath[];
  /** The static roles whose passwords are read. */
  readonly staticRoles: readonly StaticRole[];
}

interface Scope extends VaultReads {
  readonly mount: VaultMount;
  readonly capabilitiesOn: (path: string) => readonly string[];
}

export const findings = findingsFor('Vault');

/** Reports missing and excessive permissions in the bot's policy. */
export function checkCapabilities(
  mount: VaultMount,
  reads: VaultReads,
  capabilities: Capabilities,
): readonly Finding[] {
  const { paths } = reads;
  const capabilitiesOn = (path: string): readonly string[] =>
    (capabilities.get(path) ?? []).filter((each) => each !== 'deny');
  const scope: Scope = { ...reads, mount, capabilitiesOn };
  const excess = findExcess(scope);
  const missing = findMissing(scope);
  return [
    ...missing,
    ...(missing.some(({ state }) => state === 'error')
      ? []
      : [
          findings.ok(
            'the policy gives what the bot needs',
            `sys/capabilities-self for ${count(paths.length || 1, 'path')}`,
          ),
        ]),
    ...checkStaticRoles(scope),
    ...checkRaft(scope),
    ...excess,
    ...(excess.length > 0
      ? []
      : [
          findings.ok(
            'the policy gives no way to read, replace or destroy a secret',
            'sys/capabilities-self',
          ),
        ]),
  ];
}

/** A placeholder that shows what the policy allows on paths created in future. No secret needs to exist here. */
export const examplePath = 'chatelaine-doctor/example' as VaultPath;

/** A group of paths with the capabilities that they must not have. Violations are reported as one finding. */
interface Excess {
  readonly what: string;
  readonly paths: readonly string[];
  readonly isTooMuch: (capability: string) => boolean;
  readonly worse?: MakeProblem;
}

const requiredCapabilities = {
  data: ['create', 'patch'],
  metadata: ['read', 'list', 'patch'],
  subkeys: ['read'],
} as const;

/** The KV endpoints that change old versions of a secret. */
const forbiddenActions = ['undelete', 'destroy'] as const;

/** Access to any of these paths would let the bot grant itself every permission, or read every secret. */
const adminPaths = [
  'sys/policies/acl/chatelaine',
  'sys/mounts',
  'sys/auth',
  'sys/audit',
  'sys/remount',
  'sys/seal',
  'sys/raw/core',
  'sys/storage/raft/snapshot',
  'sys/generate-root/attempt',
  'auth/token/create',
  'auth/token/create-orphan',
  'auth/kubernetes/config',
  'auth/kubernetes/role/chatelaine',
  'identity/entity',
  'identity/group',
];

/** The `default` policy allows these paths. The bot doesn't need them, but they give no access to other values. */
const defaultPolicyPaths = ['cubbyhole/chatelaine', 'sys/wrapping/wrap', 'sys/tools/random'];

/** The suggested fix for policy findings: reapply the policy from manifests/vault. */
export const writePolicy = [
  { code: 'bao policy write chatelaine manifests/vault/chatelaine.hcl' },
  ', narrowed to your paths if you did that before',
] satisfies Text;

function findExcess({ mount, paths, staticRoles, capabilitiesOn }: Scope): readonly Finding[] {
  const all = [...paths, examplePath];
  const on = (part: string): readonly string[] => all.map((path) => `${mount}/${part}/${path}`);
  const isAnything = (): boolean => true;
  const excesses: readonly Excess[] = [
    {
      what: 'the bot may read values',
      paths: [...on('data'), ...staticRoles.map(credentialsPath)],
      isTooMuch: (each) => ['read', 'sudo', 'root'].includes(each),
    },
    {
      what: 'the bot may replace or delete whole secrets',
      paths: on('data'),
      isTooMuch: (each) => ['update', 'delete'].includes(each),
    },
    {
      what: 'the bot may change more of a secret’s metadata than custom_metadata, and so throw versions away',
      paths: on('metadata'),
      isTooMuch: (each) => !requiredCapabilities.metadata.some((may) => may === each),
    },
    {
      // The bot needs only `update`, to soft-delete a secret whose removal was approved.
      what: 'the bot may do more about deleting versions than to delete them so that they can be brought back',
      paths: on('delete'),
      isTooMuch: (each) => each !== 'update',
    },
    {
      what: 'the bot may bring back or destroy versions, or change the mount',
      paths: [...forbiddenActions.flatMap(on), `${mount}/config`],
      isTooMuch: isAnything,
    },
    {
      what: 'the bot may change Vault itself, and so give itself any right',
      paths: adminPaths,
      isTooMuch: isAnything,
    },
    { what: 'the bot may change Raft', paths: [raftPath], isTooMuch: (each) => each !== 'read' },
    {
      what: 'the bot may do what it does not need',
      paths: defaultPolicyPaths,
      isTooMuch: isAnything,
      worse: findings.warning,
    },
  ];
  return excesses.flatMap(({ what, paths: checkedPaths, isTooMuch, worse = findings.error }) => {
    const found = checkedPaths
      .filter((path) => capabilitiesOn(path).some(isTooMuch))
      .map((path) => `${path}: ${capabilitiesOn(path).join(' ')}`);
    return found.length === 0 ? [] : [worse(what, listSome(found), writePolicy)];
  });
}

type Part = keyof typeof requiredCapabilities;

const parts = Object.keys(requiredCapabilities) as readonly Part[];

function findMissing({ mount, paths, capabilitiesOn }: Scope): readonly Finding[] {
  const checkedPaths = paths.length > 0 ? paths : [examplePath];
  const covered = checkedPaths.filter((path) =>
    parts.some((part) => capabilitiesOn(`${mount}/${part}/${path}`).length > 0),
  );
  const outside = checkedPaths.filter((path) => !covered.includes(path));
  if (covered.length === 0) {
    const what =
      paths.length > 0
        ? 'the policy gives nothing on any path that ExternalSecrets read'
        : 'the policy gives nothing on new paths';
    const worse = paths.length > 0 ? findings.error : findings.warning;
    return [worse(what, listSome(checkedPaths.map((path) => `${mount}/data/${path}`)), writePolicy)];
  }
  return [
    ...parts.flatMap((part) =>
      requiredCapabilities[part].flatMap((capability) => {
        const without = covered
          .map((path) => `${mount}/${part}/${path}`)
          .filter((path) => !has(capabilitiesOn(path), capability));
        return without.length === 0
          ? []
          : [
              findings.error(
                `the policy lacks ${capability} on ${mount}/${part}`,
                listSome(without),
                writePolicy,
              ),
            ];
      }),
    ),
    ...(outside.length === 0
      ? []
      : [
          findings.warning(
            `${outside.length} of ${checkedPaths.length} paths that ExternalSecrets read are outside the policy: they can't be rotated`,
            listSome(outside.map((path) => `${mount}/${path}`)),
            writePolicy,
          ),
        ]),
  ];
}

function has(given: readonly string[], capability: string): boolean {
  return given.includes(capability) || given.includes('root');
}

/** These permissions are optional. Without them, the bot can't rotate or check the passwords of static roles. */
function checkStaticRoles({ staticRoles, capabilitiesOn }: Scope): readonly Finding[] {
  const needed = staticRoles.flatMap((role) => rightsOnRole(role));
  const missing = needed.filter(({ path, capability }) => !has(capabilitiesOn(path), capability));
  if (missing.length === 0) return [];
  const mounts = [...new Set(staticRoles.map(({ mount }) => mount))].filter((mount) => mount !== 'database');
  const adding =
    mounts.length === 0
      ? []
      : [
          `In manifests/vault/chatelaine.hcl, repeat the two paths of database for ${listSome(mounts)}. Then: `,
        ];
  return [
    findings.warning(
      'the policy lacks rights on database passwords that Vault sets: the bot can neither rotate nor check them',
      listSome(missing.map(({ path, capability }) => `${capability} on ${path}`)),
      [...adding, ...writePolicy],
    ),
  ];
}

function rightsOnRole({ mount, name }: StaticRole) {
  return [
    { path: `${mount}/static-roles/${name}`, capability: 'read' },
    { path: `${mount}/rotate-role/${name}`, capability: 'update' },
  ];
}

/** This permission is optional. Without it, the Raft state isn't shown. */
function checkRaft({ capabilitiesOn }: Scope): readonly Finding[] {
  if (has(capabilitiesOn(raftPath), 'read')) return [];
  return [
    findings.warning(
      'the policy lacks read on Raft’s state: /vault status can’t show its peers',
      raftPath,
      writePolicy,
    ),
  ];
}

export function pathsToAsk(mount: VaultMount, { paths, staticRoles }: VaultReads): readonly string[] {
  return [
    ...[...paths, examplePath].flatMap((path) => [
      ...parts.map((part) => `${mount}/${part}/${path}`),
      `${mount}/delete/${path}`,
      ...forbiddenActions.map((part) => `${mount}/${part}/${path}`),
    ]),
    ...staticRoles.flatMap((role) => [credentialsPath(role), ...rightsOnRole(role).map(({ path }) => path)]),
    `${mount}/config`,
    raftPath,
    ...adminPaths,
    ...defaultPolicyPaths,
  ];
}
