/** Collects the values that a person or a script provides to `chatelaine write`, and generates the others. */

import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Readable } from 'node:stream';
import type { LineKey, WriteLine } from '../../changes/entry/line.ts';
import { type FileValue, fileNotes } from '../../changes/entry/terminal.ts';
import type { Call } from '../../core/async/call.ts';
import { untilAborted } from '../../core/async/promises.ts';
import type { KeyName } from '../../core/names/names.ts';
import { looksLikeFile, oneLineFormatOf } from '../../core/products/private-keys.ts';
import { SecretValue } from '../../core/secret-value.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { generate, StoredRecipe } from '../../keys/values/generate.ts';
import { resolveUserPath } from '../connect/own-kubeconfig.ts';
import type { ReadOnlyOptions } from '../read-only/read-only.ts';
import { again, collectValue, decodeInput, readText, valueInText } from '../value-file.ts';
import type { WriteArguments } from './arguments.ts';
import { refusal } from './errors.ts';
import { enteredPayload, type Payload } from './payloads.ts';

export interface Entry extends Pick<ReadOnlyOptions, 'env' | 'folder' | 'clock'> {
  readonly input: Readable & { readonly isTTY?: boolean };
  readonly questions: Questions;
  readonly call: Call;
  /** Throws unless the person agrees. A script isn't asked. */
  confirm(question: string): Promise<void>;
  readonly warn: (text: string) => void;
}

/** Neither a Secret nor an entry of Vault's Raft log can hold more. */
const maxBytes = 1024 * 1024;

/** Lists the keys whose values come from a prompt or a pipe. */
export function keysToEnter({ line, files }: WriteArguments): readonly LineKey[] {
  if (line.source !== undefined) return [];
  return line.writes.flatMap(({ keys }) => keys).filter((key) => !key.recipe && !files.has(key));
}

/** Collects every value before the first write. */
export async function enterValues(args: WriteArguments, entry: Entry): Promise<readonly Payload[]> {
  const { line, files, yes } = args;
  const piped = entry.questions.hasPerson ? [] : await readPipedLines(entry, keysToEnter(args).length);
  async function valueOf(key: LineKey, where: string): Promise<SecretValue> {
    const { name, recipe } = key;
    if (recipe !== undefined) return generate(StoredRecipe.parse(recipe), randomBytes);
    const isFile = files.has(key) || looksLikeFile(name);
    const format = files.has(key) ? undefined : oneLineFormatOf(name);
    const fileOrValue = `the name of a file that has ${name} for ${where}${format ? ', or paste a one-line value' : ''}`;
    const request = {
      what: isFile ? fileOrValue : `${name} for ${where}`,
      given: files.get(key) ?? piped.shift(),
      fileAdvice: `Save the value in a file, and add --from-file ${name}=FILE.`,
      isGuided: entry.questions.hasPerson && !yes,
    };
    const { value, notes } = await collectValue(entry.questions, request, async (text) => {
      const isValue = !isFile || (format?.test(text.trim()) && !findFile(entry, text));
      return toValue(line, name, isValue ? text : await readFile(entry, text, name));
    });
    for (const note of notes) entry.warn(`${name}: ${fileNotes[note]}`);
    return value;
  }
  const payloads: Payload[] = [];
  for (const write of line.writes) {
    const values = new Map<KeyName, SecretValue>();
    for (const key of write.keys) values.set(key.name, await valueOf(key, `${line.mount}/${write.path}`));
    payloads.push(enteredPayload(write, values));
  }
  return payloads;
}

/** Unlike `set --from-file`, which promises the exact text, this drops blank lines after a single line. */
function toValue({ mount, writes }: WriteLine, key: KeyName, text: string): FileValue {
  const { value, notes } = valueInText(text.replace(/^([^\r\n]*)[\r\n]+$/, '$1'));
  if (value === '') throw refusal(`the value of ${key} is empty`, again);
  // This is UTF-16 without a byte order mark. Other NULs only get a warning, because a mounted file may have them.
  if (value.includes('\0') && value.split('\0').every((part) => part.length <= 1))
    throw refusal(`the value of ${key} has a NUL beside every character`, 'Save it as UTF-8 text.');
  // One clipboard carries both the line and the value. Every line has a path, but not every line has a request.
  const words = new Set(value.includes('\n') ? [] : value.split(/\s/));
  if (words.has('--after') && writes.some(({ path }) => words.has(`${mount}/${path}`)))
    throw refusal(`you pasted the command as the value of ${key}`, `${again} Then copy the value.`);
  return { value: new SecretValue(value), notes };
}

/** Threat: a forged line names one of the person's own files. The name is only shown once it is known to be a file's. */
async function readFile(entry: Entry, name: string, key: KeyName): Promise<string> {
  const file = name === '-' ? name : findFile(entry, name);
  const advice = `Check the file’s name, or pipe the value in and add --from-file ${key}=- to the line.`;
  if (file === undefined) throw refusal(`there is no such file for ${key}`, advice);
  if (file !== '-') await entry.confirm(`Read ${key} from ${file}?`);
  return readText(file, entry.input, entry.call, maxBytes);
}

/** A terminal quotes or escapes the name of a file that is dragged into it, and adds a space. */
function findFile(entry: Entry, name: string): string | undefined {
  const unquoted = name.trim().replace(/^(?:& )?(['"])(.*)\1$/, '$2');
  const names = [name, unquoted, unquoted.replace(/'\\(')'|\\(.)/g, '$1$2')];
  return names.map((each) => resolveUserPath(entry, each)).find(canBeRead);
}

function canBeRead(file: string): boolean {
  try {
    return !statSync(file).isDirectory();
  } catch {
    return false;
  }
}

/** Reads one line for each key. Throws if there are more, so that a value with several lines isn't cut. */
async function readPipedLines(entry: Entry, wanted: number): Promise<string[]> {
  if (wanted === 0) return [];
  const text = decodeInput(await readUntilQuiet(entry, wanted), maxBytes, again);
  const lines = text.replace(/[\r\n]+$/, '').split(/\r\n|\r|\n/);
  if (lines.length === wanted) return lines;
  throw refusal(
    `the input has ${lines.length > wanted ? 'more' : 'fewer'} lines than there are keys to enter`,
    'Pipe in one line for each key. For a value with several lines, add --from-file KEY=FILE.',
  );
}

/** A script may leave its end of the pipe open, so the input also ends a second after the last line that is needed. */
async function readUntilQuiet({ input, clock, call }: Entry, wanted: number): Promise<Buffer> {
  const chunks = input.iterator() as AsyncIterator<Buffer, undefined>;
  let bytes = Buffer.alloc(0);
  for (let lines = 0; bytes.length <= maxBytes;) {
    const quiet = lines < wanted ? [] : [clock.sleep(1_000)];
    const chunk = await untilAborted(
      Promise.race([chunks.next().then(({ value }) => value), ...quiet]),
      call.signal,
    );
    if (chunk === undefined) break;
    bytes = Buffer.concat([bytes, chunk]);
    lines += chunk.filter((byte) => byte === 0x0a).length;
  }
  input.destroy();
  return bytes;
}
