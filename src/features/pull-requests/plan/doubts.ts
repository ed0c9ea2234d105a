/** Describes why the Vault path, the directory or the store of a new secret is only a guess. */

import { dirname } from 'node:path/posix';
import type { ManifestChange, PlaceDoubt, StoreDoubt } from '../../../repository/manifests.ts';
import { describeScore } from '../../../repository/naming/vault-paths.ts';
import type { NewPath } from './new-path.ts';

export interface Guess extends NewPath {
  readonly file: string;
  readonly placeDoubt: PlaceDoubt | undefined;
  readonly storeDoubt?: StoreDoubt | undefined;
}

/** Returns no guess if the bot is sure, or the secret has no Vault path. */
export function findGuess(
  path: NewPath | undefined,
  { object, doubt, storeDoubt }: ManifestChange,
): Guess | undefined {
  if (path === undefined || (path.doubt ?? doubt ?? storeDoubt) === undefined) return undefined;
  return { ...path, file: object.path, placeDoubt: doubt, storeDoubt };
}

/** Returns one sentence for each doubt, and none if the bot is sure. */
export function describeDoubts({ path, doubt, file, placeDoubt, storeDoubt }: Guess): readonly string[] {
  const pathReason =
    doubt?.code === 'no-pattern'
      ? `its pattern ${describeScore(doubt.score)}`
      : 'the usual pattern gives no free path for this name';
  const placeReasons = {
    generated: 'it looks generated',
    'no-directory': 'no app with this name has a directory',
    unusual: 'your other ExternalSecrets are kept elsewhere',
  };
  return [
    ...(doubt === undefined ? [] : [`The Vault path ${path} is a guess: ${pathReason}.`]),
    ...(placeDoubt === undefined
      ? []
      : [`The directory ${dirname(file)} is a guess: ${placeReasons[placeDoubt.code]}.`]),
    ...(storeDoubt === undefined
      ? []
      : [
          `The store ${storeDoubt.store} is a guess: no similar secret shows which store may read this path.`,
        ]),
  ];
}
