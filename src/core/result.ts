/**
 * Defines the `result` object of `--output json` and of MCP tools. docs/json-output.md is generated from this schema.
 */

import { z } from 'zod';
import type { ChatelaineError } from './errors.ts';

/*
 * Scripts depend on the format. Add fields and enum values freely, but raise this version to remove or redefine any.
 */

export const resultVersion = 1;

const text = (description: string): z.ZodString => z.string().describe(description);

const integer = (description: string): z.ZodInt => z.int().describe(description);

const flag = (description: string): z.ZodBoolean => z.boolean().describe(description);

function texts(description: string): z.ZodReadonly<z.ZodArray<z.ZodString>> {
  return z.array(z.string()).readonly().describe(description);
}

function listOf<Shape extends z.ZodRawShape>(
  description: string,
  shape: Shape,
): z.ZodReadonly<z.ZodArray<z.ZodObject<Shape, z.core.$strict>>> {
  return z.array(z.strictObject(shape)).readonly().describe(description);
}

const delivery = {
  state: z
    .enum(['verified', 'pending', 'stale', 'unverifiable', 'unaffected', 'no-restart-needed'])
    .optional()
    .describe('Whether it has the newest value. See [States](#states)'),
  cause: z
    .enum(['failed', 'timed-out', 'gone', 'skipped', 'interrupted'])
    .optional()
    .describe('Why the operation could not verify it'),
};

const write = z
  .enum(['written', 'not-written', 'uncertain'])
  .optional()
  .describe(
    'Whether this command changed the value. `uncertain` means that the response from Vault was lost',
  );

const vaultName = text('Name of the Vault. Only set if several clusters or mounts are configured').optional();

const paths = listOf('Paths in the KV engine', {
  vault: vaultName,
  mount: text('KV mount'),
  path: text('Path under the mount'),
  write,
  version: integer('Version that was written. For a read-only command, the current version').optional(),
  previousVersion: integer('Current version before the write (0 for a new path)').optional(),
  restoredVersion: integer('Version that `undo` restores').optional(),
  verifiedVersion: integer('Last version that was verified everywhere').optional(),
  keys: texts(
    'Keys that the command writes. For a read-only command, the keys that it reports on',
  ).optional(),
  missingKeys: texts('Keys that the ExternalSecret reads but Vault does not have').optional(),
  errorCode: text('Why the path could not be read').optional(),
  versions: listOf('Version history, newest first', {
    version: integer('Version number'),
    createdAt: text('When it was written'),
    state: text('`live`, `deleted` or `destroyed`'),
    actor: text('Slack user ID, `terminal` or `agent`. Absent if the author is unknown').optional(),
    vaultUser: text(
      'Display name of the token that wrote the version. Only HashiCorp Vault 2 records this',
    ).optional(),
    requestId: text('Request that wrote it').optional(),
  }).optional(),
});

const roles = listOf('Roles in the Vault database engine', {
  vault: vaultName,
  mount: text('Database engine mount'),
  name: text('Role name'),
  type: z.enum(['static', 'dynamic']).describe('Role type'),
  write,
  user: text('Database user').optional(),
  previousUser: text('User that workloads logged in as before the switch').optional(),
  errorCode: text('Why the role could not be read').optional(),
});

const externalSecrets = listOf('ExternalSecrets that you can see', {
  name: text('`namespace/name`'),
  ...delivery,
  ready: flag('Whether its Ready condition is true').optional(),
  reason: text('Reason of its Ready condition').optional(),
  lastSyncAt: text('When it last synced').optional(),
  paths: texts('Vault paths that it references, without the mount').optional(),
});

const workloads = listOf('Workloads that use those ExternalSecrets', {
  kind: text('Kubernetes kind'),
  name: text('`namespace/name`'),
  ...delivery,
  restartedBy: z
    .enum(['bot', 'reloader', 'flux', 'nobody'])
    .optional()
    .describe('What restarts the workload when the value changes'),
});

