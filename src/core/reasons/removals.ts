/** Why a removed secret wasn't deleted from Vault. */

import { z } from 'zod';
import { clauseOf } from './phrase.ts';
import { phraseIn, type ReasonIn, schemaOfReasons, withParameters } from './table.ts';

const text = z.string();

const names = z.array(text);

/** What may still use a removed secret's path. */
const uses = {
  'cluster-unreachable': withParameters(
    { cluster: text.optional() },
    ({ cluster }) =>
      `${cluster === undefined ? 'the cluster' : `cluster ${cluster}`} is unreachable and may still be using it`,
  ),
  'external-secrets': withParameters({ names }, (use) => `it is still referenced by ${use.names.join(', ')}`),
  /** `advice` says how to let the bot list the objects that it couldn't. */
  'other-holders': withParameters(
    { holders: text, advice: text.optional() },
    ({ holders, advice }) => `${holders} may still read it${advice === undefined ? '' : `. ${advice}`}`,
  ),
  files: withParameters(
    { names, branch: text },
    (use) => `it is still referenced by ${use.names.join(', ')} on ${use.branch}`,
  ),
  'unreadable-files': withParameters(
    { names, branch: text },
    (use) => `${use.names.join(', ')} on ${use.branch} can’t be read, and may refer to it`,
  ),
  'written-since': withParameters(
    { version: z.int() },
    ({ version }) =>
      `v${version} was written after the removal was requested. If nothing needs that value, delete the path in Vault yourself`,
  ),
  'search-incomplete': 'the repository couldn’t be searched completely, and may refer to it',
};

export type PathUse = ReasonIn<typeof uses>;

export const removalReasons = {
  'path-in-use': withParameters(
    { where: text, use: schemaOfReasons(uses) },
    ({ where, use }) => `didn’t delete ${where} from Vault, because ${clauseOf(phraseIn(uses, use))}`,
  ),
  'delete-failed': withParameters(
    { where: text, error: text },
    ({ where, error }) => `couldn’t delete ${where} from Vault: ${error}`,
  ),
};
