import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';
import type { GitAuth } from './clients/git/connect.ts';
import { connectGit } from './clients/git/connect.ts';
import { createEncrypter } from './clients/sops/write-secret.ts';
import { openSettings } from './clients/vault/settings.ts';
import type { SecretSource } from './config/schema.ts';
import type { Call, Clock } from './core/call.ts';
import { plainText } from './core/card.ts';
import { ChatelaineError } from './core/errors.ts';
import { isRecoverable } from './core/interruption.ts';
import type { Log } from './core/log.ts';
import type { BranchName } from './core/names.ts';
import { SecretValue } from './core/secret-value.ts';
import type { Checkout } from './init/checkout.ts';
import { readCheckout, readRemote } from './init/checkout.ts';
import { parseGitRemote } from './init/configuration.ts';
import type { InitPorts } from './init/init.ts';
import { initialise } from './init/init.ts';
import type { Prompt, PromptOptions } from './init/prompt.ts';
import { Answers, openPrompt } from './init/prompt.ts';
import type { CredentialChecks } from './init/questions.ts';
import { readRelease } from './init/release.ts';
import { setUpVault } from './init/vault.ts';
import type { Surveyor } from './integrations/survey.ts';
import { openSurveyor } from './integrations/survey.ts';
import type { Finding } from './ports/doctor.ts';
import { createSlackInspector } from './slack/doctor.ts';
import { listMembers } from './slack/list-members.ts';
import { exitCodes } from './terminal/cli.ts';

export interface InstallOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly version: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly input: PromptOptions['input'];
  readonly write: (text: string) => void;
  readonly signal: AbortSignal;
  /** Where the command was typed. */
  readonly folder: string;
  /** The file that Node was started with. */
  readonly script: string;
  /** Other addresses of Slack's Web API and of the Git host, for tests. */
  readonly slackApiUrl?: string | undefined;
  readonly gitAddress?: string | undefined;
}

const help = `init: looks at your cluster, asks what it can't see, and writes the folder that has Flux install Chatelaine.
init vault: shows what Chatelaine needs of Vault, what would change there, and does it if you say so.
Run it in the clone of the cluster's repository.

  --repository FOLDER   the clone, if it is another folder than this one
  --kubeconfig FILE     otherwise KUBECONFIG, or ~/.kube/config
  --context NAME        which of the kubeconfig's
  --answers FILE        answers by the names that docs/install.md has; only the others are asked
  --yes                 asks nothing: takes the default of what --answers leaves out
`;

/** Runs `chatelaine init` and returns its exit code. */
export async function runInit(options: InstallOptions, words: readonly string[]): Promise<number> {
  const read = readWords(words);
  if (read === 'help' || read === 'wrong') {
    options.write(help);
    return read === 'help' ? exitCodes.done : exitCodes.usage;
  }
  const { clock, version, signal } = options;
  const checkout = readCheckout(resolve(options.folder, read.repository ?? '.'));
  const answers = readAnswers(read.answers && fileAt(options, read.answers));
  const readSecret = (source: SecretSource): string => readSecretSource(source, options);
  const prompt = openPrompt({ ...options, answers, yes: read.yes === true, readSecret });
  const call: Call = { signal, requestId: randomUUID().slice(0, 8) };
  if (read.isVault) return runVaultSetup(options, { checkout, prompt, call });
  const cluster = openCluster(options, read);
  const ports: InitPorts = {
    survey: async (call) => (await cluster()).survey(call),
    vaultPods: async (address, call) => (await cluster()).vaultPods(address, call),
    isRunning: async (deployment, call) => (await cluster()).isRunning(deployment, call),
    checks: createChecks(options),
    encrypter: createEncrypter({ random: randomBytes, clock }),
    signingKey: () => new SecretValue(randomBytes(32).toString('hex')),
  };
  try {
    const chart = { url: publishedChart(), version };
    const command = commandLine(options, read);
    const isDone = await initialise({ checkout, prompt, ports, chart, command, call });
    return isDone ? exitCodes.done : exitCodes.failed;
  } finally {
    prompt.close();
    await cluster.close();
  }
}

