/** Describes the cluster's Argo CD for `init`. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { ArgoCdSurvey, ArgoProject, DirectoryGenerator } from '../../core/ports/survey.ts';
import { boundedText, listOf } from '../clients/kubernetes/fields.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import { argoDeployments, localObjects } from './deployments.ts';
import { isInCluster } from './destinations.ts';
import type { ApplicationSet } from './objects.ts';
import { type ArgoReader, readArgoObjects } from './status.ts';

/**
 * Summarizes the Applications, directory generators and AppProjects. Returns undefined if Argo CD is not installed.
 * Throws kubernetes-denied, kubernetes-unreachable.
 */
export async function surveyArgoCd(reader: ArgoReader, call: Call): Promise<ArgoCdSurvey | undefined> {
  const argo = await readArgoObjects(reader, call);
  if (argo === undefined) return undefined;
  const projects = await listIfInstalled(reader.send, 'AppProject', readProject, call).catch(
    fallBackOn(['kubernetes-denied'], undefined),
  );
  const { applications, isLocal } = localObjects(argo);
  const deploysElsewhere = ({ namespace, name }: ApplicationSet): boolean =>
    argo.applications.some(
      (each) => each.namespace === namespace && each.generatedBy === name && !isLocal(each.destination),
    );
  return {
    deployments: argoDeployments(argo),
    applications: applications.map(({ namespace, name, project, isAutomated, resources, generatedBy }) => ({
      namespace,
      name,
      project,
      isAutomated,
      generatedBy,
      children: resources
        .filter(({ group, kind }) => group === 'argoproj.io' && kind.startsWith('Application'))
        .map((child) => child.name),
    })),
    generators: argo.sets.flatMap((set) => generatorsOf(set, deploysElsewhere(set))),
    projects: projects ?? [],
  };
}

function generatorsOf(set: ApplicationSet, deploysElsewhere: boolean): readonly DirectoryGenerator[] {
  const { namespace, name, template, isRollingSync } = set;
  return set.generators
    .flatMap(({ directories }) => directories)
    .filter(({ exclude }) => !exclude)
    .map(({ path }) => ({
      set: { namespace, name },
      pattern: path,
      project: template.project,
      isAutomated: template.isAutomated || isRollingSync,
      deploysElsewhere,
    }));
}

const Pattern = boundedText().default('');

const Kinds = listOf(z.object({ group: Pattern, kind: Pattern }));

const Project = z.object({
  metadata: z.object({ name: boundedText(), namespace: boundedText() }),
  spec: z.object({
    sourceRepos: listOf(boundedText()),
    destinations: listOf(z.object({ server: Pattern, name: Pattern, namespace: Pattern })),
    clusterResourceWhitelist: Kinds,
    clusterResourceBlacklist: Kinds,
  }),
});

function readProject(object: unknown): ArgoProject | undefined {
  const read = Project.safeParse(object).data;
  if (read === undefined) return undefined;
  const { sourceRepos, destinations, clusterResourceWhitelist, clusterResourceBlacklist } = read.spec;
  const kinds = (list: z.infer<typeof Kinds>, prefix: string): readonly string[] =>
    list.map(({ group, kind }) => `${prefix}${group}/${kind}`);
  return {
    ...read.metadata,
    sources: sourceRepos,
    namespaces: destinations
      .filter(
        ({ server, name }) => `${server}${name}`.includes('*') || isInCluster(server ? { server } : { name }),
      )
      .map(({ namespace }) => namespace),
    clusterKinds: [...kinds(clusterResourceWhitelist, ''), ...kinds(clusterResourceBlacklist, '!')],
  };
}
