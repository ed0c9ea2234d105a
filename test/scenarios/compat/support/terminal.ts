/* Runs the bundled CLI as a process, the way scripts and coding agents do. */
import { execFile } from 'node:child_process';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { stringify } from 'yaml';
import type { World } from '../../../../playground/world.ts';
import type { Bundle } from '../../../support/bundle.ts';
import { writeTemporaryFile } from './configuration.ts';
import { isObject } from './json-schema.ts';
import { sortedSet, type TerminalSample } from './releases.ts';

/** An ExternalSecret that never syncs, so that rotating it is only partly done. */
export const stuckSecret = 'media/jellyfin';

/** Runs one command line. `CONFIG` in it stands for the configuration file, which is also in the environment. */
export function runInTerminal(bundle: Bundle, world: World, line: string): Promise<TerminalSample> {
  const isStuck = line.includes(stuckSecret);
  if (isStuck) world.kubernetes.faults.frozenExternalSecrets.add(stuckSecret);
  const overrides = isStuck ? { limits: { syncSeconds: 1, rolloutSeconds: 1 } } : {};
  const config = writeTemporaryFile(world, stringify({ ...world.configuration, ...overrides }));
  const args = line.split(' ').map((word) => word.replace('CONFIG', config));
  const env = {
    ...bundle.env,
    ...world.env,
    ...(line.includes('CONFIG') ? {} : { CHATELAINE_CONFIG: config }),
  };
  return new Promise((resolve) => {
    execFile(process.execPath, [bundle.program, ...args], { env, timeout: 55_000 }, (error, output) => {
      const json = (output.startsWith('{') ? JSON.parse(output) : {}) as { state?: string };
      resolve({
        exitCode: error === null ? 0 : Number(error.code ?? -1),
        state: json.state,
        fields: fieldsOf(json),
      });
    });
  });
}

export type Program = Pick<Bundle, 'program' | 'env'>;

/** Runs a command line with the world's own configuration, and returns its `result`. Double quotes join words. */
export function runForResult<Facts extends object>(
  { program, env }: Program,
  world: World,
  line: string,
  input = '',
): Promise<{ readonly exitCode: number; readonly result: Partial<Facts> & { readonly outcome: string } }> {
  const words = (line.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replaceAll('"', ''));
  const args = [program, ...words, '--config', world.config, '--output', 'json'];
  return new Promise((resolve, reject) => {
    const child = execFile(
      process.execPath,
      args,
      { env: { ...env, ...world.env }, timeout: 180_000 },
      (error, output, errors) => {
        if (!output.startsWith('{')) reject(new Error(`${line} printed no JSON: ${errors}`));
        else
          resolve({
            exitCode: Number(error?.code ?? 0),
            result: (JSON.parse(output) as { result: never }).result,
          });
      },
    );
    // A command may end without reading its input.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** These fields hold formatted text, whose inner structure changes with the wording. */
const textFields = /^(?:title|lines|details|fields\[\]\.value|steps\[\]\.text)$/;

/** The paths and types in a JSON value, such as `table.columns: array`. */
export function fieldsOf(value: unknown, path = ''): readonly string[] {
  if (textFields.test(path)) return [path];
  if (Array.isArray(value))
    return sortedSet([`${path}: array`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))]);
  if (!isObject(value)) return [`${path}: ${typeof value}`];
  return sortedSet(
    Object.entries(value).flatMap(([key, item]) => fieldsOf(item, path ? `${path}.${key}` : key)),
  );
}

/** Starts `chatelaine mcp`, and connects a client that speaks only this version of the protocol. */
export async function connectMcp(bundle: Bundle, world: World, protocolVersion: string): Promise<Client> {
  const config = writeTemporaryFile(world, stringify(world.configuration));
  const client = new Client(
    { name: 'compat', version: '1' },
    { supportedProtocolVersions: [protocolVersion] },
  );
  const args = [bundle.program, 'mcp', '--config', config];
  await client.connect(
    new StdioClientTransport({ command: process.execPath, args, env: { ...bundle.env, ...world.env } }),
  );
  return client;
}

export async function mcpResultFields(client: Client): Promise<readonly string[]> {
  const result = await client.callTool({ name: 'secret_list', arguments: { namespace: 'media' } });
  return fieldsOf(result.structuredContent);
}
