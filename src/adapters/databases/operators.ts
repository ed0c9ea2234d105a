/** Describes how each supported database operator declares users in its objects. */

import { z } from 'zod';
import type { Reason } from '../../core/reasons/reason.ts';
import type { UpdateBlocker } from '../../core/reasons/update-blockers.ts';
import { listOf } from '../clients/kubernetes/fields.ts';

/**
 * Describes one kind of object through which an operator sets a user's password from a Secret in the same namespace.
 * To support a new operator, add a definition below and add its cases to the contract tests.
 */
export interface DatabaseOperator {
  /** For example `CloudNativePG`. */
  readonly operator: string;
  /** For example `PostgreSQL`. */
  readonly server: string;
  /** The operator only notices changes to Secrets that have this label. */
  readonly label: string;
  /** Set if the status never says which password the database has, only whether something is wrong. */
  readonly reportsOnlyErrors?: true;
  /** Returns the users that the object declares. Throws a ZodError if the object can't be parsed. */
  read(object: unknown): readonly DeclaredUser[];
}

export interface DeclaredUser {
  readonly user: string;
  readonly secret: string;
  /**
   * The Secret keys that hold the password and the user name. If `username` is absent, the name comes from the
   * operator's object instead of the Secret.
   */
  readonly keys: { readonly password: string; readonly username?: string };
  readonly progress: Progress;
  /** Why this user never gets a new password, whatever the Secret's labels. */
  readonly updateBlocker?: UpdateBlocker | undefined;
}

/** The operator's progress, as resourceVersions of the Secret. */
export interface Progress {
  readonly seen?: string | undefined;
  /** The version whose password the database has. */
  readonly set?: string | undefined;
  /**
   * Why the operator is stuck, in the bot's own words, because an operator's message may quote a statement that
   * contains the password.
   */
  readonly problem?: Reason | undefined;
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

/**
 * Reads users from CloudNativePG's two kinds. It is based on the status fields that CloudNativePG 1.30 was observed
 * to write, and on their order. The field `byStatus` is ignored because it says `reconciled` too early.
 */
export const cloudNativePg = {
  Cluster: {
    ...postgres,
    read(object) {
      const { spec, status } = Cluster.parse(object);
      const { passwordStatus, cannotReconcile } = status?.managedRolesStatus ?? {};
      const seen = status?.secretsResourceVersion?.managedRoleSecretVersion ?? {};
      const roles = (spec.managed?.roles ?? []).filter(({ ensure }) => ensure !== 'absent');
      return roles.flatMap(({ name: user, passwordSecret }) =>
        declaredPostgresUser(user, passwordSecret, ({ name }) => ({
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
      return declaredPostgresUser(spec.name, spec.passwordSecret, () => ({
        seen: status?.conditions.find(({ type }) => type === 'PasswordSecretChange')?.message,
        set: isApplied ? status.secretResourceVersion : undefined,
        refusal: isApplied ? undefined : status?.message,
      }));
    },
  },
} satisfies Record<string, DatabaseOperator>;

/** A user's status, as the operator writes it. */
interface Reported {
  readonly seen: string | null | undefined;
  readonly set: string | null | undefined;
  readonly refusal: string | null | undefined;
}

/** Returns nothing for a user without a Secret. */
function declaredPostgresUser(
  user: string,
  passwordSecret: z.infer<typeof SecretRef>,
  report: (secret: { readonly name: string }) => Reported,
): readonly DeclaredUser[] {
  if (passwordSecret == null) return [];
  const { seen, set, refusal } = report(passwordSecret);
  const secret = passwordSecret.name;
  // Only a username that doesn't match is reported as a problem. Any other error is temporary, such as a database
  // that is down.
  const problem: Reason | undefined = /does not match/.test(refusal ?? '')
    ? { code: 'username-differs', secret, user }
    : undefined;
  const keys = { password: 'password', username: 'username' };
  return [{ user, secret, keys, progress: { seen: parseVersion(seen), set: parseVersion(set), problem } }];
}

/**
 * Accepts a resourceVersion from the status only if it is short and well-formed. Threat: anyone who can write the
 * object could put a long string there, which would be stored in the bot's operation journals.
 */
function parseVersion(text: string | null | undefined): string | undefined {
  return text != null && /^[\w.-]{1,64}$/.test(text) ? text : undefined;
}

const UserStatus = z.object({ conditions: listOf(z.object({ type: z.string(), status: z.string() })) });

type UserStatus = z.infer<typeof UserStatus>;

function notReadyReason(operator: string, name: string, status?: UserStatus | null): Reason | undefined {
  const isFailing = status?.conditions.some((each) => each.type === 'Ready' && each.status === 'False');
  return isFailing === true ? { code: 'database-user-not-ready', operator, name } : undefined;
}

const MariaDbUser = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({
    name: z.string().nullish(),
    passwordSecretKeyRef: z.object({ name: z.string(), key: z.string() }).nullish(),
    passwordHashSecretKeyRef: z.unknown().optional(),
    passwordPlugin: z.object({ pluginNameSecretKeyRef: z.unknown().optional() }).nullish(),
  }),
  status: UserStatus.nullish(),
});

/**
 * Based on the source of mariadb-operator 0.0.30 to 26.6. Each change to the Secret runs an ALTER USER, which leaves
 * no trace in the status unless it fails. A MariaDB's initial user has such an object too.
 */
export const mariadb = {
  'MariaDB User': {
    operator: 'mariadb-operator',
    server: 'MariaDB',
    label: 'k8s.mariadb.com/watch',
    reportsOnlyErrors: true,
    read(object) {
      const { metadata, spec, status } = MariaDbUser.parse(object);
      const { passwordSecretKeyRef: ref, passwordHashSecretKeyRef: hash, passwordPlugin: plugin } = spec;
      // Skip a user who has no password Secret, or for whom the operator uses a hash or a plugin instead of the
      // password.
      if (ref == null || hash != null || plugin?.pluginNameSecretKeyRef != null) return [];
      const problem = notReadyReason('mariadb-operator', metadata.name, status);
      const user = spec.name || metadata.name;
      return [{ user, secret: ref.name, keys: { password: ref.key }, progress: { problem } }];
    },
  },
} satisfies Record<string, DatabaseOperator>;

const RabbitMqUser = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ importCredentialsSecret: z.object({ name: z.string() }).nullish() }),
  status: UserStatus.extend({ credentials: SecretRef }).nullish(),
});

/**
 * Reads RabbitMQ users, based on the source of messaging-topology-operator. Version 1.20 and later watch the Secret,
 * but the status doesn't show a new password: the condition `PasswordSynced` keeps the time of the first one. Earlier
 * versions copied the Secret and watched only the copy, so they never see a new password.
 */
export const rabbitmq = {
  'RabbitMQ User': {
    operator: 'messaging-topology-operator',
    server: 'RabbitMQ',
    label: 'rabbitmq.com/topology-operator',
    reportsOnlyErrors: true,
    read(object) {
      const { metadata, spec, status } = RabbitMqUser.parse(object);
      const secret = spec.importCredentialsSecret?.name;
      if (secret === undefined) return [];
      const problem = notReadyReason('messaging-topology-operator', metadata.name, status);
      const isCopied = status?.credentials != null && status.credentials.name !== secret;
      const updateBlocker: UpdateBlocker | undefined = isCopied
        ? { code: 'old-topology-operator' }
        : undefined;
      const keys = { password: 'password', username: 'username' };
      return [{ user: metadata.name, secret, keys, progress: { problem }, updateBlocker }];
    },
  },
} satisfies Record<string, DatabaseOperator>;
