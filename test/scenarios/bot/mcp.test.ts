import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, type VersionNegotiationMode } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { commands } from '../../../commands/index.ts';
import { grants, signing } from '../../../playground/configuration.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { parseWords } from '../../../src/interfaces/dispatcher/arguments/parse-words.ts';
import { type Bundle, buildBundle } from '../../support/bundle.ts';
import { findLeaks, type SearchedValue } from './find-leaks.ts';

/* Starts the MCP server as a coding agent would, and calls it with the official MCP client. */

let world: World;
let bundle: Bundle;
let folder: string;

beforeAll(async () => {
  const timing = { reconcileMs: 20, spreadMs: 10, rolloutMs: 50, reloaderMs: 20 };
  [world, bundle] = await Promise.all([startWorld({ timing }), buildBundle()]);
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-agent-'));
  const configuration = {
    ...world.configuration,
    signing: { ...signing, agentKeys: { env: 'AGENT_KEYS' } },
    grants: [
      ...grants,
      { to: ['agent'], may: ['read', 'rotate', 'sync', 'policy', 'freeze', 'thaw'], namespaces: ['*'] },
    ],
  };
  await writeFile(join(folder, 'chatelaine.yaml'), stringify(configuration));
});

afterAll(async () => {
  await world.close();
  await bundle.remove();
  await rm(folder, { recursive: true, force: true });
});

test.each<VersionNegotiationMode>(['legacy', { pin: '2026-07-28' }])(
  'returns no value from any tool to a client of protocol era %j',
  async (mode) => {
    const transport = new StdioClientTransport({
      command: process.execPath,
      args: [bundle.program, 'mcp', '--config', join(folder, 'chatelaine.yaml')],
      // Library debug output must not end up in the protocol stream.
      env: { ...bundle.env, ...world.env, AGENT_KEYS: 'e'.repeat(64), CHATELAINE_LOG: 'trace', DEBUG: '*' },
      stderr: 'pipe',
    });
    const printed: string[] = [];
    const errors: Error[] = [];
    transport.stderr?.on('data', (chunk: Buffer) => printed.push(chunk.toString()));
    const client = new Client({ name: 'test', version: '1' }, { versionNegotiation: { mode } });
    // oxlint-disable-next-line unicorn/prefer-add-event-listener -- a client is no event target
    client.onerror = (error) => void errors.push(error);
    await client.connect(transport);
    const { tools } = await client.listTools();
    expect(tools).toHaveLength(commands.length);

    const before = world.vault.read('media/jellyfin')?.version ?? 0;
    const states = new Map<string, unknown>();
    for (const command of commands) {
      const words = (command.examples[0] ?? '').replaceAll('"', '').split(' ').slice(2);
      const name = command.name.replace(' ', '_');
      const answer = await client.callTool({ name, arguments: { ...parseWords(command, words).rawArgs } });
      printed.push(JSON.stringify(answer));
      states.set(name, (answer.structuredContent as { readonly state: unknown }).state);
    }
    await client.close();

    expect(states.get('secret_rotate')).toBe('success');
    expect(states.get('secret_set')).toBe('failure');
    expect(world.vault.read('media/jellyfin')?.version).toBe(before + 1);
    expect(world.vault.custom('media/jellyfin')['chatelaine-versions']).toContain(`v${before + 1}=agent|`);
    expect(errors).toEqual([]);
    expect(findLeaks(valuesIn(world), [{ at: 'what the agent saw', text: printed.join('\n') }])).toEqual([]);
  },
);

function valuesIn({ vault, kubernetes }: World): readonly SearchedValue[] {
  const values = vault
    .list()
    .flatMap((path) =>
      vault
        .versions(path)
        .flatMap(({ version }) => Object.values(vault.read(path, version)?.data ?? {}).map(String)),
    );
  expect(values.length).toBeGreaterThan(10);
  return [
    ...values.map((value) => ({ name: 'value', value })),
    { name: 'token', value: kubernetes.botToken, whole: true },
  ];
}
