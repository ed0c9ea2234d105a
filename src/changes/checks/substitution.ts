/**
 * Guards against values that Flux would corrupt. A Kustomization pastes each variable into YAML as text, so a leading
 * `*` fails the build, a leading `#` silently empties the field, and digits become a number. A HelmRelease parses a
 * value with a `targetPath` like `helm --set`, so a comma ends it, and a backslash disappears.
 */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata, SecretValues } from '../../core/ports/vault.ts';
import type { Workload } from '../../core/ports/workloads.ts';
import type { NoteCode } from '../../core/request-notes.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { readParsedKeys } from '../../keys/metadata/parsed-values.ts';
import { createRecipe, type Recipe, recipeProblem } from '../../keys/values/generate.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { predictRecipients, type Recipients } from '../delivery/plan/recipients.ts';
import { formatWorkload, type OtherHolder, unverifiableWorkload } from '../delivery/state.ts';

function substitutes({ uses }: Workload): boolean {
  return uses.includes('substituteFrom');
}

function parses({ references = [] }: Workload): boolean {
  return references.some(({ isParsed }) => isParsed);
}

/** The workloads that may get a value, with only the references through which they do. */
export function workloadsAmong({ consumers, possibleConsumers = [] }: Recipients): readonly Workload[] {
  return [...consumers, ...possibleConsumers].map(({ workload }) => workload);
}

/**
 * Digits don't count if the key already holds digits, because its manifest evidently copes and its app may need them.
 * Helm leaves them alone, because the shortest value that the bot generates doesn't fit in an int64.
 */
export function findFluxDanger(
  workloads: readonly Workload[],
  recipe: Recipe,
  current: Recipe | undefined,
): NoteCode | undefined {
  const hasSymbols = recipe.alphabet === 'symbols';
  const isNewNumber = recipe.kind === 'digits' && current?.kind !== 'digits';
  if ((isNewNumber || hasSymbols) && workloads.some(substitutes)) return 'format-breaks-yaml';
  return hasSymbols && workloads.some(parses) ? 'format-breaks-helm' : undefined;
}

/** Keeps the length, unless that is too short for the smaller alphabet. */
export function lettersAndDigits(length: number): Recipe {
  const usual = createRecipe({});
  return recipeProblem({ ...usual, length }) === undefined ? { ...usual, length } : usual;
}

/**
 * An entered value isn't refused, because its issuer chose it, and the manifest may be written to accept it. If the bot
 * sees the value, `findParsingReleases` has the answer for a HelmRelease.
 */
export function substitutionWarnings(
  workloads: readonly Workload[],
  isValueSeen: boolean,
): readonly string[] {
  return [
    ...(workloads.some(substitutes)
      ? [
          'Flux substitutes this value into YAML without escaping it. If it starts with a symbol, is a number or has several lines, check that it arrives intact.',
        ]
      : []),
    ...(!isValueSeen && workloads.some(parses)
      ? [
          'Flux parses this value like Helm’s --set flag. If it has a comma or a backslash, starts with a brace or is in quotes, first set literal: true in the HelmRelease’s valuesFrom entry.',
        ]
      : []),
  ];
}

type Context = Omit<PlanContext, 'settings'>;

/** Lists the HelmReleases that would change one of these entered values. Such a release is Ready all the same. */
export function findParsingReleases(
  context: Context,
  path: VaultPath,
  values: SecretValues,
): Promise<readonly OtherHolder[]> {
  const keys = [...values].flatMap(([key, value]) => (value.isChangedByHelm() ? key : []));
  return holdersOf(context, path, keys);
}

/** An upgrade doesn't verify such a value later either, until the release takes it literally. */
export function findUnverifiedParsing(
  context: Context,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
): Promise<readonly OtherHolder[]> {
  return holdersOf(context, path, readParsedKeys(metadata));
}

async function holdersOf(
  context: Context,
  path: VaultPath,
  keys: readonly KeyName[],
): Promise<readonly OtherHolder[]> {
  const found = await Promise.all(
    keys.map(async (key) => {
      const workloads = workloadsAmong(await predictRecipients(context, { path, keys: [key] }));
      return uniqueBy(workloads.filter(parses), formatWorkload).map((each) =>
        unverifiableWorkload(each, { code: 'parsed-by-helm', key }),
      );
    }),
  );
  return found.flat();
}
