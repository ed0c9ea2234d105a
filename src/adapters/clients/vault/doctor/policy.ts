/** Doctor checks for the bot's Vault policy. */

import type { Call } from '../../../../core/async/call.ts';
import { commandExample } from '../../../../core/cards/message.ts';
import type { VaultMount, VaultPath } from '../../../../core/names/names.ts';
import { type Finding, findingsFor, listSome, type MakeProblem } from '../../../../core/ports/doctor.ts';
import { credentialsPath, type StaticRole } from '../../../../core/ports/vault.ts';
import { writePolicyFix } from '../../../../core/ports/vault-health.ts';
import { count } from '../../../../core/text.ts';
import { parseResponse, queryInfo, responseError } from '../errors.ts';
import { raftPath } from '../raft.ts';
import type { Kv } from '../read.ts';
import { CapabilitiesSelf } from '../schemas.ts';

export async function inspectPolicy(kv: Kv, reads: VaultReads, call: Call): Promise<readonly Finding[]> {
  const path = 'sys/capabilities-self';
  const info = queryInfo('update', path, 'checking the bot’s Vault permissions');
  const request = { method: 'POST', path, json: { paths: pathsToCheck(kv.mount, reads) } } as const;
  const response = await kv.send(info, request, call);
  if (response.status === 403) {
    return [
      findings.warning(
        'the policy doesn’t match this version: the bot can’t check its own permissions',
        'update on sys/capabilities-self is denied, so the other permissions are unknown',
        writePolicyFix,
      ),
    ];
  }
  if (response.status !== 200) return [findings.fromError('unknown', responseError(info, response))];
  const { data } = parseResponse(info, CapabilitiesSelf, response);
  return checkCapabilities(kv.mount, reads, new Map(Object.entries(data)));
}

/** The token's capabilities for each path, such as `read`, `deny` or `root`. */
export type Capabilities = ReadonlyMap<string, readonly string[]>;

/** The Vault paths and roles that ExternalSecrets are known to read. */
export interface VaultReads {
  /** Relative to the bot's mount. */
  readonly paths: readonly VaultPath[];
  /** The paths that are still waiting for their value after a merged pull request. */
  readonly awaited?: readonly VaultPath[];
  /** The paths that need metadata, but no value. */
  readonly metadataOnly?: readonly VaultPath[];
  /** The static roles whose passwords are read. */
  readonly staticRoles: readonly StaticRole[];
}

interface Scope extends VaultReads {
  readonly mount: VaultMount;
  readonly capabilitiesOn: (path: string) => readonly string[];
}

const findings = findingsFor('Vault');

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
            'the policy grants everything the bot needs',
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
            'the policy doesn’t allow reading, replacing or destroying secrets',
            'sys/capabilities-self',
          ),
        ]),
  ];
}

/** A placeholder that shows what the policy allows on paths created in future. No secret needs to exist here. */
export const examplePath = 'chatelaine-doctor/example' as VaultPath;