/** What runs `init` again from the folder that the person is in. */
export function commandLine(
  { env, folder, script }: Pick<InstallOptions, 'env' | 'folder' | 'script'>,
  { repository }: Pick<Words, 'repository'>,
): string {
  const inShell = (path: string): string => {
    const short = path.replace(`${env['HOME'] ?? homedir()}/`, '~/');
    return /^[\w@%+=:,./~-]+$/.test(short) ? short : `'${path.replaceAll("'", String.raw`'\''`)}'`;
  };
  const npmPackage = env['npm_package_json'] && dirname(env['npm_package_json']);
  const program =
    npmPackage === undefined
      ? `node ${inShell(script)}`
      : `npm ${npmPackage === folder ? '' : `--prefix ${inShell(npmPackage)} `}start --`;
  return `${program} init${repository === undefined ? '' : ` --repository ${inShell(repository)}`}`;
}

interface Session {
  readonly checkout: Checkout;
  readonly prompt: Prompt;
  readonly call: Call;
}

async function runVaultSetup(options: InstallOptions, session: Session): Promise<number> {
  const { checkout, prompt, call } = session;
  const { namespace, configuration } = readRelease(checkout);
  const { vault } = configuration;
  const settings = openVaultSettings(options, vault.namespace);
  const login = 'kubernetes' in vault.auth ? vault.auth.kubernetes.mount : 'kubernetes';
  const target = { mount: vault.mount, login, namespace };
  try {
    const isDone = await setUpVault({ prompt, settings, target, call });
    return isDone ? exitCodes.done : exitCodes.failed;
  } finally {
    prompt.close();
    await settings?.close();
  }
}

/** With the address and the token that Vault's own program would take; undefined if one is missing. */
function openVaultSettings({ env, clock }: InstallOptions, namespace: string | undefined) {
  const address = env['BAO_ADDR'] ?? env['VAULT_ADDR'];
  const file = join(env['HOME'] ?? homedir(), '.vault-token');
  const kept = existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  const token = env['BAO_TOKEN'] ?? env['VAULT_TOKEN'] ?? kept;
  if (address === undefined || token === undefined) return undefined;
  return openSettings({ address, namespace, token: () => token.trim(), clock });
}

interface Words {
  readonly isVault: boolean;
  readonly repository?: string | undefined;
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
  readonly answers?: string | undefined;
  readonly yes?: boolean | undefined;
}

function readWords(words: readonly string[]): Words | 'help' | 'wrong' {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const options = { repository: text, kubeconfig: text, context: text, answers: text, yes: flag, help: flag };
  try {
    const { values, positionals } = parseArgs({ args: [...words], options, allowPositionals: true });
    if (values.help === true) return 'help';
    const isVault = positionals[0] === 'vault';
    return positionals.length > (isVault ? 1 : 0) ? 'wrong' : { ...values, isVault };
  } catch {
    return 'wrong';
  }
}

function readAnswers(file: string | undefined): Answers {
  if (file === undefined) return {};
  const read = (): unknown => {
    try {
      return parse(readFileSync(file, 'utf8')) ?? {};
    } catch {
      return undefined;
    }
  };
  const answers = Answers.safeParse(read());
  if (answers.success) return answers.data;
  throw new ChatelaineError({
    code: 'config-invalid',
    doing: `reading the answers in ${file}`,
    // Never with what stands there: somebody may have put a token where its file belongs.
    wrong: `it can’t be read, or ${answers.error.issues[0]?.path.map(String).join('.') || 'all of it'} is no answer`,
    state: 'Nothing was written.',
    next: 'It has one line an answer, `alerts: C0123456789`, and secrets as `botToken: { env: NAME }` or `{ file: /path }`.',
  });
}

/** A file as the person names it, who is in another folder than this process. No shell has read what stands in an answer. */
function fileAt({ folder, env }: InstallOptions, file: string): string {
  return resolve(folder, file.replace(/^~(?=\/)/, env['HOME'] ?? homedir()));
}

function readSecretSource(source: SecretSource, options: InstallOptions): string {
  const text =
    'env' in source ? (options.env[source.env] ?? '') : readFileSync(fileAt(options, source.file), 'utf8');
  return text.trim();
}

