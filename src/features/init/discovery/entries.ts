/** Turns complete proposals into the chart's `worker.checks` and `worker.issuers`. */

import {
  type IssuerType,
  issuerTypes,
  maxIssuerEntries,
  maxIssuers,
} from '../../../core/ports/issuer-types.ts';
import { maxChecks } from '../../../core/ports/login-job.ts';
import { type LoginType, loginPresets } from '../../../core/presets/presets.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { EntryProposal, KeyFinding } from './finding.ts';

interface ListedKey {
  readonly path: string;
  readonly key?: string | undefined;
  readonly secretKey?: string | undefined;
  readonly user?: string | undefined;
  readonly identity?: string | undefined;
  readonly mount?: string | undefined;
  readonly vault?: string | undefined;
}

interface ListedCheck extends ListedKey {
  readonly type?: string | undefined;
  readonly url?: string | undefined;
}

interface ListedIssuer {
  readonly name: string;
  readonly type: string;
  readonly url?: string | undefined;
  readonly secretName?: string | undefined;
  readonly entries: readonly ListedKey[];
}

export interface ExistingEntries {
  /** The main mount, which entries don't have to name. */
  readonly mount: string;
  /** The main Vault's name. If it is given, entries for another Vault are ignored. */
  readonly vault?: string | undefined;
  readonly checks?: readonly ListedCheck[] | undefined;
  readonly issuers?: readonly ListedIssuer[] | undefined;
}

interface NewKey {
  readonly path: string;
  readonly key: string;
  readonly user?: string;
  readonly idKey?: string;
  readonly mount?: string;
}

export interface CheckEntry extends NewKey {
  readonly type: LoginType;
  readonly url?: string;
  readonly external?: false;
  readonly options?: Readonly<Record<string, string>>;
}

/** If an existing issuer has this name, only the entries are new. */
export interface IssuerValues {
  readonly name: string;
  readonly type: IssuerType;
  readonly url?: string;
  readonly secretName?: string;
  readonly options?: Readonly<Record<string, string>>;
  readonly entries: readonly NewKey[];
}

export interface LeftOutEntry {
  readonly finding: KeyFinding;
  readonly entry: 'check' | 'issuer';
  /** shared-user: another key is for the same user, whose password only one entry may change. */
  readonly reason: 'incomplete' | 'unconfirmed' | 'limit' | 'shared-user';
}

export interface NewEntries {
  readonly checks: readonly CheckEntry[];
  readonly issuers: readonly IssuerValues[];
  readonly leftOut: readonly LeftOutEntry[];
}

/** Removes the proposals for keys that already have such an entry. */
export function withoutExisting(
  findings: readonly KeyFinding[],
  existing: ExistingEntries,
): readonly KeyFinding[] {
  const idsOf = (listed: readonly ListedKey[]): ReadonlySet<string> =>
    new Set(
      listed
        .filter(({ vault = existing.vault }) => vault === (existing.vault ?? vault))
        .flatMap(({ mount = existing.mount, path, secretKey, key = secretKey }) => {
          const id = `${path.replace(/^\/|\/$/g, '')}/${key}`;
          return [`${mount}/${id}`, ...(id.startsWith(`${mount}/`) ? [id] : [])];
        }),
    );
  const issuers = existing.issuers ?? [];
  const issued = idsOf(issuers.flatMap(({ entries }) => entries));
  const checked = idsOf([
    ...(existing.checks ?? []),
    ...issuers.filter(impliesChecks).flatMap(({ entries }) => entries),
  ]);
  return findings.map((finding) => {
    const { mount, path, key, check, issuer } = finding;
    const paths = (check ?? issuer)?.missing.find(({ field }) => field === 'path')?.choices ?? [path];
    const isIn = (ids: ReadonlySet<string>): boolean =>
      paths.some((each) => ids.has(`${mount}/${each}/${key}`));
    return {
      ...finding,
      check: isIn(checked) ? undefined : check,
      issuer: isIn(issued) ? undefined : issuer,
    };
  });
}

function impliesChecks({ type }: Pick<ListedIssuer, 'type'>): boolean {
  return Object.hasOwn(issuerTypes, type) && issuerTypes[type as IssuerType].method === 'replace';
}

export interface EntryOptions {
  readonly existing: ExistingEntries;
  /** Only asked about complete proposals that need a confirmation. */
  readonly isConfirmed: (proposal: EntryProposal, finding: KeyFinding) => boolean;
  /** Proposals to leave out, even if they need no confirmation. */
  readonly declined?: ReadonlySet<EntryProposal>;
}

