/** Finds the values that a template puts into the Secret under another key, or in another form. */

import { copyOf, intern } from '../../../clients/kubernetes/fields.ts';
import { templateActions } from '../../../core/text.ts';
import type { SyncedSecret } from '../../../ports/secret-sync.ts';
import { maxNameLength, maxReferences, namesInAction, type SecretTemplate } from './template.ts';
import { insertsValue } from './value-uses.ts';

/** Finds entries such as `ENCRYPTION_KEY: "{{ .token }}"` and `PASSWORD_HASH: "{{ .password | bcrypt }}"`. */
export function namesRenamedIn(
  template: SecretTemplate | undefined,
): NonNullable<SyncedSecret['renamedInTemplate']> {
  return Object.entries(template?.data ?? {})
    .slice(0, maxReferences)
    .flatMap(([key, text]) => {
      const [action, another] = templateActions(text);
      if (action === undefined || another !== undefined) return [];
      const [name] = namesInAction(action);
      if (name === undefined || Math.max(name.length, key.length) > maxNameLength) return [];
      const isDerived = !insertsValue(action, name);
      if (name === key && !isDerived) return [];
      return { from: intern(copyOf(name)), to: intern(key), ...(isDerived && { isDerived }) };
    });
}

const onlyValue = /^\{\{-? *(?:\.(\w+)|index \. "([\w.-]+)") *-?\}\}$/;

/** Finds the entries that are nothing but one unchanged value, such as `TOKEN: "{{ .token }}"`. */
export function namesCopiedIn(
  data: Readonly<Record<string, string | undefined>>,
): NonNullable<SyncedSecret['copiedInTemplate']> {
  return Object.entries(data).flatMap(([to, text = '']) => {
    const [, field, from = field] = onlyValue.exec(text) ?? [];
    return from === undefined ? [] : { from, to };
  });
}
