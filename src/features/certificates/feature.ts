/** The renewal and status of cert-manager’s certificates. */

import type { Feature } from '../feature.ts';
import { certificatesOnHome, listCertificates } from './list.ts';
import { renew, renewCertificate } from './renew/renew.ts';
import { showCertificate } from './status-cards.ts';

export const certificatesFeature: Feature = {
  name: 'certificates',
  operations: () => [renew],
  homeSections: [certificatesOnHome],
  commandParts: { listCertificates, renewCertificate, showCertificate },
};
