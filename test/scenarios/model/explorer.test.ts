/** Runs a fixed share of the exploration. The explorer replaces its process's timers, so it gets a process of its own. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { sample } from '../../support/sample.ts';
import { worlds } from './explorer/worlds.ts';

// `.ci/run --all` gives this file only the CPU time that other stages leave.
vi.setConfig({ testTimeout: 1_800_000 });

/** Each group is one process. Together they have a vendor, both kinds of issuer, checks that work or don't, and no worker. */
const groups = [
  ['accepts-both', 'access-key-refused', 'plain-database'],
  ['short-history', 'vendor', 'app-loses-response', 'plain-password'],
  ['external-client-secret', 'check-accepts-all', 'shared', 'plain-backup-key'],
];

const twoMoves = sample(groups, (_, index) => index === 0);

const oneMove = worlds.map(({ name }) => name).filter((name) => !twoMoves.flat().includes(name));

const longer = [
  ['plain-generated-overridden: secret leaked apps/web --confirm', 'destroy v1', 'secret sync apps/web'],
  [
    'plain-database: secret leaked apps/web --confirm (the operator stops)',
    'write cookie outside',
    'secret rotate apps/web cookie --confirm',
    'secret sync apps/web',
  ],
  ['plain-database: secret rotate apps/web password --confirm (the operator stops)', 'the schedule'],
  [
    'plain-database: secret leaked apps/web --confirm (the operator stops)',
    'sync and restart outside',
    'secret rotate apps/web cookie --confirm',
  ],
  [
    'plain-generated-overridden: secret rotate apps/web password --confirm (the bot is killed after the write)',
    'secret rotate apps/web cookie --confirm',
  ],
  [
    'plain-token: secret leaked apps/web --confirm',
    'secret dismiss apps/web token --kind leaked --reason harmless',
    'secret leaked apps/web --confirm',
  ],
  [
    'plain-backup-key-overridden: secret set apps/web password --replace-encryption-key (working value)',
    'secret leaked apps/web --confirm (the bot is killed after the write)',
  ],
  ['access-key: write secret outside', 'secret leaked apps/web --confirm'],
  [
    'app: secret set apps/web password (wrong value)',
    'secret set apps/web password (wrong value)',
    'secret rotate apps/web password --confirm',
  ],
  [
    'shared: secret set apps/web password (wrong value)',
    'secret leaked apps/web --confirm',
    'secret sync apps/web',
  ],
];

/** In each of these, the bot's advice or its own work could cost the app a value that it needs. */
const risks = [
  'app: secret rotate apps/web password --confirm (the app crashes with new values); secret rotate apps/web cookie --confirm (the app crashes with new values)',
  'plain-first-start: write without GF_SECURITY_ADMIN_PASSWORD outside; secret leaked apps/web --confirm; follow the to-do list',
  'plain-token-paused: secret set apps/web token (working value); follow the to-do list',
  'line-break: secret rotate apps/web password --confirm (the app crashes with new values); secret set apps/web password (same value)',
  'plain-token: secret set apps/web token (working value); revoke the v1 token as told; secret undo apps/web --version 1 --from 2 --confirm',
  'plain-token: secret set apps/web token (working value, the app crashes with new values)',
  'vendor: secret set apps/web token (working value); revoke the v1 token as told; secret undo apps/web --confirm',
  'vendor: secret leaked apps/web --confirm; revoke the v2 token as told; secret set apps/web token (working value, the app crashes with new values)',
  'plain-token: secret leaked apps/web --confirm; move the path; follow the to-do list',
  'plain-token: secret leaked apps/web --confirm; remove the path from Vault; follow the to-do list',
  'plain-generated: secret leaked apps/web --confirm (the app crashes with new values); move the path; follow the to-do list',
  'plain-generated: secret leaked apps/web --confirm (the app crashes with new values); secret set apps/web password (working value)',
  'plain-generated: write without password outside; secret leaked apps/web --confirm',
  'plain-generated-no-pods: secret leaked apps/web --confirm; secret sync apps/web; follow the to-do list',
  'plain-generated-paused: secret leaked apps/web --confirm; secret sync apps/web; follow the to-do list',
  'plain-backup-key: write without password outside; the schedule; secret rotate apps/web cookie --confirm',
  'plain-backup-key: write without password outside; secret leaked apps/web --confirm',
  'plain-backup-key-ten-versions: secret set apps/web password --replace-encryption-key (working value); the schedule, for 10 nights',
  'plain-suspected-key-short-history: secret set apps/web ENCRYPTION_KEY --replace-encryption-key (working value); the schedule, for 4 nights',
];