const databaseUsers = listOf('Database users whose passwords are set by a Kubernetes operator', {
  kind: text('Kind of the operator’s resource'),
  name: text('`namespace/name` of that resource'),
  user: text('Database user'),
  ...delivery,
});

const otherHolders = listOf('Anything else that has or may have the value, such as a copy of the Secret', {
  name: text('Kind and name'),
  namespace: text('Namespace. Absent for a cluster-scoped object').optional(),
  state: delivery.state,
  message: text('Human-readable reason for the state. Its wording may change').optional(),
});

const batch = z
  .strictObject({
    scopes: texts('Scopes as requested'),
    isLeak: flag('Whether old versions are to be deleted'),
    manualCount: integer('Number of items that need manual action. They are not listed in `items`'),
    items: listOf('One item per path or role', {
      secret: text('`namespace/name` of the ExternalSecret'),
      path: text('KV path without the mount, or a role’s credentials path'),
      keys: texts('Keys to rotate').optional(),
      state: z
        .enum(['not-started', 'interrupted', 'verified', 'unverified', 'failed'])
        .describe('An `interrupted`, `unverified` or `failed` item may have a new value in Vault'),
      version: integer('New version').optional(),
    }),
  })
  .describe('A bulk rotation or `secret leaked`, or its preview');

const certificate = z
  .strictObject({
    name: text('`namespace/name`'),
    revision: integer('Newest known revision'),
    ready: flag('Whether its Ready condition is true').optional(),
    notAfter: text('When it expires').optional(),
    renewal: z
      .enum(['not-started', 'pending', 'renewed', 'failed', 'timed-out', 'gone'])
      .optional()
      .describe('State of the requested renewal'),
  })
  .describe('A cert-manager Certificate');

const vault = z
  .strictObject({
    available: flag('Whether Vault serves secrets'),
    healthy: flag('Whether every node, store and Raft peer is healthy, and the bot is logged in'),
    login: z.enum(['logged-in', 'logged-out', 'failing']).describe('State of the bot’s login'),
    failureTolerance: integer('How many more Raft voters can fail. Absent if unknown').optional(),
    nodes: listOf('Vault nodes', {
      name: text('Name in the configuration'),
      state: z.enum(['active', 'standby', 'sealed', 'uninitialised', 'unreachable']).describe('Node state'),
      version: text('Server version').optional(),
      raftRole: z
        .enum(['leader', 'voter', 'non-voter'])
        .optional()
        .describe('Role of the node in the Raft cluster. Absent if unknown'),
      unsealProgress: integer('Unseal keys entered so far').optional(),
      unsealThreshold: integer('Unseal keys required').optional(),
    }),
    stores: listOf('Secret stores that you can see', {
      kind: text('`SecretStore` or `ClusterSecretStore`'),
      name: text('Name, with its namespace if it has one'),
      ready: flag('Whether its Ready condition is true'),
    }),
  })
  .describe('The state of Vault');

