/** Recognises the admin passwords that an app reads only at its first start, and that a login check could verify. */

import { upperSnakeCase } from '../text.ts';
import type { Product } from './product.ts';
import { findProductByImage, products, withoutTag } from './products.ts';

export interface FirstStartApp {
  readonly app: string;
  /** The preset that tests its login. */
  readonly type: string;
}

const withAdmin = products.filter(({ adminPassword }) => adminPassword !== undefined);

/** `names` are those of one key: in Vault, in Secrets and in pods. `images` are those of its workloads. */
export function findFirstStartApp(
  names: readonly string[],
  images: readonly string[] = [],
): FirstStartApp | undefined {
  const { name, server } = findAppWithAdmin(names.map(upperSnakeCase), images) ?? {};
  return name === undefined || server === undefined ? undefined : { app: name, type: server.type };
}

export function findAppWithAdmin(
  variables: readonly string[],
  images: readonly string[],
): Product | undefined {
  const has = (pattern: RegExp | undefined): boolean => variables.some((each) => pattern?.test(each));
  if (!has(/PASS(?:WORD)?$/)) return undefined;
  const running = images.flatMap((image) => findProductByImage(image) ?? []);
  // A database's other logins have a protection of their own.
  const apps = running.filter(({ adminPassword, database }) => adminPassword && !database);
  const named =
    apps.find(({ server }) => server?.logins?.some(({ password }) => has(password))) ??
    withAdmin.find(({ adminPassword }) => has(adminPassword));
  if (named !== undefined || !variables.some(isPlainAdminPassword)) return named;
  return withAdmin.find((app) => running.includes(app) || images.some((image) => isBuildOf(app, image)));
}

export function isPlainAdminPassword(name: string): boolean {
  return /^ADMIN_PASS(?:WORD)?$/.test(upperSnakeCase(name));
}

/** A custom build of an app has the app's name in that of its image. */
function isBuildOf({ name, sharesName }: Product, image: string): boolean {
  return !sharesName && withoutTag(image).includes(name.toLowerCase());
}
