/** `secret status`: reports whether every workload has the latest version of a secret. */

import { z } from 'zod';
import { showCertificate } from '../../src/certificates/status-cards.ts';
import type { Action, Card, Field, Text } from '../../src/core/card.ts';
import { mentionActor } from '../../src/core/card.ts';
import { isKnownError } from '../../src/core/errors.ts';
import type { VaultPath } from '../../src/core/names.ts';
import { formatObjectName, PropertyName } from '../../src/core/names.ts';
import type { ResultEntry, ResultFacts } from '../../src/core/result.ts';
import { nameOrCount, plural } from '../../src/core/text.ts';
import { describeDuration } from '../../src/core/time.ts';
import { keepsPreviousValue } from '../../src/delivery/restart-decision.ts';
import { formatWorkload } from '../../src/delivery/state.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { defineCommand, secretTarget } from '../../src/dispatcher/command.ts';
import { externalSecretFacts, uncheckedSources } from '../../src/dispatcher/query-facts.ts';
import type { SignedSource } from '../../src/dispatcher/signed-state.ts';
import { uncheckedLines } from '../../src/dispatcher/signed-state.ts';
import { findSecretOrCertificate } from '../../src/permissions/visible-certificates.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import type { Certificate } from '../../src/ports/certificates.ts';
import { staleCacheLines } from '../../src/ports/cluster.ts';
import type { SyncedSecret } from '../../src/ports/secret-sync.ts';
import type { DynamicRole, SecretMetadata, StaticRole } from '../../src/ports/vault.ts';
import { credentialsPath, describeMaxVersions, isExpiringSoon, newUserPath } from '../../src/ports/vault.ts';
import { secretsAwaitingValues } from '../../src/proposals/stored-proposals.ts';
import { longestLife } from '../../src/rotation/dynamic-role.ts';
import { describeEnd } from '../../src/rotation/dynamic-role-cards.ts';
import type { ActiveLogin } from '../../src/secrets/active-login.ts';
import { readActiveLogin } from '../../src/secrets/active-login.ts';
import type { StoredLocation } from '../../src/secrets/locations.ts';
import { locationWords, readLocations } from '../../src/secrets/locations.ts';
import { findLeaves, readKeyTree } from '../../src/secrets/nested-keys.ts';
import type { Newest, NewestVersion } from '../../src/secrets/newest.ts';
import { hasRead, isBehind, newestPassword, newestUser, newestVersion } from '../../src/secrets/newest.ts';
import type { RotationPolicy } from '../../src/secrets/rotation-policy.ts';
import { readRotationPolicies } from '../../src/secrets/rotation-policy.ts';
import { propertiesNamedByReaders } from '../../src/secrets/select-properties.ts';
import { expiryLines } from '../../src/secrets/version-expiry.ts';
import { readProvenVersion, readVersionRecords } from '../../src/secrets/version-metadata.ts';

/** Reads only Vault metadata, the cluster cache and the Certificate. It never reads a value. */
export const status = defineCommand({
  name: 'secret status',
  aliases: ['show'],
  notDone: (target) => `The status of ${target} can’t be shown`,
  summary: 'Say whether the newest version of a secret runs everywhere',
  details: 'Shows a certificate, too, named by its Certificate or by the Secret that it makes.',
  examples: ['secret status media/jellyfin', 'secret status network/envoy-gateway'],
  permission: 'read',
  writes: false,
  args: z.object({ target: secretTarget() }),
  positional: ['target'],
  async handler(context, { target }) {
    const found = await findSecretOrCertificate(context, target, 'read', () =>
      context.secrets.find(target, 'read'),
    );
    if ('certificate' in found) {
      const { certificate } = found;
      return {
        card: await showCertificate(context, certificate),
        facts: () => certificateFacts(certificate),
      };
    }
    const { secret } = found;
    // If the active login can't be read, each role reports its own error below.
    const turn = await readActiveLogin(context, secret.target).catch((error: unknown) => {
      if (isKnownError(error)) return undefined;
      throw error;
    });
    const paths = await Promise.all([
      ...secret.paths.map((path) => readPath(context, secret, path)),
      ...secret.staticRoles.map((role) => readRole(context, role, turn)),
      ...secret.dynamicRoles.map((role) => readUser(context, secret, role)),
    ]);
    const isReady = secret.target.ready.status === 'True';
    const isWaiting =
      !isReady && (await secretsAwaitingValues(context.gitops, context.call)).has(secret.name);
    const card = isWaiting ? awaitingValueCard(secret, paths) : cardOf(context, secret, paths);
    return {
      card: { ...card, lines: [...(card.lines ?? []), ...uncheckedLines(unsignedSources(context, secret))] },
      jsonParts: () => jsonPartsOf(secret, paths, context.clock.now()),
      facts: () => ({ upToDate: card.state === 'success', ...statusFacts(context, secret, paths) }),
    };
  },
});

