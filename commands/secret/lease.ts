/** `secret lease`: requests temporary credentials for the user. */

import { z } from 'zod';
import { access } from '../../src/access/access.ts';
import { describeLength } from '../../src/access/cards.ts';
import type { AccessState } from '../../src/access/state.ts';
import { formatRole } from '../../src/access/state.ts';
import { ChatelaineError, isKnownError } from '../../src/core/errors.ts';
import type { Actor } from '../../src/core/names.ts';
import { RoleName } from '../../src/core/names.ts';
import { parseDuration } from '../../src/core/time.ts';
import type { Parsed } from '../../src/core/typed-time.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { durationArgument } from '../../src/dispatcher/time-arguments.ts';
import { start } from '../../src/engine/start.ts';
import type { AccessRole } from '../../src/ports/vault.ts';

const [minLengthMs, maxLengthMs] = [5 * 60_000, 12 * 3_600_000];

/**
 * How long a request can be approved. An hour gives approvers time to respond, but keeps them from approving a
 * request that is no longer needed.
 */
const approvalTimeoutMs = 3_600_000;

const maxNamedApprovers = 3;

/**
 * Requests temporary access to a credential. A teammate approves the request in Vault, and Vault revokes the
 * credential when it expires. The bot has no permission to do either. See
 * docs/decisions/0014-access-in-two-halves.md.
 */
export const lease = defineCommand({
  name: 'secret lease',
  notDone: (target) => `Nobody was asked for access to ${target}`,
  summary: 'Ask for access to a database or the like, for yourself and for a while',
  details:
    'For what Vault makes credentials for, such as `database/creds/readonly`. Somebody else approves it in Vault, then you fetch a credential of your own with your ' +
    'own login, and Vault ends it. The bot never has it. A freeze does not stop it: the bot changes nothing.',
  examples: ['secret lease database/readonly --for 1h --reason "invoices of May are missing"'],
  permission: 'lease',
  writes: true,
  allowedWhileFrozen: true,
  needsPerson: () => true,
  args: z.object({
    target: z
      .string()
      .max(260)
      .transform((text, context) => {
        const role = roleOf(text);
        if (role !== undefined) return role;
        context.addIssue({ code: 'custom', message: 'must be a name as Vault has it: database/readonly' });
        return z.NEVER;
      })
      .meta({ title: 'Role', description: 'as Vault has it, with its mount: database/readonly' }),
    for: durationArgument(formatLength)
      .default('1h')
      .meta({ title: 'For', description: 'How long you need access, such as 30m, 1h30m or 2 hours' }),
    reason: z.string().min(1).max(300).meta({
      title: 'Reason',
      description: 'what for: whoever approves it reads that',
      isFreeText: true,
    }),
  }),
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

/** The request stores its length with a single unit, which is the form that Vault's commands show. */
function formatLength(milliseconds: number, typed: string): Parsed<{ readonly text: string }> {
  const minutes = milliseconds / 60_000;
  if (milliseconds < minLengthMs || milliseconds > maxLengthMs) return { problem: 'must be from 5m to 12h' };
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
  { vault, call }: CommandContext,
  role: AccessRole,
  person: RoleName,
  length: string,
): Promise<void> {
  const terms = await vault.accessTerms(role, person, call).catch((error: unknown) => {
    if (isKnownError(error, 'vault-missing')) throw roleNotSetUpError(role, person);
    throw error;
  });
  if (!terms.isOnce) {
    throw refusal(
      `Vault would let ${person} log in more than once by one approval`,
      `A Vault administrator sets \`secret_id_num_uses=1\` at auth/lease/${formatRole(role)}/role/${person}.`,
    );
  }
  if (terms.maxMs !== undefined && parseDuration(length) > terms.maxMs) {
    const most = `${Math.floor(terms.maxMs / 60_000)}m`.replace(/^(\d+)m$/, (minutes, amount: string) =>
      Number(amount) % 60 === 0 ? `${Number(amount) / 60}h` : minutes,
    );
    throw refusal(`Vault gives it for ${describeLength(most)} at most`, `Ask with \`--for ${most}\`.`);
  }
}

function unknownPersonError({ id, surface }: Actor): ChatelaineError {
  return surface === 'slack'
    ? refusal(
        'the configuration doesn’t say who you are in Vault',
        `Whoever maintains it can add \`${id}\` to \`vault.people\`, with your name there.`,
      )
    : refusal('a terminal doesn’t tell who you are', 'Ask in Slack.');
}

function noApproverError(): ChatelaineError {
  return refusal(
    'nobody else could approve it: `vault.people` names you alone',
    'Whoever maintains the configuration can add a second person.',
  );
}

function roleNotSetUpError(role: AccessRole, person: RoleName): ChatelaineError {
  return refusal(
    `Vault has nothing by that name that ${person} may ask for`,
    `A Vault administrator can set up ${formatRole(role)} as docs/access.md says, or add you to it.`,
  );
}

function refusal(wrong: string, next: string): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: 'asking for access',
    wrong,
    state: 'Nobody was asked, and nothing changed.',
    next,
  });
}
