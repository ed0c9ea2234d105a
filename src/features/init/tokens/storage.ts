/** Decides where the bot's tokens are stored: encrypted in Git, or directly in the cluster. */

import { dirname } from 'node:path/posix';
import type { Call } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { formatObjectName, type KeyName, type PlainObjectName } from '../../../core/names/names.ts';
import { tokensSecretName } from '../../../core/names/own-secret.ts';
import type { AppliedSecret } from '../../../core/ports/deployer.ts';
import type { Encrypter } from '../../../core/ports/encrypter.ts';
import type { SecretCreator } from '../../../core/ports/survey.ts';
import type { SecretValue } from '../../../core/secret-value.ts';
import type { BuiltPath } from '../../../repository/built-paths.ts';
import { objectsIn } from '../../../repository/survey.ts';
import { textOf, valueAt } from '../../../repository/yaml.ts';
import type { Checkout } from '../checkout.ts';
import { type Prompt, skipsOptional } from '../interview/prompt.ts';
import { refuseInvalidYaml, refuseOverwrites } from '../overwrites.ts';
import type { ChosenSite } from '../site/choose.ts';
import type { Site } from '../site/site.ts';
import { chooseTokensFile, findSopsRules, type TokensFile } from './file.ts';

export type Tokens = ReadonlyMap<KeyName, SecretValue>;

/**
 * Where the tokens go: in a SOPS file, in a Secret that `init` creates, in a Secret that already exists in the
 * cluster or in Git, or nowhere.
 * Vault is never an option, because the bot must be able to start and alert while Vault is sealed.
 */
export type TokensStorage =
  | { readonly kind: 'sops'; readonly file: TokensFile }
  | { readonly kind: 'cluster' }
  | { readonly kind: 'existing' }
  | TokensInGit
  | { readonly kind: 'none' };

/** A manifest that provides the Secret. `init` can't decrypt it, but the names of its keys are in plaintext. */
interface TokensInGit {
  readonly kind: 'git';
  readonly path: string;
  /** Undefined if the manifest doesn't list them. */
  readonly keys: readonly string[] | undefined;
}

export interface StorageOptions {
  readonly prompt: Prompt;
  readonly checkout: Checkout;
  readonly encrypter: Encrypter;
  /** Absent if the cluster is unreachable. */
  readonly secrets: SecretCreator | undefined;
  /** The Secrets that Flux may have applied from this repository. */
  readonly appliedSecrets: readonly AppliedSecret[];
  /** Whether the bot is running. If so, its Secret must exist, even if the user lacks the permission to check that. */
  readonly isRunning: boolean;
  /** The files that this cluster applies from the clone. */
  readonly appliedFiles: readonly BuiltPath[];
  readonly call: Call;
}

export function tokensSecretOf({ namespace }: Site): PlainObjectName {
  return { namespace, name: tokensSecretName };
}

/** Whether a script may answer the question about creating the Secret. If that were skipped, a pipe's later replies would shift. */
export function answersCreateSecret(prompt: Prompt): boolean {
  return prompt.hasAnswer('createSecret') || (prompt.isInteractive && !prompt.hasPerson);
}

export async function chooseStorage(options: StorageOptions, chosen: ChosenSite): Promise<TokensStorage> {
  const { prompt, checkout, secrets, isRunning, call } = options;
  const inGit = findInRepository(options, chosen);
  if (inGit !== undefined) return inGit;
  const secret = tokensSecretOf(chosen.site);
  const file = findSopsFile(options, chosen.site);
  const state = await secrets?.probe(secret, call);
  const exists = state === 'exists' || (isRunning && state !== 'free');
  // Keep an existing Secret, unless Flux applied it. In that case its encrypted file is no longer in the clone, so
  // the user has deleted it in order to enter the tokens again.
  if (exists && !isManagedByFlux(options, secret)) return keep(prompt, secret);
  if (typeof file !== 'string') {
    refuseOverwrites(checkout, [file]);
    warnOfNewKeys(prompt, chosen, state);
    return { kind: 'sops', file };
  }
  if (exists) return keep(prompt, secret);
  prompt.say('', `▲ The tokens can’t be stored in Git: ${file}`);
  // A new installation always has files to confirm, and that question names the Secret too.
  const isConfirmedLater = chosen.installation === undefined && !prompt.hasAnswer('write');
  return offerCreation(prompt, secret, isConfirmedLater, state);
}

