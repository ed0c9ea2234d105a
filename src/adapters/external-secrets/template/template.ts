/** Finds the keys that an ExternalSecret's template uses. */

import { z } from 'zod';
import { templateActions } from '../../../core/formats/go-template.ts';
import { anyName } from '../../../core/ports/secret-sync.ts';
import { namesInAction, templateLiteral } from '../../../core/text.ts';
import { copyOf, intern, listOf } from '../../clients/kubernetes/fields.ts';
import { templateTexts } from '../generated-values.ts';
import { findOtherAction } from './constructs.ts';

/** The part of an ExternalSecret's template that determines the contents of the Secret. */
export const SecretTemplate = z.object({
  metadata: z
    .object({
      annotations: z.record(z.string(), z.string()).optional(),
      labels: z.record(z.string(), z.string()).nullish().catch(undefined),
    })
    .optional(),
  type: z.string().nullish().catch(undefined),
  data: z.record(z.string(), z.string()).nullish(),
  templateFrom: listOf(z.unknown()),
  mergePolicy: z.string().nullish(),
});

export type SecretTemplate = z.infer<typeof SecretTemplate>;

/** More references than any realistic object has. */
export const maxReferences = 500;

/**
 * Returns the names of the values that the template decodes, with `b64dec` or `valuesDecodingStrategy`. If a rewrite
 * or a variable hides which value is decoded, it returns `anyName`, which stands for every value.
 */
export function namesDecodedIn(
  template: SecretTemplate | undefined,
  isRewritten: boolean,
): readonly string[] {
  const actions = [
    ...templateTexts(template)
      .flatMap(templateActions)
      .filter((action) => /\bb64dec\b/.test(action)),
    ...(template?.templateFrom ?? []).flatMap(actionsWithDecodedOutput),
  ];
  if (actions.length === 0) return [];
  const names = [...new Set(actions.flatMap(namesInAction))].filter(({ length }) => length <= maxNameLength);
  if (isRewritten || actions.some(mayUseEverything) || names.length > maxReferences) return [anyName];
  return names.map((name) => intern(copyOf(name)));
}

const DecodingEntry = z.object({
  valuesDecodingStrategy: z.string().refine((strategy) => !['', 'None'].includes(strategy)),
  literal: z.string(),
});

/** Returns the `valuesDecodingStrategy` of a template that has one. */
export function strategyOf(template: SecretTemplate | undefined): string | undefined {
  return template?.templateFrom.flatMap(
    (each) => DecodingEntry.safeParse(each).data?.valuesDecodingStrategy ?? [],
  )[0];
}

/** An action that encodes its value delivers it as it was. */
function actionsWithDecodedOutput(entry: unknown): readonly string[] {
  const { literal = '' } = DecodingEntry.safeParse(entry).data ?? {};
  return templateActions(literal).filter((action) => !/\bb64enc\b/.test(action));
}

export function definesKeys(template: SecretTemplate | undefined): boolean {
  return template !== undefined && Object.keys(template.data ?? {}).length + template.templateFrom.length > 0;
}

/**
 * Returns the keys that a template uses. String literals are included, because they may be key names, as
 * in `index . "api-key"`. Returns undefined if there is no template or it may use everything; any value that is read
 * may then end up in the Secret.
 */
export function vaultKeysInTemplate(template: SecretTemplate | undefined): readonly string[] | undefined {
  if (template === undefined || template.templateFrom.length > 0 || template.mergePolicy === 'Merge') {
    return undefined;
  }
  const lines = Object.values(template.data ?? {});
  // A template with only labels or annotations leaves the data as it was read.
  if (lines.length === 0 || lines.some((line) => findOtherAction(line) !== undefined)) return undefined;
  const actions = lines.flatMap(templateActions);
  if (actions.some(mayUseEverything)) return undefined;
  const names = [...new Set(actions.flatMap(namesInAction))].filter(({ length }) => length <= maxNameLength);
  return names.length > maxReferences ? undefined : names.map((name) => intern(copyOf(name)));
}

/** The maximum length of a key in a Secret. */
export const maxNameLength = 253;

/** `index . "api-key"` takes one key from the root. */
const byIndex = /\b(?:index|get)\s+\.\s+(?="|`)/g;

/** Whether an action uses a bare dot or `$`. Both refer to the root, which has every key. */
function mayUseEverything(action: string): boolean {
  const bare = action.replace(byIndex, '').replace(templateLiteral, '');
  return /\$|(?<![\w)\]])\.(?![A-Za-z_0-9])/.test(bare);
}
