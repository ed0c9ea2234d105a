/** Lists the policies, roles and audit headers that Chatelaine needs in Vault. */

import { matchesGlob } from 'node:path/posix';
import { renderShellCommand, shell } from '../../../core/cards/shell-command.ts';
import { issuerCronJob } from '../../../core/ports/issuer-job.ts';
import { checksCronJob, checksLabel } from '../../../core/ports/login-job.ts';
import { restoreCronJob } from '../../../core/ports/worker-job.ts';
import { type PlainMap, textOf } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import { snapshotsName } from './chart-values.ts';
import type { Ownership, RequiredSetting, VaultSetupTarget } from './settings.ts';

/**
 * Returns the policy in manifests/vault/chatelaine.hcl, which explains each rule, for the given mounts. It grants
 * neither `read` nor `update` on secret data.
 */
export function policyFor(mount: string, otherMounts: readonly string[] = []): string {
  return `${[mount, ...otherMounts].map(mountRules).join('\n')}
path "database/static-roles/+" {
  capabilities = ["read"]
}
path "database/rotate-role/+" {
  capabilities = ["update"]
}
path "database/roles/+" {
  capabilities = ["read"]
}
path "auth/lease/+/+/role/+" {
  capabilities = ["read"]
}
path "auth/lease/+/+/role/+/secret-id/lookup" {
  capabilities = ["update"]
}
path "sys/leases/lookup/auth/lease/*" {
  capabilities = ["list", "sudo"]
}
path "sys/leases/lookup" {
  capabilities       = ["update"]
  allowed_parameters = { "lease_id" = ["auth/lease/*"] }
}
path "sys/capabilities-self" {
  capabilities = ["update"]
}
path "sys/storage/raft/autopilot/state" {
  capabilities = ["read"]
}
path "auth/token/lookup-self" {
  capabilities = ["read"]
}
path "auth/token/renew-self" {
  capabilities = ["update"]
}
path "auth/token/revoke-self" {
  capabilities = ["update"]
}`;
}

function mountRules(mount: string): string {
  return `path "${mount}/data/*" {
  capabilities = ["create", "patch"]
}
path "${mount}/metadata/*" {
  capabilities       = ["read", "list", "patch"]
  allowed_parameters = { "custom_metadata" = [], "metadata_cas" = [] }
}
path "${mount}/subkeys/*" {
  capabilities = ["read"]
}
path "${mount}/config" {
  capabilities = ["read"]
}
path "${mount}/delete/*" {
  capabilities = ["update"]
}`;
}

export const headersPath = 'sys/config/auditing/request-headers';

const headers = ['X-Chatelaine-Actor', 'X-Chatelaine-Request'];

/** Returns the policy in manifests/vault/chatelaine-restore.hcl for the given mounts. */
function workerPolicyFor(mounts: readonly string[]): string {
  return mounts.map((mount) => `path "${mount}/data/*" {\n  capabilities = ["read", "update"]\n}`).join('\n');
}

function policySetting(name: string, purpose: string, policy: string): RequiredSetting {
  return {
    what: `policy ${name}: ${purpose}`,
    command: shell`bao policy write ${name} - <<'END'\n${policy}\nEND`,
    path: `sys/policies/acl/${name}`,
    body: { policy },
    differences: (found) =>
      normalisePolicy(textOf(found['policy'])) === normalisePolicy(policy)
        ? []
        : ['the existing rules differ, and will be replaced'],
  };
}

interface Role {
  readonly name: string;
  readonly owner: 'bot' | 'worker' | 'issuer' | 'snapshot Job';
  readonly account: string;
  readonly namespace: string;
  readonly policy: string;
  readonly token: Readonly<Record<string, string>>;
}

/** A role belongs to the bot if it grants what `init vault` would, or if only the bot's own pods can use it. */
function roleOwnership({ owner, account, namespace, policy }: Role, found: PlainMap): Ownership {
  if (normaliseSetting(found['token_policies']) === policy && found['token_no_default_policy'] === true)
    return 'own';
  const accounts = normaliseSetting(found['bound_service_account_names']);
  const namespaces = normaliseSetting(found['bound_service_account_namespaces']);
  // Another snapshot tool may use the same names as the chart.
  if (owner !== 'snapshot Job' && accounts === account && namespaces === namespace) return 'own';
  return admitsAccount({ account, namespace }, found) ? 'shared' : 'taken';
}

function admitsAccount(
  { account, namespace }: Pick<Role, 'account' | 'namespace'>,
  found: PlainMap,
): boolean {
  const admits = (field: string, name: string): boolean =>
    normaliseSetting(found[field])
      .split(',')
      .some((each) => matchesGlob(name, each));
  const admitsNamespace =
    admits('bound_service_account_namespaces', namespace) ||
    Boolean(found['bound_service_account_namespace_selector']);
  return admits('bound_service_account_names', account) && admitsNamespace;
}

