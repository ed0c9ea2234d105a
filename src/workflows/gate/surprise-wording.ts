/** Describes the findings of a plan. */

import { noWayBack } from '../../core/plan.ts';
import { describeRequestNote, shortenNames } from '../../core/request-notes.ts';
import { listInProse, plural } from '../../core/text.ts';
import type { Surprise } from './surprises.ts';

/** None names its object, which the requester may not be allowed to see. The plan's steps do. */
const fixedTexts = {
  'restores-leak': 'This undo puts a value back into use that was reported as leaked.',
  'restores-invalid':
    'This undo brings back a value that was revoked or has expired, so the app may stop working.',
  'no-way-back': `${noWayBack.message}.`,
  'read-by-vault':
    'Does the Vault server need this value to start or unseal? Its own pods read the Secret. Once they restart, they may have to be unsealed.',
  'drops-working-version':
    'This write makes Vault drop the last version in which a key is known to work. To keep it, raise `max_versions` for the path first.',
  'drops-encryption-key':
    'This write makes Vault drop what may be the last copy of an old encryption key. If backups need it, raise `max_versions` for the path first.',
  'restarts-anyway':
    '--no-restart only stops Chatelaine’s own restarts. Reloader or Flux will still restart the apps that they watch, as soon as the Secret changes.',
  'secret-orphaned':
    'An app has lost an ExternalSecret, so it may keep the old value until that is restored.',
  'other-key-unapplied':
    'Another key has a new value that its server doesn’t have yet. A restart would lock the app out, so the app will keep all its old values until you finish that change.',
};

/** In a plan for several secrets, each text starts with those that it is about. */
export function describeSurprises(surprises: readonly Surprise[]): readonly string[] {
  return [...Map.groupBy(surprises, describeSurprise)].map(([text, same]) => {
    const parts = [...new Set(same.flatMap(({ part }) => part ?? []))];
    return parts.length === 0 ? text : `${listInProse(shortenNames(parts))}: ${text}`;
  });
}

export function describeSurprise(surprise: Surprise): string {
  if ('message' in surprise) return surprise.message;
  if ('names' in surprise) return describeRequestNote(surprise.code, shortenNames(surprise.names));
  const { name } = surprise;
  switch (surprise.code) {
    case 'first-start-password':
      return `Does ${name} reset its admin password at every start? Only some charts make it do that. If not, it will keep the old password, and Vault will have one that doesn’t work.`;
    case 'password-hash':
      return `Does ${name} hold a password hash? If so, nobody will be able to log in once a random value has replaced it.`;
    case 'other-clusters':
      return `You named only ${name}, but the value in Vault is shared with ${listInProse(surprise.others)}. Chatelaine won’t sync or restart anything there, but External Secrets can pick up the change at its next refresh.`;
    case 'readers-left-behind': {
      const { skipped, total } = surprise;
      const some = `${skipped} of the ${total} ExternalSecrets that read`;
      return `Chatelaine can’t sync ${plural(total, 'the only ExternalSecret that reads', some)} this value, so apps may keep using the old one.`;
    }
    default:
      return fixedTexts[surprise.code];
  }
}
