import { expect } from 'vitest';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { type App, withApps } from './apps.ts';
import { type Answered, ask, type State } from './ask.ts';

/** A world with short timeouts, so that faults show quickly. Tests enable one fault at a time. */
export function startFaultyWorld(apps: readonly App[]): Promise<BotWorld> {
  return startBotWorld({
    ...withApps(apps),
    timing: { storeRetryMs: 100, backoffMs: 100, progressDeadlineMs: 400 },
    limits: { syncSeconds: 3, rolloutSeconds: 3 },
  });
}

/** The state that a fault must not change. */
export function standing(world: BotWorld, name: string): unknown {
  const path = `media/${name}`;
  const { metadata } = world.kubernetes.object('ExternalSecret', 'media', name) ?? {};
  return {
    vault: world.vault.read(path),
    versions: world.vault.versions(path).length,
    custom: world.vault.custom(path),
    secret: world.kubernetes.secretValue('media', `${name}-secret`, 'api-key'),
    mark: metadata?.annotations,
    generation: world.kubernetes.object('Deployment', 'media', name)?.metadata.generation,
  };
}

/** Checks that the text is readable: no stack trace, raw library error or placeholder output. */
export function assertReadable({ text }: Answered): void {
  expect(text).not.toMatch(/\n\s+at |\.[jt]s:\d+|\[object |undefined|NaN|ECONN|Error:/);
  expect(text.split('\n').length, text).toBeLessThan(30);
}

/** Sends the command and expects this text in the reply. */
export async function expectCard(
  world: BotWorld,
  line: string,
  state: State,
  ...expectedText: readonly string[]
): Promise<Answered> {
  const card = await ask(world, line);
  expect(card.state, card.text).toBe(state);
  for (const words of expectedText) expect(card.text).toContain(words);
  assertReadable(card);
  return card;
}

/** Expects a rotation of `media/NAME` to be refused with this text before anything is written. */
export async function expectNothingChanged(
  world: BotWorld,
  name: string,
  ...expectedText: readonly string[]
): Promise<void> {
  const before = standing(world, name);
  await expectCard(world, `/secret rotate media/${name}`, 'failure', ...expectedText);
  expect(standing(world, name)).toEqual(before);
}

/** Whether External Secrets can read Vault. */
export function storeIsReady({ kubernetes }: BotWorld): boolean {
  const store = kubernetes.object('ClusterSecretStore', undefined, 'vault');
  return JSON.stringify(store?.['status'] ?? '').includes('"True"');
}