export function buildEntries(
  findings: readonly KeyFinding[],
  { existing, isConfirmed, declined }: EntryOptions,
): NewEntries {
  const leftOut: LeftOutEntry[] = [];
  const accepts = (finding: KeyFinding, entry: LeftOutEntry['entry'], proposal: EntryProposal): boolean => {
    const isComplete = proposal.missing.length === 0;
    if (
      isComplete &&
      !declined?.has(proposal) &&
      (proposal.confirm.length === 0 || isConfirmed(proposal, finding))
    )
      return true;
    leftOut.push({ finding, entry, reason: isComplete ? 'unconfirmed' : 'incomplete' });
    return false;
  };
  // Two answers about a path can lead to the same key.
  const unique = uniqueBy(findings, ({ mount, path, key }) => `${mount}/${path}/${key}`);
  const fresh = withoutExisting(unique, existing);
  const implied = (existing.issuers ?? []).filter(impliesChecks).flatMap(({ entries }) => entries);
  const room = Math.max(maxChecks - (existing.checks?.length ?? 0) - implied.length, 0);
  const checked = fresh.flatMap((each) =>
    each.check && accepts(each, 'check', each.check) ? { finding: each, proposal: each.check } : [],
  );
  const overflow = new Set(checked.slice(room).map(({ finding }) => finding));
  const shared = findSharedLogins(unique, existing);
  const hasOwnUser = (finding: KeyFinding): boolean => {
    const isShared = shared.has(`${finding.path}/${finding.key}`);
    if (isShared) leftOut.push({ finding, entry: 'issuer', reason: 'shared-user' });
    return !isShared;
  };
  const issued = fresh.flatMap((each) =>
    each.issuer && !overflow.has(each) && hasOwnUser(each) && accepts(each, 'issuer', each.issuer)
      ? { finding: each, proposal: each.issuer }
      : [],
  );
  for (const finding of overflow) leftOut.push({ finding, entry: 'check', reason: 'limit' });
  return {
    checks: checked
      .slice(0, room)
      .map(({ finding, proposal }) => checkEntry(finding, proposal, existing.mount)),
    issuers: groupIssuers(issued, existing, (finding, reason) =>
      leftOut.push({ finding, entry: 'issuer', reason }),
    ),
    leftOut,
  };
}

/** Returns `PATH/KEY` for the keys whose user another key has too, whether or not that key gets an issuer. */
function findSharedLogins(findings: readonly KeyFinding[], existing: ExistingEntries): ReadonlySet<string> {
  const found = findings.flatMap((finding) =>
    [finding.check, finding.issuer].flatMap((each) =>
      each ? { ...each, id: `${finding.path}/${finding.key}` } : [],
    ),
  );
  const listed = (existing.checks ?? []).map(
    ({ type = '', url, user, path, key, mount = existing.mount }) => {
      const id = `${path.startsWith(`${mount}/`) ? path.slice(mount.length + 1) : path}/${key}`;
      return { type, url, user, id };
    },
  );
  const logins = Map.groupBy(
    [...found, ...listed].filter(({ user }) => user !== undefined),
    (each) => `${serverOf(each)} ${each.user}`,
  );
  const shared = [...logins.values()].filter((same) => new Set(same.map(({ id }) => id)).size > 1);
  return new Set(shared.flat().map(({ id }) => id));
}

function defined<Fields extends object>(
  fields: Fields,
): { [Name in keyof Fields]?: NonNullable<Fields[Name]> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never;
}

function optionsOf(fields: Readonly<Record<string, string | undefined>>): Pick<CheckEntry, 'options'> {
  const options = defined(fields) as Readonly<Record<string, string>>;
  return Object.keys(options).length === 0 ? {} : { options };
}

/** Where the worker would connect. A vendor's entry has no URL, because its preset does. */
export function proposedUrlOf(proposal: EntryProposal): string | undefined {
  const { type } = proposal;
  return (
    checkUrlOf(proposal) ??
    (Object.hasOwn(loginPresets, type) ? loginPresets[type as LoginType].url : undefined)
  );
}

export function checkUrlOf({ url, database }: EntryProposal): string | undefined {
  return url === undefined || database === undefined ? url : `${url}/${database}`;
}

