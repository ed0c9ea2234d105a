/** The types of issuer. */

import type { IssuerType } from '../../ports/issuer-types.ts';
import type { OpenIssuer } from './issuer.ts';
import { openAwsIam } from './types/aws-iam.ts';
import { openCloudflare } from './types/cloudflare.ts';
import { openCustom } from './types/custom.ts';
import { openGarage } from './types/garage.ts';
import { openMariadb } from './types/mariadb.ts';
import { openPostgresql } from './types/postgresql.ts';

const modules: Readonly<Record<IssuerType, OpenIssuer>> = {
  garage: openGarage,
  'aws-iam': openAwsIam,
  cloudflare: openCloudflare,
  postgresql: openPostgresql,
  mariadb: openMariadb,
  custom: openCustom,
};

export const issuerModules: ReadonlyMap<string, OpenIssuer> = new Map(Object.entries(modules));
