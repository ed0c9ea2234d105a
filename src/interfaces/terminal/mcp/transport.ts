/**
 * Carries MCP messages as lines of JSON, with a size limit.
 *
 * The library's own stdio transport closes the connection when a line is too long, and sends no error for a line that it
 * can't parse. This one answers such a line with an error and continues with the next.
 */

import { setImmediate } from 'node:timers/promises';
import {
  isJSONRPCNotification,
  isJSONRPCRequest,
  type JSONRPCMessage,
  ProtocolErrorCode,
  parseJSONRPCMessage,
  type RequestId,
  serializeMessage,
  type Transport,
} from '@modelcontextprotocol/server';

export interface Streams {
  readonly input: AsyncIterable<Uint8Array>;
  readonly write: (text: string) => void;
}

export class LineTransport implements Transport {
  onmessage?: Transport['onmessage'];
  readonly #streams: Streams;
  readonly #ended = Promise.withResolvers<void>();
  /** The IDs of the requests that are neither answered nor cancelled. */
  readonly #pending = new Set<unknown>();
  /** Resolves when the client has closed the input. */
  readonly ended = this.#ended.promise;

  constructor(streams: Streams) {
    this.#streams = streams;
  }

  async start(): Promise<void> {
    this.#ended.resolve(this.#receiveAll());
  }

  async send(message: JSONRPCMessage): Promise<void> {
    if (!('method' in message)) this.#pending.delete(message.id);
    this.#streams.write(serializeMessage(message));
  }

  /** Does nothing, because the streams belong to the caller. */
  async close(): Promise<void> {}

  async #receiveAll(): Promise<void> {
    for await (const line of readLines(this.#streams.input)) {
      const message = this.#parse(line);
      if (message !== undefined) this.#deliver(message);
    }
    // Lets the library answer the last requests before the caller closes the connection.
    await setImmediate();
  }

  #parse(line: string | undefined): JSONRPCMessage | undefined {
    const { InvalidRequest, ParseError } = ProtocolErrorCode;
    try {
      if (line !== undefined) return parseJSONRPCMessage(JSON.parse(line));
      this.#sendError(InvalidRequest, `the message exceeds the limit of ${maxLineBytes} bytes`);
    } catch (error) {
      if (error instanceof SyntaxError) this.#sendError(ParseError, 'the line is not valid JSON');
      else this.#sendError(InvalidRequest, 'the line is not a valid JSON-RPC 2.0 request');
    }
    return undefined;
  }

  /** Refuses a request that reuses a pending ID: the library would run both, and could no longer cancel the first. */
  #deliver(message: JSONRPCMessage): void {
    if (isJSONRPCRequest(message)) {
      if (this.#pending.has(message.id)) {
        this.#sendError(
          ProtocolErrorCode.InvalidRequest,
          'a request with this id is still in progress',
          message.id,
        );
        return;
      }
      this.#pending.add(message.id);
    } else if (isJSONRPCNotification(message) && message.method === 'notifications/cancelled') {
      this.#pending.delete(message.params?.['requestId']);
    }
    this.onmessage?.(withHandshakeDefaults(message));
  }

  #sendError(code: ProtocolErrorCode, message: string, id?: RequestId): void {
    this.#streams.write(serializeMessage({ jsonrpc: '2.0', id, error: { code, message } }));
  }
}

/**
 * Adds defaults for `capabilities` and `clientInfo` to an `initialize` request. The MCP library requires both, but
 * clients that were written for an earlier release of Chatelaine may omit them.
 */
function withHandshakeDefaults(message: JSONRPCMessage): JSONRPCMessage {
  if (!isJSONRPCRequest(message) || message.method !== 'initialize') return message;
  const defaults = { capabilities: {}, clientInfo: { name: 'unknown', version: 'unknown' } };
  return { ...message, params: { ...defaults, ...message.params } };
}

/** The size limit for one message. No tool call needs this much. */
const maxLineBytes = 64 * 1024;

/** Yields each line, or undefined for a line that is too long. Never buffers more than the size limit. */
async function* readLines(input: AsyncIterable<Uint8Array>): AsyncGenerator<string | undefined> {
  let parts: Uint8Array[] = [];
  let length = 0;
  const add = (part: Uint8Array): void => {
    length += part.length;
    if (length <= maxLineBytes) parts.push(part);
    else parts = [];
  };
  for await (const chunk of input) {
    let from = 0;
    for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, from)) {
      add(chunk.subarray(from, end));
      yield length <= maxLineBytes ? Buffer.concat(parts).toString('utf8') : undefined;
      [parts, length, from] = [[], 0, end + 1];
    }
    add(chunk.subarray(from));
  }
}

const newline = 0x0a;
