/** Doctor checks for Flux. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import { resumeCommand } from '../../core/ports/cluster.ts';
import { type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import { ownAnnotations } from '../clients/kubernetes/api.ts';
import { listOf } from '../clients/kubernetes/fields.ts';
import { listAll } from '../clients/kubernetes/list.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { isAppliedSecret } from '../deployers/matching.ts';
import { findApplyingKustomization } from './deployments.ts';
import type { Kustomization } from './objects.ts';
import { type FluxObjects, type FluxReader, readFluxStatus } from './status.ts';

export interface FluxCheckOptions extends FluxReader {
  /** The bot's own namespace. Undefined in a remote cluster, where the bot isn't deployed. */
  readonly namespace: string | undefined;
}

const findings = findingsFor('Flux');

/**
 * Checks that Flux applies the bot and everything else, and that it doesn't revert the bot's annotations. Returns
 * nothing if Flux has no Kustomization. Throws kubernetes-denied, kubernetes-unreachable.
 */
export async function inspectFlux(options: FluxCheckOptions, call: Call): Promise<readonly Finding[]> {
  const status = await readFluxStatus(options, call);
  if (status.state === 'not-installed' || status.kustomizations.length === 0) return [];
  // The bot can't read OCIRepositories, so there is nothing to check for them.
  const objects = { ...status, sources: status.sources.filter(({ kind }) => kind === 'GitRepository') };
  const reverting = await checkRevertedAnnotations(options.send, call);
  return [...checkOwnKustomization(objects, options.namespace), ...checkOthers(objects), ...reverting];
}

const Managed = z.object({
  metadata: z.object({
    namespace: z.string(),
    name: z.string(),
    managedFields: listOf(
      z.object({
        manager: z.string(),
        fieldsV1: z
          .object({
            'f:metadata': z
              .object({ 'f:annotations': z.record(z.string(), z.unknown()).optional() })
              .optional(),
          })
          .optional(),
      }),
    ),
  }),
});

/**
 * Warns about ExternalSecrets whose manifest in Git contains the bot's `force-sync` annotation. Flux and the bot
 * would keep overwriting each other's value for it.
 */
async function checkRevertedAnnotations(send: Send, call: Call): Promise<readonly Finding[]> {
  const read = (object: unknown): string | undefined => {
    const { metadata } = Managed.safeParse(object).data ?? {};
    const isContested = metadata?.managedFields.some(
      ({ manager, fieldsV1 }) =>
        manager === 'kustomize-controller' &&
        fieldsV1?.['f:metadata']?.['f:annotations']?.[`f:${ownAnnotations.sync}`] !== undefined,
    );
    return isContested === true ? `${metadata?.namespace}/${metadata?.name}` : undefined;
  };
  const { items } = await listAll(send, 'ExternalSecret', read, call);
  return warnAbout(
    items,
    `Flux manages ${ownAnnotations.sync} on some ExternalSecrets, and reverts the bot’s changes to it`,
    `Remove the annotation ${ownAnnotations.sync} from those files in Git.`,
  );
}

function warnAbout(names: readonly string[], what: string, fix: Text): readonly Finding[] {
  return names.length === 0 ? [] : [findings.warning(what, listSome(names), fix)];
}

/** Flux installs the bot either as a Helm release or as plain manifests. */
const ownKinds = [
  { group: 'helm.toolkit.fluxcd.io', kind: 'HelmRelease' },
  { group: 'apps', kind: 'Deployment' },
];

/** Checks the Kustomization that applies the bot, and its source. */
function checkOwnKustomization(objects: FluxObjects, namespace: string | undefined): readonly Finding[] {
  if (namespace === undefined) return [];
  const own = ownKinds
    .map((kind) => findApplyingKustomization(objects, { namespace, name: 'chatelaine', ...kind }))
    .find((each) => each !== undefined);
  if (own === undefined) {
    const evidence = `no Kustomization’s inventory lists the HelmRelease or Deployment ${namespace}/chatelaine`;
    return [findings.unknown('which Kustomization applies the bot itself', evidence)];
  }
  const subject = `Kustomization ${formatObjectName(own)}, which applies the bot`;
  const what = `${subject},`;
  const source = objects.sources.find((each) => formatObjectName(each) === formatObjectName(own.source));
  const problems = [
    ...(own.suspended ? [suspendedFinding([{ ...own, kind: 'kustomization' }], `${what} is suspended`)] : []),
    ...(own.ready.status === 'True' ? [] : [notReadyFinding(`${what} is not Ready`, own)]),
    ...(source === undefined || source.ready.status === 'True'
      ? []
      : [notReadyFinding(`the source of ${subject} is not Ready`, source)]),
  ];
  return problems.length > 0 ? problems : [findings.ok(`${what} is Ready`, own.applied ?? own.ready.reason)];
}

type Suspended = ObjectName & { readonly kind: 'kustomization' | 'gitrepository' };

function suspendedFinding(objects: readonly [Suspended, ...Suspended[]], what: string): Finding {
  const [first] = objects;
  return findings.warning(what, listSome(objects.map(formatObjectName)), [
    'Merged changes aren’t applied until you resume it: ',
    resumeCommand(first.kind, first),
  ]);
}

const listCommand = shell`kubectl get kustomizations,gitrepositories -A`;

type FluxObject = Pick<Kustomization, 'namespace' | 'name' | 'ready'>;

function notReadyFinding(what: string, { ready, namespace, name }: FluxObject): Finding {
  const message = ready.message === '' ? 'no status yet' : ready.message;
  return findings.warning(what, `${namespace}/${name}: ${message}`, [listCommand]);
}

function checkOthers({ kustomizations, sources }: FluxObjects): readonly Finding[] {
  const [firstSuspended, ...otherSuspended] = [
    ...kustomizations.map((each) => ({ ...each, kind: 'kustomization' as const })),
    ...sources.map((each) => ({ ...each, kind: 'gitrepository' as const })),
  ].filter((each) => each.suspended);
  const failing = [...kustomizations, ...sources].filter(({ ready }) => ready.status === 'False');
  const unencrypted = kustomizations.filter(
    ({ decryption, inventory }) => decryption === undefined && inventory.some(isAppliedSecret),
  );
  const found = [
    ...(firstSuspended === undefined
      ? []
      : [suspendedFinding([firstSuspended, ...otherSuspended], 'some Flux objects are suspended')]),
    ...warnAbout(
      failing.map((each) => `${formatObjectName(each)} (${each.ready.reason})`),
      'some Flux objects are failing, so merged changes may not be applied',
      [listCommand],
    ),
    ...warnAbout(
      unencrypted.map(formatObjectName),
      'some Kustomizations apply Secrets without decryption, so the values may be in Git in plaintext',
      'Encrypt those files with SOPS. In spec.decryption, set provider to sops and secretRef to the Secret with the age key.',
    ),
  ];
  if (found.length > 0) return found;
  if (!kustomizations.some(({ ready, applied }) => ready.status === 'True' || applied !== undefined))
    return [findings.notRun('whether Flux is applying changes', 'no Kustomization has been applied yet')];
  const decrypting = kustomizations.filter(({ decryption }) => decryption !== undefined);
  const evidence = `${kustomizations.length} Kustomizations, ${decrypting.length} with decryption; ${sources.length} GitRepositories`;
  return [findings.ok('Flux is applying changes from Git', evidence)];
}
