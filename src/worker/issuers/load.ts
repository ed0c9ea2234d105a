/** Loads the module for a type of issuer. A Job only parses the one that it needs. */

import type { IssuerType } from '../../core/ports/issuer-types.ts';
import { type AppType, isAppType } from '../../core/presets/changes.ts';
import { WorkerError } from '../error.ts';
import type { IssuerModule } from './issuer.ts';

const modules: Readonly<Record<Exclude<IssuerType, AppType>, () => Promise<IssuerModule>>> = {
  garage: () => import('./types/garage.ts'),
  'aws-iam': () => import('./types/aws-iam.ts'),
  cloudflare: () => import('./types/cloudflare.ts'),
  postgresql: () => import('./types/postgresql.ts'),
  mariadb: () => import('./types/mariadb.ts'),
  custom: () => import('./types/custom.ts'),
};

/** Throws invalid-settings for an unknown type. */
export async function loadIssuer(type: string): Promise<IssuerModule> {
  if (isAppType(type)) return import('./types/app.ts');
  if (!Object.hasOwn(modules, type)) throw new WorkerError('invalid-settings');
  return modules[type as keyof typeof modules]();
}
