import { z } from 'zod';
import { listOf } from '../../clients/kubernetes/fields.ts';
import type { UpdateBlocker } from '../../ports/secret-sync.ts';

/**
 * How an operator takes a user's password from a Secret of the same namespace to its database, read from one kind of object.
 * A new operator is a definition below, and its cases in the contract.
 */
export interface DatabaseOperator {
  /** `CloudNativePG` */
  readonly operator: string;
  /** `PostgreSQL` */
  readonly server: string;
  /** The label without which the operator doesn't notice a change of the Secret. */
  readonly label: string;
  /** Its status never says which password the database has, only whether something is wrong. */
  readonly isSilent?: true;
  /** Whom the object declares. Throws a ZodError for one that it can't read. */
  read(object: unknown): readonly DeclaredUser[];
}

export interface DeclaredUser {
  readonly user: string;
  readonly secret: string;
  /** The Secret's keys. Without one for the name, the object itself has it. */
  readonly keys: { readonly password: string; readonly username?: string };
  readonly progress: Progress;
  /** Why this one never takes a new password, whatever the Secret's labels. */
  readonly final?: UpdateBlocker | undefined;
}

/** How far the operator is, in versions of the Secret. */
export interface Progress {
  readonly seen?: string | undefined;
  /** The one whose password the database has. */
  readonly set?: string | undefined;
  /** Why it can't go on, in our own words: an operator's message may quote a statement with the password. */
  readonly problem?: string | undefined;
}

const SecretRef = z.object({ name: z.string() }).nullish();

const texts = z.record(z.string(), z.string()).nullish();

const Cluster = z.object({
  spec: z.object({
    managed: z
      .object({
        roles: listOf(
          z.object({ name: z.string(), ensure: z.string().nullish(), passwordSecret: SecretRef }),
        ),
      })
      .nullish(),
  }),
  status: z
    .object({
      secretsResourceVersion: z.object({ managedRoleSecretVersion: texts }).nullish(),
      managedRolesStatus: z
        .object({
          passwordStatus: z.record(z.string(), z.object({ resourceVersion: z.string().nullish() })).nullish(),
          cannotReconcile: z.record(z.string(), z.array(z.string())).nullish(),
        })
        .nullish(),
    })
    .nullish(),
});

const DatabaseRole = z.object({
  spec: z.object({ name: z.string(), passwordSecret: SecretRef }),
  status: z
    .object({
      applied: z.boolean().nullish(),
      message: z.string().nullish(),
      secretResourceVersion: z.string().nullish(),
      conditions: listOf(z.object({ type: z.string(), message: z.string().nullish() })),
    })
    .nullish(),
});

const postgres = { operator: 'CloudNativePG', server: 'PostgreSQL', label: 'cnpg.io/reload' };

/** What CloudNativePG 1.30 was seen to write, and in which order. `byStatus` says `reconciled` too early. */
export const cloudNativePg = {
  Cluster: {
    ...postgres,
    read(object) {
      const { spec, status } = Cluster.parse(object);
      const { passwordStatus, cannotReconcile } = status?.managedRolesStatus ?? {};
      const seen = status?.secretsResourceVersion?.managedRoleSecretVersion ?? {};
      const roles = (spec.managed?.roles ?? []).filter(({ ensure }) => ensure !== 'absent');
      return roles.flatMap(({ name: user, passwordSecret }) =>
        declare(user, passwordSecret, ({ name }) => ({
          seen: seen[name],
          set: passwordStatus?.[user]?.resourceVersion,
          refusal: cannotReconcile?.[user]?.join(' '),
        })),
      );
    },
  },
  DatabaseRole: {
    ...postgres,
    read(object) {
      const { spec, status } = DatabaseRole.parse(object);
      const isApplied = status?.applied === true;
      return declare(spec.name, spec.passwordSecret, () => ({
        seen: status?.conditions.find(({ type }) => type === 'PasswordSecretChange')?.message,
        set: isApplied ? status.secretResourceVersion : undefined,
        refusal: isApplied ? undefined : status?.message,
      }));
    },
  },
} satisfies Record<string, DatabaseOperator>;

/** What an object's status says of a user, as the operator writes it. */
interface Reported {
  readonly seen: string | null | undefined;
  readonly set: string | null | undefined;
  readonly refusal: string | null | undefined;
}