function warnOfNewKeys(prompt: Prompt, { site, installation }: ChosenSite, state: string | undefined): void {
  if (state === 'exists' || (state !== 'free' && installation !== undefined))
    prompt.say(
      '',
      `▲ The file of the Secret ${formatObjectName(tokensSecretOf(site))} isn’t in this clone. If you enter new tokens, they and new signing keys replace any current ones once you push.`,
    );
}

const obstacles = {
  denied: 'this kubeconfig doesn’t have permission',
  unknown: 'the API server didn’t accept a dry run',
  unreachable: 'the cluster is unreachable',
} as const;

async function offerCreation(
  prompt: Prompt,
  secret: PlainObjectName,
  isConfirmedLater: boolean,
  state: 'free' | keyof typeof obstacles = 'unreachable',
): Promise<TokensStorage> {
  if (state !== 'free') {
    prompt.say(`✗ The Secret can’t be created in the cluster either: ${obstacles[state]}.`);
    return { kind: 'none' };
  }
  if (isConfirmedLater && skipsOptional(prompt, 'createSecret')) {
    prompt.say('  They go in a Secret in the cluster, so include it in your backups.');
    return { kind: 'cluster' };
  }
  const isWanted = await prompt.confirm({
    key: 'createSecret',
    ask: `Create the Secret ${formatObjectName(secret)} directly in the cluster?`,
    hint: 'After you confirm, init creates the Secret and, if needed, its namespace. The Secret won’t be in Git, so include it in your backups.',
    default: prompt.isInteractive,
  });
  return { kind: isWanted ? 'cluster' : 'none' };
}

function keep(prompt: Prompt, secret: PlainObjectName): TokensStorage {
  prompt.say(
    '',
    `✓ The Secret ${formatObjectName(secret)} already exists in the cluster. It will be kept, and init doesn’t check its contents.`,
    `  To enter new tokens, run \`kubectl delete secret ${secret.name} -n ${secret.namespace}\`, then run init again. That also replaces the signing keys.`,
  );
  return { kind: 'existing' };
}

function isManagedByFlux({ appliedSecrets }: StorageOptions, { namespace, name }: PlainObjectName): boolean {
  return appliedSecrets.some((each) => each.namespace === namespace && each.name === name);
}

/**
 * Looks next to the installation, and in the other files that this cluster applies. Throws config-invalid if the Secret
 * may be in a file that can't be read, because a second manifest would replace its signing keys.
 */
function findInRepository(
  { checkout: { files }, appliedFiles }: StorageOptions,
  { installation, site }: ChosenSite,
): TokensInGit | undefined {
  const secret = textOf(installation?.values['existingSecret']) || tokensSecretName;
  const nearby = [...files.keys()]
    .filter((path) => installation !== undefined && dirname(path) === dirname(installation.path))
    .map((path) => ({ path, namespace: site.namespace }));
  const candidates = [...nearby, ...appliedFiles]
    .map(({ path, namespace }) => ({ path, namespace, text: files.get(path) ?? '' }))
    .filter(({ text }) => text.includes(secret));
  const found = candidates
    .flatMap(({ path, text, namespace }) => objectsIn(text, namespace).map((object) => ({ ...object, path })))
    .filter(({ namespace = site.namespace }) => namespace === site.namespace)
    .find(({ name, plain }) => [name, valueAt(plain, 'spec', 'target', 'name')].includes(secret));
  if (found === undefined) {
    for (const file of candidates) if (!file.text.includes('{{')) refuseInvalidYaml(file);
    return undefined;
  }
  const keys = ['data', 'stringData'].flatMap((field) => Object.keys(found.plain[field] ?? {}));
  return { kind: 'git', path: found.path, keys: found.kind === 'Secret' ? keys : undefined };
}

/** Returns the file for the encrypted Secret, or the reason why there can't be one. */
function findSopsFile(
  { checkout, encrypter }: StorageOptions,
  { deployer, path, sopsFolder }: Site,
): TokensFile | string {
  if (deployer !== 'Flux') return `${deployer} doesn’t decrypt SOPS files.`;
  const rules = findSopsRules(checkout, path);
  if (rules === undefined) return 'this repository has no .sops.yaml.';
  if (sopsFolder === undefined) return `Flux isn’t set up to decrypt files in ${path}.`;
  try {
    return chooseTokensFile(encrypter, checkout, { folder: sopsFolder, rules });
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return `${error.problem}. ${error.next}`;
  }
}
