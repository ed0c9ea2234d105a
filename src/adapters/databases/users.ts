/** Finds the database users that a change in Vault affects. */

import type { Call } from '../../core/async/call.ts';
import { formatObjectName, type ObjectName, type QualifiedNamespace } from '../../core/names/names.ts';
import {
  type DatabaseKind,
  type DatabaseUser,
  type DatabaseUserSearch,
  databaseKinds,
  type ValueChange,
} from '../../core/ports/databases.ts';
import type { UnverifiableHolder } from '../../core/ports/other-holders.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { UpdateBlocker } from '../../core/reasons/update-blockers.ts';
import {
  type DatabasesContext,
  isPostgresKind,
  listObjects,
  operators,
  readBootstrapSecrets,
  readSuperuserSecret,
  readUsers,
} from './objects.ts';
import type { DatabaseOperator, DeclaredUser } from './operators.ts';
import { mayHideKey, readSecretContent, type SecretContent, vaultKeysIn } from './secret-content.ts';

/** An operator's object with the users that it declares. */
interface DeclaringObject extends ObjectName {
  readonly kind: DatabaseKind;
  readonly users: readonly DeclaredUser[];
  readonly bootstrapSecrets: readonly string[];
  readonly superuserSecret: string | undefined;
}

/** Asks for every kind each time, because an operator may have just been installed. */
export async function listDeclaringObjects(
  { api }: DatabasesContext,
  { kinds, namespace }: { readonly kinds: readonly DatabaseKind[]; readonly namespace: QualifiedNamespace },
  call: Call,
): Promise<Pick<DatabaseUserSearch, 'unchecked'> & { readonly objects: readonly DeclaringObject[] }> {
  const found = await Promise.all(
    kinds.map(async (kind) => {
      const listing = await listObjects(api, { kind, namespace }, call);
      return { kind, objects: [], ...listing };
    }),
  );
  const read = found.flatMap(({ kind, objects }) =>
    objects.map(({ name, object }) => ({ name: { kind, ...name }, object, ...readUsers(kind, object) })),
  );
  const partial = read
    .filter(({ isPartial }) => isPartial)
    .map(({ name }): UnverifiableHolder => ({ ...name, reason: { code: 'resource-unparsable' } }));
  return {
    objects: read.map(({ name, users, object }) => ({
      ...name,
      users,
      bootstrapSecrets: readBootstrapSecrets(object),
      superuserSecret: readSuperuserSecret(object),
    })),
    unchecked: [...found.flatMap(({ denied }) => denied ?? []), ...partial],
  };
}

export async function findUsers(
  context: DatabasesContext,
  change: ValueChange,
  call: Call,
): Promise<DatabaseUserSearch> {
  const namespaces = [...new Set(change.readers.map(({ namespace }) => namespace))];
  const declaring = await Promise.all(
    namespaces.map((namespace) => listDeclaringObjects(context, { kinds: databaseKinds, namespace }, call)),
  );
  const all = declaring
    .flatMap(({ objects }) => objects)
    .flatMap(({ users, bootstrapSecrets: _secrets, superuserSecret: _superuser, ...declaredBy }) =>
      users.map((declared) => ({ declaredBy, declared })),
    );
  const unchecked = declaring.flatMap((each) => each.unchecked);
  const fed = await Promise.all(
    change.readers.map(async (reader) => {
      const users = all.filter(
        ({ declaredBy, declared }) =>
          declaredBy.namespace === reader.namespace && declared.secret === reader.targetSecret,
      );
      if (users.length === 0) return [];
      const content = await readSecretContent(context, reader, call);
      const from = (key: string | undefined) =>
        key === undefined ? [] : vaultKeysIn(content, key, reader, change);
      return users.flatMap(({ declaredBy, declared }) => {
        const [password, username] = [from(declared.keys.password), from(declared.keys.username)];
        if (password.length + username.length === 0) {
          if (mayHideKey(content, declared.keys.password, reader, change))
            unchecked.push({ ...declaredBy, reason: { code: 'password-untraced', secret: declared.secret } });
          return [];
        }
        return { ...describeUser(declaredBy, declared, reader, content), password, username };
      });
    }),
  );
  // The list is cut to `maxUsers`, so put the users that block a rotation first. Threat: someone declares so many
  // users that the cut drops one whom a rotation would lock out.
  const rank = ({ updateBlocker, username }: DatabaseUser): number =>
    updateBlocker !== undefined || username.length > 0 ? 0 : 1;
  const users = fed.flat().toSorted((a, b) => rank(a) - rank(b));
  const cut = Math.max(0, users.length - maxUsers) + Math.max(0, unchecked.length - maxUsers);
  const rest: UnverifiableHolder = {
    kind: '',
    name: `${cut} more database users`,
    reason: { code: 'too-many-holders' },
  };
  return {
    users: users.slice(0, maxUsers),
    unchecked: [...unchecked.slice(0, maxUsers), ...(cut > 0 ? [rest] : [])],
  };
}

/** The most users to return. In practice, fewer than this share one password. */
const maxUsers = 20;

function describeUser(
  { kind, namespace, name }: Pick<DeclaringObject, 'kind' | 'namespace' | 'name'>,
  declared: DeclaredUser,
  source: SyncedSecret,
  content: SecretContent,
): Omit<DatabaseUser, 'password' | 'username'> {
  const { operator, server } = operators[kind];
  const reader = { namespace: source.namespace, name: source.name };
  const { problem } = declared.progress;
  const described = { kind, namespace, name, user: declared.user, operator, server, reader, problem };
  const updateBlocker =
    declared.updateBlocker ?? findUpdateBlocker(operators[kind], declared, source, content);
  return updateBlocker === undefined
    ? described
    : { ...described, updateBlocker, isAdoptable: isPostgresKind(kind) };
}

function findUpdateBlocker(
  { operator, label }: DatabaseOperator,
  { user, keys }: DeclaredUser,
  reader: SyncedSecret,
  content: SecretContent,
): UpdateBlocker | undefined {
  const externalSecret = formatObjectName(reader);
  if (content.labels[label] === undefined) {
    return { code: 'missing-label', operator, externalSecret, label };
  }
  const { username } = keys;
  if (username === undefined) return undefined;
  const isCopied = reader.reads.some(({ how, secretKey }) => how !== 'data' || secretKey === username);
  if (username in content.data || (content.isCopied && isCopied)) return undefined;
  return { code: 'missing-username', operator, externalSecret, key: username, user };
}
