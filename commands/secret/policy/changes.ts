/** Checks and prepares the changes that `secret policy` makes to one secret. */

import { findConfirmableClusters } from '../../../src/changes/delivery/plan/cluster-databases.ts';
import type { BotCommand } from '../../../src/core/cards/bot-command.ts';
import type { Card, CommandReply } from '../../../src/core/cards/card.ts';
import { type Message, say, suggest } from '../../../src/core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../src/core/errors.ts';
import { resolveExpiry } from '../../../src/core/expiry-date.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import { planSettings } from '../../../src/core/plan.ts';
import {
  credentialsPath,
  type KeyTree,
  type MetadataChange,
  type SecretMetadata,
  type StaticRole,
} from '../../../src/core/ports/vault.ts';
import { plural, quoteIfWord } from '../../../src/core/text.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { KeyAnswer } from '../../../src/keys/answer/answer.ts';
import { encryptionKeyQuestion } from '../../../src/keys/answer/cards.ts';
import { answersAt } from '../../../src/keys/answer/read.ts';
import { describeKeyReason } from '../../../src/keys/answer/reason.ts';
import { locationsPatch } from '../../../src/keys/metadata/locations.ts';
import {
  parseDays,
  remindersPatch,
  rotationPolicyPatch,
} from '../../../src/keys/metadata/rotation-policy.ts';
import { type SharedDatabases, sharedDatabasesPatch } from '../../../src/keys/metadata/shared-databases.ts';
import { expiryPatch } from '../../../src/keys/metadata/values/expiry.ts';
import { renewalLinkPatch } from '../../../src/keys/metadata/values/renewal-links.ts';
import { assertNoRefusal } from '../../../src/keys/refusals/refusal-error.ts';
import { findLeaves } from '../../../src/keys/selection/nested.ts';
import { chooseKeys } from '../../../src/keys/selection/select.ts';
import { findReplaceable, type Replaceable } from '../../../src/workflows/rotation/kinds/kv-eligibility.ts';
import { intervalLines, type Policy, policyTitle, stopsAutomatic } from './cards.ts';
import { type Confirmation, planConfirmation } from './confirmation.ts';
import { blockedTitle, findObstacles, obstacleLines } from './obstacles.ts';

export interface PathChange extends Policy {
  readonly path: VaultPath;
  readonly tree: KeyTree;
  readonly metadata: SecretMetadata;
  readonly keys: readonly KeyName[];
  /** Repeats the request with `--confirm`. */
  readonly confirmCommand: BotCommand;
  readonly confirm?: boolean | undefined;
  readonly sharedDatabase?: boolean | undefined;
  readonly independent?: boolean | undefined;
}

export interface LocationPlan {
  readonly located?: MetadataChange;
  readonly question?: Card;
  readonly confirmation?: Confirmation;
  readonly shared?: SharedDatabases | undefined;
}

/**
 * Prepares the keys' location: whether their values also exist outside Vault. If that could allow a known or suspected
 * encryption key to be rotated, it returns a card that asks for confirmation instead.
 */
export async function planLocation(
  context: CommandContext,
  { name: target, target: { namespace } }: Secret,
  change: PathChange,
): Promise<LocationPlan> {
  const { permissions, actor } = context;
  const { path, keys, location, confirm, confirmCommand } = change;
  if (location === undefined) return {};
  permissions.require(actor, 'policy', { namespace, path });
  const confirmation = planConfirmation(context, { ...change, target });
  const { asked: names, isMarked, confirmed, notEncryptionKeys } = confirmation;
  if (names.length > 0 && confirm !== true)
    return {
      question: encryptionKeyQuestion({
        named: {
          target,
          properties: names,
          path: confirmCommand.args['path'] === undefined ? undefined : path,
        },
        answers: answersAt(context, { ...change, target }, names),
        isMarked,
        confirmCommand,
      }),
    };
  const changes = new Map(keys.map((name) => [name, location]));
  const shared = await findSharedDatabases(context, change);
  const withdrawn = location === 'vault-only' ? [] : keys;
  const located: MetadataChange = (newest) => ({
    ...locationsPatch(newest, changes, confirmed, notEncryptionKeys),
    ...sharedDatabasesPatch(newest, shared ?? new Map(), withdrawn),
  });
  return { located, shared, confirmation };
}

