/** Finds the values that a template puts into the Secret under another key, or in another form. */

import { templateActions } from '../../../core/formats/go-template.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { namesInAction } from '../../../core/text.ts';
import { copyOf, intern } from '../../clients/kubernetes/fields.ts';
import type { TemplateTexts } from './keys.ts';
import { maxNameLength, maxReferences, type SecretTemplate } from './template.ts';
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
      const isEmbedded = !/^\{\{.*\}\}$/s.test(text.trim());
      const form = { ...(isDerived && { isDerived }), ...(isEmbedded && { isEmbedded }) };
      return { from: intern(copyOf(name)), to: intern(key), ...form };
    });
}

/** Returns the keys that aren't known to be filled from a value, or `any` if the bot can't see every template. */
export function findTextKeys(
  { data, maps, loaded = [] }: TemplateTexts,
  renamed: SyncedSecret['renamedInTemplate'] = [],
): readonly string[] | 'any' {
  if (maps.length > 0 || loaded.includes(null)) return 'any';
  const isFromValue = (key: string): boolean =>
    renamed.some(({ to }) => to === key) ||
    templateActions(data[key] ?? '').some((action) => namesInAction(action).includes(key));
  return [...Object.keys(data).filter((key) => !isFromValue(key)), ...loaded.filter((key) => key !== null)];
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