/** Lists the signed records that matter for this secret, but can't be verified without a signing key. */
function unsignedSources({ noSigningKey, gitops }: CommandContext, secret: Secret): readonly SignedSource[] {
  if (noSigningKey === undefined) return [];
  return [
    ...(gitops !== undefined && secret.target.ready.status !== 'True' ? (['proposals'] as const) : []),
    ...(secret.staticRoles.length > 0 ? (['role-policies'] as const) : []),
  ];
}

function certificateFacts(certificate: Certificate): ResultFacts {
  const { revision, ready, notAfter } = certificate;
  return {
    certificate: { name: formatObjectName(certificate), revision, ready: ready.status === 'True', notAfter },
  };
}

function statusFacts(context: CommandContext, secret: Secret, paths: readonly PathStatus[]): ResultFacts {
  const newest = paths.flatMap((each) => each.newest ?? []);
  const { outdated, unknown } = coverageOf(context, secret, newest);
  const isKnown = paths.every(({ known }) => known);
  // Without the newest version there is nothing to compare with.
  const canCompare = isKnown && paths.every(({ missing }) => missing.length === 0);
  const externalSecrets = secret.readers.map((reader): ResultEntry<'externalSecrets'> => {
    const isStale = newest.some((version) => !hasRead(reader, version));
    const isVerified = canCompare && reader.ready.status === 'True';
    return {
      ...externalSecretFacts(reader),
      state: isStale ? 'stale' : isVerified ? 'verified' : 'unverifiable',
    };
  });
  const unverified = new Set(
    externalSecrets.filter(({ state }) => state !== 'verified').map(({ name }) => name),
  );
  const consumers = Map.groupBy(context.secrets.consumersOf(secret.readers), ({ workload }) =>
    formatWorkload(workload),
  );
  const workloads = [...consumers].flatMap(([id, uses]) =>
    uses.slice(0, 1).map(({ workload }): ResultEntry<'workloads'> => {
      const named = { kind: workload.kind, name: formatObjectName(workload) };
      if (outdated.includes(id)) return { ...named, state: 'stale' };
      if (unknown.includes(id) || uses.some(({ reader }) => unverified.has(formatObjectName(reader))))
        return { ...named, state: 'unverifiable' };
      return {
        ...named,
        state: uses.some((each) => keepsPreviousValue(each.workload)) ? 'verified' : 'no-restart-needed',
      };
    }),
  );
  return {
    unchecked: [
      ...uncheckedSources(context.cluster, { vault: !isKnown }),
      ...unsignedSources(context, secret),
    ],
    secret: secret.name,
    paths: paths.flatMap(({ facts }) => ('path' in facts ? [facts] : [])),
    roles: paths.flatMap(({ facts }) => ('path' in facts ? [] : [facts])),
    externalSecrets,
    workloads,
  };
}

function jsonPartsOf(
  { target, readers }: Secret,
  paths: readonly PathStatus[],
  now: number,
): Pick<Card, 'fields' | 'table'> {
  return {
    fields: [
      ...paths.flatMap(({ fields }) => fields),
      ...paths.map(({ where, line }) => ({ label: where, value: line })),
      ...(target.store.name === ''
        ? []
        : [{ label: 'Store', value: `${target.store.kind} ${target.store.name}` }]),
    ],
    table: {
      columns: ['ExternalSecret', 'State', 'Last sync'],
      rows: readers.map((reader) => [
        formatObjectName(reader),
        readyState(reader),
        lastSync(reader, now) ?? 'never',
      ]),
    },
  };
}

/**
 * The card for a secret that has no first value yet. External Secrets reports an error in this state, but nothing is
 * broken.
 */
function awaitingValueCard({ name }: Secret, paths: readonly PathStatus[]): Card {
  return {
    state: 'waiting',
    title: `${name} waits for its first value`,
    lines: paths.flatMap((each) => missingLines(name, each)),
    fields: paths.flatMap(({ fields }) => fields),
    // "Enter a value" comes first, because a value that can be generated would have been written already.
    actions: missingActions(name, paths).toReversed(),
  };
}

