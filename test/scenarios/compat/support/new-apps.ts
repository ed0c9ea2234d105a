/* Adds the apps whose ExternalSecrets have never synced to an installation. */

import { people } from '../../../../playground/slack/seed.ts';
import { leaveReceiptInWorld } from '../../../support/by-hand.ts';
import { externalSecretOf } from '../../bot/apps.ts';
import { eventually, type Installation } from './installation.ts';

/** One gets its first values. The other has no store, and so gets the usual alert. */
export async function addNewApps(installation: Installation): Promise<void> {
  const { kubernetes } = installation.world;
  const secretOf = (name: string) => externalSecretOf({ name, keys: { JWT_SECRET: '?' } }, 'media');
  const orphan = secretOf('orphan');
  kubernetes.put({
    ...orphan,
    spec: { ...orphan.spec, secretStoreRef: { kind: 'SecretStore', name: 'gone' } },
  });
  kubernetes.put(secretOf('notebook'));
  const findButton = () =>
    /secret new media\/notebook --provide [\w-]+/.exec(JSON.stringify(installation.messages()))?.[0];
  await eventually('the message about the new app', () => findButton() !== undefined);
  // No workload uses the Secret, so the bot asks whether it exists.
  await installation.run(`/${findButton()}`, people.admin);
  const findAnswer = () =>
    /secret new media\/notebook [^"]*--plan \w{12}/.exec(JSON.stringify(installation.messages()))?.[0];
  await eventually('the question about the Secret', () => findAnswer() !== undefined);
  await installation.run(`/${findAnswer()}`, people.admin);
}

/** A person copies the values of another app. */
export async function moveAppIn(installation: Installation): Promise<void> {
  const { kubernetes, vault } = installation.world;
  const secret = externalSecretOf({ name: 'ledger', keys: { JWT_SECRET: '?' } }, 'media');
  kubernetes.put(secret);
  const isShown = (words: string) => () => JSON.stringify(installation.messages()).includes(words);
  await eventually('the message about the app', isShown('secret new media/ledger --provide'));
  await installation.resultOf('the copy', async () => {
    await installation.send('/secret new media/ledger --copy --from-secret ledger', people.admin);
    await eventually('the command that copies', isShown('Copy the values of media/ledger'));
    vault.write('media/ledger', { JWT_SECRET: 'copied' }, 'ada');
    await leaveReceiptInWorld(installation.world, 'media/ledger');
  });
}
