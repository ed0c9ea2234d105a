import { readdir, readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { commands } from '../../../../commands/index.ts';
import { homelab } from '../../../../playground/slack/seed.ts';
import { commandOfShortcut } from '../../../../src/interfaces/slack/answer/shortcut.ts';
import { eventScopes, methodScopes } from '../../../../src/interfaces/slack/api/client.ts';

interface Manifest {
  display_information: { name: string; description: string; long_description: string };
  features: {
    app_home: Record<string, boolean>;
    slash_commands: { command: string; usage_hint: string; description: string }[];
    shortcuts: { name: string; type: string; callback_id: string; description: string }[];
  };
  oauth_config: { scopes: { bot: string[]; user?: string[] } };
  settings: {
    interactivity: { is_enabled: boolean };
    socket_mode_enabled: boolean;
    event_subscriptions: { bot_events: string[] };
  };
}

const file = new URL('../../../../manifests/slack/app-manifest.yaml', import.meta.url);
const manifest = parse(await readFile(file, 'utf8')) as Manifest;

test('the manifest requests exactly the scopes that the bot’s methods and events need', () => {
  const used = Object.values({ ...methodScopes, ...eventScopes }).filter((scope) => scope !== undefined);
  expect(new Set(manifest.oauth_config.scopes.bot)).toEqual(new Set(['commands', ...used]));
  expect(manifest.oauth_config.scopes.user).toBeUndefined();
});

test('no other method is called anywhere', async () => {
  const folder = new URL('../../../../src/interfaces/slack/', import.meta.url);
  const called = new Set<string>();
  for (const name of (await readdir(folder, { recursive: true })).filter((each) => each.endsWith('.ts'))) {
    const source = await readFile(new URL(name, folder), 'utf8');
    for (const [, method] of source.matchAll(/\bcall\(\s*'([\w.]+)'/g)) called.add(method ?? '');
    if (name !== 'api/client.ts') expect(source).not.toMatch(/new WebClient|\.apiCall\(/);
  }
  expect([...called].sort()).toEqual(Object.keys(methodScopes).sort());
});

test('the manifest subscribes to messages to the bot and to its Home tab', () => {
  const events = Object.keys(eventScopes).toSorted();
  expect(manifest.settings.event_subscriptions.bot_events).toEqual(events);
  expect(homelab.app.events?.toSorted()).toEqual(events);
  expect(manifest.features.app_home).toEqual({
    home_tab_enabled: true,
    messages_tab_enabled: true,
    messages_tab_read_only_enabled: false,
  });
});

test('each shortcut maps to a command, and has a global and a message variant', () => {
  const { shortcuts } = manifest.features;
  const names = commands.map(({ name }) => name);
  for (const type of ['global', 'message']) {
    const found = shortcuts.filter((each) => each.type === type).map((each) => each.callback_id);
    expect(found.map((id) => commandOfShortcut(id).join(' '))).toEqual([
      'secret rotate',
      'secret new',
      'secret set',
    ]);
    expect(names).toEqual(expect.arrayContaining(found.map((id) => commandOfShortcut(id).join(' '))));
  }
  expect(new Set(shortcuts.map(({ callback_id }) => callback_id)).size).toBe(shortcuts.length);
  expect(new Set(shortcuts.map(({ name }) => name)).size).toBe(shortcuts.length);
  const inPlayground = homelab.app.shortcuts?.map(({ callbackId, ...each }) => ({
    ...each,
    callback_id: callbackId,
  }));
  expect(inPlayground).toEqual(shortcuts);
});

test('Slack accepts the manifest', () => {
  const { display_information: display, features, settings } = manifest;
  expect(display.name.length).toBeLessThanOrEqual(35);
  expect(display.description.length).toBeLessThanOrEqual(140);
  expect(display.long_description.length).toBeGreaterThanOrEqual(174);
  expect(display.long_description.length).toBeLessThanOrEqual(4_000);
  expect(features.slash_commands.map(({ command }) => command)).toEqual(['/secret', '/vault']);
  for (const { command, usage_hint } of features.slash_commands) {
    expect(command.length).toBeLessThanOrEqual(32);
    expect(usage_hint).not.toBe('');
  }
  for (const { name, description } of features.shortcuts) {
    expect(name.length).toBeLessThanOrEqual(24);
    expect(description.length).toBeLessThanOrEqual(150);
  }
  expect(settings.socket_mode_enabled).toBe(true);
  expect(settings.interactivity.is_enabled).toBe(true);
});
