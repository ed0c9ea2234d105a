/** Builds the commands that copy lost values back into Vault, from a Secret or from an earlier version. */

import type { ShellCommand } from '../../core/cards/shell-command.ts';
import { type Focus, locate } from '../../core/names/locate.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { Permit } from '../../core/permit.ts';
import { type LineContext, writeCommand } from '../entry/command.ts';
import type { LineWrite } from '../entry/line.ts';
import type { Loss } from './find.ts';
import type { RemovedKey } from './removed-keys.ts';

/** Returns undefined unless the Secret is known to hold the values exactly as Vault did. */
export async function copyBackCommand(
  context: LineContext & { readonly view: Focus },
  loss: Loss,
  after: number,
  permit: Permit,
): Promise<ShellCommand | undefined> {
  const { reader, path } = loss;
  const copied = copiedKeys(loss);
  if (copied === undefined) return undefined;
  const { cluster, namespace } = locate(context.view, reader);
  const names = { externalSecrets: [reader.name], secrets: [reader.targetSecret] };
  const source = { kind: 'secrets', namespace, ...names } as const;
  const line = { writes: [{ path, after, ...copied }], source, isRepair: true, readers: [reader] };
  return { ...(await writeCommand(context, line, permit)), cluster };
}

function copiedKeys(loss: Loss): Pick<LineWrite, 'keys' | 'allOf'> | undefined {
  const { reader, path, isWholePath } = loss;
  const secret = reader.targetSecret;
  const reads = reader.reads.filter((read) => read.path === path);
  if (reads.some(({ decoding, selector }) => (decoding ?? selector) !== undefined)) return undefined;
  if (isWholePath && reader.isPlain)
    return reader.reads.length === 1 && reads[0]?.how === 'extract'
      ? { keys: [], allOf: [{ secret }] }
      : undefined;
  const keys = loss.keys.flatMap((name) => {
    const key = keyInSecret(loss, name);
    return key === undefined ? [] : { name, from: { secret, key } };
  });
  return keys.length > 0 && keys.length === loss.keys.length ? { keys } : undefined;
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
export async function copyFromVersionCommand(
  context: LineContext,
  { path, key, version }: RemovedKey,
  after: number,
  permit: Permit,
): Promise<ShellCommand | undefined> {
  if (version === undefined || !/^[\w-]+$/.test(key)) return undefined;
  const writes = [{ path, after, keys: [{ name: key }] }];
  return writeCommand(context, { writes, source: { kind: 'path', path, version }, isRepair: true }, permit);
}
