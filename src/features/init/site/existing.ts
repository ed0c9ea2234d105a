/** Plans the additions to an existing installation, leaving everything else in its files unchanged. */

import { dirname } from 'node:path/posix';
import { type DeployUnit, deployerOf } from '../../../core/ports/deployer.ts';
import { releaseName } from '../../../setup/release.ts';
import { argoDeploySteps } from '../argo-cd/application.ts';
import type { Checkout } from '../checkout.ts';
import { type AppLayout, appDirectoryOf, perAppLayout, readAppFiles } from '../flux/layout.ts';
import { listAbove, secretChange } from '../flux/plan.ts';
import { fluxDeploySteps } from '../flux/sites.ts';
import { isUnder } from './applied.ts';
import { extendValues } from './extend-values.ts';
import type { Installation } from './installations.ts';
import { appDirectoryPattern } from './path-patterns.ts';
import { type PlannedChange, ranks, type Site, type SiteContext } from './site.ts';
import { buildWithDeclared } from './verify.ts';

/**
 * Returns the site of an existing installation. Its `unit` is absent if no Flux Kustomization or Argo CD Application
 * in this cluster applies the installation.
 */
export async function existingSite(context: SiteContext, installation: Installation): Promise<Site> {
  const { checkout, units } = context;
  const { deployer, namespace, path } = installation;
  const { unit, builder } = await findApplier(context, installation);
  const applied = units.map((each) => each.unit).filter(({ id }) => deployerOf(id) === 'Flux');
  const layout = perAppLayout(readAppFiles(checkout.files, applied), applied);
  const isFlux = deployer === 'Flux';
  const isManual = deployer === 'Helm' || (unit === undefined && isAppliedByHand(context, installation));
  return {
    deployer,
    path: isFlux ? dirname(path) : path,
    namespace,
    unit,
    ...(isManual && { isManual }),
    rank: ranks.withApps,
    apps: 0,
    sopsFolder: isFlux && decrypts({ unit, builder }, layout) ? dirname(path) : undefined,
    appDirectory: layout === undefined ? appDirectoryPattern(units) : appDirectoryOf(layout),
    plan: ({ configuration, secret }) => {
      const { changes, blockers, notes } = extendValues(checkout, installation, configuration);
      return {
        changes: [
          ...(secret === undefined
            ? []
            : [secretChange(secret), ...listSecret(checkout, secret.path, builder)]),
          ...changes,
        ].filter((change) => checkout.files.get(change.path) !== change.text),
        values: installation,
        deploySteps: deployStepsFor(installation, isManual),
        blockers,
        notes,
      };
    },
  };
}

interface Appliers {
  /**
   * The Flux Kustomization or Argo CD Application that applies the installation's file, either directly or by
   * creating the bot's own Flux Kustomization.
   */
  readonly unit?: DeployUnit | undefined;
  /**
   * The unit that builds the installation's file. It is the same as `unit`, except if the bot's own Flux
   * Kustomization is in Git but not yet in the cluster.
   */
  readonly builder?: DeployUnit | undefined;
}

/**
 * Whether Flux will decrypt a SOPS file next to the installation. A Kustomization that isn't in the cluster yet may
 * get `spec.decryption` from a patch, so it is assumed to decrypt if those of most other apps do.
 */
function decrypts({ unit, builder }: Appliers, layout: AppLayout | undefined): boolean {
  if (builder === undefined) return layout === undefined || layout.decryption !== undefined;
  return builder.decrypts === true || (unit !== builder && layout?.decryption === 'inherited');
}

async function findApplier(
  { checkout, units, survey, source }: SiteContext,
  { path, keys }: Installation,
): Promise<Appliers> {
  const isChart = keys[0] === releaseName;
  const direct = units.find((each) =>
    isChart ? each.unit.path === dirname(path) : each.files.some((file) => file.path === path),
  );
  if (direct !== undefined) return { unit: direct.unit, builder: direct.unit };
  for (const { unit } of units.filter(({ objects }) => objects.some(({ name }) => name === releaseName))) {
    const [, declared] = await buildWithDeclared(checkout.files, unit);
    if (declared?.files.some((file) => file.path === path)) return { unit, builder: declared.unit };
  }
  const coverage = source && survey.argoCd?.deployments.coverageOf({ ...source, path });
  return coverage?.state === 'covered' && coverage.unit.id.kind === 'ApplicationSet'
    ? { unit: coverage.unit }
    : {};
}

/**
 * Whether the user has to apply the bot's Application with kubectl. That is assumed if its file is in the repository
 * root, or if no Application manages other Applications.
 */
function isAppliedByHand({ survey, units }: SiteContext, { deployer, keys, path }: Installation): boolean {
  if (deployer !== 'Argo CD' || keys[0] !== 'spec' || survey.argoCd === undefined) return false;
  return !path.includes('/') || !units.some(({ role }) => role === 'parent');
}

function deployStepsFor({ deployer, namespace, path }: Installation, isManual: boolean): readonly string[] {
  if (deployer === 'Flux') return fluxDeploySteps;
  if (deployer === 'Argo CD')
    return argoDeploySteps({ manualPath: isManual ? path : undefined, isAutomated: true });
  const command = `helm upgrade --install chatelaine CHART --namespace ${namespace} --create-namespace --values ${path}`;
  return [`Install or upgrade the chart. Replace CHART with its oci:// URL or its directory:\n${command}`];
}

/**
 * Adds the Secret's file to the nearest kustomization file. If there is none, no change is needed, because Flux then
 * builds every file in the directory.
 */
function listSecret(
  checkout: Checkout,
  path: string,
  builder: DeployUnit | undefined,
): readonly PlannedChange[] {
  const top = builder !== undefined && isUnder(path, builder.path) ? builder.path : dirname(path);
  return listAbove(checkout, path, top).map((change) => ({ ...change, why: 'adds the Secret' }));
}
