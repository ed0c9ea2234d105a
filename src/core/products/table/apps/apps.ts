/** Joins the table's rows for self-hosted apps. */

import type { Product } from '../../product.ts';
import { backups } from './backups.ts';
import { chat } from './chat.ts';
import { development } from './development.ts';
import { home } from './home.ts';
import { media } from './media.ts';
import { monitoring } from './monitoring.ts';
import { network } from './network.ts';
import { office } from './office.ts';
import { signOn } from './sign-on.ts';

export const selfHostedApps: readonly Product[] = [
  ...signOn,
  ...development,
  ...monitoring,
  ...network,
  ...media,
  ...home,
  ...office,
  ...chat,
  ...backups,
];
