import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { readPlain } from '../unit/adapters/clients/sops/compare-documents.ts';
import type { Read, ReadMap } from '../unit/adapters/clients/sops/read-sops.ts';
import { type AgeKey, runSops } from './servers/sops.ts';

/**
 * Decrypts many files in one `sops` process, because process startup dominates the time. `sops publish`
 * decrypts each file, checks its MAC and sends the contents to a mock Vault that records them. Returns the
 * decrypted documents in order, and the error if sops stopped at a file that it can't decrypt.
 */
export async function decryptMany(
  folder: string,
  key: AgeKey,
  files: readonly string[],
): Promise<{ readonly clear: readonly Read[]; readonly refusal?: unknown }> {
  const sent = new Map<string, string>();
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const isRead = request.method === 'GET';
      // sops 3.11 includes the folder in the path and sops 3.13 doesn't, so only the file name is compared.
      if (!isRead) sent.set(basename(request.url ?? ''), Buffer.concat(chunks).toString());
      response.writeHead(isRead ? 404 : 204).end();
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const place = join(folder, 'many');
  await mkdir(place);
  const vault = `vault_address: "http://127.0.0.1:${port}", vault_kv_mount_name: kv, vault_kv_version: 1`;
  const rule = `destination_rules: [{${vault}, vault_path: sent, omit_extensions: true}]\n`;
  // sops processes files in name order, so the names must sort numerically.
  const names = files.map((_, index) => `file-${String(index).padStart(6, '0')}`);
  await writeFile(join(folder, '.sops.yaml'), rule);
  await Promise.all(files.map((text, index) => writeFile(join(place, `${String(names[index])}.yaml`), text)));
  const refusal = await runSops(folder, key, ['publish', '--recursive', '--yes', 'many']).then(
    () => undefined,
    (error: unknown) => error,
  );
  server.closeAllConnections();
  server.close();
  const clear = names.flatMap((name) => {
    const text = sent.get(name);
    return text === undefined ? [] : [asSent(readPlain(text))];
  });
  return { clear, refusal };
}

/**
 * Converts a document to the form that `sops` sends: maps lose their order, an empty list is null, and a map
 * in a list becomes a list of its entries, or null if it is empty.
 */
export function toBeSent(content: Read): Read {
  if (isMap(content)) return sorted(content.map.map(([name, value]) => [name, toBeSent(value)]));
  return inList(content);
}

function inList(content: Read): Read {
  if (Array.isArray(content)) return content.length === 0 ? null : content.map(inList);
  if (!isMap(content)) return content;
  return content.map.length === 0 ? null : sorted(content.map.map(([name, value]) => [name, inList(value)]));
}

function asSent(content: Read): Read {
  if (Array.isArray(content)) return content.flatMap(item);
  if (!isMap(content)) return content;
  return sorted(content.map.map(([name, value]) => [name, asSent(value)]));
}

/** A list item. Comments are items too, and are skipped. */
function item(content: Read): readonly Read[] {
  if (isMap(content)) return [];
  if (!Array.isArray(content)) return [content];
  if (content.length === 0) return [null];
  const entries = content.flatMap((each) => (isMap(each) ? [entryOf(each)] : []));
  if (!entries.some(([name]) => name !== undefined)) return [content.flatMap(item)];
  const named = entries.flatMap(([name, value]) =>
    typeof name === 'string' ? [[name, item(value)[0] ?? null] as const] : [],
  );
  // An empty map followed by a comment contains only that comment.
  return [named.length === 0 ? null : sorted(named)];
}

function entryOf({ map }: ReadMap): readonly [Read | undefined, Read] {
  const of = new Map(map);
  return [of.get('Key'), of.get('Value') ?? null];
}

function sorted(entries: ReadMap['map']): ReadMap {
  return { map: entries.toSorted(([one], [other]) => (one < other ? -1 : 1)) };
}

function isMap(content: Read | undefined): content is ReadMap {
  return typeof content === 'object' && content !== null && !Array.isArray(content) && 'map' in content;
}
