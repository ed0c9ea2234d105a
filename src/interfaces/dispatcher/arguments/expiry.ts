/** The schemas of the arguments that say when a value expires, and where to renew it. */

import { parseExpiry } from '../../../core/expiry-date.ts';
import { validatedString } from '../../../core/names/names.ts';
import { parseRenewalLink } from '../../../keys/metadata/values/renewal-links.ts';
import { problemOf } from './time.ts';

/** The handler resolves it with `resolveExpiry`. */
export function expiresArgument() {
  return validatedString((typed) => problemOf(parseExpiry(typed, 0)))
    .optional()
    .meta({
      title: 'Expiry date',
      description: 'When the value expires: a date such as 2027-03-01, a lifetime such as 90d, or “never”',
      isTime: true,
    });
}

/** The handler passes it to `renewalLinkPatch` as it is. */
export function renewUrlArgument() {
  return validatedString((typed) => (typed === 'none' ? undefined : problemOf(parseRenewalLink(typed))))
    .optional()
    .meta({
      title: 'Renewal page',
      description: 'HTTPS URL of the page where the value is renewed and revoked. Use “none” to remove it',
    });
}
