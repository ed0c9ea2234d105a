/** Derives the description of each argument from a command's schema. */

import { z } from 'zod';
import { flagName } from '../../../core/cards/bot-command.ts';
import type { Command } from '../command.ts';

/**
 * Describes one argument for the parser, the help, the modal and the terminal. It is derived from the command's
 * schema.
 */
export interface FormField {
  /** The schema's key: `restart`. */
  readonly key: string;
  /** In kebab case without dashes: `max-age`. */
  readonly flag: string;
  readonly label: string;
  readonly hint: string;
  /** The choices for `target` and `property` come from the cluster. */
  readonly kind: 'target' | 'property' | 'choice' | 'number' | 'flag' | 'text';
  readonly required: boolean;
  /** Optional in the schema, but required whenever the other arguments make it applicable. */
  readonly requiredIfApplicable: boolean;
  /** Tells a form that the schema requires this field unless the flag with this key is set. */
  readonly requiredUnless?: string | undefined;
  readonly isList: boolean;
  /** Takes one value, which becomes a list if the flag is repeated. */
  readonly isRepeatable?: boolean | undefined;
  readonly isPositional: boolean;
  /** Takes every word up to the next flag. */
  readonly isFreeText: boolean;
  /** A duration or a date, which may be several words long. */
  readonly isTime: boolean;
  /** Takes several names, separated by spaces or commas. */
  readonly acceptsSeveral: boolean;
  /** Left out of forms. A card asks for this argument in the rare cases that need it. */
  readonly isAskedLater: boolean;
  readonly choices: readonly string[];
  /** Explanations of choices, one line each. For a flag, the answers that its form offers: `yes`, `no` or `unset`. */
  readonly meanings: Readonly<Record<string, string>>;
  readonly defaultChoice?: string;
  /** Whether other fields apply only with certain values of this field. */
  readonly hasDependents: boolean;
  /** This field applies only if each of the listed fields has one of the listed values. */
  readonly onlyWith: Readonly<Record<string, readonly string[]>>;
  readonly min?: number;
  readonly max?: number;
}

const knownFields = new WeakMap<Command, readonly FormField[]>();

export function fieldsOf(command: Command): readonly FormField[] {
  const fields = knownFields.get(command) ?? deriveFields(command);
  knownFields.set(command, fields);
  return fields;
}

function deriveFields(command: Command): readonly FormField[] {
  const shape = Object.entries(command.args.shape).map(
    ([key, type]) => [key, unwrap(type as z.core.$ZodType)] as const,
  );
  const controllingKeys = new Set(shape.flatMap(([, { meta }]) => Object.keys(meta.onlyWith ?? {})));
  return shape.map(([key, { inner, required, isList, defaultValue, meta }]) => ({
    key,
    flag: flagName(key),
    label: meta.title ?? key,
    hint: meta.description ?? '',
    kind: kindOf(inner, meta),
    required,
    requiredIfApplicable: meta.requiredIfApplicable ?? false,
    requiredUnless: meta.requiredUnless,
    isList,
    isRepeatable: meta.isRepeatable,
    isPositional: command.positional.includes(key),
    isFreeText: meta.isFreeText ?? false,
    isTime: meta.isTime ?? false,
    acceptsSeveral: meta.acceptsSeveral ?? false,
    isAskedLater: meta.isAskedLater ?? false,
    meanings: meta.meanings ?? {},
    hasDependents: controllingKeys.has(key),
    onlyWith: meta.onlyWith ?? {},
    ...choicesOf(inner, defaultValue),
    ...boundsOf(inner),
  }));
}

interface Unwrapped {
  readonly inner: z.core.$ZodType;
  readonly required: boolean;
  readonly isList: boolean;
  readonly defaultValue: unknown;
  readonly meta: FieldMeta;
}

/** The metadata that `.meta()` adds to an argument's schema. */
interface FieldMeta extends Partial<FormField> {
  readonly title?: string | undefined;
  readonly description?: string | undefined;
  readonly field?: 'target' | 'property' | undefined;
}

/**
 * Unwraps optionals, defaults, arrays and pipes. It also collects the metadata of inner layers, which `.default()`
 * hides.
 */
function unwrap(type: z.core.$ZodType): Unwrapped {
  let inner = type;
  let required = true;
  let isList = false;
  let defaultValue: unknown;
  let meta: FieldMeta = {};
  for (;;) {
    meta = { ...(inner as z.ZodType).meta(), ...meta };
    if (inner instanceof z.ZodOptional || inner instanceof z.ZodDefault) {
      required = false;
      if (inner instanceof z.ZodDefault) defaultValue = inner.def.defaultValue;
      inner = inner.unwrap();
    } else if (inner instanceof z.ZodArray) {
      isList = true;
      inner = inner.element;
    } else if (inner instanceof z.ZodPipe) {
      inner = inner.in;
    } else {
      return { inner, required, isList, defaultValue, meta };
    }
  }
}

function kindOf(inner: z.core.$ZodType, meta: FieldMeta): FormField['kind'] {
  if (meta.field !== undefined) return meta.field;
  if (inner instanceof z.ZodEnum) return 'choice';
  if (inner instanceof z.ZodNumber) return 'number';
  return inner instanceof z.ZodBoolean ? 'flag' : 'text';
}

function choicesOf(
  inner: z.core.$ZodType,
  defaultValue: unknown,
): Pick<FormField, 'choices' | 'defaultChoice'> {
  if (!(inner instanceof z.ZodEnum)) return { choices: [] };
  return {
    choices: inner.options.map(String),
    defaultChoice: typeof defaultValue === 'string' ? defaultValue : undefined,
  };
}

function boundsOf(inner: z.core.$ZodType): Pick<FormField, 'min' | 'max'> {
  if (!(inner instanceof z.ZodNumber)) return {};
  const { minValue: min, maxValue: max } = inner;
  return {
    ...(min !== null && Number.isFinite(min) ? { min } : {}),
    ...(max !== null && Number.isFinite(max) ? { max } : {}),
  };
}

/** Returns `--length` for a flag, or `SECRET` for a positional argument, as in the usage line. */
export function argumentName(field: FormField): string {
  return field.isPositional ? field.label.toUpperCase() : `--${field.flag}`;
}
