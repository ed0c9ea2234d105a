/** Bumps a chart's version when a plan changes one of its templates, if Flux would otherwise ignore the change. */

import { join } from 'node:path/posix';
import { describeYamlError, parseYaml } from '../../../core/formats/yaml.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { notEditable } from '../../../repository/errors.ts';
import { type FluxChart, isFluxChart } from '../../../repository/flux-charts.ts';
import type { ManifestChange, RepositoryReader } from '../../../repository/manifests.ts';
import type { Survey } from '../../../repository/survey.ts';
import { isRecord, parsesTo, plainDocuments } from '../../../repository/yaml.ts';

const versionLine = /^(version:[ \t]*["']?)(v?\d{1,9}\.\d{1,9}\.)(\d{1,9})(["']?(?:[ \t]*#.*)?)[ \t]*$/m;

/**
 * Matches the YAML comment that the bot appends to the version line, which names the changed object. Two open pull
 * requests thus change that line differently and conflict, so the bot plans the second one again with a higher
 * version. Without the comment, both would merge with the same version, and Flux would never deploy the second.
 */
const ownComment = /[ \t]*# raised for \S+$/;

const unknownDeployerNote =
  'This file is part of a Helm chart. If the chart is only redeployed when its version changes, bump the version in Chart.yaml.';

/** Returns the plan with the new Chart.yaml, if one is needed. Throws manifest-not-editable. */
export async function withChartVersion(
  { covering, tool, repository }: Survey,
  isInChart: boolean,
  plan: ManifestChange,
): Promise<ManifestChange> {
  if (!isInChart || plan.files.length === 0) return plan;
  if (tool !== 'helm') return { ...plan, notes: [...plan.notes, unknownDeployerNote] };
  if (!isFluxChart(covering) || !covering.needsNewVersion) return plan;
  return withNextPatchVersion(repository, covering, plan);
}

async function withNextPatchVersion(
  repository: RepositoryReader,
  covering: FluxChart,
  plan: ManifestChange,
): Promise<ManifestChange> {
  const path = join(covering.path, 'Chart.yaml');
  const before = await readChartFile(repository, path);
  const [, prefix = '', minor = '', patch = '', rest = ''] = versionLine.exec(before) ?? [];
  const version = `${minor}${Number(patch) + 1}`;
  const comment = `# raised for ${formatObjectName(plan.object.target)}`;
  const text = before.replace(
    versionLine,
    () => `${prefix}${version}${rest.trimEnd().replace(ownComment, '')} ${comment}`,
  );
  const [chart] = plainDocuments(before) ?? [];
  const why = `HelmRelease ${covering.release} is only upgraded when the chart’s version changes`;
  if (!isRecord(chart) || !parsesTo(text, [{ ...chart, version }]))
    throw notEditable(
      path,
      `the chart’s version isn’t in the form 1.2.3, so Chatelaine can’t increment it. ${why}`,
    );
  return {
    ...plan,
    files: [...plan.files, { path, text }],
    notes: [...plan.notes, `${why}, so this pull request bumps the version to ${version}.`],
  };
}

async function readChartFile(repository: RepositoryReader, path: string): Promise<string> {
  const text = (await repository.readFile(path)) ?? '';
  const problem = parseYaml(text).documents[0]?.problem;
  if (problem !== undefined) throw notEditable(path, describeYamlError(problem));
  return text;
}
