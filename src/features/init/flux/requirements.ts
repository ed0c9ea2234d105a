/** Finds what the bot's own Flux Kustomization needs in order to be applied, but wouldn't have. */

import { objectsIn } from '../../../repository/survey.ts';
import { mapsIn, plainDocuments, textOf, valueAt } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import {
  type BuiltUnit,
  buildUnits,
  declaredPath,
  type Files,
  isBotFluxUnit,
  kustomizationAt,
  objectsOfKind,
} from '../site/applied.ts';
import type { Site, SiteContext, SitePlan } from '../site/site.ts';

/** Adds an instruction to the plan for each unmet requirement. */
export async function withRequirements(context: SiteContext, site: Site, plan: SitePlan): Promise<SitePlan> {
  const { deploySteps = [], blockers = [] } = await findUnmetRequirements(context, site, plan);
  return {
    ...plan,
    deploySteps: [...plan.deploySteps, ...deploySteps],
    blockers: [...(plan.blockers ?? []), ...blockers],
  };
}

async function findUnmetRequirements(
  { checkout, units }: SiteContext,
  site: Site,
  { changes }: SitePlan,
): Promise<Partial<Pick<SitePlan, 'deploySteps' | 'blockers'>>> {
  const files = new Map([...checkout.files, ...changes.map(({ path, text }) => [path, text] as const)]);
  const [parent] = await buildUnits(files, site.unit === undefined ? [] : [site.unit]);
  const own = parent?.objects.find(isBotFluxUnit);
  if (parent === undefined || own === undefined) return {};
  const specs = [own.plain, ...patchesOf(files, parent)].map((each) => valueAt(each, 'spec'));
  // If each app has a source that is named after it, the bot's copy refers to one that doesn't exist.
  const source = valueAt(own.plain, 'spec', 'sourceRef');
  const isUnusable = source !== undefined && ['', releaseName].includes(textOf(valueAt(source, 'name')));
  if (isUnusable && !units.some(({ unit }) => unit.id.name === releaseName))
    return {
      blockers: [
        `Set spec.sourceRef in ${own.path} to the source of this repository. Your other apps don’t agree on one.`,
      ],
    };
  // A namespace that has Flux Kustomizations may have been given their Secrets by hand.
  if (units.some(({ unit }) => unit.id.namespace === own.namespace)) return {};
  const provided = namesProvided(files, parent, own.namespace);
  const missing = (...field: readonly string[]): readonly string[] =>
    namesRequired(specs.flatMap((spec) => valueAt(spec, ...field))).filter(
      (name) => !provided.includes(name),
    );
  return {
    blockers: missing('postBuild', 'substituteFrom').map(
      (name) =>
        `Copy the Secret or ConfigMap ${name} to the namespace ${own.namespace}. Flux needs it to apply ${own.path}, and init found nothing in Git that creates it there.`,
    ),
    // The age key is a routine step after the push, because users copy it to every new namespace.
    deploySteps: missing('decryption', 'secretRef').map(
      (name) =>
        `After Flux has created the namespace ${own.namespace}, copy the Secret ${name} with your age key into it. Until then, Flux can’t install the bot.`,
    ),
  };
}

/** Returns the patches that a Flux Kustomization applies to all the Kustomizations that it creates. */
function patchesOf(files: Files, { unit }: BuiltUnit): readonly unknown[] {
  return objectsOfKind(files, 'Kustomization')
    .filter((each) => each.name === unit.id.name && declaredPath(each) === unit.path)
    .flatMap(({ plain }) => mapsIn(valueAt(plain, 'spec', 'patches')))
    .filter(
      ({ target }) => valueAt(target, 'kind') === 'Kustomization' && valueAt(target, 'name') === undefined,
    )
    .flatMap(({ patch }) => plainDocuments(textOf(patch)) ?? []);
}

function namesRequired(references: readonly unknown[]): readonly string[] {
  const required = mapsIn(references).filter(({ optional }) => optional !== true);
  return [...new Set(required.map(({ name }) => textOf(name)))];
}

/** Objects of every kind count, because an ExternalSecret or a SealedSecret also results in a Secret. */
function namesProvided(files: Files, parent: BuiltUnit, namespace: string | undefined): readonly unknown[] {
  const defined = parent.files
    .flatMap((file) => objectsIn(files.get(file.path) ?? '', file.namespace))
    .filter((object) => object.namespace === namespace)
    .map(({ name, plain }) => valueAt(plain, 'spec', 'target', 'name') ?? name);
  const generated = parent.folders
    .filter((folder) => folder.namespace === namespace)
    .flatMap(({ path }) => plainDocuments(kustomizationAt(files, path)?.text ?? '') ?? [])
    .flatMap((list) => ['configMapGenerator', 'secretGenerator'].flatMap((key) => mapsIn(valueAt(list, key))))
    .map(({ name }) => name);
  return [...defined, ...generated];
}