interface PathStatus {
  /** The full path, such as `kv/media/jellyfin`. */
  readonly where: string;
  /** Says who wrote the newest version and when, or why that is unknown. */
  readonly line: Text;
  /** Set if `delete_version_after` may apply. */
  readonly expiry?: { readonly lines: readonly Text[]; readonly isSoon: boolean };
  readonly fields: readonly Field[];
  readonly details: readonly Text[];
  readonly newest?: Newest | NewestVersion;
  /** The keys that the ExternalSecret reads from this path, but Vault doesn't have. */
  readonly missing: readonly PropertyName[];
  readonly known: boolean;
  readonly facts: ResultEntry<'paths'> | ResultEntry<'roles'>;
}

/**
 * Reads the status of a KV path. A Vault error becomes part of the status, so that the card can still show the
 * cluster's state.
 */
async function readPath(context: CommandContext, secret: Secret, path: VaultPath): Promise<PathStatus> {
  const { vault, call, clock } = context;
  const where = `${vault.mount}/${path}`;
  try {
    const [metadata, tree] = await Promise.all([vault.metadata(path, call), readKeyTree(vault, path, call)]);
    const properties = [...tree.keys()].flatMap((name) => PropertyName.safeParse(name).data ?? []).toSorted();
    const leaves = findLeaves(tree).names;
    const locations = readLocations(metadata.custom, leaves);
    const proven = readProvenVersion(metadata.custom);
    const missing = missingProperties(secret, path, properties);
    return {
      where,
      line: versionLine(where, metadata, clock.now()),
      expiry: {
        lines: expiryLines(where, metadata, clock.now()),
        isSoon: isExpiringSoon(metadata, clock.now()),
      },
      fields: [
        { label: 'Properties', value: properties.join(', ') || 'none' },
        ...managerFields(metadata),
        ...readRotationPolicies(metadata).map((due) => dueField(due, clock.now())),
      ],
      details: [
        ...leaves.map((name) => `${name}: ${describeLocation(locations.get(name))}`),
        `${where} keeps ${describeMaxVersions(metadata)}.`,
        ...(proven === undefined ? [] : [`The last version seen to run everywhere was v${proven}.`]),
      ],
      newest: newestVersion(path, metadata),
      missing,
      known: true,
      facts: {
        mount: vault.mount,
        path,
        version: metadata.currentVersion,
        verifiedVersion: proven,
        keys: properties,
        missingKeys: missing,
      },
    };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    const facts = { mount: vault.mount, path, errorCode: error.code };
    const nothing = { where, fields: [], details: [], facts };
    if (error.code === 'vault-missing') {
      const missing = missingProperties(secret, path, []);
      return {
        ...nothing,
        line: `Vault has nothing at ${where} yet.`,
        missing,
        known: true,
        facts: { ...facts, missingKeys: missing },
      };
    }
    return {
      ...nothing,
      line: `${where} can’t be looked at: ${error.wrong}.`,
      missing: [],
      known: false,
    };
  }
}

/** Reads the status of a static role. Vault sets its password, which has no versions. */
async function readRole(
  { vault, call, clock, rotations, noSigningKey }: CommandContext,
  role: StaticRole,
  turn: ActiveLogin | undefined,
): Promise<PathStatus> {
  const named = { mount: role.mount, name: role.name, type: 'static' } as const;
  const nothing = {
    where: credentialsPath(role),
    fields: [],
    details: [`Vault’s role: ${role.mount}/${role.name}`],
    missing: [],
  };
  try {
    const read = await vault.staticRole(role, call);
    const { user, lastRotation } = read;
    const due = noSigningKey === undefined ? await rotations.policyOf(role, read, call) : undefined;
    const found = { ...nothing, known: true, facts: { ...named, user } };
    const fields = due === undefined ? [] : [dueField(due, clock.now())];
    const age = clock.now() - Date.parse(lastRotation);
    const when = Number.isNaN(age) ? 'at an unknown time' : `${describeDuration(age)} ago`;
    const line = `Vault last set the password of ${user} ${when}.`;
    if (turn !== undefined && credentialsPath(turn.idle.role) === credentialsPath(role))
      return { ...found, line: `${line} Its turn comes with the next rotation.`, fields };
    return { ...found, line, fields, newest: newestPassword(role, lastRotation, turn) };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return {
      ...nothing,
      line: `Vault’s role ${role.name} can’t be looked at: ${error.wrong}.`,
      known: false,
      facts: { ...named, errorCode: error.code },
    };
  }
}

