/** Scenarios for each result of a login check. The test then asks the server itself what is true. */

import { expect } from 'vitest';
import { buttonsOf } from '../../../scenarios/bot/ask.ts';
import { type LoginScene, loginScenario } from './scenario.ts';
import { gitea, minio, oidcProvider, redis } from './servers.ts';

const rotate = ({ app, chat }: LoginScene) =>
  chat.ask(`/secret rotate ${app.id} TOKEN --location vault-only --confirm`);
const leak = ({ app, chat }: LoginScene) =>
  chat.ask(`/secret leaked ${app.id} --location vault-only --confirm`);

/** `--confirm` doesn't answer a finding, so this confirms the preview that shows it. */
async function leakAnyway({ app, chat }: LoginScene) {
  const preview = await chat.ask(`/secret leaked ${app.id} --location vault-only`);
  const before = new Set(chat.messages().map(({ entry }) => entry.ts));
  await chat.press(preview, buttonsOf(preview.entry)[0].text.text);
  return chat.message(
    'the result',
    ({ entry, state, text }) => !before.has(entry.ts) && state !== 'working' && text.includes('Asked by'),
  );
}

export function loginChecks(): void {
  for (const server of [minio, oidcProvider]) {
    loginScenario(server, 'a green rotation means that only the new value logs in', async (scene) => {
      const { state, text } = await rotate(scene);
      expect(text).toContain('accepted the new TOKEN, and refused the old one');
      expect(state).toBe('success');
      expect(await scene.truth()).toEqual({ old: false, inVault: true });
    });
  }

  loginScenario(
    redis('Redis', '">$TOKEN"'),
    'a leak is green, and deletes the old version',
    async (scene) => {
      expect((await leak(scene)).state).toBe('success');
      expect(await scene.truth()).toEqual({ old: false, inVault: true });
      expect(await scene.app.valueInVault(1)).toBeUndefined();
    },
  );

  for (const [server, words] of [
    [redis('Redis with both passwords', '">$TOKEN" ">$FIRST"'), 'still accepts the old'],
    [redis('Redis without a password', 'nopass'), 'accepts a made-up value too'],
  ] as const) {
    loginScenario(server, 'a leak is orange, and keeps its version', async (scene) => {
      const { state, text } = await leak(scene);
      expect(text).toContain(words);
      expect(state).toBe('warning');
      expect(await scene.truth()).toEqual({ old: true, inVault: true });
      expect(await scene.app.valueInVault(1)).toBeDefined();
    });
  }

  loginScenario(
    { ...redis('Redis in another Deployment', '">$TOKEN"'), isSeparate: true },
    'a refused password is undone without restarting the client',
    async (scene) => {
      const names = async () => (await scene.app.pods()).map(({ metadata }) => metadata.name);
      const before = await names();
      expect((await rotate(scene)).text).toMatch(/Undid.*was refused by Redis/s);
      expect(await names()).toEqual(before);
      expect(await scene.truth()).toEqual({ old: true, inVault: true });
    },
  );

  loginScenario(
    redis('Redis with at most 20 characters', `">$(printf %.20s "$TOKEN")"`),
    'a rotation is undone',
    async (scene) => {
      expect((await rotate(scene)).text).toMatch(/Undid.*was refused by Redis/s);
      expect(await scene.truth()).toEqual({ old: true, inVault: true });
    },
    'check',
    { TOKEN: 'initial-and-short' },
  );

  loginScenario(gitea, 'a rotation is undone, and a leak is red and keeps its versions', async (scene) => {
    const rotation = await rotate(scene);
    expect(rotation.text).toMatch(/Undid.*was refused by Gitea.*still accepts the old one/s);
    expect(await scene.truth()).toEqual({ old: true, inVault: true });
    expect([rotation.state, (await leakAnyway(scene)).state]).toEqual(['warning', 'failure']);
    expect(await scene.truth()).toEqual({ old: true, inVault: false });
    expect(await scene.app.valueInVault(1)).toBeDefined();
  });

  loginScenario(
    gitea,
    'rotating another key doesn’t close a leak',
    async (scene) => {
      const { app, chat } = scene;
      expect((await leak(scene)).state).toBe('failure');
      expect((await chat.ask(`/secret rotate ${app.id} COOKIE`)).state).toBe('success');
      expect((await chat.ask(`/secret todo ${app.id}`)).text).toMatch(
        /leaked value of TOKEN.*may still work/s,
      );
      expect((await chat.ask(`/secret status ${app.id}`)).state).not.toBe('success');
      expect(await scene.truth()).toEqual({ old: true, inVault: false });
      expect(await app.valueInVault(1)).toBeDefined();
    },
    'check',
    { COOKIE: 'first-cookie-0123456789' },
  );

  loginScenario(
    gitea,
    'a leak without a check is orange, and keeps its version',
    async (scene) => {
      const { state, text } = await leakAnyway(scene);
      expect(text).toMatch(/Gitea may have ignored.*chatelaine init/s);
      expect(state).toBe('warning');
      expect(await scene.truth()).toEqual({ old: true, inVault: false });
      expect(await scene.app.valueInVault(1)).toBeDefined();
    },
    'none',
  );
}
