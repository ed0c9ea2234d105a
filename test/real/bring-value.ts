import { FormData, fetch } from 'undici';
import { lineIn } from '../support/run-line.ts';
import { runWriteLine } from '../support/run-write.ts';
import type { RealCluster } from './servers/cluster.ts';

/** The one-time page's responses to opening it and to submitting the value. */
export interface PageSaid {
  readonly opened: string;
  readonly given: string;
}

/** Extracts the link to the one-time page from a user's messages. */
export function pageLinkIn(text: string): string {
  const url = /http:\/\/127\.0\.0\.1:\d+\/value\/[\w-]{43}/.exec(text)?.[0];
  if (url === undefined) throw new Error(`no link in: ${text}`);
  return url;
}

/** Submits the page's form as a browser would. */
export async function bringByPage(url: string, ...values: readonly string[]): Promise<PageSaid> {
  const opened = await (await fetch(url)).text();
  const form = new FormData();
  for (const [index, value] of values.entries()) form.set(`line-${index}`, value);
  const headers = { 'sec-fetch-site': 'same-origin' };
  const answer = await fetch(url, { method: 'POST', body: form, headers });
  return { opened, given: await answer.text() };
}

/** Runs a message's line in a terminal that is logged in to Vault, and enters each value at its prompt. */
export async function bringByHand(
  { vault }: Pick<RealCluster, 'vault'>,
  card: string,
  values: readonly string[],
): Promise<void> {
  const env = { BAO_ADDR: vault.address, BAO_TOKEN: vault.rootToken };
  const { code, text } = await runWriteLine(lineIn(card), { env, types: values });
  if (code !== 0) throw new Error(text);
}
