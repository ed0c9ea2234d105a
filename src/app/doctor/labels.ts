/** Labels doctor findings with their cluster or Vault, and makes the commands that they suggest target it. */

import { BotCommand } from '../../core/cards/bot-command.ts';
import { findShellCommands, type Inline, isShellCommand, type Text } from '../../core/cards/card.ts';
import { targetCommands, targetStoredCommands } from '../../core/cards/commands.ts';
import type { CommandTarget } from '../../core/cards/shell-command.ts';
import { locateName, noFocus, qualifiedName } from '../../core/names/locate.ts';
import type { ClusterName } from '../../core/names/names.ts';
import type { Finding } from '../../core/ports/doctor.ts';

/**
 * Adds the cluster to a finding and to its commands. `cluster` is undefined if only one cluster is configured, and
 * the finding is then returned unchanged.
 */
export function findingInCluster(finding: Finding, cluster: ClusterName | undefined): Finding {
  if (cluster === undefined) return finding;
  const fix = finding.fix && targetFix(finding.fix, { cluster });
  return {
    ...finding,
    cluster,
    evidence: targetStoredCommands(finding.evidence, { cluster }),
    fix: typeof fix === 'object' ? fix.map((part) => withClusterPrefix(part, cluster)) : fix,
  };
}

/** Puts the cluster in front of the secret's name in a `/secret` command. */
function withClusterPrefix(part: Inline, cluster: ClusterName): Inline {
  if (!(part instanceof BotCommand)) return part;
  const { target } = part.args;
  if (typeof target !== 'string') return part;
  return part.with({ target: qualifiedName({ cluster, name: locateName(noFocus, target).name }) });
}

/** Marks the Vault commands in a finding as being for this Vault, which is undefined if only one is configured. */
export function findingForVault(finding: Finding, vault: string | undefined): Finding {
  return { ...finding, fix: finding.fix && targetFix(finding.fix, { vault }) };
}

/** The strings of a fix are in the stored format, because a fix is often an error's advice. */
function targetFix(fix: Text, target: CommandTarget): Text {
  const parts = [fix].flat().flatMap((part) => (typeof part === 'string' ? findShellCommands(part) : [part]));
  return parts.some(isShellCommand) ? targetCommands(parts, target) : fix;
}
