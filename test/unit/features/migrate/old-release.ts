import { readdirSync, readFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';

/* The frozen samples of release d520297, and a scripted admin for `chatelaine migrate`. */

export interface SampleLease {
  readonly metadata: {
    readonly name: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly annotations: Readonly<Record<string, string>>;
  };
  readonly spec: { readonly holderIdentity: string; readonly renewTime: string };
}

export interface SamplePull {
  readonly number: number;
  readonly title: string;
  readonly body: string;
  readonly branch: string;
  readonly message: string;
  readonly files: Readonly<Record<string, string>>;
}

const directory = new URL('../../../scenarios/compat/d520297/stored/', import.meta.url);

function readSample(path: string): unknown {
  return JSON.parse(readFileSync(new URL(path, directory), 'utf8'));
}

export const capturedAt = Date.parse((readSample('about.json') as { capturedAt: string }).capturedAt);

export const oldPulls = readSample('pull-requests.json') as readonly SamplePull[];

export const oldLeases = readdirSync(new URL('leases/', directory)).map(
  (file) => readSample(`leases/${file}`) as SampleLease,
);

/** Gets the text printed since the last answer. Undefined ends the input, and null leaves the question open. */
export type Answerer = (shown: string) => string | undefined | null;

/** Signs what can be signed, deletes the rest, and confirms. */
export const acceptAll: Answerer = (shown) => /\((\w+), [\w, ]+\): $/.exec(shown)?.[1];

/** Like `acceptAll`, except for questions whose text contains one of the keys. */
export function except(answers: Readonly<Record<string, string | undefined>>): Answerer {
  return (shown) => {
    const match = Object.entries(answers).find(([text]) => shown.includes(text));
    return match === undefined ? acceptAll(shown) : match[1];
  };
}

export interface ScriptedTerminal {
  readonly input: PassThrough & { isTTY: boolean };
  readonly write: (text: string) => void;
  readonly printed: () => string;
}

export function scriptedTerminal(answer: Answerer): ScriptedTerminal {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  let printed = '';
  let answered = 0;
  return {
    input,
    printed: () => printed,
    write(text) {
      printed += text;
      if (!text.endsWith('): ')) return;
      const line = answer(printed.slice(answered));
      answered = printed.length;
      if (line === undefined) input.end();
      else if (line !== null) input.write(`${line}\n`);
    },
  };
}
