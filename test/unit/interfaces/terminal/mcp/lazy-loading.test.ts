/** The MCP library is large, and only `chatelaine mcp` needs it. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const printImports = `
  import { registerHooks } from 'node:module';
  registerHooks({
    resolve(specifier, context, next) {
      if (!specifier.startsWith('.')) console.log(specifier);
      return next(specifier, context);
    },
  });`;

test('starting the CLI does not load the MCP library', async () => {
  const hook = `data:text/javascript,${encodeURIComponent(printImports)}`;
  const main = join(import.meta.dirname, '../../../../../src/main.ts');
  const { stdout } = await promisify(execFile)(process.execPath, ['--import', hook, main, '--version']);
  expect(stdout).toContain('@slack/bolt');
  expect(stdout).not.toContain('@modelcontextprotocol/');
});
