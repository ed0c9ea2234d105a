/** Doctor checks for Argo CD. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { formatMarkup } from '../../core/cards/card.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { isSameRepository } from '../../core/names/repository-url.ts';
import { type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import { count } from '../../core/text.ts';
import { ownAnnotations } from '../clients/kubernetes/api.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import { localObjects } from './deployments.ts';
import { comparisonError, explainArgoFailure } from './explain-failure.ts';
import { type Application, readTrackedBy } from './objects.ts';
import { type ArgoReader, readArgoObjects } from './status.ts';
import { tracksBranch } from './units.ts';

export interface ArgoCheckOptions extends ArgoReader {
  /** Absent if Git is not configured. */
  readonly repository?: { readonly url?: string; readonly branch: string } | undefined;
}

const findings = findingsFor('Argo CD');

/**
 * Checks Argo CD's Applications for problems that affect the bot. Returns no findings if there is no Application.
 * Throws kubernetes-denied, kubernetes-unreachable.
 */
export async function inspectArgo(options: ArgoCheckOptions, call: Call): Promise<readonly Finding[]> {
  const argo = await readArgoObjects(options, call);
  if (argo === undefined || argo.applications.length === 0) return [];
  const { applications } = localObjects(argo);
  const withSecrets = applications.filter(({ resources }) =>
    resources.some(({ kind }) => kind === 'ExternalSecret'),
  );
  const elsewhere = argo.applications.filter((each) => !applications.includes(each));
  const problems = [
    ...checkFailures(applications),
    ...checkRepository(applications, withSecrets, options),
    ...(await checkRevertedAnnotations(options, call)),
  ];
  const evidence = `${count(applications.length, 'Application')}, ${withSecrets.length} with ExternalSecrets`;
  const summary = applications.some(({ syncStatus }) => syncStatus !== 'Unknown')
    ? findings.ok('Argo CD is deploying to this cluster', evidence)
    : findings.notRun('whether Argo CD is deploying to this cluster', 'no Application has a sync status');
  return [
    ...(problems.length > 0 ? problems : [summary]),
    ...note(
      'some Applications don’t sync automatically, so a merged change waits until someone syncs it',
      withSecrets.filter(({ isAutomated }) => !isAutomated),
    ),
    ...note(
      'some Applications don’t prune automatically, so a removal waits until someone prunes it',
      withSecrets.filter(({ isAutomated, prunes }) => isAutomated && !prunes),
    ),
    ...note('Applications that deploy to other clusters are ignored', elsewhere),
  ];
}

/**
 * Returns an 'ok' finding that lists these Applications, if there are any. It is used for settings that are usually
 * deliberate, but that users need to know about to understand the bot's behaviour.
 */
function note(what: string, applications: readonly Application[]): readonly Finding[] {
  return applications.length === 0 ? [] : [findings.ok(what, listSome(applications.map(formatObjectName)))];
}

/**
 * Returns Argo CD's error message for a failing Application, or undefined. A failed sync stays in the status until
 * the next sync, so it is ignored once the Application is Synced.
 */
function failureOf(application: Application): string | undefined {
  const { lastSync, syncStatus } = application;
  const hasFailed = syncStatus !== 'Synced' && (lastSync?.phase === 'Failed' || lastSync?.phase === 'Error');
  return comparisonError(application) ?? (hasFailed ? lastSync.message : undefined);
}

function checkFailures(applications: readonly Application[]): readonly Finding[] {
  const failing = applications.filter((each) => failureOf(each) !== undefined);
  const [first] = failing;
  if (first === undefined) return [];
  return [
    findings.warning(
      'some Applications are failing, so merged changes may not be applied',
      listSome(failing.map(formatObjectName)),
      formatMarkup(`${formatObjectName(first)}: ${explainArgoFailure(first, failureOf(first) ?? '')}.`),
    ),
  ];
}

function checkRepository(
  applications: readonly Application[],
  withSecrets: readonly Application[],
  { repository }: ArgoCheckOptions,
): readonly Finding[] {
  if (applications.length === 0) {
    const fix =
      'If an Application does deploy to this cluster, set its destination server to https://kubernetes.default.svc.';
    return [
      findings.warning(
        'no Application appears to deploy to this cluster',
        'all have other destinations',
        fix,
      ),
    ];
  }
  const { url, branch = '' } = repository ?? {};
  if (url === undefined) return [];
  const pinned = withSecrets.flatMap((application) => {
    const sources = application.sources.filter((each) => isSameRepository(each.url, url));
    const [first] = sources;
    return first === undefined || sources.some((each) => tracksBranch(each, { url, branch }))
      ? []
      : `${formatObjectName(application)} (${first.revision})`;
  });
  if (pinned.length === 0) return [];
  return [
    findings.warning(
      `some Applications don’t track the branch ${branch}, so the bot can’t change their secrets in Git`,
      listSome(pinned),
      `Set their targetRevision to ${branch}, or open pull requests for those secrets yourself.`,
    ),
  ];
}

const Annotated = z.object({
  metadata: z.object({
    namespace: z.string(),
    name: z.string(),
    annotations: z.record(z.string(), z.string()),
  }),
});

/**
 * Warns about ExternalSecrets whose manifest in Git contains the bot's `force-sync` annotation. When the bot changes
 * that annotation to force a sync, Argo CD's self-heal would change it back.
 */
async function checkRevertedAnnotations({ send }: ArgoReader, call: Call): Promise<readonly Finding[]> {
  const read = (object: unknown): string | undefined => {
    const { metadata } = Annotated.safeParse(object).data ?? {};
    const applied = metadata?.annotations['kubectl.kubernetes.io/last-applied-configuration'] ?? '';
    const isContested = applied.includes(`"${ownAnnotations.sync}":`) && readTrackedBy(object) !== undefined;
    return isContested ? `${metadata?.namespace}/${metadata?.name}` : undefined;
  };
  const names = (await listIfInstalled(send, 'ExternalSecret', read, call)) ?? [];
  if (names.length === 0) return [];
  return [
    findings.warning(
      `Argo CD manages ${ownAnnotations.sync} on some ExternalSecrets, and reverts the bot’s changes to it`,
      listSome(names),
      `Remove the annotation ${ownAnnotations.sync} from those files in Git.`,
    ),
  ];
}
