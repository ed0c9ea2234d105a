/** Scenarios in which the worker sets the password of a login in a real database. */

import { expect } from 'vitest';
import { sample } from '../../../support/sample.ts';
import { imageWith } from '../../servers/pods/images.ts';
import { issuerScenario } from './scenario.ts';
import { mariadb, postgresql } from './servers.ts';

export function appliedPasswords(): void {
  for (const server of sample([postgresql, mariadb], (each) => each === postgresql)) {
    issuerScenario(
      server,
      'one command replaces a password, and undo sets the old one again',
      async ({ apps, chat }, { password, client, logIn, accepts }) => {
        const image = await imageWith(client);
        const app = await apps.start({
          image,
          script: `${logIn} || crash; serve; idle`,
          probe: true,
          values: { TOKEN: password },
        });
        const { state, text } = await chat.ask(`/secret rotate ${app.id} TOKEN --confirm`);
        expect(state).toBe('success');
        expect(text).toContain(server === postgresql ? 'and refused the old one' : 'No login was tested');
        const replacement = (await app.valueInVault(2)) ?? '';
        expect(await app.runningValues()).toContain(replacement);
        expect([await accepts(password), await accepts(replacement)]).toEqual([false, true]);
        expect((await chat.ask(`/secret undo ${app.id} --confirm`)).state).toBe('success');
        expect(await app.runningValues()).toContain(password);
        expect([await accepts(password), await accepts(replacement)]).toEqual([true, false]);
      },
    );
  }

  issuerScenario(
    postgresql,
    'a rollback sets the old password again',
    async ({ apps, chat }, { password, client, logIn, accepts }) => {
      const app = await apps.start({
        image: await imageWith(client),
        script: `[ "$TOKEN" = '${password}' ] && ${logIn} || crash; serve; idle`,
        probe: true,
        values: { TOKEN: password },
      });
      const { text, states } = await chat.ask(`/secret rotate ${app.id} TOKEN --confirm`);
      expect(text).toContain('Undid');
      expect(states).not.toContain('success');
      expect([await accepts(password), await accepts((await app.valueInVault(2)) ?? '')]).toEqual([
        true,
        false,
      ]);
      expect(await app.runningValues()).toContain(password);
    },
  );
}
