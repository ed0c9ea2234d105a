/** The renewal and status of cert-manager’s certificates. */

import type { Feature } from '../feature.ts';
import { renew, renewCertificate } from './renew/renew.ts';
import { showCertificate } from './status-cards.ts';

export const certificatesFeature: Feature = {
  name: 'certificates',
  operations: () => [renew],
  commandParts: { renewCertificate, showCertificate },
};
