/** Generates the table of the gate's rules. */

import { exemptEffects } from '../src/core/permit.ts';
import type { ChangeRoute } from '../src/engine/gate.ts';
import { exceptions, type FindingCode, type GateGuard, rules } from '../src/workflows/gate/rules.ts';

const findings: Readonly<Record<FindingCode, string>> = {
  'encryption-key-lost': 'A Secret has the last copy of what may be an encryption key',
  'generated-over-running':
    'Generated values would replace those of [an app that moves in](../../../docs/first-values.md#an-app-that-moves-in), or those that only its pods still have',
  'running-values': 'Entered values would replace them',
  'replaced-secret': 'The app’s pods run with a Secret that their replacements won’t get',
  'value-lost': 'A Secret has the last copy of another value that Vault has lost',
  'data-lost': 'Vault may have [lost data](../../../docs/runbooks/restore.md)',
  'restarts-last-copies':
    'The pods to restart [may have the only copy](../../../docs/runbooks/restore.md#secrets-that-have-already-synced) of a value',
  'restarts-moving-app': 'The pods to restart run with a Secret whose values aren’t in Vault yet',
  'removed-key':
    'An app would restart without a [removed encryption key](../../../docs/special-cases.md#removed-encryption-keys)',
  'drops-version':
    'An added key would push out an [old encryption key](../../../docs/special-cases.md#old-encryption-keys), or the last version that worked',
  'data-unchecked': 'Vault didn’t answer the probe for lost data in time',
  'baseline-unanswered':
    'The API server didn’t report the state of the workloads in time, which an automatic undo needs',
  'removed-other-key': 'An app would restart without another removed key',
  'key-not-delivered':
    'A workload that is restarted, or whose Secret changes, [lacks a key](../../../docs/verification.md#keys-that-a-workload-needs). The schedule skips that rotation.',
  'keys-unchecked':
    'The bot couldn’t check for that. The schedule waits out a Vault outage, but not a denial.',
  'last-copies-unchecked':
    'The bot couldn’t check for lost values. If its read got no answer, a rotation stops, except for a script.',
  'leaked-before': 'A key is entered again while its leak is open',
  'former-path': 'A path that nothing reads has a similar name, and keys that a new ExternalSecret lacks',
  'former-paths-unchecked': 'Vault didn’t finish the search for such a path, and values would be generated',
  'running-keys-stored': 'An app moves in, and Vault already has every key that it uses',
  'merged-secret': 'First values go into an existing Secret (`creationPolicy: Merge`)',
  'older-workload': 'A workload is over a day older than its ExternalSecret, which has never synced',
  'secret-without-workload': 'No workload refers to the Secret of such an ExternalSecret',
  'pods-unlisted': 'The pods of such an ExternalSecret can’t be listed',
  'young-mount':
    'First values are generated in a mount with [no value older than a week](../../../docs/first-values.md#a-new-or-rebuilt-vault)',
  'mount-age-unknown': 'The ages in that mount can’t all be read',
  'old-data': 'A missing encryption key or database password would be generated',
};

const guards: Readonly<Record<GateGuard, string>> = {
  approval: 'a pending approval',
  lostData: 'lost data',
  lastCopy: 'a last copy in a Secret',
  lastCopyInPods: 'a last copy in pods',
  movingSecret: 'a Secret that is moving in',
  runningSecret: 'a Secret that has other values',
  formerPath: 'a moved app’s values',
  youngMount: 'a new Vault',
  removedKey: 'a removed key',
  missingKey: 'a missing key',
  limits: 'a dropped version',
  leak: 'an open leak',
  restoredLeak: 'a leak that was reported after the plan',
  unanswered: 'unanswered reads',
  oldData: 'old data',
};

const routes: Readonly<Record<ChangeRoute, string>> = {
  rotate: '`rotate`',
  leak: 'Rotating a leaked value',
  set: '`set`',
  undo: '`undo`',
  'automatic-undo': 'An automatic undo',
  'first-values': '`new NAME`',
  'new-key': '`new NAME KEY`',
  'pull-request': 'Opening a pull request',
  merge: 'The write after a merge',
  sync: '`sync`',
  revoke: '`revoke`',
  'soft-delete': 'Showing the command that soft-deletes an unread path',
};

const cells = {
  warn: 'Warns',
  confirm: 'Needs `--confirm`',
  stop: 'Stops',
  postpone: 'Stops, except for a script',
};

export function gatePage(): string {
  const rows = Object.entries(rules).map(
    ([code, { script, nobody }]) =>
      `| ${findings[code as FindingCode]} | ${cells[script]} | ${cells[nobody]} |`,
  );
  const exempt = Object.entries(exceptions).flatMap(([route, all]) =>
    Object.entries(all).map(([guard, each]) => {
      const [does, reason] =
        'skips' in each ? ['Doesn’t check for', each.skips] : ['Only warns of', each.warns];
      return `| ${routes[route as ChangeRoute]} | ${does} ${guards[guard as GateGuard]} | ${reason} |`;
    }),
  );
  const outside = Object.values(exemptEffects).map(
    ({ what, because }) => `| ${what} | Skips the gate | ${because} |`,
  );
  return `# The gate’s rules

Every write, deletion, sync and restart passes one gate: for its plan, and again just before it happens. It always needs a [grant](../../../docs/permissions.md), no [freeze](../../../docs/freezes.md),
and no pull request that is waiting to approve the same new key. An undo stops if a value that it would restore was reported as leaked after its plan.

**Slack asks about everything in this table,** unless you type \`--confirm\`. A button only answers what its message showed. The last column is for the schedule, and
for what only appears after the plan, such as while a link or a pull request waits.

| Finding | CLI and MCP | With nobody to ask |
|---|---|---|
${rows.join('\n')}

The bot can’t stop a command that you paste, or a periodic refresh. It can only withhold its own syncs and restarts.
If someone writes a newer version during a change, the bot checks again before it restarts anything, and reports its own version as unverified.

## Exceptions
| Change | Exception | Reason |
|---|---|---|
${[...exempt, ...outside].join('\n')}

This page is generated from the source code by \`npm run docs\`.
`;
}
