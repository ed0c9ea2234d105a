/* Runs a sequence, and describes what each command did in terms that are the same in every run. */
import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { valueAt } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { World } from '../../../../playground/world.ts';
import { isObject } from '../../support/json-schema.ts';
import { type Program, runForResult } from '../../support/terminal.ts';
import { snapshot } from '../record.ts';
import type { Sequence } from './sequences.ts';
import { settle } from './worlds.ts';

export interface Observation {
  readonly exitCode: number;
  /** The `result` of the JSON output. */
  readonly result: unknown;
  /** The values and settings that changed. */
  readonly writes: readonly Entry[];
  /** The KV versions that are no longer readable. */
  readonly deletions: readonly Entry[];
  readonly restarts: readonly Entry[];
  /** The files that a new pull request changes. */
  readonly manifests: readonly Entry[];
}

type Entry = { readonly name: string } & Readonly<Record<string, unknown>>;

/** On a busy machine, a command can give up. That says nothing about the release. */
const overloadCodes = ['deadline-passed', 'cache-not-ready'];

export async function observeSequence(
  program: Program,
  world: World,
  { steps }: Sequence,
): Promise<readonly Observation[]> {
  const observations: Observation[] = [];
  for (const [index, { line }] of steps.entries())
    observations.push(await observe(program, world, line, `a-throw-away-value-for-step-${index + 1}`));
  return observations;
}

async function observe(program: Program, world: World, line: string, input: string): Promise<Observation> {
  const before = stateOf(world);
  const env = { ...program.env, ...(line.includes('--own-login') && { VAULT_TOKEN: world.vault.rootToken }) };
  const { exitCode, result } = await runForResult<{ error: { code: string } }>(
    { ...program, env },
    world,
    line,
    input,
  );
  if (overloadCodes.includes(result.error?.code ?? '')) throw new Error(`${line}: ${result.error?.code}`);
  await settle(world);
  const after = stateOf(world);
  const originOf = (value: unknown): string => {
    if (value === input) return 'entered';
    return before.storedValues.has(value) ? 'restored' : `generated, ${String(value).length} characters`;
  };
  const writes = changedNames(before.written, after.written).map((name): Entry => {
    const [kind, value] = [name.split(' ')[0], after.written.get(name)];
    if (value === undefined) return { name, kind, value: 'removed' };
    return kind === 'value' ? { name, kind, value: originOf(value) } : { name, kind };
  });
  const branches = after.branches.filter((branch) => !before.branches.includes(branch));
  const manifests = await Promise.all(branches.map((branch) => changedFiles(world, branch)));
  return normalize({
    exitCode,
    result,
    writes,
    deletions: after.deleted.filter(
      (version) => !before.deleted.some((each) => isDeepStrictEqual(each, version)),
    ),
    restarts: changedNames(before.pods, after.pods).map((name) => ({ name })),
    manifests: manifests.flat(),
  }) as Observation;
}

function stateOf(world: World) {
  const { vault, kubernetes, gitHost } = world;
  const versions = vault.list().flatMap((path) => vault.versions(path).map((each) => ({ path, ...each })));
  const workloads = ['Deployment', 'StatefulSet', 'DaemonSet', 'Rollout'].flatMap((kind) =>
    kubernetes.objects(kind),
  );
  const written = new Map(snapshot(world));
  for (const path of vault.list()) written.set(`version of ${path}`, vault.versions(path)[0]?.version);
  return {
    written,
    storedValues: new Set<unknown>(
      versions.flatMap(({ path, version }) => Object.values(vault.read(path, version)?.data ?? {})),
    ),
    deleted: versions
      .filter(({ state }) => state !== 'live')
      .map(({ path, version, state }) => ({ name: `${path} v${version}`, kind: state })),
    pods: new Map(
      workloads.map(({ metadata, spec }) => [
        `${metadata.namespace}/${metadata.name}`,
        JSON.stringify([valueAt(spec, 'template'), valueAt(spec, 'restartAt')]),
      ]),
    ),
    branches: gitHost.pulls().map(({ branch }) => branch),
  };
}

function changedNames(
  before: ReadonlyMap<string, unknown>,
  after: ReadonlyMap<string, unknown>,
): readonly string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name)).toSorted();
}

async function changedFiles({ gitHost }: World, branch: string): Promise<readonly Entry[]> {
  const [base, head] = await Promise.all([gitHost.tree('main'), gitHost.tree(branch)]);
  return changedNames(base.files, head.files).map((name) => ({
    name,
    documents: parseAllDocuments(head.files.get(name) ?? '').map((document) => document.toJS() as unknown),
  }));
}

/** Fields that differ from run to run, or whose wording may change. */
const unstableFields = /(?:Ms|\.requestId|\.message|\.text|\.plan\.id|\.pullRequest\.(?:number|url))$/;

/** Masks those fields and the ports of the mocks, and turns each time into a number of days from now. */
export function normalize(value: unknown, now = Date.now(), field = ''): unknown {
  if (unstableFields.test(field)) return '…';
  if (Array.isArray(value)) return value.map((each) => normalize(each, now, field));
  if (isObject(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, each]) => [key, normalize(each, now, `${field}.${key}`)]),
    );
  if (typeof value !== 'string') return value;
  return value
    .replaceAll(
      /\d{4}-\d\d-\d\dT[\d:.]+Z/g,
      (time) => `day ${Math.round((Date.parse(time) - now) / 86_400_000)}`,
    )
    .replaceAll(/127\.0\.0\.1:\d+/g, '127.0.0.1');
}
