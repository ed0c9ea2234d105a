/** The types of issuer. */

import { openAwsIam } from './aws-iam.ts';
import { openCloudflare } from './cloudflare.ts';
import { openGarage } from './garage.ts';
import type { OpenIssuer } from './issuer.ts';
import { openMariadb } from './mariadb.ts';
import { openPostgresql } from './postgresql.ts';

export const issuerModules: ReadonlyMap<string, OpenIssuer> = new Map<string, OpenIssuer>([
  ['garage', openGarage],
  ['aws-iam', openAwsIam],
  ['cloudflare', openCloudflare],
  ['postgresql', openPostgresql],
  ['mariadb', openMariadb],
]);