export const CommandResult = z.strictObject({
  version: z.literal(resultVersion).describe('Version of this format'),
  command: text('Command name, such as `secret rotate`. Absent if no command was run').optional(),
  outcome: z
    .enum([
      'done',
      'warning',
      'answered',
      'waiting',
      'partial',
      'not-started',
      'in-progress',
      'failed',
      'invalid',
    ])
    .describe('See [Outcomes](#outcomes)'),
  error: z
    .strictObject({
      code: text('See [Error codes](#error-codes)'),
      mayHaveChanged: flag('Whether the command may have taken effect despite the error'),
      candidates: texts('Names that you may have meant').optional(),
    })
    .optional()
    .describe('The reason that the command was refused or failed'),
  unchecked: z
    .array(z.enum(['cluster', 'vault', 'freezes', 'proposals', 'role-policies', 'confirmations']))
    .readonly()
    .optional()
    .describe('Sources that could not be read or verified, so the answer may be incomplete'),
  operation: text('Kind of operation, such as `rotate`, `rotate-role` or `sync`').optional(),
  secret: text('`namespace/name` of the ExternalSecret that was specified in the command').optional(),
  upToDate: flag(
    'Whether the newest version is verified everywhere. Only returned by `secret status`',
  ).optional(),
  paths: paths.optional(),
  roles: roles.optional(),
  externalSecrets: externalSecrets.optional(),
  workloads: workloads.optional(),
  databaseUsers: databaseUsers.optional(),
  otherHolders: otherHolders.optional(),
  hidden: z
    .strictObject({
      externalSecrets: integer('Number of ExternalSecrets'),
      workloads: integer('Number of workloads'),
      databaseUsers: integer('Number of database users'),
      otherHolders: integer('Number of `otherHolders` entries. Absent if there are none').optional(),
    })
    .optional()
    .describe(
      'Counts of the entries that you don’t have permission to view. These entries still affect `outcome` and `upToDate`',
    ),
  batch: batch.optional(),
  certificate: certificate.optional(),
  overdue: listOf('Overdue rotations, with the most overdue first', {
    path: text('KV path without the mount, or a role’s credentials path'),
    key: text('Name of the key. Absent if the policy covers the whole path').optional(),
    everyDays: integer('Rotation interval'),
    lastRotatedAt: text('When it was last rotated'),
    dueAt: text('When it was due'),
  }).optional(),
  freezes: listOf('Active freezes that you can see. Absent if they could not be checked', {
    scope: text('What is frozen'),
    since: text('When the freeze started'),
    actor: text('Slack user ID, `terminal` or `agent`'),
  }).optional(),
  vault: vault.optional(),
  vaults: z
    .array(vault.extend({ name: text('Name of the Vault in the configuration') }))
    .describe(
      'The state of each Vault, if several are configured. In that case, `vault` describes the Vault that you selected, or the main Vault by default',
    )
    .optional(),
  findings: listOf('Results of all `doctor` checks', {
    area: text('Part of the installation, such as `Vault`'),
    cluster: text('Cluster that was checked, if several are configured').optional(),
    vault: text('Vault that was checked, if several are configured').optional(),
    state: z.enum(['ok', 'warning', 'error', 'unknown']).describe('Result of the check'),
    message: text('Human-readable description. Its wording may change'),
  }).optional(),
  truncated: flag('Whether any list was truncated to 300 entries. Only returned by MCP tools').optional(),
});

export type CommandResult = z.infer<typeof CommandResult>;

/** The part of a result that a command or an operation supplies. */
export type ResultFacts = Omit<CommandResult, 'version' | 'command' | 'outcome' | 'truncated'>;

/** One element of a list in the result. */
export type ResultEntry<List extends keyof ResultFacts> =
  NonNullable<ResultFacts[List]> extends readonly (infer Entry)[] ? Entry : never;

export function errorFacts({ code, outcomeUnknown = false, candidates }: ChatelaineError): ResultFacts {
  return { error: { code, mayHaveChanged: outcomeUnknown || code === 'stopping', candidates } };
}

/** Concatenates the lists in several results. Their other fields are left out. */
export function joinFacts(all: readonly ResultFacts[]): ResultFacts {
  const lists = all
    .flatMap((facts) => Object.entries<unknown>(facts))
    .filter(([, value]) => Array.isArray(value));
  const joined = [...Map.groupBy(lists, ([key]) => key)].map(([key, group]) => [
    key,
    [...new Set(group.flatMap(([, list]) => list))],
  ]);
  return Object.fromEntries(joined) as ResultFacts;
}

/** Names the Vault of each path and role that doesn't name one yet, because several Vaults can have the same path. */
export function factsInVault(name: string | undefined, facts: ResultFacts): ResultFacts {
  if (name === undefined) return facts;
  return {
    ...facts,
    ...(facts.paths && { paths: facts.paths.map((each) => ({ vault: name, ...each })) }),
    ...(facts.roles && { roles: facts.roles.map((each) => ({ vault: name, ...each })) }),
  };
}
