/** The MCP library is large, and only `chatelaine mcp` needs it. */

import { Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { systemClock } from '../../src/core/call.ts';
import { serveMcp } from '../../src/terminal/mcp.ts';

const library = vi.hoisted(() => ({ isLoaded: false }));

vi.mock('@modelcontextprotocol/server', (importOriginal) => {
  library.isLoaded = true;
  return importOriginal();
});

test('the MCP library is loaded only when the server starts', async () => {
  expect(library.isLoaded).toBe(false);
  const server = serveMcp({
    commands: [],
    clock: systemClock,
    version: 'test',
    input: Readable.from([]),
    write: () => undefined,
    connect: () => Promise.reject(new Error('no tool is called')),
  });
  await server.ended;
  await server.close();
  expect(library.isLoaded).toBe(true);
});
