/** The types of issuer. */

import type { IssuerType } from '../../ports/issuer-types.ts';
import { openAwsIam } from './aws-iam.ts';
import { openCloudflare } from './cloudflare.ts';
import { openCustom } from './custom/custom.ts';
import { openGarage } from './garage.ts';
import type { OpenIssuer } from './issuer.ts';
import { openMariadb } from './mariadb.ts';
import { openPostgresql } from './postgresql.ts';

const modules: Readonly<Record<IssuerType, OpenIssuer>> = {
  garage: openGarage,
  'aws-iam': openAwsIam,
  cloudflare: openCloudflare,
  postgresql: openPostgresql,
  mariadb: openMariadb,
  custom: openCustom,
};

export const issuerModules: ReadonlyMap<string, OpenIssuer> = new Map(Object.entries(modules));
