/**
 * Applies the credential plugin policy of kubectl's `kuberc`. Threat: a downloaded kubeconfig names a program, which
 * would run as the user.
 */

import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, isAbsolute, join, resolve } from 'node:path';
import type { User } from '@kubernetes/client-node';
import { z } from 'zod';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { parseYaml } from '../../../core/formats/yaml.ts';
import { quote } from '../../../core/sanitize.ts';
import { decodeText, isNotUtf8 } from '../../../core/utf8.ts';

/** kubectl 1.35 calls the field `name`, and later versions `command`. */
const Entry = z
  .object({ command: z.string().optional(), name: z.string().optional() })
  .refine(({ command, name }) => !command || !name || command === name)
  .transform(({ command, name }) => command || name || '')
  .refine((command) => command !== '');

const Policy = z.union([
  z.object({
    credentialPluginPolicy: z.enum(['', 'AllowAll', 'DenyAll']).nullish(),
    credentialPluginAllowlist: z.null().optional(),
  }),
  z.object({
    credentialPluginPolicy: z.literal('Allowlist'),
    credentialPluginAllowlist: z.array(Entry).min(1),
  }),
]);

const Preference = z.object({ kind: z.literal('Preference') });

const Plugin = z.looseObject({ command: z.string() });

/** client-node also starts the programs that these settings of an `auth-provider` name. kubectl never does. */
const ProviderProgram = z.union([z.object({ 'cmd-path': z.string() }), z.object({ exec: Plugin })]);

/** Returns the user to log in as. Throws config-invalid if that would start a program that the policy doesn't allow. */
export function applyPluginPolicy(user: User, readEnv: () => NodeJS.ProcessEnv): User {
  const plugin = Plugin.safeParse(user.exec).data;
  const hasProviderProgram = ProviderProgram.safeParse(user.authProvider?.config).success;
  if (plugin === undefined && !hasProviderProgram) return user;
  const env = readEnv();
  const file = findKuberc(env);
  if (file === undefined) return user;
  const { credentialPluginPolicy: policy, credentialPluginAllowlist: allowed } = readPolicy(file, env);
  if (!policy || policy === 'AllowAll') return user;
  if (plugin === undefined || hasProviderProgram)
    throw notAllowed('the program in your kubeconfig’s auth-provider', file);
  // Threat: the kubeconfig gives the plugin its own PATH, on which the same name is another program.
  const command = findAllowed(plugin.command, allowed, env);
  if (command === undefined) throw notAllowed(`your kubeconfig’s plugin ${quote(plugin.command, 200)}`, file);
  return { ...user, exec: { ...plugin, command } };
}

/** Returns the full path of the program, if an entry leads to the same one. */
function findAllowed(
  command: string,
  allowed: readonly string[] | null | undefined,
  env: NodeJS.ProcessEnv,
): string | undefined {
  const program = findProgram(command, env);
  return allowed?.some((each) => findProgram(each, env) === program) ? program : undefined;
}

function findKuberc(env: NodeJS.ProcessEnv): string | undefined {
  if (env['KUBERC'] === 'off' || env['KUBECTL_KUBERC']?.toLowerCase() === 'false') return undefined;
  return env['KUBERC'] || join(env['HOME'] ?? homedir(), '.kube', 'kuberc');
}

/** kubectl only warns if it can't read the default file. Here, a policy that can't be read allows nothing. */
function readPolicy(file: string, env: NodeJS.ProcessEnv): z.infer<typeof Policy> {
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (error) {
    if (!env['KUBERC'] && (error as NodeJS.ErrnoException).code === 'ENOENT') return {};
    throw unknownPolicy(file, isNotUtf8(error) ? 'the file isn’t UTF-8 text' : 'the file can’t be read');
  }
  const documents = parseYaml(text).documents.filter(({ value, problem }) => value || problem);
  if (documents.length === 0) return {};
  const preference = documents.find(({ value, problem }) => !problem && Preference.safeParse(value).success);
  if (preference === undefined) throw unknownPolicy(file, 'the file has no valid Preference');
  const policy = Policy.safeParse(preference.value).data;
  if (policy === undefined)
    throw unknownPolicy(file, 'credentialPluginPolicy or credentialPluginAllowlist is invalid');
  return policy;
}

/** As in kubectl, a bare name is looked up on the PATH, and symbolic links aren't followed. */
function findProgram(command: string, env: NodeJS.ProcessEnv): string | undefined {
  const files =
    basename(command) === command
      ? (env['PATH'] ?? '')
          .split(delimiter)
          .filter((each) => isAbsolute(each))
          .map((each) => join(each, command))
      : [resolve(command)];
  return files
    .flatMap((file) => (process.platform === 'win32' ? [file, `${file}.exe`] : file))
    .find(isProgram);
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

function notAllowed(program: string, file: string): ChatelaineError {
  return refusal(
    `credentialPluginPolicy in ${file} doesn’t allow ${program}`,
    'If you trust the plugin, check that it is installed, and add it to credentialPluginAllowlist.',
  );
}

function unknownPolicy(file: string, cause: string): ChatelaineError {
  return refusal(
    `can’t tell which credential plugins ${file} allows: ${cause}`,
    'Correct the file, or KUBERC.',
  );
}

function refusal(problem: string, next: string): ChatelaineError {
  return errorBeforeChange({ code: 'config-invalid', activity: 'logging in to the cluster', problem, next });
}
