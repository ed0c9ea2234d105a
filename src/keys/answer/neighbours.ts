/** Recognises a key by another key at its path. */

import { upperSnakeCase } from '../../core/text.ts';
import { isHashOf } from '../selection/hash-names.ts';
import type { KnownFacts } from './facts.ts';

export function isBesideItsHash({ key, otherKeys = [] }: KnownFacts): boolean {
  return /pass|pw/i.test(key) && otherKeys.some((other) => isHashOf(other, key));
}

/** A vendor issues an app's private key together with its ID, as GitHub does. */
export function isBesideAppId({ key, otherKeys = [] }: KnownFacts): boolean {
  const stemOf = (name: string, ending: RegExp) => ending.exec(upperSnakeCase(name).replaceAll('_', ''))?.[1];
  const stem = stemOf(key, /^(.*?)(?:APP)?PRIVATEKEY(?:PEM|BASE64)?$/);
  return (
    stem !== undefined &&
    otherKeys.some(
      (other) => stemOf(other, /^(.*?)(?:APP)?(?:APP|APPLICATION|CLIENT|INSTALLATION)ID$/) === stem,
    )
  );
}
