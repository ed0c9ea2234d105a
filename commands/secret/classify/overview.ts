/** Works out what the bot could do for each key: from names, or in the CLI from what the cluster shows. */

import { formatObjectName } from '../../../src/core/names/names.ts';
import type { OwnTopology } from '../../../src/core/ports/topology.ts';
import { discoverKeys } from '../../../src/features/init/discover-keys.ts';
import { classOfAnswer, findLoginName } from '../../../src/features/init/discovery/by-name.ts';
import type { FoundEvidence, KeyFinding } from '../../../src/features/init/discovery/finding.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { KeyAnswer } from '../../../src/keys/answer/answer.ts';
import { workloadsOfKey } from '../../../src/keys/catalog/catalog.ts';
import type { StoredLocation } from '../../../src/keys/metadata/locations.ts';
import { managedKeysAt } from '../../../src/keys/selection/issuer-entries.ts';
import { loginChecksAt } from '../../../src/keys/selection/login-checks.ts';
import { readWholeScope, type Scope } from '../policy/scope.ts';
import { type JudgedKey, judgeKeysIn } from './keys.ts';

export interface KeyOverview
  extends Pick<KeyFinding, 'class' | 'evidence' | 'check' | 'issuer' | 'warnings'> {
  readonly id: string;
  readonly location?: StoredLocation | undefined;
  /** Absent if only the cluster names the key. */
  readonly answer?: KeyAnswer;
}

const maxWorkloads = 2;

/** Uses only the ExternalSecrets that the actor may see. */
export function overviewByName(scoped: JudgedKey): KeyOverview {
  const { id, key, item, answer } = scoped;
  const { context, path, readers } = item;
  const workloads = workloadsOfKey({ path, key, readers }, context.workloads);
  const inSecrets = readers.flatMap(({ reads, renamedInTemplate = [] }) => [
    ...reads.flatMap((read) => (read.path === path && read.property === key ? (read.secretKey ?? []) : [])),
    ...renamedInTemplate.flatMap(({ from, to }) => (from === key ? to : [])),
  ]);
  const loginName = findLoginName(
    [key, ...inSecrets],
    workloads.flatMap(({ images = [] }) => images),
  );
  const entry = configuredEntry(context, { path, key });
  const byName = loginName === undefined || answer.how === 'keep' ? classOfAnswer(answer) : 'check';
  const evidence: readonly FoundEvidence[] = [
    entry === undefined ? { code: 'name', name: loginName ?? key } : { code: 'configured', entry },
    ...workloads
      .slice(0, maxWorkloads)
      .map((each) => ({ code: 'workload' as const, workload: formatObjectName(each) })),
    ...(workloads.length === 0 ? [{ code: 'no-workload' as const }] : []),
  ];
  return withLocation({ id, answer, class: entry ?? byName, evidence, warnings: [] }, scoped);
}

function configuredEntry(
  context: CommandContext,
  { path, key }: Pick<KeyFinding, 'path' | 'key'>,
): 'issuer' | 'check' | undefined {
  if (managedKeysAt(context, path).includes(key)) return 'issuer';
  return loginChecksAt(context, path, [key]).length > 0 ? 'check' : undefined;
}

/** A person's answer or an operator counts for more than a name, but doesn't take a key's login away. */
function withLocation(overview: KeyOverview, scoped: JudgedKey | undefined): KeyOverview {
  if (scoped === undefined) return overview;
  const { location, answer } = scoped;
  if (location === undefined && answer.how !== 'change-at-server') return overview;
  const evidence = [...overview.evidence, ...(location ? [{ code: 'classified' as const, location }] : [])];
  const stated = classOfAnswer(answer, location);
  const isKept =
    ['restart', 'manual', 'issuer'].includes(stated) && ['issuer', 'check'].includes(overview.class);
  return isKept
    ? { ...overview, answer, location, evidence }
    : { id: overview.id, answer, location, evidence, class: stated, warnings: overview.warnings };
}

export interface DiscoveredOverview {
  readonly scope: Scope;
  readonly keys: readonly KeyOverview[];
  readonly unseen: readonly string[];
  readonly isClusterPartial: boolean;
}

/** Works without Vault too. The keys are then those that the cluster's objects name. */
export async function discoverOverview(
  context: CommandContext,
  own: OwnTopology,
  target: string,
): Promise<DiscoveredOverview> {
  const { selected, ...scope } = await readWholeScope(context, target);
  const listed = new Map(
    scope.paths.flatMap(({ where, facts }) => (facts.keysProblem === undefined ? [[where, facts.keys]] : [])),
  );
  const whereIs = (mount: string, path: string): string | undefined => selected.get(`${mount}/${path}`);
  const { findings, ...gaps } = await discoverKeys(
    own,
    async (mount, path) => {
      const where = whereIs(mount, path);
      return where === undefined ? [] : listed.get(where)?.map(({ key }) => key);
    },
    context.call,
  );
  const inVault = new Map((await judgeKeysIn(scope)).map((each) => [each.id, each]));
  const keys = new Map([...inVault].map(([id, each]) => [id, overviewByName(each)]));
  for (const finding of findings) {
    const where = whereIs(finding.mount, finding.path);
    if (where === undefined) continue;
    const id = `${where}/${finding.key}`;
    keys.set(id, withLocation({ ...finding, id }, inVault.get(id)));
  }
  return { scope, keys: [...keys.values()], ...gaps };
}
