import { z } from 'zod';
import { renewCertificate } from '../../src/certificates/renew.ts';
import type { Answer, Card } from '../../src/core/card.ts';
import { ChatelaineError, isKnownError } from '../../src/core/errors.ts';
import { say, suggest } from '../../src/core/message.ts';
import { PropertyName } from '../../src/core/names.ts';
import { errorFacts } from '../../src/core/result.ts';
import { plural } from '../../src/core/text.ts';
import { restartModeOf } from '../../src/delivery/restart-decision.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import {
  defineCommand,
  reasonArgument,
  secretProperties,
  secretTarget,
} from '../../src/dispatcher/command.ts';
import { typedCommand } from '../../src/dispatcher/help.ts';
import { regenerateArgument } from '../../src/dispatcher/regenerate.ts';
import { FreezeScope } from '../../src/permissions/freeze-scope.ts';
import { findSecretOrCertificate } from '../../src/permissions/visible-certificates.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import { singlePath } from '../../src/permissions/visible-secrets.ts';
import type { StaticRole } from '../../src/ports/vault.ts';
import { credentialsPath } from '../../src/ports/vault.ts';
import { createFirstValueCheck } from '../../src/proposals/first-values.ts';
import { answerMany } from '../../src/rotation/batch.ts';
import type { SwitchRequest } from '../../src/rotation/dual-login.ts';
import { planSwitch } from '../../src/rotation/dual-login.ts';
import { planUserRotation } from '../../src/rotation/dynamic-role.ts';
import { planRotation } from '../../src/rotation/kv.ts';
import { planRoleRotation } from '../../src/rotation/static-role.ts';
import { findSuspectedEncryptionKeys } from '../../src/secrets/encryption-keys.ts';
import { alphabets, valueKinds } from '../../src/secrets/generate.ts';
import {
  encryptionKeyQuestion,
  locationQuestion,
  policyCommand,
} from '../../src/secrets/location-question.ts';
import { rotationLocations } from '../../src/secrets/locations.ts';

const args = z.object({
  target: secretTarget(),
  properties: secretProperties().default([]),
  kind: z
    .enum(valueKinds)
    .optional()
    .meta({ title: 'Kind', description: 'what to generate; otherwise the form it had' }),
  length: z
    .int()
    .min(1)
    .max(1024)
    .optional()
    .meta({ title: 'Length', description: 'characters of the new value' }),
  alphabet: z.enum(alphabets).optional().meta({ title: 'Alphabet', description: 'characters of a password' }),
  restart: z.boolean().optional().meta({
    title: 'Restart',
    description: 'restart all workloads, or none; otherwise those that would not see the new value',
  }),
  overlap: z.boolean().optional().meta({
    title: 'Overlap',
    description: 'for a database login: apps go over to a second user, and the old one works until then',
    isAskedLater: true,
  }),
  reason: reasonArgument(),
  regenerate: regenerateArgument(),
  location: z.enum(rotationLocations).optional().meta({
    title: 'Location',
    description: 'where else the property lives, where that is not known yet; it is remembered',
    isAskedLater: true,
  }),
  before: z.iso.datetime().optional().meta({
    title: 'Before',
    description: 'of several secrets only those whose values are older',
    isAskedLater: true,
  }),
  confirm: z.boolean().optional().meta({
    title: 'Confirm',
    description: 'begin with several secrets, without a preview',
    isAskedLater: true,
  }),
});

/** Writes new values without reading the old ones, and proves that the cluster uses them. */
export const rotate = defineCommand({
  name: 'secret rotate',
  aliases: ['renew'],
  notDone: (target) => `${target} was not rotated`,
  summary: 'Generate new values, and prove that the cluster uses them',
  details:
    'First shows who will be touched, then does it. Siblings of the properties are neither read nor changed. A certificate is issued again by cert-manager, and proven by its next revision.',
  examples: [
    'secret rotate media/jellyfin api-key',
    'secret rotate jellyfin --kind hex --length 64 --reason "laptop lost"',
    'secret rotate network/envoy-gateway',
    'secret rotate media/*',
  ],
  permission: 'rotate',
  writes: true,
  needsPerson: ({ location, confirm, regenerate }) =>
    location !== undefined || confirm !== undefined || regenerate === true,
  args,
  positional: ['target', 'properties'],
  handler: (context, { confirm, before, ...given }) =>
    /[*,]/.test(given.target)
      ? rotateSeveral(context, given, { confirm, before })
      : rotateOne(context, given),
});