/**
 * Reads the status of a dynamic role. The bot can't list the users that Vault created, so it relies on the
 * ExternalSecret's last sync time.
 */
async function readUser(context: CommandContext, { target }: Secret, role: DynamicRole): Promise<PathStatus> {
  const { clock } = context;
  const age = clock.now() - Date.parse(target.refreshTime ?? '');
  return {
    where: newUserPath(role),
    line: Number.isNaN(age)
      ? 'Vault has made it no user yet.'
      : `Vault made its user ${describeDuration(age)} ago. It ${describeEnd(await longestLife(context, role))}.`,
    fields: [],
    details: [`Vault’s role: ${role.mount}/${role.name}`],
    newest: newestUser(target),
    facts: { mount: role.mount, name: role.name, type: 'dynamic' },
    missing: [],
    known: true,
  };
}

/** Describes the current version, such as `v8 of kv/media/jellyfin was written 3 min ago, asked for by @ada.` */
function versionLine(where: string, { currentVersion, versions, custom }: SecretMetadata, now: number): Text {
  const current = versions.find(({ version }) => version === currentVersion);
  const record = readVersionRecords(custom).find(({ version }) => version === currentVersion);
  const age =
    current === undefined
      ? ''
      : ` was written ${describeDuration(now - Date.parse(current.createdTime))} ago`;
  const state = current === undefined || current.state === 'live' ? '' : `, and is ${current.state}`;
  const by =
    record === undefined || record.actor === '?' ? ', author unknown' : `, asked for by ${record.actor}`;
  return mentionActor(record?.actor, `v${currentVersion} of ${where}${age}${by}${state}.`);
}

function describeLocation(location: StoredLocation | undefined): string {
  return location === undefined ? 'not confirmed who else has it' : locationWords[location];
}

/** Names the tool that manages the path, because that tool would revert a value that the bot changes. */
function managerFields({ custom }: SecretMetadata): readonly Field[] {
  const manager = custom['managed-by']?.slice(0, 60);
  if (manager === undefined) return [];
  return [{ label: 'Written by', value: manager === 'external-secrets' ? 'a PushSecret' : manager }];
}

function missingProperties(
  { target }: Secret,
  path: VaultPath,
  properties: readonly PropertyName[],
): readonly PropertyName[] {
  const named = propertiesNamedByReaders([target], path, properties);
  return [...new Set(named.filter((each) => !properties.includes(each)))];
}

/** Names the missing keys, because External Secrets only reports that it couldn't read everything. */
function missingLines(name: string, { where, missing }: PathStatus): readonly Text[] {
  if (missing.length === 0) return [];
  const them = plural(missing.length, 'it', 'them');
  return [
    [
      `${name} reads ${missing.join(', ')}, which ${where} doesn’t have. Generate ${them}: `,
      { code: `/secret rotate ${name} ${missing.join(' ')}` },
      `, or enter ${them}: `,
      { code: `/secret set ${name} ${missing.join(' ')}` },
    ],
  ];
}

function missingActions(name: string, paths: readonly PathStatus[]): readonly Action[] {
  return paths
    .filter(({ missing }) => missing.length > 0)
    .flatMap(({ missing }) => [
      { label: 'Generate a value', command: `secret rotate ${name} ${missing.join(' ')}` },
      { label: 'Enter a value', command: `secret set ${name} ${missing.join(' ')}` },
    ]);
}

function dueField({ property, days, last, by, due }: RotationPolicy, now: number): Field {
  const left = Date.parse(due) - now;
  const when = left > 0 ? `due in ${describeDuration(left)}` : `overdue for ${describeDuration(-left)}`;
  const who = by === undefined ? '' : ` by ${by}`;
  return {
    label: property === undefined ? 'Rotation' : `Rotation of ${property}`,
    value: mentionActor(
      by,
      `every ${days === 1 ? 'day' : `${days} days`}, ${when}; last ${last.slice(0, 10)}${who}`,
    ),
  };
}

/** The ExternalSecrets and workloads that don't have the newest version, or may not have it. */
interface Coverage {
  readonly notReady: readonly SyncedSecret[];
  readonly outdated: readonly string[];
  readonly unknown: readonly string[];
}