function roleSetting(
  { login, audience = 'vault' }: Pick<VaultSetupTarget, 'login' | 'audience'>,
  required: Role,
): RequiredSetting {
  const { name, owner, account, namespace, policy, token } = required;
  const role = {
    bound_service_account_names: account,
    bound_service_account_namespaces: namespace,
    audience,
    token_policies: policy,
    token_no_default_policy: true,
    ...token,
  };
  const fields = Object.entries(role).map(([key, value]) => `${key}=${value}`);
  return {
    what: `role ${name}: only the ${owner}’s ServiceAccount in ${namespace} can log in with it`,
    command: shell`bao write auth/${login}/role/${name} ${fields.join(' ')}`,
    path: `auth/${login}/role/${name}`,
    body: role,
    ...(!name.startsWith(releaseName) && { ownership: (found) => roleOwnership(required, found) }),
    differences: (found) =>
      Object.entries(role).flatMap(([key, wanted]) => {
        const [actual, expected] = [normaliseSetting(found[key]), normaliseSetting(wanted)];
        return actual === expected
          ? []
          : [`${key}: ${actual === 'undefined' || actual === '' ? 'not set' : actual} → ${expected}`];
      }),
  };
}

/** Each of the worker's Jobs logs in with a role of its own. */
function jobRole(
  target: VaultSetupTarget,
  { namespace }: Pick<Role, 'namespace'>,
  role: Omit<Role, 'namespace' | 'token'>,
): RequiredSetting {
  return roleSetting(target, { ...role, namespace, token: { token_type: 'batch', token_ttl: '2m' } });
}

function workerSettings(target: VaultSetupTarget): readonly RequiredSetting[] {
  const { worker, mount, otherMounts = [] } = target;
  if (worker === undefined) return [];
  const policy = 'chatelaine-restore';
  return [
    policySetting(
      policy,
      'lets the worker read and overwrite secrets, to restore a version',
      workerPolicyFor([mount, ...otherMounts]),
    ),
    jobRole(target, worker, { name: worker.role, owner: 'worker', account: restoreCronJob, policy }),
  ];
}

/** The same rules as in manifests/vault/add-issuer.sh, which explains them. */
function issuerRules(mount: string, path: string, writes: boolean): string {
  if (!writes) return `path "${mount}/data/${path}" {\n  capabilities = ["read"]\n}`;
  return `path "${mount}/data/${path}" {
  capabilities = ["read", "update"]
}
path "${mount}/metadata/${path}" {
  capabilities       = ["read", "patch"]
  allowed_parameters = { "custom_metadata" = [], "metadata_cas" = [] }
}`;
}

/** A policy and a role for each issuer, which reach only the paths of its entries. */
export function issuerVaultSettings(target: VaultSetupTarget): readonly RequiredSetting[] {
  const { worker, issuerEntries = [] } = target;
  if (worker === undefined) return [];
  return [...Map.groupBy(issuerEntries, ({ issuer }) => issuer)].flatMap(([issuer, entries]) => {
    const name = `${worker.role}-${issuer}`;
    const writes = entries.some(({ method }) => method !== 'apply');
    const rules = entries.map(({ mount, path }) => issuerRules(mount, path, writes));
    const purpose = `lets the issuer ${issuer} ${writes ? 'read and write' : 'read'} only the paths of its entries`;
    const account = issuerCronJob(issuer);
    return [
      policySetting(name, purpose, [...new Set(rules)].join('\n')),
      jobRole(target, worker, { name, owner: 'issuer', account, policy: name }),
    ];
  });
}

/** One policy and role for all login checks. */
export function checkVaultSettings(target: VaultSetupTarget): readonly RequiredSetting[] {
  const { worker, checkedPaths = [] } = target;
  if (worker === undefined || checkedPaths.length === 0) return [];
  const name = `${worker.role}-${checksLabel}`;
  const rules = new Set(checkedPaths.map(({ mount, path }) => issuerRules(mount, path, false)));
  return [
    policySetting(name, 'lets the login checks read only their own paths', [...rules].join('\n')),
    jobRole(target, worker, { name, owner: 'worker', account: checksCronJob, policy: name }),
  ];
}

/** Another mount may belong to another cluster. Only the root namespace has snapshots. */
function sharesSnapshotLogin({ login, vaultNamespace, snapshots }: VaultSetupTarget): boolean {
  return login === snapshots?.login && vaultNamespace === undefined;
}

