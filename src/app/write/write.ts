/**
 * Runs `chatelaine write`, which enters or copies values with the person's own logins. Threat: the line comes from a
 * forged message. So it only names what to write, and the command shows what that means before it reads a value.
 */

import type { WriteLine } from '../../changes/entry/line.ts';
import { capitalise } from '../../core/cards/card.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { say } from '../../core/cards/message.ts';
import { adviceOf, amendError, type ChatelaineError, isKnownError } from '../../core/errors.ts';
import type { KeyPath } from '../../core/ports/vault.ts';
import { looksLikeFile } from '../../core/products/private-keys.ts';
import { quote } from '../../core/sanitize.ts';
import { listInProse } from '../../core/text.ts';
import { openQuestions } from '../../interfaces/terminal/questions.ts';
import { renderCard, type TerminalStyle } from '../../interfaces/terminal/render-card.ts';
import { exitCodes } from '../../interfaces/terminal/result.ts';
import { withIgnoredVariables } from '../connect/ignored-variables.ts';
import { readWriteArguments, type WriteArguments } from './arguments.ts';
import {
  describeUnchecked,
  neededAccess,
  planCard,
  readersCard,
  resultCard,
  type Unchecked,
} from './cards.ts';
import { checkLine } from './check.ts';
import { type ClusterOptions, type OwnCluster, openOwnCluster } from './cluster.ts';
import { readCopiedValues } from './copy.ts';
import { type Entry, enterValues, keysToEnter } from './enter.ts';
import { askAgain, refusal, withoutCli } from './errors.ts';
import type { Payload } from './payloads.ts';
import { sendPayloads } from './send.ts';
import { type OwnVault, openOwnVault } from './vault.ts';

export interface WriteOptions extends ClusterOptions, Pick<Entry, 'input'> {
  readonly write: (text: string) => void;
  readonly writeError: (text: string) => void;
  /** Turns the terminal's echo off, and discards what is typed until a question opens. */
  readonly silence?: () => void;
  /** Is asked after the last question. If it refuses, it tells the person why. */
  readonly mayWrite?: (() => Promise<boolean>) | undefined;
  readonly style: TerminalStyle;
  readonly signal: AbortSignal;
}

type Session = WriteOptions & Entry;

/** Prints the result or the error, and returns the exit code. */
export async function runWrite(options: WriteOptions, words: readonly string[]): Promise<number> {
  let request: WriteArguments | undefined;
  // A value may be pasted as soon as there is output. With `--yes` and no value to enter, only a question takes the
  // terminal. Threat: `--yes` doesn't answer that question, because a forged line could include it.
  const writeError = (text: string): void => {
    if (!words.includes('--yes') || (request && keysToEnter(request).length > 0)) options.silence?.();
    options.writeError(text);
  };
  try {
    request = readWriteArguments(words);
    return await connectAndWrite(openSession({ ...options, writeError }), request);
  } catch (thrown) {
    // The signal's reason comes from the main bundle, so it isn't a known error here.
    const error = withIgnoredVariables(thrown === options.signal.reason ? stopped() : thrown, options.env);
    if (!isKnownError(error)) throw error;
    writeError(renderCard(errorCard(aboutPerson(error)), options.style));
    return request === undefined ? exitCodes.usage : exitCodes.failed;
  }
}

function stopped(): ChatelaineError {
  return refusal('you stopped the command', 'To write the values, run the line again.', 'cancelled');
}

/** The Vault client's errors are written for the bot. */
function aboutPerson(error: ChatelaineError): ChatelaineError {
  const check = error.status === undefined ? 'Check Vault’s address, and try again.' : adviceOf(error);
  if (error.code === 'vault-unreachable') return amendError(error, { next: say`${check} ${withoutCli}` });
  if (error.code !== 'vault-denied') return error;
  const next =
    'Log in with the Vault CLI, with a token that may read the source, and create or patch the path.';
  return amendError(error, { problem: `Vault refused your token while ${error.activity}`, next });
}

function openSession(options: WriteOptions): Session {
  const { input, writeError, signal } = options;
  // Redirecting the output must not skip a question, so only the input counts.
  const hasPerson = input.isTTY === true;
  const questions = openQuestions({ ...options, write: writeError, hasPerson, interrupted: stopped });
  return {
    ...options,
    questions,
    call: { signal, requestId: 'write' },
    warn: (title) => questions.show({ state: 'warning', title }),
    async confirm(question) {
      if (hasPerson && !(await questions.confirm(question))) throw stopped();
    },
  };
}

async function connectAndWrite(session: Session, request: WriteArguments): Promise<number> {
  const { line } = request;
  const vault = await openOwnVault(session, line);
  let opened: OwnCluster | undefined;
  const cluster = (): OwnCluster => (opened ??= openOwnCluster(session, session.call));
  try {
    const { unchecked, externalSecrets } = await checkLine(line, vault, cluster);
    const existing = await readExistingKeys(line, vault);
    const doubts = [...unchecked, ...([...existing.values()].includes(undefined) ? (['keys'] as const) : [])];
    session.questions.show(planCard(line, vault, cluster));
    const informed = withReaders(session, request, cluster);
    await getConsent(line.source ? informed : session, request, doubts);
    const payloads = await (line.source === undefined
      ? enterValues(request, informed)
      : readCopiedValues(line, { ...session, vault, cluster, externalSecrets }));
    for (const payload of payloads) assertReplacesNothing(line, payload, existing.get(payload.write.path));
    return await finish(session, vault, line, payloads);
  } finally {
    await Promise.all([vault.connection.transport.close(), opened?.close()]);
  }
}

