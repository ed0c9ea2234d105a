/** A script that the previous release ran without a question, and that has a finding after the upgrade. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { App } from '../../../pods/apps.ts';
import { expectGreen } from '../../slack.ts';
import type { Loop } from '../setup.ts';

/** The alias in docs/interfaces.md, as a function, because a script doesn't expand aliases. */
const cli =
  'chatelaine() { kubectl exec -n chatelaine deploy/chatelaine -- /nodejs/bin/node /app/chatelaine.js "$@"; }';

function rotation({ id }: App): string {
  return `chatelaine secret rotate ${id} TOKEN --no-restart --output json`;
}

/** Reloader must manage the app. */
export async function startScript(loop: Loop, app: App): Promise<void> {
  await expectGreen(loop, `/secret policy ${app.id} TOKEN --location vault-only`);
  await expectRotation(loop, app, rotation(app));
}

export async function repairScript(loop: Loop, app: App): Promise<void> {
  const before = await app.valueInVault();
  const { result } = JSON.parse(await run(loop, `${rotation(app)} --dry-run 2>/dev/null`));
  expect(result.plan.findings).toEqual(['restarts-anyway']);
  await expect(run(loop, rotation(app))).rejects.toThrow('ended with 1');
  expect(await app.valueInVault()).toBe(before);

  const page = await readFile(join(import.meta.dirname, '../../../../../docs/gate.md'), 'utf8');
  const [, example = ''] = /```bash\n([^`]+)```/.exec(page) ?? expect.fail();
  await expectRotation(loop, app, example.replace(/(?<=rotate=\().*(?=\))/, rotation(app)));
}

async function expectRotation(loop: Loop, app: App, script: string): Promise<void> {
  const before = await app.valueInVault();
  await run(loop, script);
  const value = await app.valueInVault();
  expect(value).not.toBe(before);
  expect(await app.runningValues()).toEqual([value]);
}

async function run({ person }: Loop, script: string): Promise<string> {
  await person.write('nightly.sh', `${cli}\n${script}\n`);
  return person.type('bash nightly.sh');
}