function checkEntry(
  { mount, path, key }: KeyFinding,
  proposal: EntryProposal<LoginType>,
  main: string,
): CheckEntry {
  const { type, user, idKey, tls, region, isServers } = proposal;
  const external = idKey !== undefined && isServers ? (false as const) : undefined;
  return {
    path,
    key,
    type,
    ...defined({
      url: checkUrlOf(proposal),
      user,
      idKey,
      external,
      mount: mount === main ? undefined : mount,
    }),
    ...optionsOf({ tls, region }),
  };
}

interface Issued {
  readonly finding: KeyFinding;
  readonly proposal: EntryProposal<IssuerType>;
}

/** Names a server however its URL is spelled. */
function serverOf({ type, url = '' }: Pick<ListedIssuer, 'type' | 'url'>): string {
  const address = url.replace(/^\w+:\/\/|\/$/g, '').replace(/\.svc\.cluster\.local/, '.svc');
  return `${type} ${/^(?:postgresql|mariadb)$/.test(type) ? address.replace(/(?::5432|:3306)?(?:\/.*)?$/, '') : address}`;
}

function groupIssuers(
  issued: readonly Issued[],
  existing: ExistingEntries,
  leaveOut: (finding: KeyFinding, reason: LeftOutEntry['reason']) => void,
): readonly IssuerValues[] {
  const listed = existing.issuers ?? [];
  const names = new Set(listed.map(({ name }) => name));
  return [...Map.groupBy(issued, ({ proposal }) => serverOf(proposal))].flatMap(([server, all]) => {
    const atServer = listed.filter((each) => serverOf(each) === server);
    const usable = withOwnUsers(all, atServer, leaveOut);
    const needsAdmin = usable.some(({ proposal }) => proposal.needsAdmin);
    const old = atServer.find(({ secretName }) => !needsAdmin || secretName !== undefined);
    const room = roomIn(old, names.size);
    for (const { finding } of usable.slice(room)) leaveOut(finding, 'limit');
    const kept = usable.slice(0, room);
    // One team's `sslmode=disable` must not expose the admin's password.
    const { proposal } = kept.find((each) => each.proposal.tls !== 'disable') ?? kept[0] ?? {};
    if (proposal === undefined) return [];
    const name = old?.name ?? freeName(proposal, names);
    names.add(name);
    const entries = kept.map(({ finding: { mount, path, key }, proposal: { user, idKey } }) => ({
      path,
      key,
      ...defined({ user, idKey, mount: mount === existing.mount ? undefined : mount }),
    }));
    return {
      name,
      ...issuerSettings(proposal, needsAdmin ? (old?.secretName ?? `${name}-admin`) : undefined),
      entries,
    };
  });
}

function roomIn(issuer: ListedIssuer | undefined, issuerCount: number): number {
  if (issuer !== undefined) return Math.max(maxIssuerEntries - issuer.entries.length, 0);
  return issuerCount < maxIssuers ? maxIssuerEntries : 0;
}

function issuerSettings(
  { type, url, tls, region, s3Url }: EntryProposal<IssuerType>,
  secretName: string | undefined,
): Omit<IssuerValues, 'name' | 'entries'> {
  const address = type === 'postgresql' ? `${url}/postgres` : url;
  return { type, ...defined({ url: address, secretName }), ...optionsOf({ tls, s3Url, region }) };
}

/** Changing a user's credential for one key would break the apps of the other. */
function withOwnUsers(
  all: readonly Issued[],
  atServer: readonly ListedIssuer[],
  leaveOut: (finding: KeyFinding, reason: 'shared-user') => void,
): readonly Issued[] {
  const taken = new Set(
    atServer.flatMap(({ entries }) => entries.map(({ identity, user = identity }) => user)),
  );
  const byUser = Map.groupBy(all, ({ proposal }) => proposal.user);
  return all.filter(({ finding, proposal: { user } }) => {
    const isShared = taken.has(user) || byUser.get(user)?.length !== 1;
    if (isShared) leaveOut(finding, 'shared-user');
    return !isShared;
  });
}

function freeName({ type, url }: EntryProposal<IssuerType>, taken: ReadonlySet<string>): string {
  const [service = '', namespace = ''] = (URL.parse(url ?? '')?.hostname ?? '').split('.');
  const fit = (name: string, end = ''): string =>
    `${name
      .replace(/[^a-z\d]+/g, '-')
      .slice(0, 24 - end.length)
      .replace(/-$/, '')}${end}`;
  const numbered = Array.from({ length: taken.size + 1 }, (_, at) => fit(type, `-${at + 2}`));
  const names = [type, fit(`${type}-${namespace}`), fit(`${type}-${service}`), ...numbered];
  return names.find((each) => !taken.has(each)) ?? type;
}
