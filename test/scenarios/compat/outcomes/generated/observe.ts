/* Runs a sequence, and describes what each command did in terms that are the same in every run. */
import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { valueAt } from '../../../../../playground/kubernetes/api/kube-object.ts';
import type { World } from '../../../../../playground/world.ts';
import { isObject } from '../../support/json-schema.ts';
import { runForResult } from '../../support/terminal.ts';
import { snapshot } from '../record.ts';
import type { Build } from './builds.ts';
import { factsOf } from './records.ts';
import { describeGenerated } from './values.ts';
import { settle, type WorldName } from './worlds.ts';

export interface Sequence {
  /** A generated sequence is named after its position in the sample, from 1. */
  readonly name: string;
  readonly world: WorldName;
  readonly steps: readonly Step[];
}

export interface Step {
  readonly line: string;
  /** What follows the value on standard input. */
  readonly inputEnding?: string;
  /** Default: the CLI runs the line. */
  readonly perform?: (stage: Stage) => Promise<Outcome>;
}

export interface Stage {
  readonly world: World;
  readonly build: Build;
  /** The earlier of the two builds, which may be `build`. */
  readonly earlier: Build;
}

export interface Outcome {
  readonly exitCode?: number;
  /** The `result` of the JSON output. */
  readonly result?: unknown;
  /** The files that `init` or a new pull request changes. */
  readonly manifests?: readonly Entry[];
  /** What the user saw. It explains a difference, and isn't compared. */
  readonly log?: readonly string[];
}

export interface Observation extends Outcome {
  /** The values and settings that changed. */
  readonly writes: readonly Entry[];
  /** The facts that the metadata gained or lost, such as an expiry date or a leak. */
  readonly records: readonly Entry[];
  /** The KV versions that are no longer readable. */
  readonly deletions: readonly Entry[];
  readonly restarts: readonly Entry[];
}

type Entry = { readonly name: string } & Readonly<Record<string, unknown>>;

/** On a busy machine, a command can give up. That says nothing about the release. */
const overloadCodes = ['deadline-passed', 'cache-not-ready'];

export async function observeSequence(stage: Stage, { steps }: Sequence): Promise<readonly Observation[]> {
  const observations: Observation[] = [];
  for (const [index, step] of steps.entries())
    observations.push(await observe(stage, step, `a-throw-away-value-for-step-${index + 1}`));
  return observations;
}

async function runLine({ build, world }: Stage, line: string, input: string): Promise<Outcome> {
  const env = { ...build.env, ...(line.includes('--own-login') && { VAULT_TOKEN: world.vault.rootToken }) };
  const outcome = await runForResult<{ error: { code: string } }>({ ...build, env }, world, line, input);
  const { code = '' } = outcome.result.error ?? {};
  if (overloadCodes.includes(code)) throw new Error(`${line}: ${code}`);
  return outcome;
}

async function observe(
  stage: Stage,
  { line, perform, inputEnding = '' }: Step,
  input: string,
): Promise<Observation> {
  const { world } = stage;
  const before = stateOf(world);
  const { manifests = [], ...outcome } = await (perform?.(stage) ??
    runLine(stage, line, input + inputEnding));
  await settle(world);
  const after = stateOf(world);
  const originOf = (value: unknown): string => {
    const text = String(value);
    if (text.includes(input)) return `entered, as ${JSON.stringify(text.replace(input, 'VALUE'))}`;
    return before.storedValues.has(value) ? 'restored' : describeGenerated(text);
  };
  const writes = changedNames(before.written, after.written).map((name): Entry => {
    const [kind, value] = [name.split(' ')[0], after.written.get(name)];
    if (value === undefined) return { name, kind, value: 'removed' };
    return kind === 'value' ? { name, kind, value: originOf(value) } : { name, kind };
  });
  const branches = after.branches.filter((branch) => !before.branches.includes(branch));
  const proposed = await Promise.all(branches.map((branch) => proposedFiles(world, branch)));
  return normalize({
    ...outcome,
    writes,
    records: [
      ...added(before.facts, after.facts),
      ...added(after.facts, before.facts).map((fact) => ({ ...fact, kind: `no longer ${fact.kind}` })),
    ].toSorted((a, b) => `${a.name} ${a.kind} ${a.value}`.localeCompare(`${b.name} ${b.kind} ${b.value}`)),
    deletions: added(before.deleted, after.deleted),
    restarts: changedNames(before.pods, after.pods).map((name) => ({ name })),
    manifests: [...manifests, ...proposed.flat()],
  }) as Observation;
}

function added<T>(before: readonly T[], after: readonly T[]): readonly T[] {
  return after.filter((item) => !before.some((each) => isDeepStrictEqual(each, item)));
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
    facts: vault.list().flatMap((path) => factsOf(path, vault.custom(path))),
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

async function proposedFiles({ gitHost }: World, branch: string): Promise<readonly Entry[]> {
  const [base, head] = await Promise.all([gitHost.tree('main'), gitHost.tree(branch)]);
  return changedFiles(base.files, head.files);
}

export function changedFiles(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): readonly Entry[] {
  return changedNames(before, after).map((name) => ({
    name,
    documents: parseAllDocuments(after.get(name) ?? '').map((document) => document.toJS() as unknown),
  }));
}

/** Fields that differ from run to run, or whose wording may change. */
const unstableFields = /(?:Ms|\.requestId|\.message|\.text|\.plan\.id|\.pullRequest\.(?:number|url)|\.sops)$/;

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
    .replaceAll(/^ENC\[.*\]$/g, 'encrypted')
    .replaceAll(/127\.0\.0\.1:\d+/g, '127.0.0.1');
}
