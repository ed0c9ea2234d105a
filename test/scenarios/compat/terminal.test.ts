/* Scripts, coding agents and probes that were written for the newest release still work with the bundled program. */
import type { Client } from '@modelcontextprotocol/client';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type Bundle, buildBundle } from '../../support/bundle.ts';
import { startBotProcess } from '../../support/start-bot.ts';
import { reservePorts } from './support/configuration.ts';
import { Installation } from './support/installation.ts';
import { breakingChanges } from './support/json-schema.ts';
import { type McpTool, newestRelease } from './support/releases.ts';
import { connectMcp, mcpResultFields, runInTerminal } from './support/terminal.ts';

let bundle: Bundle;
beforeAll(async () => {
  bundle = await buildBundle();
}, 180_000);
afterAll(() => bundle.remove());

const release = newestRelease();

describe(`release ${release.name}`, () => {
  let installation: Installation;
  beforeAll(async () => {
    installation = await Installation.open(release);
  });
  afterAll(() => installation.close());

  describe('MCP', () => {
    const frozen = release.read('mcp');
    let client: Client;
    let tools: readonly McpTool[];
    beforeAll(async () => {
      client = await connectMcp(bundle, installation.world, frozen.protocolVersion);
      tools = (await client.listTools()).tools as readonly McpTool[];
    });
    afterAll(() => client.close());

    test.each(frozen.tools)('the tool $name keeps its arguments', ({ name, inputSchema, annotations }) => {
      const tool = tools.find((each) => each.name === name);
      expect(tool).toBeDefined();
      expect(breakingChanges(inputSchema, tool?.inputSchema ?? {})).toEqual([]);
      expect(tool?.annotations?.readOnlyHint).toBe(annotations?.readOnlyHint);
    });

    test('a result keeps its fields', async () => {
      expect(await mcpResultFields(client)).toEqual(expect.arrayContaining([...frozen.resultFields]));
    });
  });

  test.each(Object.entries(release.read('terminal')))(
    'chatelaine %s keeps its exit code and JSON fields',
    async (line, { exitCode, state, fields }) => {
      const now = await runInTerminal(bundle, installation.world, line);
      const missing = fields.filter((field) => !now.fields.includes(field));
      expect({ exitCode: now.exitCode, state: now.state, missing }).toEqual({ exitCode, state, missing: [] });
    },
  );

  test('the bot serves its HTTP routes', async () => {
    const { world } = installation;
    const { health: slackPort } = await reservePorts();
    const { slack } = world.configuration as { readonly slack: object };
    const overHttp = { ...slack, mode: 'http', port: slackPort, signingSecret: { env: 'WEBHOOK_SECRET' } };
    const bot = await startBotProcess({
      program: bundle.program,
      env: { ...bundle.env, ...world.env },
      configuration: { ...world.configuration, slack: overHttp },
    });
    onTestFinished(() => bot.kill());
    await bot.ready;
    const status = async (url: string, method = 'GET'): Promise<number> =>
      (await fetch(url, { method })).status;
    expect(await status(installation.url('health', '/healthz'))).toBe(200);
    expect(await status(installation.url('health', '/readyz'))).toBe(200);
    expect(await status(installation.url('metrics', '/metrics'))).toBe(200);
    expect(await status(installation.url('webhook', '/webhook'), 'POST')).toBe(401);
    expect(await status(`http://127.0.0.1:${slackPort}/slack/events`, 'POST')).toBe(401);
  });
});
