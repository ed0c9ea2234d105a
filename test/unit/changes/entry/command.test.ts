import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { commandByHand } from '../../../../src/changes/entry/command.ts';
import { renderShellCommand, type ShellCommand } from '../../../../src/core/cards/shell-command.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';

/*
 * Runs the commands that cards show in a real shell, with a mock CLI that prints its input.
 */

const told = `#!/bin/bash
for each in "$@"; do
  case $each in
    *=@*) printf '%s is [%s]\\n' "\${each%%=*}" "$(cat "\${each#*=@}")" ;;
    *=-) printf '%s is [%s]\\n' "\${each%%=*}" "$(cat)" ;;
    -) cat ;;
    *) printf '%s\\n' "$each" ;;
  esac
done
`;
const where = { mount: 'kv', path: VaultPath.parse('home/paperless'), before: 7 };
const named = (...names: readonly string[]) => names.map((name) => ({ name: KeyName.parse(name) }));

let folder = '';
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-typed-'));
  await writeFile(join(folder, 'bao'), told);
  await chmod(join(folder, 'bao'), 0o755);
});
afterAll(() => rm(folder, { recursive: true, force: true }));

/** Runs the command with these lines as typed input, and returns its output. */
function typing(typed: ShellCommand, lines: readonly string[]): Promise<readonly string[]> {
  const command = renderShellCommand(typed);
  return new Promise((resolve, reject) => {
    const shell = execFile(
      'bash',
      ['-c', command],
      { env: { PATH: `${folder}:/usr/bin:/bin` } },
      (error, stdout) => (error === null ? resolve(stdout.trim().split('\n')) : reject(error)),
    );
    shell.stdin?.end(`${lines.join('\n')}\n`);
  });
}

describe('a manual command', () => {
  test('passes a single value unchanged', async () => {
    const value = `  a 'b' "c" $d \\e @f `;
    expect(await typing(commandByHand('kv', [{ ...where, properties: named('smtp') }]), [value])).toEqual([
      'smtp: ',
      'kv',
      'patch',
      '-cas=7',
      '-mount=kv',
      'home/paperless',
      `smtp is [${value}]`,
    ]);
  });

  test('prompts for several values by name, and passes each through its own pipe', async () => {
    const values = [' one $x', `{"two": '\\n'}`, '-'];
    const said = await typing(
      commandByHand('kv', [{ ...where, before: 0, properties: named('smtp', '.env', 'tls.crt') }]),
      values,
    );
    expect(said).toEqual([
      'smtp: ',
      '.env: ',
      'tls.crt: ',
      'kv',
      'put',
      '-cas=0',
      '-mount=kv',
      'home/paperless',
      `smtp is [${values[0]}]`,
      `.env is [${values[1]}]`,
      'tls.crt is [-]',
    ]);
  });

  test.skipIf(!existsSync('/usr/bin/jq'))(
    'passes nested keys as a JSON merge patch, without the fallback that would replace their object',
    async () => {
      const [nested, flat] = [`a 'b' "c" $d \\e`, 'flat'];
      const names = named('smtp.password', 'tls.key');
      const properties = names.map(({ name }, at) =>
        at === 0 ? { name, isNested: true as const } : { name },
      );
      const said = await typing(commandByHand('kv', [{ ...where, properties }]), [nested, flat]);
      expect(said.slice(2, -1)).toEqual([
        'kv',
        'patch',
        '-method=patch',
        '-cas=7',
        '-mount=kv',
        'home/paperless',
      ]);
      expect(JSON.parse(said.at(-1) ?? '')).toEqual({ smtp: { password: nested }, 'tls.key': flat });
    },
  );

  test('runs only if all values were entered', async () => {
    await expect(
      typing(commandByHand('kv', [{ ...where, properties: named('a', 'b') }]), ['only one']),
    ).rejects.toThrow();
  });
});
