/** Makes sure that VAULT_ADDR is the Vault that the cluster reads, and remembers a person's answer. */

import { createHash } from 'node:crypto';
import { appendFile, mkdir, readFile } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import type { Surveyor } from '../../adapters/cluster/survey.ts';
import type { Call } from '../../core/async/call.ts';
import { isSameVault } from '../../core/names/vault-address.ts';
import type { Vault } from '../../core/ports/vault.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import type { Assumptions } from '../read-only/answers.ts';
import { sameVaultQuestion, vaultNotConfirmed } from './cards.ts';

interface VaultCheck {
  readonly env: NodeJS.ProcessEnv;
  readonly questions: Questions;
  /** False with `--yes` or `--output json`, because a script may run in a terminal too. */
  readonly isGuided: boolean;
  readonly storeAddress: string | undefined;
  readonly surveyor: Pick<Surveyor, 'uidOf'>;
  readonly vault: Pick<Vault, 'clusterId'>;
}

/**
 * Threat: the context is staging's, and VAULT_ADDR is production's. `--yes` doesn't answer this, and a saved answer
 * doesn't count for a script.
 */
export async function confirmVault(assumed: Assumptions, check: VaultCheck, call: Call): Promise<void> {
  const { env, questions, storeAddress } = check;
  if (isSettled(assumed, storeAddress)) return;
  if (storeAddress !== undefined || !questions.hasPerson) throw vaultNotConfirmed(assumed);
  const answer = await locateAnswer(env, await identify(assumed, check, call));
  if (answer?.isSaved) return;
  if (!(await questions.confirm(sameVaultQuestion(assumed)))) throw vaultNotConfirmed(assumed, true);
  if (answer !== undefined) await save(answer, questions);
}

/** Two clusters may use the same URL, so `--store-address` only vouches for a context that can't have been switched. */
function isSettled({ address = '', store, needsContext }: Assumptions, storeAddress = address): boolean {
  const addresses = needsContext ? [storeAddress, address] : [storeAddress];
  return addresses.every((each) => isSameVault(each, store.server));
}

/**
 * Returns a hash of everything that the answer is about, or undefined for a script or if a part can't be read. The
 * addresses alone aren't enough, because one port-forward's address leads to another Vault each day.
 */
async function identify(
  { address, store }: Assumptions,
  { isGuided, surveyor, vault }: VaultCheck,
  call: Call,
): Promise<string | undefined> {
  if (!isGuided) return undefined;
  const { kind, namespace, name, server, vaultNamespace } = store;
  const ids = await Promise.all([
    surveyor.uidOf({ kind: 'Namespace', name: 'kube-system' }, call),
    surveyor.uidOf({ kind, namespace, name }, call),
    vault.clusterId(call),
  ]);
  if (ids.some((id) => !id)) return undefined;
  return createHash('sha256')
    .update(JSON.stringify([...ids, address, server, vaultNamespace]))
    .digest('hex');
}

interface Answer {
  readonly file: string;
  readonly hash: string;
  readonly isSaved: boolean;
}

async function locateAnswer(
  { XDG_CONFIG_HOME = '', HOME = '' }: NodeJS.ProcessEnv,
  hash: string | undefined,
): Promise<Answer | undefined> {
  const folder = [XDG_CONFIG_HOME, join(HOME, '.config')].find((each) => isAbsolute(each));
  if (folder === undefined || hash === undefined) return undefined;
  const file = join(folder, 'chatelaine', 'same-vault');
  const saved = await readFile(file, 'utf8').catch(() => '');
  return { file, hash, isSaved: saved.includes(hash) };
}

async function save({ file, hash }: Answer, questions: Questions): Promise<void> {
  try {
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    await appendFile(file, `${hash}\n`, { mode: 0o600 });
    questions.show({ state: 'info', title: `Saved this answer in ${file}` });
  } catch {
    // The next change asks again.
  }
}