/** Only an entered value and a repair may replace a value. Check-and-set keeps the answer true until the write. */
async function readExistingKeys(
  { writes, source, isRepair }: WriteLine,
  vault: OwnVault,
): Promise<ReadonlyMap<string, readonly KeyPath[] | undefined>> {
  const adding = writes.filter(
    ({ after, keys }) =>
      after > 0 && !isRepair && (source !== undefined || keys.some(({ recipe }) => recipe)),
  );
  return new Map(await Promise.all(adding.map(async ({ path }) => [path, await vault.keys(path)] as const)));
}

function assertReplacesNothing(
  { source, mount }: WriteLine,
  { write, keys }: Payload,
  existing: readonly KeyPath[] = [],
): void {
  const added = source
    ? keys.map((name) => [name])
    : write.keys
        .filter(({ recipe }) => recipe)
        .map(({ name, isNested }) => (isNested ? name.split('.') : [name]));
  // A value also replaces an object of its name, and an object a value.
  const overlaps = (a: KeyPath, b: KeyPath): boolean =>
    a.slice(0, b.length).every((each, at) => each === b[at]);
  const key = added.find((each) => existing.some((other) => overlaps(each, other)))?.join('.');
  if (key !== undefined)
    throw refusal(
      `${mount}/${write.path} already has ${quote(key, 253)}, and this line may only add it`,
      askAgain,
    );
}

/** Shows who reads the paths before the first question about a copy or a file. So a prompt never waits for the cluster. */
function withReaders(session: Session, { line, files }: WriteArguments, cluster: () => OwnCluster): Session {
  const mayNameFile = line.writes.some(({ keys }) => keys.some(({ name }) => looksLikeFile(name)));
  if (!session.questions.hasPerson || !(line.source || files.size > 0 || mayNameFile)) return session;
  async function show(): Promise<void> {
    try {
      for (const [path, found] of await cluster().readers(line))
        session.questions.show(readersCard(`${line.mount}/${path}`, cluster().context, found));
    } catch {
      session.signal.throwIfAborted();
      for (const { path } of line.writes)
        session.warn(`Can’t tell which namespaces read ${line.mount}/${path}`);
    }
  }
  let shown: Promise<void> | undefined;
  return { ...session, confirm: (question) => (shown ??= show()).then(() => session.confirm(question)) };
}

async function getConsent(
  session: Session,
  { line, yes }: WriteArguments,
  doubts: readonly Unchecked[],
): Promise<void> {
  const isCopy = line.source !== undefined;
  const doubt = doubts.length === 0 ? undefined : describeUnchecked(doubts);
  if (!session.questions.hasPerson) assertScriptMayWrite(line, yes, doubts);
  if (doubt !== undefined) session.warn(capitalise(doubt));
  // Entering a value confirms its path.
  const hasSilentPath = line.writes.some(({ keys }) => keys.every(({ recipe }) => recipe !== undefined));
  if (isCopy || hasSilentPath || doubt !== undefined) await session.confirm('Continue?');
}

/** A person is asked about each doubt. A script can't be, so it stops, before it reads any input. */
function assertScriptMayWrite(line: WriteLine, yes: boolean, doubts: readonly Unchecked[]): void {
  // In the right Vault, an entered value and a copy that replaces nothing can't lose a value, whatever the versions are.
  const mayReplace = line.isRepair && line.writes.some(({ after }) => after > 0);
  const blocking = doubts.filter((each) => each !== 'versions' || mayReplace);
  if (blocking.length > 0)
    throw refusal(
      `Chatelaine ${describeUnchecked(blocking)}`,
      `That needs ${listInProse(blocking.map((each) => neededAccess[each]))}. Or ask for a new line, or run this one in a terminal, which asks instead.`,
    );
  if (line.source !== undefined && !yes)
    throw refusal('there is no terminal to confirm the copy', 'Run the line in a terminal, or add --yes.');
}

async function finish(
  session: Session,
  vault: OwnVault,
  line: WriteLine,
  payloads: readonly Payload[],
): Promise<number> {
  const { filled = [], empty = [] } = Object.groupBy(payloads, ({ keys }) =>
    keys.length > 0 ? 'filled' : 'empty',
  );
  if (filled.length === 0)
    throw refusal('the source has none of the keys', 'Check the source, and the ExternalSecret.');
  if ((await session.mayWrite?.()) === false) return exitCodes.failed;
  session.signal.throwIfAborted();
  const written = await sendPayloads(vault, line, filled);
  const skipped = empty.map(({ write }) => `${line.mount}/${write.path}`);
  session.write(renderCard(resultCard(written, skipped), session.style));
  return skipped.length > 0 ? exitCodes.partial : exitCodes.done;
}
