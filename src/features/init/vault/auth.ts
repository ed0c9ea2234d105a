/** Plans how to enable Kubernetes auth for the bot, in a Vault whose other clients log in with AppRole or a token. */

import type { Call } from '../../../core/async/call.ts';
import { renderShellCommand, type ShellCommand, shell } from '../../../core/cards/shell-command.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import { quote } from '../../../core/sanitize.ts';
import { isRecord, textOf } from '../../../repository/yaml.ts';
import type { RequiredSetting, VaultSettings, VaultSetupTarget } from './settings.ts';

export interface AuthPlan {
  readonly missing: readonly RequiredSetting[];
  /** The command that the user must complete and run, because `init vault` doesn't have its arguments. */
  readonly manualCommand?: ShellCommand;
}

/**
 * Returns the settings that are missing for Kubernetes auth. An auth method that is already configured is left alone,
 * because other clients depend on it. If the user's token can't read the auth methods, nothing is planned. Throws
 * config-invalid if another kind of method uses the path.
 */
export async function planKubernetesAuth(
  settings: VaultSettings,
  target: VaultSetupTarget,
  call: Call,
): Promise<AuthPlan> {
  const { login } = target;
  try {
    const methods = await settings.read('sys/auth', call);
    if (methods === undefined) return { missing: [] };
    const method = methods[`${login}/`];
    if (!isRecord(method)) return withConfiguration([enableSetting(target)], target);
    if (method['type'] !== 'kubernetes') throw pathTakenError(login, textOf(method['type']));
    const configuration = await settings.read(`auth/${login}/config`, call);
    return configuration === undefined ? withConfiguration([], target) : { missing: [] };
  } catch (error) {
    if (isKnownError(error, 'vault-denied')) return { missing: [] };
    throw error;
  }
}

/** The commands that enable and configure the auth method. */
export function authCommands(target: VaultSetupTarget): readonly string[] {
  const { missing, manualCommand = [] } = withConfiguration([enableSetting(target)], target);
  return [...missing.map(({ command }) => command), manualCommand]
    .flat()
    .map((each) => renderShellCommand(each));
}

function enableSetting({ login }: VaultSetupTarget): RequiredSetting {
  return {
    what: `Kubernetes auth at ${login}/: lets the bot log in with its ServiceAccount`,
    command: shell`bao auth enable -path=${login} kubernetes`,
    path: `sys/auth/${login}`,
    body: { type: 'kubernetes' },
    differences: () => [],
  };
}

const localApiServer = 'https://kubernetes.default.svc';

/**
 * Adds the step that configures the auth method. Vault in the cluster verifies logins with its own ServiceAccount, so
 * the step can be automatic. Vault outside the cluster needs a token for that, so the user gets a command to
 * complete.
 */
function withConfiguration(
  before: readonly RequiredSetting[],
  { login, address }: VaultSetupTarget,
): AuthPlan {
  const path = `auth/${login}/config`;
  if (!isServiceUrl(address)) {
    const fields =
      'kubernetes_host=API_SERVER_URL kubernetes_ca_cert=@CA_FILE token_reviewer_jwt=@TOKEN_FILE';
    return { missing: before, manualCommand: shell`bao write ${path} ${fields} disable_local_ca_jwt=true` };
  }
  const configuration = {
    what: 'Kubernetes auth settings: Vault verifies logins with its own ServiceAccount, which needs the system:auth-delegator role',
    command: shell`bao write ${path} kubernetes_host=${localApiServer}`,
    path,
    body: { kubernetes_host: localApiServer },
    differences: () => [],
  };
  return { missing: [...before, configuration] };
}

/**
 * Whether a URL appears to name a Kubernetes Service. A short hostname such as `vault.security` could also be outside
 * the cluster, so it is accepted only if it starts with `vault` or `openbao`, has port 8200, and doesn't end in a LAN
 * domain.
 */
function isServiceUrl(address: string): boolean {
  const { hostname, port } = new URL(address);
  const isShort =
    port === '8200' && /^(?:vault|openbao)[\w-]*\.(?!(?:lan|local|home|internal)$)[\w-]+$/.test(hostname);
  return isShort || /\.svc(?:\.|$)/.test(hostname);
}

function pathTakenError(login: string, type: string): ChatelaineError {
  return new ChatelaineError({
    code: 'config-invalid',
    activity: `checking the auth method at ${login}/`,
    problem: `the auth method at ${login}/ has type ${quote(type)}, but the bot requires Kubernetes auth`,
    state: 'Nothing was changed in Vault.',
    next: 'Set vault.auth.kubernetes.mount in the bot’s configuration to an unused path, then run init vault again.',
  });
}
