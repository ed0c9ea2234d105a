/** What an owner does in Vault with their own login. */

import { copyKeyOf, copyOf } from '../generate/copies.ts';
import type { App } from '../generate/variants.ts';
import type { Mocks } from './world.ts';

/** Like `vault kv patch`. An undefined value removes its key. */
export function patch({ vault }: Mocks, path: string, values: Record<string, string | undefined>): void {
  const merged = Object.entries({ ...vault.read(path)?.data, ...values });
  vault.write(path, Object.fromEntries(merged.filter(([, value]) => value !== undefined)), 'ada');
}

/** A value that no version has had, and that contains no other. */
export function newValue({ historyOf }: Mocks, path: string, key: string): string {
  return `entered.${path.replaceAll('/', '.')}.${key}.v${historyOf(path).length + 1}.value`;
}

/** Gives the app's key a new value, in its copy too. */
export function replaceValue(mocks: Mocks, path: string, app: App): void {
  const [value, copyKey] = [newValue(mocks, path, app.key), copyKeyOf(app)];
  patch(mocks, path, { [app.key]: value, ...(copyKey && { [copyKey]: copyOf(app, value) }) });
}

/** Like `vault kv rollback`. Returns false if the version can't be read. */
export function rollBack({ vault }: Mocks, path: string, version: number): boolean {
  const old = vault.read(path, version);
  if (old === undefined || old.deleted) return false;
  vault.write(path, old.data, 'ada');
  return true;
}

export function markVersion(
  mocks: Mocks,
  verb: 'delete' | 'undelete' | 'destroy',
  path: string,
  version: number,
): Promise<void> {
  return post(mocks, `${verb}/${path}`, { versions: [version] });
}

/** Like `vault kv metadata delete`, which removes every version. */
export function deletePath(mocks: Mocks, path: string): Promise<void> {
  return send(mocks, `metadata/${path}`, { method: 'DELETE' });
}

export function post(mocks: Pick<Mocks, 'vault'>, endpoint: string, body: object): Promise<void> {
  return send(mocks, endpoint, { method: 'POST', body: JSON.stringify(body) });
}

async function send({ vault }: Pick<Mocks, 'vault'>, endpoint: string, request: RequestInit): Promise<void> {
  const headers = { 'x-vault-token': vault.rootToken };
  const response = await fetch(`${vault.url}/v1/kv/${endpoint}`, { ...request, headers });
  if (!response.ok) throw new Error(`Vault answered ${response.status} to kv/${endpoint}`);
}

/** The version that a request's `kv rollback` command goes back to. */
export function rollbackIn(text: string): number | undefined {
  const version = /kv rollback .*-version=(\d+)/.exec(text)?.[1];
  return version === undefined ? undefined : Number(version);
}