type ForSeveral = Pick<z.infer<typeof args>, 'confirm' | 'before'>;

type RotateArguments = Omit<z.infer<typeof args>, keyof ForSeveral>;

async function rotateSeveral(
  context: CommandContext,
  { target, properties, reason, location, ...rest }: RotateArguments,
  more: ForSeveral,
): Promise<Answer> {
  const scopes = z.array(FreezeScope).max(20).safeParse(target.split(','));
  const unusable = [...properties, ...Object.keys(withoutUndefined(rest))];
  if (!scopes.success || unusable.length > 0 || (location ?? 'vault-only') !== 'vault-only')
    throw notForMany(target, unusable);
  const request = { scopes: scopes.data, reason, location: location && ('vault-only' as const) };
  return answerMany(context, { ...request, isLeak: false, ...more });
}

async function rotateOne(
  context: CommandContext,
  { target, properties, restart, reason, location, overlap, regenerate, ...recipeOptions }: RotateArguments,
): Promise<Answer> {
  const find = (): Secret => context.secrets.find(target, 'rotate', properties);
  const found = await findSecretOrCertificate(context, target, 'rotate', find);
  if ('certificate' in found) {
    const notApplicable = [
      ...properties,
      ...Object.keys(withoutUndefined({ ...recipeOptions, restart, location, overlap, regenerate })),
    ];
    return renewCertificate(context, found.certificate, { reason, notApplicable });
  }
  const { secret } = found;
  const mode = restartModeOf(restart);
  const chosen = Object.keys(withoutUndefined({ ...recipeOptions, location }));
  const request = { secret, mode, reason, regenerate, properties, overlap, chosen } as const;
  const answer = await rotateInDatabase(context, request);
  if (answer !== undefined) return answer;
  try {
    const assertApproved = createFirstValueCheck(context.gitops);
    const state = await planRotation(
      { ...context, assertApproved },
      {
        secret,
        properties,
        recipeOptions: withoutUndefined(recipeOptions),
        mode,
        reason,
        regenerate,
        location,
      },
    );
    return await start(context, 'rotate', state, state.path);
  } catch (error) {
    if (isKnownError(error, 'location-unknown'))
      return {
        card: askLocation(context, secret, error, {
          ...recipeOptions,
          properties,
          restart,
          reason,
          regenerate,
        }),
        facts: () => errorFacts(error),
      };
    throw error;
  }
}

interface DatabaseRequest
  extends Omit<SwitchRequest, 'isUndo'>,
    Pick<RotateArguments, 'properties' | 'overlap'> {
  /** Options for a value of our own making. */
  readonly chosen: readonly string[];
}

/** Undefined if the person means no password that Vault itself sets. */
async function rotateInDatabase(
  context: CommandContext,
  { properties, overlap, chosen, ...request }: DatabaseRequest,
): Promise<Answer | undefined> {
  const { name, target, paths } = request.secret;
  const isWhole = properties.length === 0 && paths.length === 0;
  if (overlap === true || (isWhole && target.dualLogin !== undefined)) {
    if (properties.length + chosen.length > 0) throw notForRole(name, [...properties, ...chosen]);
    return switchLogins(context, { ...request, isUndo: false });
  }
  if (isUserMeant(request.secret, properties)) return rotateUser(context, request, chosen);
  const role = roleMeant(request.secret, properties);
  if (role === undefined) return undefined;
  if (chosen.length > 0) throw notForRole(name, chosen);
  const state = await planRoleRotation(context, { ...request, role });
  return start(context, 'rotate-role', state, credentialsPath(role));
}

/** Has Vault make another user for an app. */
async function rotateUser(
  context: CommandContext,
  request: Omit<SwitchRequest, 'isUndo'>,
  chosen: readonly string[],
): Promise<Answer> {
  const { name } = request.secret;
  if (chosen.length > 0) throw notForRole(name, chosen);
  return start(context, 'rotate-user', await planUserRotation(context, request), `users/${name}`);
}

/** Has apps log in to their database as the other of two users. */
export async function switchLogins(context: CommandContext, request: SwitchRequest): Promise<Answer> {
  const state = await planSwitch(context, request);
  return start(context, 'switch-login', state, credentialsPath(state.role), credentialsPath(state.old.role));
}

