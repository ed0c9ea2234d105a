/** Reads HTTP request bodies within size limits. */

import type { IncomingMessage } from 'node:http';

export type Body =
  { readonly state: 'read'; readonly bytes: Buffer } | { readonly state: 'too-large' | 'busy' | 'broken' };

/** The size limit for one request body, including the multipart overhead. */
export const maxBodyBytes = 1024 * 1024;

/**
 * The size limit for all bodies being received at once. Threat: exhausting memory with many uploads that never
 * finish.
 */
const maxTotalBytes = 16 * 1024 * 1024;

/** The limit on concurrent uploads per link. It isn't per IP address, because all users behind an Ingress share one. */
const maxBodiesPerLink = 4;

/** Reads request bodies within limits per body, per link and in total. The HTTP server enforces the time limit. */
export class BodyReader {
  #pendingBytes = 0;
  readonly #pendingByLink = new Map<string, number>();

  /** Stops reading at the limit. Never throws. */
  async read(request: IncomingMessage, link?: string): Promise<Body> {
    if (link === undefined) return this.#read(request);
    const pending = this.#pendingByLink.get(link) ?? 0;
    if (pending >= maxBodiesPerLink) return { state: 'busy' };
    this.#pendingByLink.set(link, pending + 1);
    try {
      return await this.#read(request);
    } finally {
      const left = (this.#pendingByLink.get(link) ?? 1) - 1;
      if (left > 0) this.#pendingByLink.set(link, left);
      else this.#pendingByLink.delete(link);
    }
  }

  async #read(request: IncomingMessage): Promise<Body> {
    if (Number(request.headers['content-length'] ?? 0) > maxBodyBytes) return { state: 'too-large' };
    const chunks: Buffer[] = [];
    let size = 0;
    try {
      for await (const chunk of request as AsyncIterable<Buffer>) {
        size += chunk.length;
        this.#pendingBytes += chunk.length;
        chunks.push(chunk);
        if (size > maxBodyBytes) return { state: 'too-large' };
        if (this.#pendingBytes > maxTotalBytes) return { state: 'busy' };
      }
      return { state: 'read', bytes: Buffer.concat(chunks) };
    } catch {
      return { state: 'broken' };
    } finally {
      this.#pendingBytes -= size;
    }
  }
}
