/** Defines the keys that `secret classify` returns. */

import { z } from 'zod';
import { listOf, text, texts } from './fields.ts';

/**
 * What the bot could do for a key. issuer: change it at its server. check: test it with a login. restart: generate it
 * and restart its apps. never: it protects stored data. manual: another system has it too, and no login type fits.
 */
export const keyClasses = ['issuer', 'check', 'restart', 'never', 'manual', 'not-secret', 'unknown'] as const;

const statement = { code: text('Kind of statement'), text: text('The statement, whose wording may change') };

export const classification = listOf(
  'Every key, with what the bot could do for it. Only returned by `secret classify`',
  {
    id: text('Name of the key for `--set`'),
    class: z.enum(keyClasses).describe('See [What the bot could do](review.md#classify-your-keys)'),
    location: text('Recorded location').optional(),
    evidence: listOf('What the class is based on', statement),
    warnings: listOf('Why the key gets no issuer, or what would revert a rotation', statement),
    entries: listOf('What `init` would propose. Empty with a configuration file', {
      kind: z.enum(['check', 'issuer']).describe('Kind of entry'),
      type: text('Login or issuer type. Only a guess if `missing` has `type`'),
      url: text('URL of the server').optional(),
      user: text('User, client ID or name of the credential').optional(),
      idKey: text('Key that contains an S3 key’s ID').optional(),
      missing: texts('Fields that `init` would ask for'),
      confirm: texts(
        'Why a person has to confirm the entry: `vendor`, `issuer`, `privileged-user`, `unproven-reader`, `shared-key` or `guessed-server`',
      ),
    }),
  },
);
