/** `secret lease`: requests temporary credentials for the user. */

import { z } from 'zod';
import { ChatelaineError, isKnownError } from '../../src/core/errors.ts';
import { type Actor, RoleName } from '../../src/core/names/names.ts';
import { shownVaultName } from '../../src/core/ports/fleet.ts';
import type { AccessRole } from '../../src/core/ports/vault.ts';
import { parseDuration } from '../../src/core/time.ts';
import type { Parsed } from '../../src/core/typed-time.ts';
import { start } from '../../src/engine/start.ts';
import { access } from '../../src/features/access/access.ts';
import { describeLength } from '../../src/features/access/cards.ts';
import { type AccessState, formatRole } from '../../src/features/access/state.ts';
import { durationArgument } from '../../src/interfaces/dispatcher/arguments/time.ts';
import { type CommandContext, defineCommand } from '../../src/interfaces/dispatcher/command.ts';

const [minLengthMs, maxLengthMs] = [5 * 60_000, 12 * 3_600_000];

/**
 * How long a request can be approved. An hour gives approvers time to respond, but keeps them from approving a
 * request that is no longer needed.
 */
const approvalTimeoutMs = 3_600_000;

const maxNamedApprovers = 3;

const schema = z.object({
  target: z
    .string()
    .max(260)
    .transform((text, context) => {
      const role = roleOf(text);
      if (role !== undefined) return role;
      context.addIssue({
        code: 'custom',
        message: 'must be a Vault mount and role, such as database/readonly',
      });
      return z.NEVER;
    })
    .meta({ title: 'Role', description: 'Vault mount and role, such as database/readonly' }),
  for: durationArgument(formatLength)
    .default('1h')
    .meta({ title: 'Duration', description: 'How long you need access, such as 30m, 1h30m or 2 hours' }),
  reason: z.string().min(1).max(300).meta({
    title: 'Reason',
    description: 'Why you need access (shown to the approver)',
    isFreeText: true,
  }),
});

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret lease': z.input<typeof schema>;
  }
}

/**
 * Requests temporary access to a credential. A teammate approves the request in Vault, and Vault revokes the
 * credential when it expires. The bot has no permission to do either. See
 * src/DESIGN.md#temporary-access.
 */
export const lease = defineCommand({
  name: 'secret lease',
  notDone: (target) => `Couldn’t request access to ${target}`,
  summary: 'Request temporary credentials from Vault',
  details: [
    'Asks for temporary credentials from a Vault role, such as a read-only database login. Chatelaine posts the request in Slack, and a teammate approves it by running a Vault command. Once the request is approved, you get a command that fetches the credentials. Chatelaine never sees the credentials, and Vault revokes them when they expire.',
    'If several Vaults are configured, you can only request credentials from the main Vault.',
    'This command works even while changes are frozen.',
  ],
  guide: 'access.md',
  examples: ['secret lease database/readonly --for 1h --reason "investigate missing invoices"'],
  permission: 'lease',
  writes: true,
  allowedWhileFrozen: true,
  needsPerson: () => true,
  args: schema,
  positional: ['target'],
  async handler(context, { target: role, for: length, reason }) {
    const { actor, requestId, clock, peopleInVault } = context;
    const person = peopleInVault[actor.id];
    if (person === undefined || actor.surface !== 'slack') throw unknownPersonError(actor);
    const others = Object.keys(peopleInVault).filter((id) => peopleInVault[id] !== person);
    if (others.length === 0) throw noApproverError();
    await assertPossible(context, role, person, length);
    const asker = { id: actor.id, name: actor.name, surface: actor.surface };
    const state: AccessState = {
      role,
      person,
      asker,
      length,
      reason,
      approvers:
        others.length > maxNamedApprovers ? [] : others.map((id) => ({ id, name: id, surface: 'slack' })),
      ticket: requestId,
      askedUntil: new Date(clock.now() + approvalTimeoutMs).toISOString(),
    };
    // Threat: a user sends a thousand requests, and the bot polls Vault every few seconds for each. The lock allows
    // one request per user and role.
    const lock = {
      key: `access ${formatRole(role)} ${person}`,
      what: `asking for access to ${formatRole(role)}`,
    };
    return { operationCard: await start(context, access, state, [lock]) };
  },
});

/**
 * Checks the requested duration, and formats it with a single unit (`90m` or `2h`), as it appears in the Vault
 * commands.
 */
function formatLength(milliseconds: number, typed: string): Parsed<{ readonly text: string }> {
  const minutes = milliseconds / 60_000;
  if (milliseconds < minLengthMs || milliseconds > maxLengthMs)
    return { problem: 'must be between 5m and 12h' };
  if (!Number.isInteger(minutes)) return { problem: 'must be a whole number of minutes' };
  return { text: minutes % 60 === 0 && typed !== `${minutes}m` ? `${minutes / 60}h` : `${minutes}m` };
}

/**
 * Parses `mount/name`, and returns undefined unless both parts are valid names. Threat: a name injects shell code
 * into the commands that people copy and run.
 */
function roleOf(target: string): AccessRole | undefined {
  const [mount, name, ...more] = target.split('/').map((part) => RoleName.safeParse(part).data);
  return mount === undefined || name === undefined || more.length > 0 ? undefined : { mount, name };
}

/** Checks the role's settings in Vault first, so that nobody is asked to approve a request that can't work. */
async function assertPossible(
  { vault, fleet, call }: CommandContext,
  role: AccessRole,
  person: RoleName,
  length: string,
): Promise<void> {
  const terms = await vault.accessTerms(role, person, call).catch((error: unknown) => {
    if (isKnownError(error, 'vault-missing'))
      throw roleNotSetUpError(role, person, shownVaultName(fleet, fleet.main.vault));
    throw error;
  });
  if (!terms.isOnce) {
    throw refusal(
      `Vault would let ${person} log in more than once with a single approval`,
      `Ask a Vault admin to set \`secret_id_num_uses=1\` on auth/lease/${formatRole(role)}/role/${person}.`,
    );
  }
  if (terms.maxMs !== undefined && parseDuration(length) > terms.maxMs) {
    const minutes = Math.floor(terms.maxMs / 60_000);
    const most = minutes % 60 === 0 ? `${minutes / 60}h` : `${minutes}m`;
    throw refusal(
      `Vault allows access to this role for at most ${describeLength(most)}`,
      `Try again with \`--for ${most}\`.`,
    );
  }
}

function unknownPersonError({ id, surface }: Actor): ChatelaineError {
  return surface === 'slack'
    ? refusal(
        'your Vault username is not in the configuration',
        `Ask an admin to add your Slack ID (\`${id}\`) and your Vault username to \`vault.people\`.`,
      )
    : refusal('Chatelaine can’t verify your identity in a terminal', 'This command needs Slack.');
}

function noApproverError(): ChatelaineError {
  return refusal(
    'there is no one to approve your request, because you are the only person listed in `vault.people`',
    'Ask an admin to add a second person who can approve requests.',
  );
}

function roleNotSetUpError(role: AccessRole, person: RoleName, vault: string | undefined): ChatelaineError {
  const scope = vault === undefined ? '' : `This command only uses the main Vault (${vault}). `;
  return refusal(
    `the role doesn’t exist, or the Vault user ${person} isn’t allowed to request it`,
    `${scope}Ask a Vault admin to set up ${formatRole(role)} as described in docs/access.md, or to give you permission to request it.`,
  );
}

function refusal(problem: string, next: string): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    activity: 'requesting access',
    problem,
    state: 'No request was sent.',
    next,
  });
}
