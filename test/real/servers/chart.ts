/** Runs the real Helm CLI on the chart. */

import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { z } from 'zod';
import type { Api } from './api.ts';
import { programPath } from './locate.ts';
import { readManifests } from './manifests.ts';
import { until } from './until.ts';

const manifests = join(import.meta.dirname, '../../../manifests');
export const chart = join(manifests, 'chart');

/** A release of the chart. Its values are JSON, which Helm reads as YAML. */
export interface Release {
  readonly name: string;
  readonly namespace: string;
  readonly values: unknown;
}

/** Returns the manifests that Helm would install. Throws Helm's error if it rejects the values. */
export async function renderChart({ name, namespace, values }: Release, folder = chart): Promise<string> {
  const text = await runHelm(['template', name, folder, '--namespace', namespace], values);
  // Helm 4 keeps the blank lines at the end of each document, and Helm 3 drops them.
  return text.replace(/\s+(?=\n---\n|\n$)/g, '');
}

/** Runs helm with the values on standard input, and returns its output. */
export async function runHelm(args: readonly string[], values: unknown): Promise<string> {
  const program = await programPath('helm');
  const work = promisify(execFile)(program, [...args, '--values', '-'], { maxBuffer: 2 ** 24 });
  work.child.stdin?.end(JSON.stringify(values));
  return (await work).stdout;
}

/** Runs `helm uninstall` for the release `chatelaine`, and resolves once it can be installed again. */
export async function uninstallChart(admin: Api, kubeconfig: string): Promise<void> {
  const args = ['uninstall', 'chatelaine', '--namespace', 'chatelaine', '--kubeconfig', kubeconfig];
  await promisify(execFile)(await programPath('helm'), args);
  const isGone = async (): Promise<boolean> =>
    (await admin.call('GET', '/api/v1/namespaces/chatelaine-worker')).status === 404;
  await until(isGone, { what: 'the worker’s namespace to be deleted', deadlineMs: 180_000 });
}

/** The values of the sample HelmRelease. */
export async function sampleValues(): Promise<unknown> {
  const [release] = await readManifests(join(manifests, 'flux', 'app', 'helmrelease.yaml'));
  return z.looseObject({ spec: z.looseObject({ values: z.unknown() }) }).parse(release).spec.values;
}

/** Returns the chart's files, by their path in this repository. */
export async function readChartFiles(): Promise<Readonly<Record<string, string>>> {
  const entries = await readdir(chart, { recursive: true, withFileTypes: true });
  const paths = entries.filter((each) => each.isFile()).map((each) => join(each.parentPath, each.name));
  const files = paths.map(async (path) => [
    `manifests/chart/${relative(chart, path)}`,
    await readFile(path, 'utf8'),
  ]);
  return Object.fromEntries(await Promise.all(files));
}
