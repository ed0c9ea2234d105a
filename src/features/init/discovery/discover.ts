/** Finds out what the bot could do for each key of a cluster. */

import {
  type App,
  keysInParts,
  type SecretContent,
  type StoredKey,
  type Topology,
  wholeKeyOf,
} from '../../../core/ports/topology.ts';
import { identifyKey, type KeyIdentity } from '../../../core/products/identify.ts';
import { loginIdOf } from '../../../core/products/login-id.ts';
import { namesNoIssuer } from '../../../core/products/own-names.ts';
import { withoutTag } from '../../../core/products/products.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { answerFor } from '../../../keys/answer/answer.ts';
import { asIdentifier } from './address.ts';
import { classOfAnswer } from './by-name.ts';
import type { FoundEvidence, KeyFinding, Warning } from './finding.ts';
import { type ChosenLogin, chooseLogin, type LoginFieldName, loginFields } from './logins/choose.ts';
import { type FoundLogin, isDatabase, type KeyUse } from './logins/login.ts';
import { findVendor } from './logins/vendor.ts';
import { toWords } from './neighbours.ts';
import { Network } from './network.ts';
import { isBetweenPeers } from './peers.ts';
import { proposeCheck, proposeIssuer } from './propose.ts';
import { applySafetyRules } from './safety.ts';
import { findWrittenPaths } from './terraform.ts';

export interface Discovered extends Pick<Topology, 'unseen' | 'isClusterPartial'> {
  readonly findings: readonly KeyFinding[];
}

function keyIdOf({ mount, path, key }: Pick<StoredKey, 'mount' | 'path' | 'key'>): string {
  return `${mount}/${path}/${key}`;
}

/** Everything that the cluster shows about one key. */
interface KeyFacts {
  readonly key: StoredKey;
  readonly readers: readonly string[];
  /** Every namespace with an ExternalSecret that may read it, whether or not that still syncs. */
  readonly namespaces: readonly string[];
  /** The keys that are read from the same path. */
  readonly otherKeys: readonly string[];
  readonly inPods: readonly KeyUse[];
  readonly inSecrets: readonly KeyUse[];
}

export function findKeys(topology: Topology, terraformFiles: ReadonlyMap<string, string>): Discovered {
  const network = new Network(topology);
  const usesBy = (apps: readonly App[]) =>
    Map.groupBy(
      apps.flatMap((app) => usesIn(app, network)),
      ({ key }) => keyIdOf(key),
    );
  const inPods = usesBy(topology.apps);
  const inSecrets = usesBy(topology.secrets.map(asApp));
  const reads = topology.secrets.flatMap(({ reader, namespace, keys }) =>
    keys.map((key) => ({ reader, namespace, key })),
  );
  const wholeReads = Map.groupBy(
    topology.secrets.flatMap((each) =>
      each.wholeReads.map((read) => ({ namespace: each.namespace, ...read })),
    ),
    ({ mount, path }) => `${mount}/${path}`,
  );
  const byPath = Map.groupBy(
    uniqueBy(reads, ({ key }) => keyIdOf(key)),
    ({ key }) => `${key.mount}/${key.path}`,
  );
  const managers = new Map(
    topology.managed.map(({ mount, path, key = '', by }) => [`${mount}/${path}/${key}`, by]),
  );
  const written = findWrittenPaths(terraformFiles);
  const findings = [...Map.groupBy(reads, ({ key }) => keyIdOf(key))]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .flatMap(([id, all]) => {
      const { key } = all.find((each) => each.key.isProven) ?? all[0] ?? {};
      if (key === undefined) return [];
      const readers = [...new Set(all.map(({ reader }) => reader))];
      // An answer may choose any of the possible paths.
      const paths = [...new Set(all.flatMap((each) => each.key.possiblePaths ?? each.key.path))];
      const namespaces = [
        ...all,
        ...paths
          .flatMap((path) => wholeReads.get(`${key.mount}/${path}`) ?? [])
          .filter(({ under }) => !under || `${key.key}.`.startsWith(`${under}.`)),
        ...topology.searches.filter(
          (each) => each.mount === key.mount && paths.some((path) => each.mayMatch(path)),
        ),
      ].map(({ namespace }) => namespace);
      const facts = {
        key,
        readers,
        namespaces,
        otherKeys: (byPath.get(`${key.mount}/${key.path}`) ?? []).map((each) => each.key.key),
        inPods: inPods.get(id) ?? [],
        inSecrets: inSecrets.get(id) ?? [],
      };
      const manager = paths
        .flatMap((path) => [key.key, ''].map((name) => managers.get(`${key.mount}/${path}/${name}`)))
        .find(Boolean);
      const file = written.find((each) => paths.some((path) => each.matches(key.mount, path)))?.file;
      return withTerraform(findingOf(facts, network, manager), file);
    });
  return {
    findings: withCopies(withIdKeys(findings)),
    unseen: topology.unseen,
    isClusterPartial: topology.isClusterPartial,
  };
}

