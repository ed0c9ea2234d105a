/** Recognises the admin passwords that an app reads only at its first start, and that a login check could verify. */

import { upperSnakeCase } from '../core/text.ts';
import type { Product } from './product.ts';
import { findMentions, findProductByImage, products, withoutTag } from './products.ts';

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
  const named =
    running.find(
      (each) => each.adminPassword && each.server?.logins?.some(({ password }) => has(password)),
    ) ?? withAdmin.find(({ adminPassword }) => has(adminPassword));
  if (named !== undefined || !has(/^ADMIN_PASS(?:WORD)?$/)) return named;
  // A custom build of the app has its name in that of the image.
  const mentioned = images.flatMap((image) => findMentions(withoutTag(image).replace(/.*\//, '')));
  return [...running, ...mentioned.map(({ product }) => product)].find((each) => withAdmin.includes(each));
}