/** In each of these, something behind the bot's back hides a leaked value. */
const upsets = [
  'plain-token: secret leaked apps/web --confirm; erase the metadata; the daily pass; follow the to-do list',
  'plain-generated: secret leaked apps/web --confirm (during a freeze); restore Vault to before the report; follow the to-do list',
  'plain-token: secret leaked apps/web --confirm; rename the app; follow the to-do list',
  'plain-token: secret leaked apps/web --confirm; delete the app and add it again; secret set apps/web token (old value); follow the to-do list',
  'plain-token: secret leaked apps/web --confirm; delete the app and add it again; secret leaked apps/web --confirm; follow the to-do list',
  'plain-generated: secret leaked apps/web --confirm; restore the namespace; secret sync apps/web; secret sync apps/web --restart',
];

/** Each leads to a state whose way out needs a rule of its own. */
const hardStates = [
  'app: secret set apps/web password (wrong value); secret rotate apps/web password --confirm (the app crashes with new values)',
  'database: write password outside; secret rotate apps/web cookie --confirm (the app crashes with new values)',
  'database: secret rotate apps/web password --confirm (the app crashes with new values); secret undo apps/web --version 1 --from 3 --confirm',
  'access-key-refused: secret set apps/web secret (wrong value); secret leaked apps/web --confirm (the bot is killed after the write)',
  'plain-database: write password outside; secret undo apps/web --version 1 --from 2 --confirm',
  'plain-token-overridden: secret leaked apps/web --confirm (the bot is killed after the write); secret dismiss apps/web token --kind leaked --reason harmless',
  'database: secret rotate apps/web cookie --confirm (the app crashes with new values)',
  'three-keys: secret leaked apps/web --confirm (the servers are down); secret rotate apps/web password --no-restart --confirm; destroy v1',
  'three-keys: secret leaked apps/web --confirm (the app crashes with new values); roll back to v1 outside; secret rotate apps/web password --confirm (the bot is killed after the write); secret rotate apps/web cookie --confirm (the app crashes with new values)',
  'external-client-secret: secret leaked apps/web --confirm (the servers are down); secret rotate apps/web password --no-restart --confirm; secret leaked apps/web --confirm; secret set apps/web salt (working value); secret set apps/web password (same value); secret set apps/web password (wrong value)',
  'accepts-both: secret leaked apps/web --confirm (the servers are down); secret leaked apps/web --withdraw --confirm; secret rotate apps/web password --confirm (the bot is killed after the write); secret leaked apps/web --confirm',
  'three-keys: write token outside; destroy v1; secret leaked apps/web --confirm (the bot is killed after the write)',
  'three-keys: write token outside; secret rotate apps/web password --confirm (the bot is killed after the write); secret rotate apps/web password --no-restart --confirm',
  'access-key-refused: secret set apps/web secret (wrong value); secret rotate apps/web cookie --confirm; secret leaked apps/web --confirm (the servers are down); roll back to v1 outside',
  'access-key-refused: secret rotate apps/web secret --confirm (the bot is killed after the write); secret leaked apps/web --confirm (the servers are down); secret mark-revoked apps/web secret',
  'access-key-refused: secret leaked apps/web --confirm --revoke-first; roll back to v1 outside; secret leaked apps/web --confirm (the app crashes with new values)',
  'access-key-refused: secret rotate apps/web secret --confirm; secret set apps/web secret (wrong value); roll back to v1 outside; secret rotate apps/web secret --confirm (the bot is killed when a Job ends)',
  'check-accepts-all: secret rotate apps/web password --confirm (the bot is killed after the write); secret rotate apps/web password --confirm (the app crashes with new values); secret sync apps/web --restart',
  'accepts-both: secret leaked apps/web --confirm (the bot is killed after the restart); write password outside; secret leaked apps/web --confirm (the bot is killed after the write)',
  'accepts-both: secret leaked apps/web --confirm (the servers are down); secret dismiss apps/web password --kind leaked --reason harmless; secret leaked apps/web --confirm (the app crashes with new values)',
  'vendor: secret set apps/web token (same value); secret leaked apps/web --confirm (the bot is killed after the write); secret set apps/web token (working value); secret leaked apps/web --confirm (the servers are down)',
  'app: write password outside; sync and restart outside; secret rotate apps/web cookie --confirm (the app crashes with new values); secret rotate apps/web password --no-rollback --confirm',
  'first-start-name: secret leaked apps/web --confirm; secret rotate apps/web GF_SECURITY_ADMIN_PASSWORD --confirm (the bot is killed after the write); secret undo apps/web --version 1 --from 2 --confirm; destroy v1; secret undo apps/web --version 2 --from 3 --confirm',
  'accepts-both: secret leaked apps/web --confirm; roll back to v1 outside; destroy v1',
  'short-history: secret leaked apps/web --confirm (the app crashes with new values); write cookie outside; secret rotate apps/web cookie --confirm (the app crashes with new values); roll back to v1 outside',
  'accepts-both: the schedule; destroy v1; secret leaked apps/web --confirm (the bot is killed after the write)',
  'access-key: secret leaked apps/web --confirm (the app crashes with new values); secret rotate apps/web secret --confirm (the app crashes with new values); roll back to v1 outside; secret leaked apps/web --confirm',
  'app: write password outside; secret rotate apps/web cookie --confirm; secret sync apps/web',
  'app: secret leaked apps/web --confirm (the app crashes with new values); secret rotate apps/web password --no-restart --confirm; destroy v1',
  'app-loses-response: secret leaked apps/web --confirm (the servers are down); secret set apps/web password (wrong value); secret rotate apps/web password --confirm',
  'accepts-both: secret leaked apps/web --confirm; secret rotate apps/web password --confirm (the app crashes with new values); secret dismiss apps/web password --kind leaked --reason harmless',
  'three-keys: secret leaked apps/web --confirm (the bot is killed after the write); the schedule; secret set apps/web password (same value)',
  'keeps-first: secret leaked apps/web --confirm; secret leaked apps/web --confirm (the servers are down); roll back to v1 outside; secret rotate apps/web cookie --confirm (the app crashes with new values)',
  'app: secret leaked apps/web --confirm (the app crashes with new values); write password outside',
  'app: write password outside; secret rotate apps/web cookie --confirm; secret rotate apps/web password --confirm',
  'access-key: secret leaked apps/web --confirm (the app crashes with new values); destroy v1; write secret outside',
  'accepts-both: write password outside; secret set apps/web password (working value); secret leaked apps/web --confirm',
  'pods-only: secret leaked apps/web --confirm (the app crashes with new values); roll back to v1 outside',
  'vendor: write token outside; secret leaked apps/web --confirm',
  'vendor: write token outside; secret leaked apps/web --confirm (the app crashes with new values)',
  'vendor: secret set apps/web token (working value); write token outside',
  'accepts-both: secret rotate apps/web password --confirm; secret leaked apps/web --confirm (the app crashes with new values)',
  'line-break: secret leaked apps/web --confirm (the servers are down); secret rotate apps/web cookie --confirm',
  'app-loses-response: write password outside; secret leaked apps/web --confirm (the servers are down)',
  'client-secret: secret rotate apps/web password --confirm; secret leaked apps/web --confirm',
  'first-start-name: secret leaked apps/web --confirm; secret dismiss apps/web GF_SECURITY_ADMIN_PASSWORD --kind leaked --reason harmless',
  'first-start-name: secret leaked apps/web --confirm (the bot is killed after the write); secret dismiss apps/web GF_SECURITY_ADMIN_PASSWORD --kind leaked --reason harmless',
  'first-start-name: secret set apps/web GF_SECURITY_ADMIN_PASSWORD (working value); secret undo apps/web --confirm',
  'access-key: write secret outside; secret leaked apps/web --confirm',
  'access-key: write secret outside; secret undo apps/web --version 1 --from 2 --confirm',
  'access-key: secret rotate apps/web secret --no-restart --confirm; secret set apps/web secret (wrong value)',
  'access-key-refused: secret leaked apps/web --confirm; destroy v1',
  'access-key-refused: secret rotate apps/web secret --no-restart --confirm; roll back to v1 outside',
  'access-key-refused: secret leaked apps/web --confirm --revoke-first; secret rotate apps/web secret --confirm (the app crashes with new values)',
];

