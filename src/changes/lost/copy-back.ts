/** Builds the commands that copy lost values back into Vault, from a Secret or from an earlier version. */

import { type ShellCommand, shell } from '../../core/cards/shell-command.ts';
import { type Focus, locate } from '../../core/names/locate.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { Permit } from '../../core/permit.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { isReadable, type Loss } from './find.ts';
import type { RemovedKey } from './removed-keys.ts';

/**
 * The values only pass through pipes. Nothing is written if the Secret lacks one of them, or if someone else has
 * written since. Returns undefined unless the Secret is known to hold them exactly as Vault did.
 */
export function copyBackCommand(
  loss: Loss,
  { mount, view }: { readonly mount: string; readonly view: Focus },
  metadata: Pick<SecretMetadata, 'currentVersion' | 'versions'> | undefined,
  _permit: Permit,
): ShellCommand | undefined {
  const filter = filterFor(loss);
  if (filter === undefined) return undefined;
  const { cluster, namespace } = locate(view, loss.reader);
  const currentVersion = metadata?.currentVersion ?? 0;
  const write = isReadable(metadata) ? 'patch' : 'put';
  return {
    ...shell`kubectl get secret -n ${namespace} ${loss.reader.targetSecret} -o json | jq -e '${filter}' | bao kv ${write} -cas=${currentVersion} -mount=${mount} ${loss.path} -`,
    cluster,
  };
}

function filterFor(loss: Loss): string | undefined {
  const { reader, path, keys, isWholePath } = loss;
  const reads = reader.reads.filter((read) => read.path === path);
  if (reads.some(({ decoding, selector }) => (decoding ?? selector) !== undefined)) return undefined;
  if (isWholePath && reader.isPlain)
    return reader.reads.length === 1 && reads[0]?.how === 'extract'
      ? '.data | map_values(@base64d)'
      : undefined;
  const fields = keys.flatMap((key) => {
    const name = keyInSecret(loss, key);
    return name === undefined ? [] : `"${key}": (.["${name}"] // error("no ${name}") | @base64d)`;
  });
  return fields.length > 0 && fields.length === keys.length ? `.data | {${fields.join(', ')}}` : undefined;
}

/** Threat: whoever edits the ExternalSecret puts shell syntax into a key's name. */
const validSecretKey = /^[\w.-]+$/;

function keyInSecret({ reader, path }: Loss, key: KeyName): string | undefined {
  const [only, another] = reader.reads.flatMap(({ how, prefix = '' }) =>
    how === 'extract' ? prefix + key : [],
  );
  // With several extracts, the value may have come from another path.
  const extracted = another === undefined ? only : undefined;
  const input =
    reader.reads.find((read) => read.path === path && read.property === key)?.secretKey ?? extracted;
  const name = reader.isPlain ? input : reader.copiedInTemplate?.find(({ from }) => from === input)?.to;
  return name !== undefined && validSecretKey.test(name) ? name : undefined;
}

/** Returns undefined if no version has the key, or if its name could mean a nested one. */
export function copyFromVersionCommand(
  { path, key, version }: RemovedKey,
  mount: string,
  currentVersion: number,
  _permit: Permit,
): ShellCommand | undefined {
  if (version === undefined || !/^[\w-]+$/.test(key)) return undefined;
  return shell`bao kv get -version=${version} -format=json -mount=${mount} ${path} | jq -e '.data.data | {"${key}": (.["${key}"] // error("no ${key}"))}' | bao kv patch -cas=${currentVersion} -mount=${mount} ${path} -`;
}
