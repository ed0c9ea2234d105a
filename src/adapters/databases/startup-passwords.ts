/** Finds the database passwords that take effect when a pod starts. */

import type { Call } from '../../core/async/call.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { PasswordsSetAtStart, ValueChange } from '../../core/ports/databases.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Workload } from '../../core/ports/workloads.ts';
import { isInitialPasswordName } from '../../core/products/database-variables.ts';
import { type DatabasesContext, operators } from './objects.ts';
import { readSecretContent, type SecretContent, vaultKeysIn } from './secret-content.ts';
import { listDeclaringObjects } from './users.ts';

export async function findStartupPasswords(
  context: DatabasesContext,
  change: ValueChange,
  call: Call,
): Promise<PasswordsSetAtStart> {
  const found = await Promise.all(
    change.readers.map((reader) => findStartupPasswordsOf(context, reader, change, call)),
  );
  const all = (group: keyof PasswordsSetAtStart): readonly KeyName[] =>
    found.flatMap((each) => each[group] ?? []);
  return {
    setByApps: all('setByApps'),
    readByServers: all('readByServers'),
    needManualRestart: all('needManualRestart'),
    superuser: all('superuser'),
    readOnce: all('readOnce'),
    ...(all('adoptable').length > 0 && { adoptable: all('adoptable') }),
    ...(all('ofMariadbOperator').length > 0 && { ofMariadbOperator: all('ofMariadbOperator') }),
    ...(all('mayBeReadOnce').length > 0 && { mayBeReadOnce: all('mayBeReadOnce') }),
    ...(all('unwatched').length > 0 && { unwatched: all('unwatched') }),
    ...(all('mayBeUnwatched').length > 0 && { mayBeUnwatched: all('mayBeUnwatched') }),
    ...(all('inLikelyChart').length > 0 && { inLikelyChart: all('inLikelyChart') }),
  };
}

async function findStartupPasswordsOf(
  context: DatabasesContext,
  reader: SyncedSecret,
  change: ValueChange,
  call: Call,
): Promise<PasswordsSetAtStart> {
  const { workloads } = context;
  const using = workloads.using(reader.namespace, reader.targetSecret);
  const setting = using.filter(({ setsPassword }) => setsPassword);
  const own = using.flatMap((workload) =>
    (workloads.summary(workload)?.ownPasswords ?? [])
      .filter(({ secret }) => secret === reader.targetSecret)
      .map((each) => ({
        ...each,
        controller: workload.controller,
        isByHand: workload.replicas > 0 && workload.restartedBy.who === 'no',
      })),
  );
  const keys = possibleKeys(reader, change);
  const role = keys.includes('password') ? await findUnmanagedRole(context, reader, call) : 'none';
  const initial = [...keys.filter(isInitialPasswordName), ...(role === 'owner' ? ['password'] : [])];
  if (setting.length + own.length + initial.length === 0 && role === 'none')
    return { setByApps: [], readByServers: [], needManualRestart: [], superuser: [], readOnce: [] };
  const content = await readSecretContent(context, reader, call);
  const from = (key: string) => vaultKeysIn(content, key, reader, change);
  const atStart = own.filter(({ taken }) => taken === 'start');
  return {
    setByApps: setting.some(willRestart) ? from('INIT_POSTGRES_PASS') : [],
    readByServers: atStart.filter(({ isByHand }) => !isByHand).flatMap(({ key }) => from(key)),
    needManualRestart: atStart.filter(({ isByHand }) => isByHand).flatMap(({ key }) => from(key)),
    superuser: setting.length === 0 ? [] : from('INIT_POSTGRES_SUPER_PASS'),
    ...(role === 'superuser' && findUnwatched(content, from('password'))),
    mayBeReadOnce: role === 'unknown' ? from('password') : [],
    adoptable: role === 'owner' ? from('password') : [],
    ofMariadbOperator: own
      .filter(({ controller }) => controller?.startsWith('MariaDB '))
      .flatMap(({ key }) => from(key)),
    inLikelyChart: own.filter(({ isInferred }) => isInferred).flatMap(({ key }) => from(key)),
    readOnce: [
      ...new Set(
        [
          ...own.filter(({ taken, isInferred }) => taken === 'once' && !isInferred).map(({ key }) => key),
          ...initial,
        ].flatMap(from),
      ),
    ],
  };
}

function findUnwatched(
  { labels, isOwned }: SecretContent,
  keys: readonly KeyName[],
): Pick<PasswordsSetAtStart, 'unwatched' | 'mayBeUnwatched'> {
  if (operators.Cluster.label in labels) return {};
  return isOwned ? { unwatched: keys } : { mayBeUnwatched: keys };
}

/** The names that the changed values may have in the Secret. */
function possibleKeys(
  { reads, templateKeys = [], renamedInTemplate = [] }: SyncedSecret,
  { keys = [] }: ValueChange,
): readonly string[] {
  return [
    ...keys,
    ...reads.flatMap(({ secretKey }) => secretKey ?? []),
    ...templateKeys,
    ...renamedInTemplate.map(({ to }) => to),
  ];
}

/**
 * Whose password a CloudNativePG Cluster takes from the Secret, without managing that role. The operator
 * then never reports whether the database has a new password.
 */
async function findUnmanagedRole(
  context: DatabasesContext,
  { namespace, targetSecret }: SyncedSecret,
  call: Call,
): Promise<'owner' | 'superuser' | 'none' | 'unknown'> {
  const list = (kind: 'Cluster' | 'DatabaseRole'): ReturnType<typeof listDeclaringObjects> =>
    listDeclaringObjects(context, { kinds: [kind], namespace }, call);
  const { objects, unchecked } = await list('Cluster');
  if (unchecked.some(({ reason }) => reason.code === 'kind-unlisted')) return 'unknown';
  if (!objects.some(({ bootstrapSecrets }) => bootstrapSecrets.includes(targetSecret)))
    return objects.some(({ superuserSecret }) => superuserSecret === targetSecret) ? 'superuser' : 'none';
  const users = [...objects, ...(await list('DatabaseRole')).objects].flatMap((each) => each.users);
  return users.some(({ secret }) => secret === targetSecret) ? 'none' : 'owner';
}

/** Whether a new pod will start after a rotation. Without one, nothing sets the new password. */
function willRestart({ kind, replicas, restartedBy }: Workload): boolean {
  return kind !== 'CronJob' && replicas > 0 && restartedBy.who !== 'no';
}