/**
 * Returns the clusters that `--shared-database` confirms, for each key. Undefined without that flag.
 * `--confirm` can't serve here, because the button on the question about encryption keys passes it too.
 */
async function findSharedDatabases(
  context: CommandContext,
  change: PathChange,
): Promise<SharedDatabases | undefined> {
  if (change.sharedDatabase !== true) return undefined;
  const found = await Promise.all(
    change.keys.map(async (key) => [key, await findConfirmableClusters(context, change, key)] as const),
  );
  return new Map(found);
}

/** Returns the static roles that the user is referring to, or none if the policy is for KV keys. */
export function selectedRoles(
  { paths, staticRoles }: Secret,
  keys: readonly string[],
): readonly StaticRole[] {
  if (keys.length === 0) return paths.length === 0 ? staticRoles : [];
  const named = staticRoles.filter(({ name }) => keys.some((each) => each === name));
  return named.length === keys.length ? named : [];
}

export async function saveRolePolicy(
  context: CommandContext,
  { name, target: { namespace } }: Secret,
  roles: readonly StaticRole[],
  policy: Policy,
): Promise<CommandReply> {
  const { location, auto = false, expires, renewUrl } = policy;
  const every = stopsAutomatic(policy) ? undefined : (policy.every ?? 'never');
  const { permissions, actor, rotations, call } = context;
  const [flag] = Object.keys(planSettings({ location, expires, 'renew-url': renewUrl }));
  if (flag !== undefined) {
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: `setting the policy of the password for ${name}`,
      problem: `Vault manages this database password, so --${flag} doesn’t apply`,
      next: say`To rotate it on a schedule, run ${suggest('secret policy', { target: name, every: '90d', auto: true })}.`,
    });
  }
  for (const role of roles) {
    permissions.require(actor, 'policy', { namespace, role });
    if (auto) permissions.require(actor, 'rotate', { namespace, role });
  }
  const settings = planSettings({ every, auto });
  context.reviewPlan(roles.map((role) => ({ action: 'save-record', name: credentialsPath(role), settings })));
  for (const role of roles)
    await rotations.saveRolePolicy(
      { role, target: name, days: await daysOfRole(context, role, every), isAuto: auto, by: actor },
      call,
    );
  const card: Card = {
    state: 'success',
    title: policyTitle(`The database password for ${name}`, { location, every, auto }),
    lines: intervalLines(every, auto),
    details: [
      `Vault ${plural(roles.length, 'role', 'roles')}: ${roles.map((role) => `${role.mount}/${role.name}`).join(', ')}`,
    ],
  };
  const obstacles = await Promise.all(
    (auto ? roles : []).map((role) => findObstacles(context, { target: name, role })),
  );
  const lines = obstacleLines(obstacles.flat());
  if (lines.length === 0) return { card };
  return {
    outcome: 'warning',
    card: { ...card, state: 'warning', title: blockedTitle(`the database password for ${name}`), lines },
  };
}

/** Without `every`, the role keeps its interval. */
async function daysOfRole(
  { vault, rotations, call }: CommandContext,
  role: StaticRole,
  every: string | undefined,
): Promise<number | undefined> {
  if (every !== undefined) return parseDays(every);
  return (await rotations.rolePolicy(role, await vault.staticRole(role, call), call))?.days;
}

function planWithoutInterval(keys: readonly KeyName[], auto: boolean | undefined): MetadataChange {
  return auto === false ? (newest) => remindersPatch(newest, keys) : {};
}

