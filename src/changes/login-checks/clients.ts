/** Finds the checks whose server no restart can give the new value, so that its clients can wait for the test. */

import { runsPods, type ServerAddress } from '../../core/ports/workloads.ts';
import { issuerEntriesAt, type WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { addressOf, loginChecksAt } from '../../keys/selection/login-checks.ts';
import { LoginCheckProgress } from '../delivery/logins/state.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { DeliveryState } from '../delivery/state.ts';
import { workloadNameOf } from '../delivery/steps/prepare.ts';

/** Leaves a check as it is if the bot can't tell, or if something that it doesn't restart itself reads the key. */
export async function withClientsHeld<State extends DeliveryState>(
  context: Pick<PlanContext, 'workloads' | 'worker' | 'call'>,
  state: State,
  isEntered = false,
): Promise<State> {
  const { loginChecks, consumers, databaseUsers, others = [] } = state;
  const isPlain =
    databaseUsers.length === 0 &&
    others.every((each) => each.state === 'unaffected') &&
    consumers.some(({ by }) => by === 'bot') &&
    consumers.every(({ by, kind }) => runsPods(kind) && (by === 'bot' || by === 'nobody'));
  if (loginChecks === undefined || !isPlain) return state;
  const users = consumers.map((each) => ({ ...workloadNameOf(each), secrets: each.secrets ?? [] }));
  const planned = loginChecks.map(async (each): Promise<LoginCheckProgress> => {
    const server = findServer(context, each);
    if (server === undefined || (await context.workloads.mayReachServer(server, users, context.call)))
      return each;
    return { ...each, holdsClients: true, ...(isEntered && { isEntered }) };
  });
  return { ...state, loginChecks: await Promise.all(planned) };
}

/** Returns undefined unless the server has to get its new value from the delivery, and has an old one. */
function findServer(
  ports: WorkerPort,
  { path, key, isExternal, control }: LoginCheckProgress,
): ServerAddress | undefined {
  const check = loginChecksAt(ports, path).find((each) => each.key === key);
  const isSetElsewhere = isExternal || issuerEntriesAt(ports, path, [key]).length > 0;
  if (check === undefined || isSetElsewhere || typeof control !== 'number') return undefined;
  return addressOf(check);
}