function notForMany(target: string, unusable: readonly string[]): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: `rotating ${target}`,
    wrong:
      unusable.length === 0
        ? 'that names no secrets'
        : `${unusable.join(', ')} can’t be said of several secrets at once`,
    state: 'Nothing changed.',
    next: 'Several secrets are named as `media/*` or `media/sonarr,media/radarr`, and each value keeps its form.',
  });
}

function withoutUndefined<T extends object>(given: T): { [Key in keyof T]?: NonNullable<T[Key]> } {
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as {
    [Key in keyof T]?: NonNullable<T[Key]>;
  };
}

/** Whether it is the user that Vault makes for an app: all that it has, or named by its role. */
function isUserMeant(
  { paths, staticRoles, dynamicRoles }: Secret,
  [property, another]: readonly string[],
): boolean {
  if (property === undefined) return paths.length + staticRoles.length === 0 && dynamicRoles.length > 0;
  return another === undefined && dynamicRoles.some(({ name }) => name === property);
}

/** The one that Vault itself sets, if that is what the person means. Throws ambiguous-secret. */
function roleMeant(
  { name, paths, staticRoles, target }: Secret,
  properties: readonly string[],
): StaticRole | undefined {
  const named = staticRoles.find((role) => properties.length === 1 && properties[0] === role.name);
  const [only, another] = staticRoles;
  if (named !== undefined || only === undefined) return named;
  if (paths.length === 0 && another === undefined && properties.length === 0) return only;
  if (paths.length > 0 && properties.length > 0) return undefined;
  const names = staticRoles.map((role) => role.name);
  const commands = target.dualLogin === undefined ? names : ['--overlap'];
  throw new ChatelaineError({
    code: 'ambiguous-secret',
    doing: `rotating ${name}`,
    wrong: `it has ${names.length} ${plural(names.length, 'password', 'passwords')} that Vault sets in a database (${names.join(', ')})${paths.length === 0 ? '' : ', and others'}`,
    state: 'Nothing changed.',
    next: say`Say which: ${suggest(`/secret rotate ${name} ${commands[0]}`)}.`,
    candidates: commands.map((each) => `${name} ${each}`),
  });
}

function notForRole(target: string, unusable: readonly string[]): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    doing: `rotating ${target}`,
    wrong: `Vault itself makes this password, so ${unusable.join(', ')} can’t be chosen here`,
    state: 'Nothing changed.',
    next: 'Its form is a setting of Vault’s database engine: the connection’s `password_policy`.',
  });
}

async function start(
  context: CommandContext,
  kind: 'rotate' | 'rotate-role' | 'rotate-user' | 'switch-login',
  state: Awaited<
    ReturnType<typeof planRotation | typeof planRoleRotation | typeof planUserRotation | typeof planSwitch>
  >,
  ...locks: readonly string[]
): Promise<Answer> {
  const { vault, actor, requestId, replyTo: place } = context;
  const operationCard = await context.operations.start({
    id: requestId,
    kind,
    state,
    actor,
    requestId,
    replyTo: place,
    locks: locks.map((lock) => ({ key: `${vault.identity}/${lock}`, what: `rotating ${state.target}` })),
  });
  return { operationCard };
}

/** Asked only once: each answer is a command, whose result is stored with the secret. */
function askLocation(
  { secretSync, workloads, vault }: CommandContext,
  secret: Secret,
  fault: ChatelaineError,
  { properties, ...flags }: Omit<RotateArguments, 'target'>,
): Card {
  const unknown = z.array(PropertyName).parse(fault.candidates ?? properties);
  const names = findSuspectedEncryptionKeys(
    { secretSync, workloads },
    singlePath(secret, vault.mount),
    unknown,
  );
  if (names.length === 0) {
    const keys = properties.length > 0 ? properties : unknown;
    const line = typedCommand(rotate, { ...withoutUndefined(flags), target: secret.name, properties: keys });
    return locationQuestion(secret.name, unknown, line.slice(1));
  }
  const confirmCommand = `${policyCommand(secret.name, names, 'vault-only')} --confirm`;
  return encryptionKeyQuestion({ target: secret.name, names, isMarked: false, confirmCommand });
}
