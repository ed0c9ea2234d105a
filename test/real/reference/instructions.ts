/** Takes commands from the alerts and the runbooks, and types them. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Setup } from './setup.ts';
import type { Alerts } from './slack.ts';
import { urlOf } from './vault.ts';

/** Reads a runbook as a user of HashiCorp Vault in the namespace `security` does. */
export async function readRunbook(name: string): Promise<string> {
  const page = await readFile(join(import.meta.dirname, '../../../docs/runbooks', `${name}.md`), 'utf8');
  return page.replaceAll('bao operator', 'vault operator').replaceAll('-n NAMESPACE', '-n security');
}

/** Returns the first command that starts like this, up to the end of its line or code span. */
export function commandIn(text: string, start: RegExp): string {
  return new RegExp(`${start.source}[^\`\\n]*`).exec(text)?.[0] ?? expect.fail(`no ${start} in:\n${text}`);
}

/** Runs a command in a terminal once for each key, and types the key at its prompt. */
export async function enterKeys(
  { person, keys }: Pick<Setup, 'person' | 'keys'>,
  command: string,
): Promise<void> {
  await person.write('unseal.sh', command);
  const holder = `read -r key; until grep -qs 'Unseal Key\\|^Script done' screen; do sleep 0.2; done; echo "$key"
    until grep -q '^Script done' screen; do sleep 0.2; done`;
  for (const key of keys)
    await person.type(
      `rm -f screen; { ${holder}; } | script --quiet --flush --return --command 'sh unseal.sh' screen`,
      `${key}\n`,
    );
}

export async function unsealAsTold(setup: Setup, alerts: Alerts, node: string): Promise<void> {
  // A pod that is shutting down is sealed too, so the alert can be earlier than its successor.
  await urlOf(setup, node);
  const start = new RegExp(`kubectl exec .*${node} .*operator unseal`);
  await enterKeys(setup, commandIn(await alerts.matching(start), start));
}
