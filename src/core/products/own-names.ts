/** Recognises the names of values that are probably the owner's own. That is only enough for a suggestion. */

import { upperSnakeCase } from '../text.ts';
import { passwordName } from './common-names.ts';
import { hasClients, type KeyIdentity } from './identify.ts';
import { findMentions } from './products.ts';

const clientWord = /CLIENT|CONSUMER|OAUTH|OIDC|OPENID|CAPTCHA|TURNSTILE|_APP_|(?:^|_)(?:SSO|BOT|S3|TSIG)_/;

/** Whether nothing suggests that another system has the original. */
export function namesNoIssuer(names: readonly string[], identity: KeyIdentity | undefined): boolean {
  const isOthers = (name: string): boolean =>
    clientWord.test(name) ||
    passwordName.test(name) ||
    findMentions(name).some(({ product }) => hasClients(product));
  return (
    (identity === undefined || (identity.kind === 'login' && !identity.product)) &&
    !names.map(upperSnakeCase).some(isOthers)
  );
}

/** A client's secret usually has its ID among `otherKeys`. */
export function isNamedLikeOwnSecret(
  names: readonly string[],
  identity: KeyIdentity | undefined,
  otherKeys: readonly string[],
): boolean {
  const own = names.map(upperSnakeCase);
  const ending = identity === undefined ? /(?<=_)SECRET$/ : /(?<!HOOK_)HMAC_KEY$/;
  const stems = own.filter((name) => ending.test(name)).map((name) => name.replace(ending, ''));
  const isId = (other: string): boolean =>
    stems.some(
      (stem) =>
        other.startsWith(stem) &&
        /^(?:(?:\w+_)?S?ID|KEY|TOKEN|USER(?:NAME)?)$/.test(other.slice(stem.length)),
    );
  return stems.length > 0 && namesNoIssuer(names, identity) && !otherKeys.map(upperSnakeCase).some(isId);
}
