/** Runs `chatelaine init vault`, which configures Vault for the bot. */

import { matchesGlob } from 'node:path/posix';
import type { Call } from '../../core/async/call.ts';
import { renderShellCommand, shell, type VaultProduct } from '../../core/cards/shell-command.ts';
import { amendError, isKnownError } from '../../core/errors.ts';
import { issuerCronJob } from '../../ports/issuer-job.ts';
import { checksCronJob, checksLabel } from '../../ports/login-job.ts';
import { restoreCronJob } from '../../ports/worker-job.ts';
import { textOf } from '../../proposals/manifests/yaml.ts';
import type { Prompt } from '../interview/prompt.ts';
import { releaseName } from '../release.ts';
import { authCommands, planKubernetesAuth } from './auth.ts';
import { snapshotsName } from './chart-values.ts';
import type { Ownership, RequiredSetting, VaultSettings, VaultSetupTarget } from './settings.ts';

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

const headersPath = 'sys/config/auditing/request-headers';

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
function roleOwnership(
  { owner, account, namespace, policy }: Role,
  found: Readonly<Record<string, unknown>>,
): Ownership {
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
  found: Readonly<Record<string, unknown>>,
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

const workerToken = { token_type: 'batch', token_ttl: '2m' };

function workerSettings({
  worker,
  login,
  audience,
  mount,
  otherMounts = [],
}: VaultSetupTarget): readonly RequiredSetting[] {
  if (worker === undefined) return [];
  const policy = 'chatelaine-restore';
  return [
    policySetting(
      policy,
      'lets the worker read and overwrite secrets, to restore a version',
      workerPolicyFor([mount, ...otherMounts]),
    ),
    roleSetting(
      { login, audience },
      {
        name: worker.role,
        owner: 'worker',
        account: restoreCronJob,
        namespace: worker.namespace,
        policy,
        token: workerToken,
      },
    ),
  ];
}

/** The same rules as in manifests/vault/add-issuer.sh, which explains them. */
function issuerRules(mount: string, path: string, writes: boolean): string {
  if (!writes) return `path "${mount}/data/${path}" {\n  capabilities = ["read"]\n}`;
  return `path "${mount}/data/${path}" {
  capabilities = ["read", "update"]
}
path "${mount}/metadata/${path}" {
  capabilities       = ["patch"]
  allowed_parameters = { "custom_metadata" = [], "metadata_cas" = [] }
}`;
}

/** A policy and a role for each issuer, which reach only the paths of its entries. */
export function issuerVaultSettings({
  worker,
  login,
  audience,
  issuerEntries = [],
}: VaultSetupTarget): readonly RequiredSetting[] {
  if (worker === undefined) return [];
  return [...Map.groupBy(issuerEntries, ({ issuer }) => issuer)].flatMap(([issuer, entries]) => {
    const name = `${worker.role}-${issuer}`;
    const writes = entries.some(({ method }) => method !== 'apply');
    const rules = entries.map(({ mount, path }) => issuerRules(mount, path, writes));
    const purpose = `lets the issuer ${issuer} ${writes ? 'read and write' : 'read'} only the paths of its entries`;
    const account = issuerCronJob(issuer);
    return [
      policySetting(name, purpose, [...new Set(rules)].join('\n')),
      roleSetting(
        { login, audience },
        {
          name,
          owner: 'issuer',
          account,
          namespace: worker.namespace,
          policy: name,
          token: workerToken,
        },
      ),
    ];
  });
}

/** One policy and role for all login checks. */
export function checkVaultSettings({
  worker,
  login,
  audience,
  checkedPaths = [],
}: VaultSetupTarget): readonly RequiredSetting[] {
  if (worker === undefined || checkedPaths.length === 0) return [];
  const name = `${worker.role}-${checksLabel}`;
  const rules = new Set(checkedPaths.map(({ mount, path }) => issuerRules(mount, path, false)));
  return [
    policySetting(name, 'lets the login checks read only their own paths', [...rules].join('\n')),
    roleSetting(
      { login, audience },
      {
        name,
        owner: 'worker',
        account: checksCronJob,
        namespace: worker.namespace,
        policy: name,
        token: workerToken,
      },
    ),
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
  const canLogIn = (found: Readonly<Record<string, unknown>>): boolean =>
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
function describeOmissions(target: VaultSetupTarget): readonly string[] {
  const unread = (target.unreadValues ?? []).map(
    (key) =>
      `▲ Ignoring the chart value ${key}, which has a variable or an unusual character. Check the roles that depend on it yourself.`,
  );
  if (target.snapshots === undefined || sharesSnapshotLogin(target)) return unread;
  return [
    ...unread,
    `▲ Unlike the bot, the snapshot Job logs in at ${target.snapshots.login}/ in the root namespace. Unless its role exists, set up Kubernetes auth for this cluster there, and run:`,
    ...snapshotSettings(target).map(({ command }) => renderShellCommand(command)),
    ...(target.vaultNamespace === undefined
      ? [
          `To use the bot’s auth mount instead, set the chart value snapshots.authMount to ${target.login}, and run this command again.`,
        ]
      : []),
    '',
  ];
}

function requiredSettings(target: VaultSetupTarget): readonly RequiredSetting[] {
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
function describeNamespace({ vaultNamespace }: VaultSetupTarget): readonly string[] {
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
    differences: (found: Readonly<Record<string, unknown>>) => {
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

export interface VaultSetupOptions {
  readonly prompt: Prompt;
  readonly target: VaultSetupTarget;
  /** Undefined if the user has no token. The commands are then only printed. */
  readonly settings: VaultSettings | undefined;
  readonly call: Call;
}

/**
 * unfinished: the bot or the worker still lacks a setting, or the user has no token. In the last two cases, only the
 * snapshot Job lacks one.
 */
export type VaultSetupResult = 'done' | 'unfinished' | 'snapshots-declined' | 'snapshots-failed';

/**
 * Shows the Vault settings that Chatelaine needs and how they differ from the current ones, and applies them if the
 * user confirms. It never changes the mount, other roles, or an auth method that is already configured.
 */
export async function setUpVault(options: VaultSetupOptions): Promise<VaultSetupResult> {
  const { prompt, settings, target, call } = options;
  const { say } = prompt;
  const all = requiredSettings(target);
  const omissions = describeOmissions(target);
  say(...omissions, ...describeNamespace(target));
  if (settings === undefined) {
    say(
      'Run these commands as a Vault or OpenBao admin:',
      '',
      ...all.map(({ command }) => renderShellCommand(command)),
    );
    say(
      '',
      `If Kubernetes auth isn’t enabled at ${target.login}/ yet, run these commands first:`,
      '',
      ...authCommands(target),
      '',
      'If you use HashiCorp Vault, run the same commands with the vault CLI.',
      'If you set BAO_ADDR and BAO_TOKEN (or VAULT_ADDR and VAULT_TOKEN), init vault shows what is missing, and can apply it for you.',
    );
    return 'unfinished';
  }
  const auth = await planKubernetesAuth(settings, target, call);
  say(...auth.missing.map(({ what }) => `  + ${what}`));
  const { changes, kept } = await reportDifferences(all, settings, options);
  const missing = [...auth.missing, ...changes];
  const isDeclined = missing.length > 0 && !(await confirmChanges(missing, settings, options));
  const unapplied = isDeclined ? missing : await applySettings(missing, settings, options);
  if (!areForSnapshots(unapplied)) return 'unfinished';
  if (auth.manualCommand !== undefined) {
    say(
      '',
      '✗ The bot can’t log in yet. Vault runs outside the cluster, so it needs the API server’s URL, its CA certificate, and a token that can create TokenReviews.',
      'Apply manifests/vault/token-reviewer.yaml for a ServiceAccount, create a long-lived token for it, and run:',
      '',
      renderShellCommand(auth.manualCommand, await settings.product(call)),
    );
    return 'unfinished';
  }
  const taken = all.filter(({ path }) => kept.get(path) === 'taken');
  if (!areForSnapshots(taken)) {
    say(
      '',
      '✗ Vault isn’t fully set up. Choose an unused role name in the chart’s values, or replace the setting marked ✗. Then run init vault again.',
    );
    return 'unfinished';
  }
  if (unapplied.length + taken.length > 0) {
    say(
      '',
      '▲ Vault is set up for the bot, but snapshots will fail until their Job has the role and the policy above.',
    );
    return isDeclined ? 'snapshots-declined' : 'snapshots-failed';
  }
  if (missing.length === 0) say('', describeUnchanged(target, kept.size + omissions.length > 0));
  return 'done';
}

function areForSnapshots(settings: readonly RequiredSetting[]): boolean {
  return settings.every(({ isForSnapshots }) => isForSnapshots);
}

function describeUnchanged({ keepsExisting }: VaultSetupTarget, hasWarnings: boolean): string {
  return keepsExisting || hasWarnings
    ? '▲ Nothing was changed in Vault. Check the policy and the role yourself.'
    : '✓ Vault is already set up for Chatelaine.';
}

export const vaultWriteQuestion = {
  key: 'vaultWrite',
  ask: 'Apply the changes now, using your Vault token?',
  hint: 'Secrets, secrets engines, other roles and configured auth methods are not changed.',
  default: false,
} as const;

async function confirmChanges(
  missing: readonly RequiredSetting[],
  settings: VaultSettings,
  options: VaultSetupOptions,
): Promise<boolean> {
  const { prompt } = options;
  const { say } = prompt;
  const product = await settings.product(options.call);
  say(
    '',
    'These commands make the changes:',
    '',
    ...missing.map(({ command }) => renderShellCommand(command, product)),
  );
  const isConfirmed = await prompt.confirm(vaultWriteQuestion).catch((error: unknown) => {
    // A script that checks a working installation has no input for this question.
    const hasNoInput = isKnownError(error, 'stopping') && !prompt.hasPerson && !options.call.signal.aborted;
    if (hasNoInput && areForSnapshots(missing)) return false;
    throw error;
  });
  if (!isConfirmed) say('', 'Nothing was changed in Vault.');
  return isConfirmed;
}

/** Returns the snapshot Job's settings that the token can't write. Throws for any other failure. */
async function applySettings(
  missing: readonly RequiredSetting[],
  settings: VaultSettings,
  { prompt: { say }, call }: VaultSetupOptions,
): Promise<readonly RequiredSetting[]> {
  const denied: RequiredSetting[] = [];
  for (const [index, setting] of missing.entries()) {
    const { what, path, body, isForSnapshots } = setting;
    await settings.write(path, body, call).catch((error: unknown) => {
      if (isForSnapshots && isKnownError(error, 'vault-denied')) {
        denied.push(setting);
        return;
      }
      const done = index - denied.length;
      if (done === 0 || !isKnownError(error)) throw error;
      const doubt = error.outcomeUnknown === true ? ', and possibly this one' : '';
      throw amendError(error, {
        state: `Applied ${done} of ${missing.length} changes in Vault${doubt}. It is safe to run init vault again.`,
      });
    });
    say(
      denied.includes(setting) ? `  ▲ Your token doesn’t have permission to write ${path}.` : `  ✓ ${what}`,
    );
  }
  return denied;
}

function mayReplace({ keepsExisting }: VaultSetupTarget, { path }: RequiredSetting): boolean {
  return keepsExisting !== true || path.startsWith(headersPath);
}

/** `differences` is undefined if the setting is missing. */
function describeSetting(
  { what }: RequiredSetting,
  differences: readonly string[] | undefined,
): readonly string[] {
  if (differences === undefined) return [`  + ${what}`];
  return [`  ${differences.length === 0 ? '✓' : '~'} ${what}`, ...differences.map((each) => `      ${each}`)];
}

type KeepReason = Exclude<Ownership, 'own'> | 'unreadable' | 'renamed';

const keepReasons: Readonly<Record<KeepReason, string>> = {
  renamed: 'your release may depend on it',
  unreadable: 'your token can’t read it, and another client may depend on it',
  shared: 'another client may depend on it',
  taken: 'it belongs to another client, and Chatelaine can’t use it',
};

function reasonToKeep(
  target: VaultSetupTarget,
  setting: RequiredSetting,
  found: Readonly<Record<string, unknown>> | 'denied' | undefined,
): KeepReason | undefined {
  if (found === undefined || (found !== 'denied' && setting.differences(found).length === 0))
    return undefined;
  if (!mayReplace(target, setting)) return 'renamed';
  if (setting.ownership === undefined) return undefined;
  const ownership = found === 'denied' ? 'unreadable' : setting.ownership(found);
  return ownership === 'own' ? undefined : ownership;
}

function describeKept(
  { path, command }: RequiredSetting,
  reason: KeepReason,
  product: VaultProduct | undefined,
): readonly string[] {
  const line = `  ${reason === 'taken' ? '✗' : '▲'} Keeping ${path} as it is, because ${keepReasons[reason]}.`;
  return reason === 'renamed'
    ? [line]
    : [line, '    If nothing else uses it, you can replace it:', renderShellCommand(command, product)];
}

async function reportDifferences(
  all: readonly RequiredSetting[],
  settings: VaultSettings,
  { prompt, target, call }: VaultSetupOptions,
): Promise<{ readonly changes: readonly RequiredSetting[]; readonly kept: ReadonlyMap<string, KeepReason> }> {
  const changes: RequiredSetting[] = [];
  const kept = new Map<string, KeepReason>();
  for (const setting of all) {
    if (kept.has(setting.onlyFor ?? '')) continue;
    const read = await settings.read(setting.path, call).catch((error: unknown) => {
      if (isKnownError(error, 'vault-denied')) return 'denied' as const;
      throw error;
    });
    const reason = reasonToKeep(target, setting, read);
    if (reason !== undefined) {
      kept.set(setting.path, reason);
      prompt.say(...describeKept(setting, reason, await settings.product(call)));
      continue;
    }
    // Treat an unreadable setting as missing: the user may still have permission to write it.
    const differences = read === 'denied' ? undefined : read && setting.differences(read);
    prompt.say(...describeSetting(setting, differences));
    if (differences?.length !== 0) changes.push(setting);
  }
  return { changes, kept };
}