export async function planInterval(
  context: CommandContext,
  { name, target }: Secret,
  { path, tree, metadata, keys, every, auto }: PathChange,
): Promise<MetadataChange> {
  if (every === undefined) return planWithoutInterval(keys, auto);
  const { permissions, actor } = context;
  const secret = { target: name, path, metadata, tree };
  if (every !== 'never')
    assertNoRefusal(
      answersAt(context, secret, keys).map(
        ({ objections }) => objections.find(({ refusal }) => refusal?.code === 'not-secret')?.refusal,
      ),
      `scheduling the rotation of ${name}`,
    );
  if (auto !== true) {
    const isWhole = keys.length === 0 && every !== 'never';
    const covered = isWhole ? findLeaves(tree).names : [];
    return (newest) => rotationPolicyPatch(newest, keys, parseDays(every), { covered });
  }
  permissions.require(actor, 'rotate', { namespace: target.namespace, path });
  // Scheduled rotations run with the permissions of the user who set the schedule. So the schedule names each key
  // instead of covering the whole path, where it would also apply to keys that someone else adds later.
  const candidates = keys.length === 0 ? findLeaves(tree).names : keys;
  const found = await findReplaceable({ ...context, addNote: () => {} }, secret, candidates);
  const names = keysToSchedule(found);
  if (names.length === 0 || keys.length > 0)
    assertNoRefusal(
      [...found.protections].map(([key, refusal]) => (names.includes(key) ? undefined : refusal)),
      `scheduling the rotation of ${name}`,
    );
  if (names.length === 0) throw notAutomaticError(name, found);
  return (newest) => rotationPolicyPatch(newest, names, parseDays(every), { autoBy: actor.id });
}

/** Leaves out keys that protect data, because the schedule only skips such a key while it recognises the app. */
function keysToSchedule({ replaceable, onlyByName, dataKeys }: Replaceable): readonly KeyName[] {
  return [...replaceable, ...onlyByName].filter((key) => !dataKeys.includes(key));
}

/** An expiry date belongs to a value, so its key must exist. Throws no-such-property, limit-reached. */
export function planExpiry(
  { vault, actor, clock }: CommandContext,
  secret: Secret,
  change: PathChange,
): MetadataChange {
  const { path, tree, keys: named, expires, renewUrl } = change;
  if ((expires ?? renewUrl) === undefined) return {};
  const existing = findLeaves(tree).names;
  const keys = chooseKeys({
    mount: vault.mount,
    secret,
    keys: named,
    existing,
    where: `${vault.mount}/${path}`,
    action: 'rotate',
    actor,
  });
  return (metadata) => ({
    ...(expires !== undefined && expiryPatch(metadata, keys, resolveExpiry(expires, clock.now()))),
    ...(renewUrl !== undefined && renewalLinkPatch(metadata, keys, renewUrl)),
  });
}

/** A key is only advised to be marked as Vault-only if it looks like that, and if nobody has said otherwise. */
function adviceAbout(target: string, answers: readonly KeyAnswer[]): Message {
  const [first, another] = answers;
  if (first === undefined || another !== undefined)
    return say`To see what each key looks like, run ${suggest('secret classify', { target })}.`;
  const { key, how, reason, suggestion: location } = first;
  const why = describeKeyReason({ key, ...reason });
  if (how !== 'ask') return say`${why} For a reminder instead, leave out --auto.`;
  return location === undefined || reason.kind === 'maybe-own'
    ? say`${why} To say what it is, run ${suggest('secret classify', { target })}.`
    : say`${why} If that is right, run ${suggest('secret policy', { target, properties: [key], location })}.`;
}

function notAutomaticError(target: string, { answers, lockedOut: [kept] }: Replaceable): ChatelaineError {
  const { problem, next } =
    kept === undefined
      ? {
          problem: `a generated value isn’t known to be safe for \`${answers.map(({ key }) => key).join(', ')}\``,
          next: adviceAbout(target, answers),
        }
      : {
          problem: `${quoteIfWord(kept)} can’t be rotated automatically, because it is a database password, and the database wouldn’t get the new value`,
          next: say`For details, run ${suggest('secret uses', { target, properties: [kept] })}.`,
        };
  return errorBeforeChange({
    code: 'not-rotatable',
    activity: `scheduling automatic rotation for ${target}`,
    problem,
    next,
  });
}
