/** Checks that a trial still has the Vault, the login and the cluster that it started with. */

import type { Surveyor } from '../../adapters/cluster/survey.ts';
import type { Call } from '../../core/async/call.ts';
import type { Card } from '../../core/cards/card.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import type { ChatelaineError } from '../../core/errors.ts';
import type { Vault } from '../../core/ports/vault.ts';
import type { Assumptions } from '../read-only/answers.ts';
import { problemCard } from './alerts.ts';
import { botInstalled, findVaultError, loginExpired } from './errors.ts';
import type { VaultWatch } from './vault-watch.ts';

export interface Surroundings {
  readonly watch: Pick<VaultWatch, 'look'>;
  readonly vault: Pick<Vault, 'fault'>;
  readonly surveyor: Pick<Surveyor, 'installedBot'>;
  readonly assumed: Pick<Assumptions, 'context' | 'store'>;
  readonly onBotInstalled: (error: ChatelaineError) => void;
}

/** Also throws if the cluster doesn't say. */
export async function assertNoBotYet(surroundings: Surroundings, call: Call): Promise<void> {
  if ((await surroundings.surveyor.installedBot(call)) === undefined) return;
  const error = botInstalled(surroundings.assumed.context);
  surroundings.onBotInstalled(error);
  throw error;
}

/** A sealed Vault is no reason not to start, because the trial then has an alert to send. */
export async function assertCanStart(surroundings: Surroundings, call: Call): Promise<void> {
  await assertNoBotYet(surroundings, call);
  const seen = await surroundings.watch.look(call);
  if (seen.sight === 'down') return;
  const error = findVaultError(seen);
  if (error !== undefined) throw error;
  if (await isLoggedOut(surroundings, call)) throw loginExpired();
}

/** Threat: while a question is open, a port-forward is pointed at production, or the bot is installed. */
export async function assertCanChange(surroundings: Surroundings, call: Call): Promise<void> {
  await assertNoBotYet(surroundings, call);
  const error = findVaultError(await surroundings.watch.look(call));
  if (error !== undefined) throw error;
}

/**
 * Returns the answer to give instead of a view. Threat: the view sends the token to another Vault. A sealed one doesn't
 * report its cluster ID, so it only gets `vault unseal`, which needs no token.
 */
export async function findObstacle(
  surroundings: Surroundings,
  call: Call,
  command?: string,
): Promise<Card | undefined> {
  const seen = await surroundings.watch.look(call);
  if (seen.sight === 'down' && command === 'vault unseal') return undefined;
  if (seen.sight !== 'unsealed') return problemCard(seen, surroundings.assumed.store.server);
  return (await isLoggedOut(surroundings, call)) ? errorCard(loginExpired()) : undefined;
}

async function isLoggedOut({ vault }: Surroundings, call: Call): Promise<boolean> {
  return (await vault.fault(call, 0))?.cause === 'token-refused';
}
