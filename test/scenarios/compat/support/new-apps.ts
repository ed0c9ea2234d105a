/* Adds the apps whose ExternalSecrets have never synced to an installation. */

import { people } from '../../../../playground/slack/seed.ts';
import { externalSecretOf } from '../../bot/apps.ts';
import { eventually, type Installation } from './installation.ts';

/**
 * One gets its first values. The other has no store, and so gets the usual alert. On a busy machine, that alert can get
 * ahead of the message about the first. With `asksForPlan`, a person asks for the plan instead of waiting for that message.
 */
export async function addNewApps(installation: Installation, { asksForPlan = false } = {}): Promise<void> {
  const { kubernetes } = installation.world;
  const secretOf = (name: string) => externalSecretOf({ name, keys: { JWT_SECRET: '?' } }, 'media');
  const orphan = secretOf('orphan');
  kubernetes.put({
    ...orphan,
    spec: { ...orphan.spec, secretStoreRef: { kind: 'SecretStore', name: 'gone' } },
  });
  kubernetes.put(secretOf('notebook'));
  const findButton = () =>
    /secret new media\/notebook --provide (?!ask\b)[\w-]+/.exec(JSON.stringify(installation.messages()))?.[0];
  await eventually('the plan for the new app', async () => {
    if (asksForPlan) await installation.run('/secret new media/notebook --provide ask', people.admin);
    return findButton() !== undefined;
  });
  await installation.run(`/${findButton()}`, people.admin);
}
