/** Loads the module for a type of issuer. Each row of `issuerTypes` has a file of the same name in types/. */

import { issuerTypes } from '../../ports/issuer-types.ts';
import { WorkerError } from '../error.ts';
import type { IssuerModule } from './issuer.ts';

/** Throws invalid-settings for an unknown type. */
export async function loadIssuer(type: string): Promise<IssuerModule> {
  if (!Object.hasOwn(issuerTypes, type)) throw new WorkerError('invalid-settings');
  // esbuild bundles every file that matches this pattern.
  return (await import(`./types/${type}.ts`)) as IssuerModule;
}