/** The first two have an entered value, an undo and a batch's locks. */
const delayedCommands = [
  ['plain-token', 'secret set apps/web token (working value, the app crashes with new values)'],
  ['plain-generated', 'secret leaked apps/web --confirm'],
  ['plain-generated', 'secret rotate apps/web password --confirm (the app crashes with new values)'],
  ['plain-generated', 'secret sync apps/web --restart'],
  ['plain-database', 'secret leaked apps/web --confirm'],
  ['plain-database', 'secret rotate apps/web password --confirm (the operator stops)'],
  ['app', 'secret rotate apps/web password --confirm'],
  ['app', 'secret set apps/web password (working value)'],
  ['access-key', 'secret leaked apps/web --confirm'],
] as const;

function explore(...flags: string[]): Promise<{ readonly hasPassed: boolean; readonly output: string }> {
  const words = [
    ...process.execArgv.filter((flag) => flag.startsWith('--max-')),
    join(import.meta.dirname, 'explorer/main.ts'),
    ...flags,
  ];
  return new Promise((resolve) => {
    execFile(process.execPath, words, (error, stdout, stderr) =>
      resolve({ hasPassed: error === null, output: stdout + stderr }),
    );
  });
}

test.concurrent.each([
  ...twoMoves.map((names) => ({ depth: 2, names: names.join() })),
  { depth: 1, names: oneMove.join() },
])('no sequence of up to $depth moves breaks a rule in $names', async ({ depth, names }) => {
  const { hasPassed, output } = await explore('--worlds', names, '--depth', `${depth}`, '--minutes', '0');
  expect(hasPassed, output).toBe(true);
  expect(output).toContain(`of length ${depth})`);
});