/** A group of paths with the capabilities that they must not have. Violations are reported as one finding. */
interface ExcessRule {
  readonly what: string;
  readonly paths: readonly string[];
  readonly isExcessive: (capability: string) => boolean;
  readonly report?: MakeProblem;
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

function findExcess({ mount, paths, staticRoles, capabilitiesOn }: Scope): readonly Finding[] {
  const all = [...paths, examplePath];
  const on = (part: string): readonly string[] => all.map((path) => `${mount}/${part}/${path}`);
  const isAnything = (): boolean => true;
  const excesses: readonly ExcessRule[] = [
    {
      what: 'the bot can read secret values',
      paths: [...on('data'), ...staticRoles.map(credentialsPath)],
      isExcessive: (each) => ['read', 'sudo', 'root'].includes(each),
    },
    {
      what: 'the bot can replace or delete entire secrets',
      paths: on('data'),
      isExcessive: (each) => ['update', 'delete'].includes(each),
    },
    {
      what: 'the bot can change metadata other than custom_metadata, which lets it discard versions',
      paths: on('metadata'),
      isExcessive: (each) => !requiredCapabilities.metadata.some((required) => required === each),
    },
    {
      // The bot needs only `update`, to soft-delete a secret whose removal was approved.
      what: 'the policy grants more permissions on the KV delete endpoint than the bot needs',
      paths: on('delete'),
      isExcessive: (each) => each !== 'update',
    },
    {
      what: 'the bot can undelete or destroy versions',
      paths: forbiddenActions.flatMap(on),
      isExcessive: isAnything,
    },
    {
      what: 'the bot can reconfigure the mount',
      paths: [`${mount}/config`],
      isExcessive: (each) => each !== 'read',
    },
    {
      what: 'the bot can reconfigure Vault, which lets it grant itself any permission',
      paths: adminPaths,
      isExcessive: isAnything,
    },
    {
      what: 'the bot can change the Raft configuration',
      paths: [raftPath],
      isExcessive: (each) => each !== 'read',
    },
    {
      what: 'the bot has permissions that it doesn’t need',
      paths: defaultPolicyPaths,
      isExcessive: isAnything,
      report: findings.warning,
    },
  ];
  return excesses.flatMap(({ what, paths: checkedPaths, isExcessive, report = findings.error }) => {
    const found = checkedPaths
      .filter((path) => capabilitiesOn(path).some(isExcessive))
      .map((path) => `${path}: ${capabilitiesOn(path).join(' ')}`);
    return found.length === 0 ? [] : [report(what, listSome(found), writePolicyFix)];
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
        ? 'the policy doesn’t cover any path that ExternalSecrets read'
        : 'the policy doesn’t cover new paths';
    const report = paths.length > 0 ? findings.error : findings.warning;
    return [report(what, listSome(checkedPaths.map((path) => `${mount}/data/${path}`)), writePolicyFix)];
  }
  return [
    ...parts.flatMap((part) =>
      requiredCapabilities[part].flatMap((capability) => {
        const without = covered
          .map((path) => `${mount}/${part}/${path}`)
          .filter((path) => !has(capabilitiesOn(path), capability));
        const what = `the policy lacks ${capability} on ${mount}/${part}`;
        return without.length === 0 ? [] : [findings.error(what, listSome(without), writePolicyFix)];
      }),
    ),
    ...(outside.length === 0
      ? []
      : [
          findings.warning(
            `${outside.length} of ${checkedPaths.length} paths that ExternalSecrets read are outside the policy, so they can’t be rotated`,
            listSome(outside.map((path) => `${mount}/${path}`)),
            writePolicyFix,
          ),
        ]),
  ];
}

function has(granted: readonly string[], capability: string): boolean {
  return granted.includes(capability) || granted.includes('root');
}

/**
 * Warns if the policy doesn't let the bot rotate or check the passwords of database static roles. It is only a
 * warning, because these permissions are optional.
 */
function checkStaticRoles({ staticRoles, capabilitiesOn }: Scope): readonly Finding[] {
  const needed = staticRoles.flatMap((role) => capabilitiesNeededFor(role));
  const missing = needed.filter(({ path, capability }) => !has(capabilitiesOn(path), capability));
  if (missing.length === 0) return [];
  const mounts = [...new Set(staticRoles.map(({ mount }) => mount))].filter((mount) => mount !== 'database');
  const adding =
    mounts.length === 0
      ? []
      : [
          `In manifests/vault/chatelaine.hcl, copy the two database paths for ${listSome(mounts)}. Then run: `,
        ];
  return [
    findings.warning(
      'the policy doesn’t cover database static roles, so the bot can’t rotate or check their passwords',
      listSome(missing.map(({ path, capability }) => `${capability} on ${path}`)),
      [...adding, ...writePolicyFix],
    ),
  ];
}

function capabilitiesNeededFor({ mount, name }: StaticRole) {
  return [
    { path: `${mount}/static-roles/${name}`, capability: 'read' },
    { path: `${mount}/rotate-role/${name}`, capability: 'update' },
  ];
}

/**
 * Warns if the policy doesn't let the bot read the Raft state. It is only a warning, because the bot needs that state
 * only for display.
 */
function checkRaft({ capabilitiesOn }: Scope): readonly Finding[] {
  if (has(capabilitiesOn(raftPath), 'read')) return [];
  return [
    findings.warning(
      `the policy doesn’t allow reading the Raft state, so ${commandExample('vault status')} can’t show peers`,
      raftPath,
      writePolicyFix,
    ),
  ];
}

export function pathsToCheck(mount: VaultMount, { paths, staticRoles }: VaultReads): readonly string[] {
  return [
    ...[...paths, examplePath].flatMap((path) =>
      [...parts, 'delete', ...forbiddenActions].map((part) => `${mount}/${part}/${path}`),
    ),
    ...staticRoles.flatMap((role) => [
      credentialsPath(role),
      ...capabilitiesNeededFor(role).map(({ path }) => path),
    ]),
    `${mount}/config`,
    raftPath,
    ...adminPaths,
    ...defaultPolicyPaths,
  ];
}
