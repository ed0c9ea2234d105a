/**
 * Runs `chatelaine write`, which enters or copies values with the person's own logins. Threat: the line comes from a
 * forged message. So it only names what to write, and the command shows what that means before it reads a value.
 */

import type { WriteLine } from '../../changes/entry/line.ts';
import { capitalise } from '../../core/cards/card.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { amendError, type ChatelaineError, isKnownError } from '../../core/errors.ts';
import type { KeyPath } from '../../core/ports/vault.ts';
import { quote } from '../../core/sanitize.ts';
import { openQuestions } from '../../interfaces/terminal/questions.ts';
import { renderCard, type TerminalStyle } from '../../interfaces/terminal/render-card.ts';
import { exitCodes } from '../../interfaces/terminal/result.ts';
import { withIgnoredVariables } from '../connect/ignored-variables.ts';
import { readWriteArguments, type WriteArguments } from './arguments.ts';
import { describeUnchecked, planCard, resultCard, type Surroundings, type Unchecked } from './cards.ts';
import { checkLine } from './check.ts';
import { type ClusterOptions, type OwnCluster, openOwnCluster } from './cluster.ts';
import { readCopiedValues } from './copy.ts';
import { type Entry, enterValues } from './enter.ts';
import { askAgain, refusal } from './errors.ts';
import type { Payload } from './payloads.ts';
import { sendPayloads } from './send.ts';
import { type OwnVault, openOwnVault } from './vault.ts';

export interface WriteOptions extends ClusterOptions, Pick<Entry, 'input'> {
  readonly write: (text: string) => void;
  readonly writeError: (text: string) => void;
  readonly style: TerminalStyle;
  readonly signal: AbortSignal;
}

type Session = WriteOptions & Entry;

/** Prints the result or the error, and returns the exit code. */
export async function runWrite(options: WriteOptions, words: readonly string[]): Promise<number> {
  let request: WriteArguments | undefined;
  try {
    request = readWriteArguments(words);
    return await connectAndWrite(openSession(options), request);
  } catch (thrown) {
    // The signal's reason comes from the main bundle, so it isn't a known error here.
    const error = withIgnoredVariables(thrown === options.signal.reason ? stopped() : thrown, options.env);
    if (!isKnownError(error)) throw error;
    options.writeError(renderCard(errorCard(aboutPerson(error)), options.style));
    return request === undefined ? exitCodes.usage : exitCodes.failed;
  }
}

function stopped(): ChatelaineError {
  return refusal('you stopped the command', 'To write the values, run the line again.', 'cancelled');
}

/** The Vault client's error blames the bot's policy. */
function aboutPerson(error: ChatelaineError): ChatelaineError {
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
  const vault = openOwnVault(session.env, line.mount, session.clock, session.call);
  let cluster: OwnCluster | undefined;
  try {
    cluster = line.source?.kind === 'secrets' ? openOwnCluster(session, session.call) : undefined;
    const { unchecked, externalSecrets } = await checkLine(line, vault, cluster);
    const existing = await readExistingKeys(line, vault);
    const doubts = [...unchecked, ...([...existing.values()].includes(undefined) ? (['keys'] as const) : [])];
    session.questions.show(planCard(line, { ...vault, ...(await findReaders(session, line, cluster)) }));
    await getConsent(session, request, doubts);
    const payloads = await (line.source === undefined
      ? enterValues(request, session)
      : readCopiedValues(line, { ...session, vault, cluster, externalSecrets }));
    for (const payload of payloads) assertReplacesNothing(line, payload, existing.get(payload.write.path));
    return await finish(session, vault, line, payloads);
  } finally {
    await Promise.all([vault.connection.transport.close(), cluster?.close()]);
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

/** A person shouldn't wait long for a cluster that the command doesn't need. */
const readersTimeoutMs = 10_000;

/** A script has nobody to show them to. */
async function findReaders(
  session: Session,
  { mount, writes }: WriteLine,
  opened: OwnCluster | undefined,
): Promise<Pick<Surroundings, 'context' | 'readers'>> {
  let cluster = opened;
  try {
    if (!session.questions.hasPerson) return { context: cluster?.context };
    cluster ??= openOwnCluster(session, session.call);
    const signal = AbortSignal.any([session.signal, AbortSignal.timeout(readersTimeoutMs)]);
    const paths = writes.map(({ path }) => path);
    return {
      context: cluster.context,
      readers: await cluster.readers(mount, paths, { ...session.call, signal }),
    };
  } catch {
    session.signal.throwIfAborted();
    return { context: cluster?.context };
  } finally {
    if (opened === undefined) await cluster?.close();
  }
}

async function getConsent(
  session: Session,
  { line, yes }: WriteArguments,
  doubts: readonly Unchecked[],
): Promise<void> {
  const isCopy = line.source !== undefined;
  const doubt = doubts.length === 0 ? undefined : describeUnchecked(doubts);
  if (isCopy && !session.questions.hasPerson) {
    if (doubt !== undefined)
      throw refusal(`Chatelaine ${doubt}`, 'Run the line in a terminal, which asks instead.');
    if (!yes)
      throw refusal('there is no terminal to confirm the copy', 'Run the line in a terminal, or add --yes.');
  }
  if (doubt !== undefined) session.warn(capitalise(doubt));
  // Entering a value confirms its path.
  const hasSilentPath = line.writes.some(({ keys }) => keys.every(({ recipe }) => recipe !== undefined));
  if (isCopy || hasSilentPath || doubt !== undefined) await session.confirm('Continue?');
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
  session.signal.throwIfAborted();
  const written = await sendPayloads(vault, line, filled);
  const skipped = empty.map(({ write }) => `${line.mount}/${write.path}`);
  session.write(renderCard(resultCard(written, skipped), session.style));
  return skipped.length > 0 ? exitCodes.partial : exitCodes.done;
}