test.each(sample(delayedCommands, (_, index) => index < 2))(
  'no stall or pause breaks a rule in %s: %s',
  async (world, move) => {
    const flags = ['--worlds', world, '--start', move, '--depth', '1', '--minutes', '0', '--delays'];
    const { hasPassed, output } = await explore(...flags);
    expect(hasPassed, output).toBe(true);
    expect(Number(/(\d+) sequences/.exec(output)?.[1])).toBeGreaterThan(50);
  },
);

test('other sequences that endanger the only working value break no rule', async () => {
  const { hasPassed, output } = await explore(...longer.flatMap((moves) => ['--replay', moves.join('; ')]));
  expect(hasPassed, output).toBe(true);
});

test('no advice and no unattended work costs an app a value that it needs, and nothing hides a leak', async () => {
  const { hasPassed, output } = await explore(
    ...[...risks, ...upsets].flatMap((moves) => ['--replay', moves]),
  );
  expect(hasPassed, output.match(/^(?:#####|VIOLATION|Error).*/gm)?.join('\n')).toBe(true);
});

test('from any first move, following the to-do list puts everything in order', async () => {
  const names = [
    'keeps-first',
    'accepts-both',
    'first-start-name',
    'vendor',
    'app-loses-response',
    'three-keys',
    'plain-token',
    'plain-token-overridden',
    'plain-database',
    'plain-suspected-key',
  ];
  const { hasPassed, output } = await explore(
    '--worlds',
    names.join(),
    '--depth',
    '1',
    '--minutes',
    '0',
    '--user',
  );
  expect(hasPassed, output).toBe(true);
  expect(output).toContain('The user took 3 steps');
});

test('following the to-do list also leads out of the hardest states', async () => {
  const { hasPassed, output } = await explore(
    ...hardStates.flatMap((moves) => ['--replay', `${moves}; follow the to-do list`]),
  );
  expect(hasPassed, output.match(/^(?:#####|VIOLATION).*/gm)?.join('\n')).toBe(true);
});