function coverageOf({ secrets }: CommandContext, secret: Secret, newest: readonly Newest[]): Coverage {
  const { readers } = secret;
  const workloads = (answer: 'no' | 'unknown'): readonly string[] => [
    ...new Set(
      secrets
        .consumersOf(readers)
        .filter((each) => newest.some((version) => isBehind(each, version, answer)))
        .map(({ workload }) => formatWorkload(workload)),
    ),
  ];
  const unread = readers.filter((reader) => newest.some((version) => !hasRead(reader, version)));
  return {
    notReady: readers.filter(({ ready }) => ready.status !== 'True'),
    outdated: [...unread.map((each) => `ExternalSecret ${formatObjectName(each)}`), ...workloads('no')],
    unknown: workloads('unknown'),
  };
}

function failureLine(reader: SyncedSecret): string {
  return `${formatObjectName(reader)}: “${reader.ready.message}” (${reader.ready.reason})`;
}

function outdatedLines(outdated: readonly string[]): readonly string[] {
  if (outdated.length === 0) return [];
  return [`Still with an older value: ${outdated.join(', ')}. A sync finishes it, restarts included.`];
}

/** The title says whether every workload has the newest version. */
function titleOf(
  { name, target, paths: inKv }: Secret,
  { notReady, outdated, unknown }: Coverage,
  paths: readonly PathStatus[],
): string {
  const versions = paths.flatMap(({ newest }) =>
    newest !== undefined && 'version' in newest ? `v${newest.version}` : [],
  );
  const newest =
    inKv.length === 0
      ? 'the newest password'
      : `the newest version${versions.length === 1 ? ` (${versions[0]})` : ''}`;
  if (notReady.length > 0) {
    const failing = notReady.includes(target) ? [name] : notReady.map(formatObjectName);
    return `External Secrets can’t sync ${nameOrCount(failing, 'ExternalSecret')}`;
  }
  if (!paths.every(({ known }) => known)) return `Whether ${name} is up to date is not known`;
  if (outdated.length > 0) return `${name}: not every app has ${newest}`;
  return unknown.length > 0
    ? `${name}: some apps may not have ${newest}`
    : `${name}: every app has ${newest}`;
}

function cardOf(context: CommandContext, secret: Secret, paths: readonly PathStatus[]): Card {
  const { name, target, readers } = secret;
  const coverage = coverageOf(
    context,
    secret,
    paths.flatMap(({ newest }) => newest ?? []),
  );
  const { notReady, outdated, unknown } = coverage;
  const missing = paths.flatMap((each) => missingLines(name, each));
  const lastSeen = staleCacheLines(context.cluster);
  const isFine = [notReady, outdated, missing, lastSeen].every(({ length }) => length === 0);
  return {
    state:
      isFine && paths.every(({ known, expiry }) => known && expiry?.isSoon !== true)
        ? unknown.length > 0
          ? 'info'
          : 'success'
        : 'warning',
    title: titleOf(secret, coverage, paths),
    lines: [
      // Missing keys explain the other failures, so they are shown instead.
      ...(missing.length > 0 ? missing : [...notReady.map(failureLine), ...outdatedLines(outdated)]),
      ...(unknown.length === 0 ? [] : [`Not seen to restart since it was written: ${unknown.join(', ')}.`]),
      ...lastSeen,
      ...paths.flatMap(({ line, expiry }) => [line, ...(expiry?.lines ?? [])]),
    ],
    fields: paths.flatMap(({ fields }) => fields),
    details: [
      ...readers.map((each) => readerLine(each, context.clock.now())),
      ...(target.store.name === '' ? [] : [`Store: ${target.store.kind} ${target.store.name}`]),
      ...paths.flatMap(({ details }) => details),
    ],
    actions: [
      ...missingActions(name, paths),
      ...(isFine && unknown.length === 0
        ? []
        : [
            {
              label: 'Sync',
              command: `secret sync ${name}`,
              ...(outdated.length > 0 ? { style: 'primary' as const } : {}),
            },
          ]),
      { label: 'Who uses it', command: `secret uses ${name}` },
      { label: 'History', command: `secret history ${name}` },
    ],
  };
}

function readerLine(reader: SyncedSecret, now: number): string {
  const last = lastSync(reader, now);
  return `${formatObjectName(reader)}: ${readyState(reader)}, ${last === undefined ? 'never synced' : `synced ${last}`}`;
}

function readyState({ ready }: SyncedSecret): string {
  return ready.status === 'True' ? 'Ready' : ready.reason;
}

function lastSync({ refreshTime }: SyncedSecret, now: number): string | undefined {
  return refreshTime === undefined ? undefined : `${describeDuration(now - Date.parse(refreshTime))} ago`;
}
