/** Reads the value for `secret set --from-file`. Errors never name the file, which may be a mistyped value. */

import { createReadStream } from 'node:fs';
import { addAbortSignal, type Readable } from 'node:stream';
import { type FileNote, type FileValue, valueFileError } from '../changes/entry/terminal.ts';
import type { Call } from '../core/async/call.ts';
import { SecretValue } from '../core/secret-value.ts';
import { decodeValue, findValueProblem, maxValueBytes, notTextProblem } from '../keys/values/entered.ts';

export async function readValueFile(
  file: string,
  stdin: Readable & { readonly isTTY?: boolean },
  call: Call,
): Promise<FileValue> {
  if (file === '-' && stdin.isTTY === true)
    throw valueFileError(
      'standard input is a terminal, which would show the value',
      'Pipe the value into the command.',
    );
  const text = decodeValue(await readBounded(file === '-' ? stdin : createReadStream(file), call));
  if (text === undefined) throw valueFileError(`the input ${notTextProblem}`);
  return toFileValue(text);
}

/** Throws bad-argument if the text can't be a value. `next` replaces the advice about the file. */
export function toFileValue(text: string, next?: string): FileValue {
  const { value, notes } = valueInText(text);
  const problem = findValueProblem(value, (what) => `looks like ${what}, which Chatelaine never accepts`);
  if (problem !== undefined) throw valueFileError(`the value ${problem}`, next);
  return { value: new SecretValue(value), notes };
}

/** A single line loses its final line break and its byte order mark, which editors add. Anything else is kept exactly. */
function valueInText(text: string): { readonly value: string; readonly notes: readonly FileNote[] } {
  const hasMark = text.startsWith('\ufeff');
  if (/[\r\n]/.test(text.trim())) return { value: text, notes: hasMark ? ['mark-kept'] : [] };
  const value = text.slice(hasMark ? 1 : 0).replace(/^([^\r\n]*)\r?\n$/, '$1');
  const notes: FileNote[] = hasMark ? ['mark-dropped'] : [];
  if (value !== value.trim()) notes.push('white-space');
  if (/[\p{Cc}\p{Cf}]/u.test(value.trim())) notes.push('invisible');
  return { value, notes };
}

async function readBounded(stream: Readable, { signal }: Call): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  try {
    for await (const chunk of addAbortSignal(signal, stream)) {
      bytes = Buffer.concat([bytes, chunk as Buffer]);
      if (bytes.length > maxValueBytes) break;
    }
    return bytes;
  } catch (error) {
    signal.throwIfAborted();
    throw valueFileError(`the file can’t be read (${(error as NodeJS.ErrnoException).code})`);
  }
}
