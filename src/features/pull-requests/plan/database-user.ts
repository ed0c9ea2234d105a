/** Plans the changes that let a database operator set a user's password from a Secret. */

import { z } from 'zod';
import { assertReaderEditable } from '../../../changes/checks/edit-checks.ts';
import { commandExample, say, suggest, type Wording } from '../../../core/cards/message.ts';
import { amendError, type ChatelaineError, errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import {
  formatObjectName,
  type KeyName,
  manifestName,
  Namespace,
  type PlainObjectName,
  ResourceName,
  type VaultPath,
} from '../../../core/names/names.ts';
import type { Database } from '../../../core/ports/databases.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { keyNamesOf } from '../../../keys/values/sources.ts';
import { HelmRefusal } from '../../../repository/errors.ts';
import { escapeSnippet } from '../../../repository/helm-chart.ts';
import type { ManifestChange, RepositorySnapshot } from '../../../repository/manifests.ts';
import { type ProposalContext, requireProposalServices } from '../../../workflows/proposals/services.ts';
import { keyTemplate } from '../manifests/build-external-secret.ts';
import { withPlanned } from '../manifests/plan/planned-snapshot.ts';
import { assertNameIsFree, assertSecretIsFree, type CollisionContext } from './collisions.ts';
import type { RequestedValues } from './repeated-request.ts';

/**
 * A user name that CloudNativePG can manage. Threat: CloudNativePG rejects a Cluster with a reserved name, which
 * stops Flux from applying the other objects in its Kustomization.
 */
export const PostgresUser = z
  .string()
  .regex(
    /^(?!postgres$|streaming_replica$|pg_|cnpg_)[a-z_][a-z0-9_-]{0,62}$/,
    'is not a valid PostgreSQL user name',
  );

/** A database user, and the location of its password. */
export interface PlannedUser {
  readonly database: Database;
  readonly user: string;
  /** Whether the database already declares the user, with this ExternalSecret's Secret as its password source. */
  readonly isDeclared: boolean;
  /** The ExternalSecret that reads the password. */
  readonly target: PlainObjectName;
  readonly path: VaultPath;
  readonly key: KeyName;
  readonly existing: ReadonlyMap<string, readonly KeyName[]>;
}

export type DatabaseUserContext = CollisionContext & Pick<ProposalContext, 'gitops' | 'databases'>;

/**
 * Plans the changes that let a database operator set a user's password: the label and keys that the Secret needs, and
 * the user's declaration in the database's manifest. If `first` is given, the changes are added to that plan.
 *
 * An operator only reads Secrets in its database's namespace, so a database in another namespace gets its own
 * ExternalSecret.
 */
export async function planDatabaseUser(
  context: DatabaseUserContext,
  snapshot: RepositorySnapshot,
  login: PlannedUser,
  first?: ManifestChange,
): Promise<ManifestChange> {
  const { manifests } = requireProposalServices(context.gitops);
  const { database, path, key, existing, user, isDeclared } = login;
  const { label } = database;
  const { namespace, name } = manifestName(database);
  context.permissions.require(context.actor, 'propose', { namespace, path });
  const reader = await planReader(context, snapshot, login, first);
  const { target, made, files, notes } = reader;
  const cluster = isDeclared ? undefined : { namespace, name };
  const file = made?.object.path;
  const adopted = await manifests
    .adoptPassword(withPlanned(snapshot, files), {
      target,
      path,
      key,
      existing,
      user,
      label,
      cluster,
      file,
    })
    .catch((error: unknown) => {
      if (!isKnownError(error, 'manifest-missing', 'manifest-not-editable')) throw error;
      throw manualEditError(error, login, reader, context.secretSync.externalSecret(target));
    });
  if (adopted.files.some((each) => each.path === adopted.object.path))
    assertReaderEditable(context.secretSync.externalSecret(target), `adopting ${formatObjectName(target)}`);
  const { secret } = adopted.object;
  return {
    files: uniqueBy([...files, ...adopted.files], (each) => each.path),
    notes: [...new Set([...userNotes(login, secret, first === undefined), ...notes, ...adopted.notes])],
    object: first?.object ?? adopted.object,
  };
}

/** The ExternalSecret that gives the operator the password, with the files planned so far. */
interface Reader extends Pick<ManifestChange, 'files' | 'notes'> {
  readonly target: PlainObjectName;
  /** The plan that creates the ExternalSecret. Undefined if it already exists. */
  readonly made: ManifestChange | undefined;
}

async function planReader(
  context: DatabaseUserContext,
  snapshot: RepositorySnapshot,
  { database, target, path, key }: PlannedUser,
  first: ManifestChange | undefined,
): Promise<Reader> {
  const { files, notes } = first ?? { files: [], notes: [] };
  const { namespace, name } = manifestName(database);
  if (namespace === target.namespace) return { target, made: first, files, notes };
  const own = { namespace, name: ResourceName.parse(`${name}-${target.name}`) };
  const request = { target: own, category: 'infrastructure' as const, path, keys: [{ key }] };
  await assertNameIsFree(context, snapshot, { kind: 'ExternalSecret', target: own });
  const { manifests } = requireProposalServices(context.gitops);
  const made = await manifests.newExternalSecret(withPlanned(snapshot, files), request);
  await assertSecretIsFree(context, snapshot, made.object);
  return { target: own, made, files: [...files, ...made.files], notes: [...notes, ...made.notes] };
}

function userNotes(
  { database, user, isDeclared }: PlannedUser,
  secret: string,
  isInUse: boolean,
): readonly string[] {
  const { operator, server } = database;
  const taken = `Whenever the Secret ${secret} changes, ${operator} will update the password of the user “${user}” in the database ${formatObjectName(database)}.`;
  if (isDeclared) return [taken];
  const role = isInUse
    ? `The operator will also remove any privileges that aren’t declared in Git. If “${user}” needs privileges such as createdb, add them to its role definition.`
    : `If ${server} already has a user named “${user}”, that user’s password will be replaced. To keep the existing password, use ${commandExample('secret adopt')} instead.`;
  return [taken, role];
}

/** If the bot can't edit a file safely, the error includes the snippet to add by hand. */
function manualEditError(
  error: ChatelaineError,
  { database, user, path, key, isDeclared }: PlannedUser,
  { target, made }: Reader,
  known: SyncedSecret | undefined,
): ChatelaineError {
  const secretKey = known?.reads.find((read) => read.path === path && read.property === key)?.secretKey;
  const expression = keyTemplate(secretKey ?? key);
  const password = error instanceof HelmRefusal ? escapeSnippet(expression) : expression;
  const template = `template: { mergePolicy: Merge, metadata: { labels: { ${database.label}: "true" } }, data: { username: ${user}, password: '${password}' } }`;
  const secret = known?.targetSecret ?? made?.object.secret ?? target.name;
  const role = `{ name: ${user}, login: true, passwordSecret: { name: ${secret} } }`;
  const inCluster = isDeclared
    ? ''
    : `. Then add this to spec.managed.roles in Cluster ${formatObjectName(database)}: \`${role}\``;
  return amendError(error, {
    next: `In your own pull request, add this to spec.target in ExternalSecret ${formatObjectName(target)}: \`${template}\`${inCluster}.`,
  });
}

/**
 * Returns the login for a new password, with a user named after the app. Returns undefined if no database was named.
 * Throws manifest-refused if the request doesn't fit.
 */
export async function userForNewPassword(
  context: DatabaseUserContext,
  named: string | undefined,
  { target, path, sources }: RequestedValues,
): Promise<PlannedUser | undefined> {
  if (named === undefined) return undefined;
  const keys = keyNamesOf(sources);
  const [key, another] = keys;
  if (key === undefined || another !== undefined) {
    throw userRefused(formatObjectName(target), {
      problem: `a database user has only one password, but you requested ${keys.length} keys`,
      next: 'Request the password on its own, then request the other keys without `--database`.',
      argument: 'properties',
    });
  }
  const database = await findCluster(context, target, named);
  const user = PostgresUser.safeParse(target.name);
  if (!user.success) {
    throw userRefused(formatObjectName(target), {
      problem: `the database user would be named ${target.name}, and CloudNativePG can’t manage a user with that name`,
      next: say`Run the command without \`--database\`. After the merge, specify the database user: ${commandExample('secret adopt', { target: formatObjectName(target), property: key, user: 'NAME' })}.`,
      argument: 'database',
    });
  }
  const existing = new Map([[path, keys]]);
  return { database, user: user.data, isDeclared: false, target, path, key, existing };
}

/**
 * Finds the CloudNativePG Cluster given as `NAME` or `NAMESPACE/NAME`, or else the only one in the secret's
 * namespace.
 */
export async function findCluster(
  { databases, call, permissions, actor }: DatabaseUserContext,
  target: PlainObjectName,
  named: string | undefined,
): Promise<Database> {
  const [name, elsewhere] = (named ?? '').split('/').toReversed();
  const namespace = Namespace.safeParse(elsewhere ?? target.namespace).data ?? target.namespace;
  // Check the permission first, because the error below lists the namespace's databases.
  permissions.require(actor, 'propose', { namespace });
  const clusters = (await databases.databasesIn(namespace, call)).filter(({ kind }) => kind === 'Cluster');
  const [only, another] = clusters.filter((each) => named === undefined || each.name === name);
  if (only !== undefined && another === undefined) return only;
  const names = clusters.map(formatObjectName).join(', ');
  throw userRefused(formatObjectName(target), {
    problem:
      names === ''
        ? `namespace ${namespace} has no CloudNativePG Cluster`
        : `${named === undefined ? 'there are several databases' : `there is no database ${named}, only these`}: ${names}`,
    next: say`Specify the database with \`--database NAMESPACE/NAME\`. If the database isn’t managed by CloudNativePG, change the password in the database yourself, then enter the new password with ${suggest('secret set')}.`,
    argument: 'database',
  });
}

export function userRefused(
  target: string,
  fault: { readonly problem: string; readonly next: Wording; readonly argument?: string },
): ChatelaineError {
  return errorBeforeChange({
    code: 'manifest-refused',
    activity: `planning the database password change for ${target}`,
    ...fault,
  });
}