function usesIn(app: App, network: Network): readonly KeyUse[] {
  return app.containers.flatMap((container) => {
    if (container.settings.every(({ value }) => keysInParts(value).length === 0)) return [];
    const settings = container.settings.map((each) => ({ ...each, words: toWords(each.name) }));
    return settings.flatMap((setting) =>
      keysInParts(setting.value).map((key) => ({ key, setting, app, container, settings, network })),
    );
  });
}

function asApp({ namespace, reader, settings }: SecretContent): App {
  const container = { image: '', isTask: true, ports: [], settings, hasUnknownSettings: true };
  return { namespace, name: reader, labels: {}, containers: [container] };
}

function findingOf(facts: KeyFacts, network: Network, manager: string | undefined): KeyFinding {
  const { key, readers, inPods, inSecrets } = facts;
  const whole = [...inPods, ...inSecrets].filter(({ setting }) => wholeKeyOf(setting.value) !== undefined);
  const names = [...new Set([key.key, ...whole.map(({ setting }) => setting.name)])];
  const identity = identityOf(facts, names);
  const answer = answerFor({ target: key.path, key: key.key, names, identity });
  const common = { mount: key.mount, path: key.path, key: key.key, readers };
  const chosen = fitting(identity, chooseLogin(inPods, inSecrets, facts.namespaces));
  const login = chosen ?? vendorLogin(facts, names);
  const evidence = evidenceOf(facts, chosen);
  if (login === undefined || answer.how === 'keep')
    return {
      ...common,
      class: classOfAnswer(answer),
      evidence,
      warnings: [],
      ...asOwnToken(inPods, namesNoIssuer(names, identity), evidence),
    };
  const read = chosen?.use.key ?? key;
  const issuer = issuerFor(read, login, network);
  const objection = issuer && objectionTo(key, login, manager ?? providerWith(facts, login));
  return applySafetyRules({
    ...common,
    class: 'check',
    evidence,
    check: proposeCheck(read, login, network),
    issuer: objection === undefined ? issuer : undefined,
    warnings: objection === undefined ? [] : [objection],
  });
}

function asOwnToken(
  uses: readonly KeyUse[],
  mayBeOwn: boolean,
  evidence: readonly FoundEvidence[],
): Partial<KeyFinding> {
  return mayBeOwn && isBetweenPeers(uses)
    ? { class: 'restart', evidence: [...evidence, { code: 'peers' }] }
    : {};
}

function issuerFor(key: StoredKey, login: FoundLogin, network: Network): KeyFinding['issuer'] {
  return login.server?.kind.hasNoIssuer ? undefined : proposeIssuer(key, login, network);
}

function identityOf({ key, inPods, otherKeys }: KeyFacts, names: readonly string[]): KeyIdentity | undefined {
  const images = [...new Set(inPods.map(({ container }) => container.image))];
  const apps = [...new Set(inPods.map(({ app }) => app.name))];
  return identifyKey({ names, path: key.path, images, apps, otherKeys });
}

/** An app's own admin password isn't a login at the database that its other variables name. */
function fitting(identity: KeyIdentity | undefined, login: ChosenLogin | undefined): ChosenLogin | undefined {
  const { kind, product } = identity ?? {};
  const isAppsOwn = kind === 'first-start' && product !== undefined && product.server === undefined;
  return isAppsOwn ? undefined : login;
}