/** The snapshot Job's role, and the policy in manifests/vault/vault-snapshots.hcl. */
function snapshotSettings({ snapshots, audience = 'vault' }: VaultSetupTarget): readonly RequiredSetting[] {
  if (snapshots === undefined) return [];
  const path = 'sys/storage/raft/snapshot';
  const token = { token_type: 'batch', token_ttl: '20m' };
  const role = roleSetting(
    { login: snapshots.login, audience },
    { ...snapshots, owner: 'snapshot Job', policy: snapshotsName, token },
  );
  const policy = policySetting(
    snapshotsName,
    'can take a snapshot, but not restore one',
    `path "${path}" {\n  capabilities = ["read"]\n}`,
  );
  const canLogIn = (found: PlainMap): boolean =>
    admitsAccount(snapshots, found) && ['', audience].includes(textOf(found['audience']));
  // A wildcard may cover the path.
  const mayGrant = (rules: string): boolean => rules.includes(path) || /[*+]/.test(rules);
  return [
    // A role that works is kept, even if someone has adjusted it, for example to give a large snapshot more time.
    {
      ...role,
      isForSnapshots: true,
      ownership: (found) => (canLogIn(found) ? 'shared' : (role.ownership?.(found) ?? 'own')),
    },
    {
      ...policy,
      isForSnapshots: true,
      onlyFor: role.path,
      ownership: (found) => (mayGrant(textOf(found['policy'])) ? 'shared' : 'taken'),
    },
  ];
}

/** Describes the parts of the chart's values that the user has to set up. */
export function describeOmissions(target: VaultSetupTarget): readonly string[] {
  const unread = (target.unreadValues ?? []).map(
    (key) =>
      `▲ Ignoring the chart value ${key}, which has a variable or an unusual character. Check the roles that depend on it yourself.`,
  );
  if (target.snapshots === undefined || sharesSnapshotLogin(target)) return unread;
  return [
    ...unread,
    `▲ Unlike the bot, the snapshot Job logs in at ${target.snapshots.login}/ in the root namespace. Unless its role exists, set up Kubernetes auth for this cluster there, and run:`,
    ...snapshotSettings(target).map(({ command }) => renderShellCommand(command)),
    target.vaultNamespace === undefined &&
      `To use the bot’s auth mount instead, set the chart value snapshots.authMount to ${target.login}, and run this command again.`,
    '',
  ].filter((each) => each !== false);
}

export function requiredSettings(target: VaultSetupTarget): readonly RequiredSetting[] {
  const { mount, otherMounts, role: name = releaseName, account = releaseName, namespace } = target;
  const policy = 'chatelaine';
  const token = { token_ttl: '15m', token_max_ttl: '8h' };
  return [
    policySetting(policy, 'can write secrets, but not read them', policyFor(mount, otherMounts)),
    roleSetting(target, { name, owner: 'bot', account, namespace, policy, token }),
    ...workerSettings(target),
    ...issuerVaultSettings(target),
    ...checkVaultSettings(target),
    ...(sharesSnapshotLogin(target) ? snapshotSettings(target) : []),
    ...(target.vaultNamespace === undefined ? headerSettings() : []),
  ];
}

/** Audit settings exist only in the root namespace, which the user may have no access to. */
export function describeNamespace({ vaultNamespace }: VaultSetupTarget): readonly string[] {
  if (vaultNamespace === undefined) return [];
  return [
    `Optional: to log who requested each change, ask an admin of the root namespace to add ${headers.join(' and ')} under sys/config/auditing/request-headers, with hmac=false.`,
    `The settings below belong in the Vault namespace ${vaultNamespace}. Before you run a command yourself, set VAULT_NAMESPACE to that name.`,
    '',
  ];
}

function headerSettings(): readonly RequiredSetting[] {
  return headers.map((name) => ({
    what: `audit header ${name}: logged in plaintext, to trace each request to its requester`,
    command: shell`bao write sys/config/auditing/request-headers/${name} hmac=false`,
    path: `${headersPath}/${name}`,
    body: { hmac: false },
    differences: (found: PlainMap) => {
      const [setting] = Object.entries(found).filter(([key]) => key.toLowerCase() === name.toLowerCase());
      const { hmac } = (setting?.[1] ?? {}) as { readonly hmac?: unknown };
      return hmac === false
        ? []
        : ['the header is currently hashed, and will be logged in plaintext instead'];
    },
  }));
}

/** Strips comments and whitespace, so that policies can be compared. */
function normalisePolicy(policy: string): string {
  return policy.replace(/^\s*(?:#|\/\/).*$/gm, '').replace(/\s+/g, '');
}

const durationsBySeconds: Readonly<Record<string, string>> = {
  '120': '2m',
  '900': '15m',
  '1200': '20m',
  '28800': '8h',
};

/**
 * Normalises a role field for comparison. Vault returns lists and seconds for fields that were written as names and
 * durations.
 */
function normaliseSetting(value: unknown): string {
  const text = Array.isArray(value) ? value.join(',') : `${value as string | number | boolean | undefined}`;
  return durationsBySeconds[text] ?? text;
}