/** Connects when it is first asked, so that a kubeconfig that can't be read is told like a cluster that doesn't answer. */
function openCluster(
  options: InstallOptions,
  { kubeconfig, context }: Words,
): (() => Promise<Surveyor>) & { close(): Promise<void> } {
  const { clock, log, version } = options;
  let surveyor: Surveyor | undefined;
  const open = async (): Promise<Surveyor> => {
    const file = kubeconfig === undefined ? findKubeconfig(options) : fileAt(options, kubeconfig);
    surveyor ??= openSurveyor({ access: { how: 'kubeconfig', file, context }, clock, log, version });
    return surveyor;
  };
  return Object.assign(open, { close: async () => surveyor?.close() });
}

/** As kubectl finds it. Throws config-invalid where there is none. */
function findKubeconfig(options: InstallOptions): string {
  const { env } = options;
  const named = (env['KUBECONFIG'] ?? '')
    .split(delimiter)
    .flatMap((file) => (file === '' ? [] : fileAt(options, file)))
    .filter((file) => existsSync(file));
  if (named.length > 0) return named.join(delimiter);
  const usual = join(env['HOME'] ?? homedir(), '.kube', 'config');
  if (existsSync(usual)) return usual;
  throw new ChatelaineError({
    code: 'config-invalid',
    doing: 'looking for a kubeconfig',
    wrong: 'there is no kubeconfig',
    state: 'Nothing was written.',
    next: 'Name yours with --kubeconfig FILE or KUBECONFIG, as for kubectl, and run it again.',
  });
}

/** The first thing that the doctor would find wrong. */
function firstError(findings: readonly Finding[]): string | undefined {
  const error = findings.find(({ state }) => state === 'error');
  return error && `${error.what} (${error.evidence}). ${plainText(error.fix ?? '')}`;
}

function createChecks(options: InstallOptions): CredentialChecks {
  const { log, slackApiUrl, clock, version, gitAddress } = options;
  const problemOf = async (tokens: { bot?: string; app?: string }): Promise<string | undefined> => {
    const mode = tokens.app === undefined ? 'http' : 'socket';
    const people = new Map<string, string>();
    const inspector = createSlackInspector({
      botToken: tokens.bot,
      appToken: tokens.app,
      mode,
      slackApiUrl,
      people,
      log,
    });
    return firstError(await inspector.inspect({ signal: options.signal, requestId: 'init' }));
  };
  let botToken: (() => string) | undefined;
  return {
    async slackMembers(token) {
      const wrong = await problemOf({ bot: token() });
      if (wrong !== undefined) return { wrong };
      botToken = token;
      return { answer: await listMembers({ token: token(), apiUrl: slackApiUrl, log }).catch(() => []) };
    },
    async appToken(token) {
      const wrong = await problemOf({ bot: botToken?.(), app: token() });
      return wrong === undefined ? { answer: true } : { wrong };
    },
    async git({ base, ...place }, credentials, call) {
      const auth: GitAuth =
        'token' in credentials
          ? { kind: 'token', read: credentials.token }
          : {
              kind: 'app',
              appId: credentials.app.id,
              installationId: credentials.app.installation,
              privateKey: credentials.privateKey,
            };
      const address = gitAddress ?? place.address;
      const adapter = connectGit({
        ...place,
        address,
        auth,
        base: base as BranchName,
        label: 'chatelaine',
        people: new Map(),
        clock,
        version,
      });
      try {
        const wrong = firstError(await adapter.inspector().inspect(call));
        return wrong === undefined ? { answer: { canProtect: await adapter.canProtect(call) } } : { wrong };
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        return { wrong: `${error.wrong}. ${error.next}` };
      } finally {
        await adapter.close();
      }
    },
  };
}

/** Releases are published by the owner of the repository that this program's own clone came from. An image has none. */
function publishedChart(): string | undefined {
  const place = parseGitRemote(readRemote(join(import.meta.dirname, '..')) ?? '');
  const owner = place?.address === 'https://github.com' ? place.repository.split('/')[0] : undefined;
  return owner && `oci://ghcr.io/${owner.toLowerCase()}/charts/chatelaine`;
}
