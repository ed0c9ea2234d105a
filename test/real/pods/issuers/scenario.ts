/** Declares a scenario whose app has an entry at an issuer. Entries are chart values, so all exist before the first test. */

import { expect, test } from 'vitest';
import { findLeaks } from '../../../scenarios/bot/find-leaks.ts';
import type { Processes } from '../../servers/processes.ts';
import { newNamespace } from '../apps.ts';
import { type Scene, scenario } from '../scenario.ts';
import { readWorkerOutput } from '../worker-output.ts';
import type { TestIssuer } from './install.ts';
import type { IssuerServer } from './servers.ts';

/** Each scenario's namespace is also its identity at the issuer. */
const declared = new Map<IssuerServer<unknown>, readonly string[]>();
const accounts = new Map<string, { readonly account: unknown; readonly admin: TestIssuer['admin'] }>();

export function startIssuers(processes: Processes): Promise<readonly TestIssuer[]> {
  return Promise.all(
    [...declared].map(async ([server, identities]) => {
      const issuer = await server.start(processes);
      const entries = [];
      for (const identity of identities) {
        const { account, entry } = await issuer.addAccount(identity);
        accounts.set(identity, { account, admin: issuer.admin });
        entries.push({ path: `${identity}/web`, identity, ...entry });
      }
      return { ...issuer, entries };
    }),
  );
}

/** Also checks that the worker revealed neither a value nor the admin credential. */
export function issuerScenario<Account>(
  server: IssuerServer<Account>,
  what: string,
  play: (scene: Scene, account: Account) => Promise<void>,
): void {
  const name = `at ${server.name}, ${what}`;
  const { whyMissing } = server;
  if (whyMissing) return test(name, ({ skip }) => skip(whyMissing));
  const namespace = newNamespace();
  declared.set(server, [...(declared.get(server) ?? []), namespace]);
  const playAndSearch = async (scene: Scene): Promise<void> => {
    const { account, admin = {} } = accounts.get(namespace) ?? {};
    await play(scene, account as Account);
    const adminSecrets = ['token', 'password', 'secret-access-key'].flatMap((key) => admin[key] ?? []);
    const values = [...adminSecrets, ...(await scene.apps.allValues())].map((value) => ({ name, value }));
    const text = (await readWorkerOutput(scene.bot.cluster, `${namespace}/web`)) + scene.chat.transcript();
    expect(text).toContain(' succeeded.');
    expect(findLeaks(values, [{ at: 'the worker and Slack', text }])).toEqual([]);
  };
  scenario(name, playAndSearch, namespace);
}
