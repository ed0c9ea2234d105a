/** Finds what may still need an old credential although every workload has restarted. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import { readIndependentKeys } from '../../keys/metadata/independent-keys.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { readLocations } from '../../keys/metadata/locations.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import {
  formatWorkload,
  type OtherHolder,
  unverifiableHolder,
  unverifiableWorkload,
} from '../delivery/state.ts';
import { recipientsOfKeys } from '../holders/recipients.ts';

/** Files and strings that hold a whole login, and passwords that are derived from an access key. */
const bundleName =
  /(?:^|[^a-z])(?:user.?list|users|auth.?file|pgpass|htpasswd|dsn|jdbc|conn(?:ection)?.?str(?:ing)?|credentials|config|conf|cnf|ini|env|ya?ml|json|toml|rclone|hash)(?:$|[^a-z])/;

const urlName = /(?:^|[^a-z])ur[il](?:$|[^a-z])/;

/** An access key is rarely part of an endpoint's URL. Amazon SES derives its SMTP password from one. */
const derivedName = /smtp|(?:^|[^a-z])ses(?:$|[^a-z])/;

const passwordName = /(?:^|[^a-z])pass(?:word|wd)?$/;

const connectionName = /(?:^|[^a-z])(?:ur[il]|dsn|conn(?:ection)?.?str(?:ing)?)$/;

/** The kinds of server whose clients usually get the password as part of a connection string. */
const serverNames: readonly RegExp[] = [
  /(?:^|[^a-z])(?:db|database|pg|postgres(?:ql)?|mysql|mariadb|mongo(?:db)?)[^a-z]/,
  /(?:^|[^a-z])(?:redis|valkey)[^a-z]/,
  /(?:^|[^a-z])(?:rabbitmq|amqp)[^a-z]/,
];

export interface ReplacedCredential {
  readonly target: string;
  readonly path: VaultPath;
  readonly metadata: StoredEntries;
  readonly isPassword: boolean;
  /** The keys of the path that still have the value from before the credential was replaced. */
  readonly unchanged: readonly KeyName[];
}

/**
 * Lists the keys whose name, in Vault or in a Secret, suggests that they contain the credential.
 * Threat: the worker could tell for sure by searching the values, but a stolen bot token could then read one piece by
 * piece.
 */
export function findPossibleCopies(
  { secretSync }: Pick<PlanContext, 'secretSync'>,
  { target, path, metadata, isPassword, unchanged }: ReplacedCredential,
): readonly OtherHolder[] {
  const reads = secretSync.readersOf(path).flatMap((reader) => reader.reads);
  const isSuspect = (name: string): boolean => {
    const words = wordsOf(name);
    return bundleName.test(words) || (isPassword ? urlName : derivedName).test(words);
  };
  const namesOf = (key: KeyName): readonly string[] => [
    key,
    ...reads.flatMap((read) => (read.path === path && read.property === key && read.secretKey) || []),
  ];
  const independent = readIndependentKeys(metadata);
  const locations = readLocations(metadata, unchanged);
  return unchanged
    .filter((key) => !independent.includes(key) && locations.get(key) !== 'not-secret')
    .filter((key) => namesOf(key).some(isSuspect))
    .map((key) =>
      unverifiableHolder({
        kind: '',
        name: `Key ${key}`,
        reason: { code: 'may-contain-credential', target, path, key },
      }),
    );
}

/** Whether the names suggest that `key` is a connection string with the password in `changed`. */
export function isConnectionStringFor(key: KeyName, changed: KeyName): boolean {
  const [connection, password] = [wordsOf(key), wordsOf(changed)];
  return (
    connectionName.test(connection) &&
    passwordName.test(password) &&
    serverNames.some((server) => server.test(connection) && server.test(password))
  );
}

function wordsOf(name: string): string {
  return name.replace(/(?<=[a-z])(?=[A-Z])/g, '-').toLowerCase();
}

/** Lists the workloads that get a new access key's secret, but not its ID. They would use it with the old ID. */
export async function findWorkloadsWithoutId(
  context: Omit<PlanContext, 'settings'>,
  entries: readonly IssuerEntry[],
): Promise<readonly OtherHolder[]> {
  const found: OtherHolder[] = [];
  for (const { path, idKey, secretKey } of entries) {
    if (idKey === undefined) continue;
    const [ofSecret, ofId] = await Promise.all([
      recipientsOfKeys(context, { path, keys: [secretKey] }),
      recipientsOfKeys(context, { path, keys: [idKey] }),
    ]);
    const haveId = [...ofId.consumers, ...(ofId.possibleConsumers ?? [])]
      .filter(({ workload }) => workload.isUnaffected !== true)
      .map(({ workload }) => formatWorkload(workload));
    for (const { workload } of ofSecret.consumers) {
      if (workload.isUnaffected === true || haveId.includes(formatWorkload(workload))) continue;
      found.push(unverifiableWorkload(workload, { code: 'lacks-key-id', idKey }));
    }
  }
  return found;
}
