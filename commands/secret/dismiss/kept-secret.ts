/** Records that a Secret was kept on purpose. The bot can't read it, so only a person knows that it has its own values. */

import { type OrphanedSecret, orphanedSecrets } from '../../../src/changes/orphans/record.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { isNameOf } from '../../../src/core/names/locate.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { Dismissal } from '../../../src/keys/metadata/dismissals.ts';
import { inEachMount } from '../each-mount.ts';

interface ChangedSecret {
  readonly name: string;
  readonly card: Card;
}

/** `target` is the Secret, or the ExternalSecret that made it. Returns undefined if it is no such Secret. */
export async function changeKeptSecret(
  context: CommandContext,
  target: string,
  dismissal: Dismissal | undefined,
): Promise<ChangedSecret | undefined> {
  const { actor, clock, call } = context;
  if (context.secrets.all().some((each) => isNameOf(target, formatObjectName(each)))) return undefined;
  const records = context.records.of(orphanedSecrets);
  const { readable } = await records.scan(call);
  const found = await inEachMount(context, async ({ vault, permissions }) =>
    readable.flatMap((stored) => {
      const { namespace, name, reader, isKept } = stored.record;
      const isNamed = [name, reader].some((each) => isNameOf(target, `${namespace}/${each}`));
      const isVisible = permissions.allows(actor, 'read', { namespace });
      return isKept && isNamed && isVisible && stored.record.vault === vault.identity
        ? { stored, permissions }
        : [];
    }),
  );
  const [name, another] = new Set(found.map(({ stored }) => formatObjectName(stored.record)));
  if (name === undefined) return undefined;
  const fail = (problem: string, next: string): never => {
    throw errorBeforeChange({ code: 'bad-argument', activity: `dismissing ${target}`, problem, next });
  };
  if (another !== undefined) fail(`that name fits both ${name} and ${another}`, 'Use one of those names.');
  for (const { stored, permissions } of found) requirePolicy({ permissions, actor }, stored.record);
  const settings = { [dismissal ? 'dismiss' : 'reopen']: 'secret-orphaned' };
  context.reviewPlan([{ action: 'save-record', name, settings }]);
  const answer = dismissal && { at: clock.now(), by: dismissal.by, reason: dismissal.reason };
  for (const { stored } of found)
    if (!(await records.change(stored, { ...stored.record, dismissal: answer, changedBy: actor }, call)))
      fail('its record changed at the same time', 'Try again.');
  return { name, card: changedCard(name, dismissal !== undefined) };
}

/** Threat: a team hides its copy from those who rotate the value. */
function requirePolicy(
  { permissions, actor }: Pick<CommandContext, 'permissions' | 'actor'>,
  { namespace, paths, roles }: OrphanedSecret,
): void {
  permissions.require(actor, 'policy', { namespace });
  for (const path of paths) permissions.require(actor, 'policy', { namespace, path });
  for (const role of roles) permissions.require(actor, 'policy', { namespace, role });
}

function changedCard(name: string, isDismissed: boolean): Card {
  if (!isDismissed)
    return { state: 'success', title: `Secret ${name} counts as a copy of its old Vault values again` };
  return {
    state: 'success',
    title: `Secret ${name} no longer counts as a copy of its old Vault values`,
    lines: [
      'Chatelaine can’t read the Secret, so it takes your word. A leak that is already open still counts it.',
      `To take this back, run ${commandExample('secret dismiss', { target: name, reopen: true })}.`,
    ],
  };
}
