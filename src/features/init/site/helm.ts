/** Plans an installation with the Helm CLI, for a cluster that runs neither Flux nor Argo CD. */

import type { Namespace } from '../../../core/names/names.ts';
import { defaultFormatting, writeYaml } from '../../../repository/formatting.ts';
import type { PlainMap } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import { type Chart, chartPath, chartValues, isPublished } from '../chart-source.ts';
import { ranks, type Site } from './site.ts';

export const helmValuesPath = `${releaseName}-values.yaml`;

/**
 * Returns the text of a Helm values file. Such a file has no field for the namespace, so a comment records it for
 * later runs of `init` and `init vault`.
 */
export function writeValuesFile(values: PlainMap, namespace: Namespace): string {
  const comment = `# Chatelaine runs in the namespace ${namespace}. \`chatelaine init\` reads this line.`;
  return `${[comment, ...writeYaml(values, defaultFormatting)].join('\n')}\n`;
}

export function namespaceInValuesFile(text: string): string | undefined {
  return /^# Chatelaine runs in the namespace ([a-z0-9-]+)\./m.exec(text)?.[1];
}

export function helmSite(namespace: Namespace): Site {
  return {
    deployer: 'Helm',
    path: helmValuesPath,
    namespace,
    isManual: true,
    rank: ranks.entryPoint,
    apps: 0,
    plan(release) {
      const text = writeValuesFile(chartValues(release), namespace);
      return {
        changes: [{ path: helmValuesPath, text, why: 'the chart’s values, which contain no secrets' }],
        values: { path: helmValuesPath, keys: ['config'] },
        deploySteps: [
          [
            'Install the chart. In the root of this repository, run:',
            ...helmCommands(release.chart, namespace),
          ].join('\n'),
        ],
      };
    },
  };
}

/**
 * Returns the commands that install the chart. Helm can't install from a Git URL, so for a chart in Git the first
 * command clones the repository.
 */
function helmCommands(chart: Chart, namespace: Namespace): readonly string[] {
  const { url, version, revision = 'main' } = chart;
  const flags = `--namespace ${namespace} --create-namespace --values ${helmValuesPath}`;
  if (isPublished(chart)) return [`helm install ${releaseName} ${url} --version ${version} ${flags}`];
  const clone = `../${releaseName}-chart`;
  return [
    `git clone '${url.replaceAll("'", '%27')}' ${clone} && git -C ${clone} checkout ${revision}`,
    `helm install ${releaseName} ${clone}/${chartPath} ${flags}`,
  ];
}
