/** The key beside an app's password, which may contain it. */

import type { App } from './variants.ts';

export function copyKeyOf({ key, copy }: App): string | undefined {
  if (key !== 'REDIS_PASSWORD') return undefined;
  return copy === 'under another name' ? 'QUEUE' : 'REDIS_URL';
}

/** Whether the names suggest a copy, rightly or not. */
export function suggestsCopy(app: App): boolean {
  return copyKeyOf(app) === 'REDIS_URL';
}

export function copyOf({ name, copy }: App, password: string): string {
  return copy === 'URL without it' ? `redis://${name}.example` : `redis://:${password}@${name}.example`;
}

export function withoutCopies(text: string): string {
  return text.replaceAll(/redis:\/\/:[^@]*@/g, '');
}
