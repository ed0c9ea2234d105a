/** Runs `chatelaine init vault`, which configures Vault for the bot. */

import type { Call } from '../../../core/async/call.ts';
import { renderShellCommand, type VaultProduct } from '../../../core/cards/shell-command.ts';
import { amendError, fallBackOn, isKnownError } from '../../../core/errors.ts';
import type { Prompt } from '../interview/prompt.ts';
import { authCommands, planKubernetesAuth } from './auth.ts';
import { describeNamespace, describeOmissions, headersPath, requiredSettings } from './required-settings.ts';
import type { Ownership, RequiredSetting, VaultSettings, VaultSetupTarget } from './settings.ts';

export interface VaultSetupOptions {
  readonly prompt: Prompt;
  readonly target: VaultSetupTarget;
  /** Undefined if the user has no token. The commands are then only printed. */
  readonly settings: VaultSettings | undefined;
  /** Asks whether to apply the changes. Default: `vaultWriteQuestion`. */
  readonly confirm?: (() => Promise<boolean>) | undefined;
  readonly call: Call;
}

/**
 * unfinished: the bot or the worker still lacks a setting, or the user has no token.
 * unchecked: a setting was kept or left out, so it may not work.
 * snapshots-declined, snapshots-failed: only the snapshot Job lacks a setting.
 */
export type VaultSetupResult =
  'done' | 'unchecked' | 'unfinished' | 'snapshots-declined' | 'snapshots-failed';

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
  if (unapplied.length + taken.length > 0) return warnAboutSnapshots(prompt, isDeclined);
  const hasWarnings = kept.size + omissions.length > 0;
  if (missing.length === 0) say('', describeUnchanged(target, hasWarnings));
  return hasWarnings ? 'unchecked' : 'done';
}

function warnAboutSnapshots({ say }: Prompt, isDeclined: boolean): VaultSetupResult {
  say(
    '',
    '▲ Vault is set up for the bot, but snapshots will fail until their Job has the role and the policy above.',
  );
  return isDeclined ? 'snapshots-declined' : 'snapshots-failed';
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
  const { prompt, confirm = () => prompt.confirm(vaultWriteQuestion) } = options;
  const { say } = prompt;
  const product = await settings.product(options.call);
  say(
    '',
    'These commands make the changes:',
    '',
    ...missing.map(({ command }) => renderShellCommand(command, product)),
  );
  const isConfirmed = await confirm().catch((error: unknown) => {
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
    const read = await settings.read(setting.path, call).catch(fallBackOn(['vault-denied'], 'denied'));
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