/** None for a user without a Secret. */
function declare(
  user: string,
  passwordSecret: z.infer<typeof SecretRef>,
  report: (secret: { readonly name: string }) => Reported,
): readonly DeclaredUser[] {
  if (passwordSecret == null) return [];
  const { seen, set, refusal } = report(passwordSecret);
  const secret = passwordSecret.name;
  // Anything else passes by itself, such as a database that is down.
  const problem = /does not match/.test(refusal ?? '')
    ? `the Secret ${secret} names another user than ${user}`
    : undefined;
  const keys = { password: 'password', username: 'username' };
  return [{ user, secret, keys, progress: { seen: versionIn(seen), set: versionIn(set), problem } }];
}

/** Threat: whoever may write the object puts a long text there, which would be stored. */
function versionIn(text: string | null | undefined): string | undefined {
  return text != null && /^[\w.-]{1,64}$/.test(text) ? text : undefined;
}

const MariaDbUser = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({
    name: z.string().nullish(),
    passwordSecretKeyRef: z.object({ name: z.string(), key: z.string() }).nullish(),
    passwordHashSecretKeyRef: z.unknown().optional(),
    passwordPlugin: z.object({ pluginNameSecretKeyRef: z.unknown().optional() }).nullish(),
  }),
  status: z.object({ conditions: listOf(z.object({ type: z.string(), status: z.string() })) }).nullish(),
});

/**
 * As mariadb-operator 0.0.30 to 26.6 do it, by their source: each change of the Secret is an ALTER USER, which leaves no trace in
 * the status unless it fails. The first user of a MariaDB has such an object, too.
 */
export const mariadb = {
  'MariaDB User': {
    operator: 'mariadb-operator',
    server: 'MariaDB',
    label: 'k8s.mariadb.com/watch',
    isSilent: true,
    read(object) {
      const { metadata, spec, status } = MariaDbUser.parse(object);
      const { passwordSecretKeyRef: ref, passwordHashSecretKeyRef: hash, passwordPlugin: plugin } = spec;
      // Either is taken in place of the password.
      if (ref == null || hash != null || plugin?.pluginNameSecretKeyRef != null) return [];
      const isFailing = status?.conditions.some((each) => each.type === 'Ready' && each.status === 'False');
      const problem =
        isFailing === true ? `the User ${metadata.name} of mariadb-operator isn’t Ready` : undefined;
      const user = spec.name || metadata.name;
      return [{ user, secret: ref.name, keys: { password: ref.key }, progress: { problem } }];
    },
  },
} satisfies Record<string, DatabaseOperator>;

const RabbitMqUser = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ importCredentialsSecret: z.object({ name: z.string() }).nullish() }),
  status: z
    .object({
      credentials: z.object({ name: z.string() }).nullish(),
      conditions: listOf(z.object({ type: z.string(), status: z.string() })),
    })
    .nullish(),
});

/**
 * As messaging-topology-operator does it, by its source. From 1.20 on it follows the Secret, and its condition `PasswordSynced`
 * keeps the time of the first password. Before that it made a copy of the Secret, and followed only that.
 */
export const rabbitmq = {
  'RabbitMQ User': {
    operator: 'messaging-topology-operator',
    server: 'RabbitMQ',
    label: 'rabbitmq.com/topology-operator',
    isSilent: true,
    read(object) {
      const { metadata, spec, status } = RabbitMqUser.parse(object);
      const secret = spec.importCredentialsSecret?.name;
      if (secret === undefined) return [];
      const isFailing = status?.conditions.some((each) => each.type === 'Ready' && each.status === 'False');
      const problem =
        isFailing === true
          ? `the User ${metadata.name} of messaging-topology-operator isn’t Ready`
          : undefined;
      const isCopied = status?.credentials != null && status.credentials.name !== secret;
      const final = isCopied
        ? {
            why: 'messaging-topology-operator took a copy of it once, as all before 1.20 do',
            fix: 'update messaging-topology-operator to 1.20 or newer',
          }
        : undefined;
      const keys = { password: 'password', username: 'username' };
      return [{ user: metadata.name, secret, keys, progress: { problem }, final }];
    },
  },
} satisfies Record<string, DatabaseOperator>;
