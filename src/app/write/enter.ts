/** Collects the values that a person or a script provides to `chatelaine write`, and generates the others. */

import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Readable } from 'node:stream';
import type { LineKey } from '../../changes/entry/line.ts';
import { fileNotes } from '../../changes/entry/terminal.ts';
import type { Call } from '../../core/async/call.ts';
import { untilAborted } from '../../core/async/promises.ts';
import type { KeyName } from '../../core/names/names.ts';
import { looksLikeFile } from '../../core/products/private-keys.ts';
import { SecretValue } from '../../core/secret-value.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { decodeValue } from '../../keys/values/entered.ts';
import { generate, StoredRecipe } from '../../keys/values/generate.ts';
import { resolveUserPath } from '../connect/own-kubeconfig.ts';
import type { ReadOnlyOptions } from '../read-only/read-only.ts';
import { readText, valueInText } from '../value-file.ts';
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

const again = 'Run the line again.';

/** Collects every value before the first write. */
export async function enterValues(
  { line, files }: WriteArguments,
  entry: Entry,
): Promise<readonly Payload[]> {
  const asked = line.writes.flatMap(({ keys }) => keys).filter((key) => !key.recipe && !files.has(key));
  const piped = entry.questions.hasPerson ? undefined : await readPipedLines(entry, asked.length);
  async function ask(question: string, { name }: LineKey): Promise<string> {
    const text =
      piped === undefined
        ? await entry.questions.askHidden(`${question}. It won’t be shown.`)
        : piped.shift();
    if (text === undefined)
      throw refusal(
        'the input has several lines',
        `Save the value in a file, and add --from-file ${name}=FILE.`,
      );
    return text;
  }
  async function valueOf(key: LineKey, where: string): Promise<SecretValue> {
    const { name, recipe } = key;
    if (recipe !== undefined) return generate(StoredRecipe.parse(recipe), randomBytes);
    const file = files.get(key);
    if (file !== undefined) return toValue(entry, name, await readFile(entry, file, name));
    if (!looksLikeFile(name)) return toValue(entry, name, await ask(`Enter ${name} for ${where}`, key));
    // The name is hidden too, because people paste the content instead.
    const named = await ask(`Enter the name of a file that has ${name} for ${where}`, key);
    return toValue(entry, name, await readFile(entry, named, name));
  }
  const payloads: Payload[] = [];
  for (const write of line.writes) {
    const values = new Map<KeyName, SecretValue>();
    for (const key of write.keys) values.set(key.name, await valueOf(key, `${line.mount}/${write.path}`));
    payloads.push(enteredPayload(write, values));
  }
  return payloads;
}

async function toValue(entry: Entry, key: KeyName, text: string): Promise<SecretValue> {
  const { value, notes } = valueInText(text.replace(/^([^\r\n]*)[\r\n]+$/, '$1'));
  if (value === '') throw refusal(`the value of ${key} is empty`, again);
  // One clipboard carries both the line and the value.
  if (/^[^\n]{1,1000} write [^\n]* --after \d[^\n]*$/.test(value))
    throw refusal(
      `you pasted the command as the value of ${key}`,
      'Run the line again, and then copy the value.',
    );
  for (const note of notes) entry.warn(`${key}: ${fileNotes[note]}`);
  if (notes.includes('white-space')) await entry.confirm('Write it anyway?');
  return new SecretValue(value);
}

/** Threat: a forged line names one of the person's own files. The name is only shown once it is known to be a file's. */
async function readFile(entry: Entry, name: string, key: KeyName): Promise<string> {
  const file = name === '-' ? name : resolveUserPath(entry, name);
  if (file !== '-' && !canBeRead(file)) throw refusal(`there is no such file for ${key}`, again);
  if (file !== '-') await entry.confirm(`Read ${key} from ${file}?`);
  return readText(file, entry.input, entry.call, maxBytes);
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
  const text = decodeValue(await readUntilQuiet(entry, wanted), maxBytes);
  if (text === undefined) throw refusal('the input isn’t UTF-8 text', again);
  if (Buffer.byteLength(text) > maxBytes) throw refusal('the input is longer than 1 MiB', again);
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
  for (let lines = 0; bytes.length <= maxBytes; ) {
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
