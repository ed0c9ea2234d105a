/** The schemas of arguments that several commands share. */

import { z } from 'zod';
import { PropertyName, tidyName, VaultPath } from '../core/names.ts';

/** The schema of an argument that names a secret. The name is validated when the secret is looked up. */
export function secretTarget() {
  return typedName(1).meta({
    title: 'Secret',
    description: 'namespace/name of an ExternalSecret, or its name alone where that is unique',
    field: 'target',
  });
}

/** The schema of a typed name. It tolerates capitals, backticks and trailing slashes. */
export function typedName(minLength: number) {
  return z.string().max(320).overwrite(tidyName).min(minLength);
}

export function secretProperties() {
  return z.array(PropertyName).max(50).meta({
    title: 'Properties',
    description: 'which of its properties',
    field: 'property',
  });
}

export function pathArgument() {
  return VaultPath.optional().meta({
    title: 'Path in Vault',
    description: 'the path to change, if the secret reads several and the keys don’t decide',
    isAskedLater: true,
  });
}

export function reasonArgument(description = 'why, for the record', isFreeText = true) {
  return z.string().min(1).max(300).optional().meta({ title: 'Reason', description, isFreeText });
}