/** Names the other keys whose checks log in as the same user at the same server. */
function withCopies(findings: readonly KeyFinding[]): readonly KeyFinding[] {
  const loginOf = ({ check }: KeyFinding): string | undefined =>
    check?.missing.every(({ field }) => field !== 'user') ? loginIdOf(check) : undefined;
  const byLogin = Map.groupBy(findings, loginOf);
  byLogin.delete(undefined);
  return findings.map((finding) => {
    const others = (byLogin.get(loginOf(finding)) ?? []).filter((each) => each !== finding);
    const copies = others
      .slice(0, maxListedUses)
      .map(({ path, key }) => ({ code: 'same-login' as const, path, key }));
    return { ...finding, warnings: [...finding.warnings, ...copies] };
  });
}

function vendorLogin(
  { key: { path, key }, inSecrets }: KeyFacts,
  names: readonly string[],
): FoundLogin | undefined {
  // The vendor only knows the value that the apps get.
  if (inSecrets.length > 0 && !inSecrets.some((use) => use.setting.value.includes(use.key))) return undefined;
  const inFolders = path
    .split('/')
    .flatMap((folder) => [`${folder}_${key}`, ...(key === 'token' ? [folder] : [])]);
  const type = findVendor([...names, ...inFolders].map(toWords));
  return type && { type };
}

function objectionTo(
  { path, key }: StoredKey,
  { type, isAdmin, setBy }: FoundLogin,
  manager: string | undefined,
): Warning | undefined {
  const isNamedSo = /(?:^|[_/])(?:ROOT|SUPER(?:_?USER)?)(?:[_/]|$)/.test(toWords(`${path}/${key}`));
  if (isDatabase(type) && (isAdmin || isNamedSo)) return { code: 'privileged-login' };
  const by = manager ?? setBy;
  return by === undefined ? undefined : { code: 'managed', by };
}

/** A provider that gets its client's secret as a variable sets it from there. */
function providerWith({ inPods }: KeyFacts, { type }: FoundLogin): string | undefined {
  const isProvider = ({ app, network }: KeyUse): boolean =>
    network.serversOf(app).some(({ kind }) => kind.oidc === type);
  return inPods.some(isProvider) ? 'the provider’s own configuration' : undefined;
}

const maxListedUses = 3;

function evidenceOf({ key, inPods }: KeyFacts, login: ChosenLogin | undefined): readonly FoundEvidence[] {
  const nameOf = ({ namespace, name }: App): string => `${namespace}/${name}`;
  const ordered = inPods.toSorted((one, other) => Number(other === login?.use) - Number(one === login?.use));
  const uses = uniqueBy(ordered, ({ app }) => nameOf(app)).slice(0, maxListedUses);
  const evidence = uses.map(({ app, setting }): FoundEvidence => {
    const name = asIdentifier([setting.name]);
    return name === undefined
      ? { code: 'workload', workload: nameOf(app) }
      : { code: 'variable', workload: nameOf(app), name };
  });
  if (uses.length === 0) evidence.push({ code: 'name', name: key.key }, { code: 'no-workload' });
  const { server, endpoint } = login ?? {};
  const image = /^[\w./:-]{1,200}$/.exec(withoutTag(server?.container.image ?? ''))?.[0];
  if (server && image) evidence.push({ code: 'image', workload: nameOf(server.app), image });
  if (endpoint?.service !== undefined) evidence.push({ code: 'service', service: endpoint.service });
  return [...evidence, ...loginFields.flatMap((field) => settingEvidence(field, login))];
}

function settingEvidence(field: LoginFieldName, login: FoundLogin | undefined): readonly FoundEvidence[] {
  const { value, source = '' } = login?.[field] ?? {};
  const name = value && asIdentifier([source]);
  return name ? [{ code: 'setting', field, name }] : [];
}

function withTerraform(finding: KeyFinding, file: string | undefined): KeyFinding {
  if (file === undefined) return finding;
  return {
    ...finding,
    warnings: [...finding.warnings, { code: 'written-by-tool', tool: 'Terraform', file }],
  };
}

/** An S3 key's ID is replaced with its secret, and needs no entry of its own. */
function withIdKeys(findings: readonly KeyFinding[]): readonly KeyFinding[] {
  const owners = new Map(
    findings.flatMap((each) =>
      each.check?.idKey ? [[keyIdOf({ ...each, key: each.check.idKey }), each.key]] : [],
    ),
  );
  return findings.map((each) => {
    const key = each.check === undefined ? owners.get(keyIdOf(each)) : undefined;
    return key === undefined ? each : { ...each, class: 'not-secret', evidence: [{ code: 'id-of', key }] };
  });
}
