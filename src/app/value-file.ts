/** Reads the value for `--from-file`. Errors never name the file, which may be a mistyped value. */

import { createReadStream } from 'node:fs';
import { addAbortSignal, type Readable } from 'node:stream';
import { type FileNote, type FileValue, valueFileError } from '../changes/entry/terminal.ts';
import type { Call } from '../core/async/call.ts';
import { SecretValue } from '../core/secret-value.ts';
import { decodeValue, findValueProblem, maxValueBytes, notTextProblem } from '../keys/values/entered.ts';

type Input = Readable & { readonly isTTY?: boolean };

export async function readValueFile(file: string, stdin: Input, call: Call): Promise<FileValue> {
  return toFileValue(await readText(file, stdin, call, maxValueBytes));
}

/** `-` is standard input. Throws bad-argument. */
export async function readText(file: string, stdin: Input, call: Call, maxBytes: number): Promise<string> {
  if (file === '-' && stdin.isTTY === true)
    throw valueFileError(
      'standard input is a terminal, which would show the value',
      'Pipe the value into the command.',
    );
  const bytes = await readBounded(file === '-' ? stdin : createReadStream(file), call, maxBytes);
  if (bytes.length > maxBytes) throw valueFileError(`the value is longer than ${maxBytes / 1024} KiB`);
  const text = decodeValue(bytes, maxBytes);
  if (text === undefined) throw valueFileError(`the input ${notTextProblem}`);
  return text;
}

/** Throws bad-argument if the text can't be a value. `next` replaces the advice about the file. */
export function toFileValue(text: string, next?: string): FileValue {
  const { value, notes } = valueInText(text);
  const problem = findValueProblem(value, (what) => `looks like ${what}, which Chatelaine never accepts`);
  if (problem !== undefined) throw valueFileError(`the value ${problem}`, next);
  return { value: new SecretValue(value), notes };
}

/** A single line loses its final line break and its byte order mark, which editors add. Anything else is kept exactly. */
export function valueInText(text: string): { readonly value: string; readonly notes: readonly FileNote[] } {
  const hasMark = text.startsWith('\ufeff');
  if (/[\r\n]/.test(text.trim())) return { value: text, notes: hasMark ? ['mark-kept'] : [] };
  const value = text.slice(hasMark ? 1 : 0).replace(/^([^\r\n]*)\r?\n$/, '$1');
  const notes: FileNote[] = hasMark ? ['mark-dropped'] : [];
  if (value !== value.trim()) notes.push('white-space');
  if (/[\p{Cc}\p{Cf}]/u.test(value.trim())) notes.push('invisible');
  return { value, notes };
}

async function readBounded(stream: Readable, { signal }: Call, maxBytes: number): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  try {
    for await (const chunk of addAbortSignal(signal, stream)) {
      bytes = Buffer.concat([bytes, chunk as Buffer]);
      if (bytes.length > maxBytes) break;
    }
    return bytes;
  } catch (error) {
    signal.throwIfAborted();
    throw valueFileError(`the file can’t be read (${(error as NodeJS.ErrnoException).code})`);
  }
}
