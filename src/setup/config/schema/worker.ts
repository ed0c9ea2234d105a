/** The `worker` section of the configuration. */

import { z } from 'zod';
import { Namespace, RoleName } from '../../../core/names/names.ts';
import { ChecksSection } from './checks.ts';
import { IssuersSection } from './issuers.ts';

export const WorkerSection = z.strictObject({
  namespace: Namespace.default('chatelaine-worker' as Namespace).meta({
    description:
      'Namespace of the worker. Anyone who can create a pod in it can read your secrets, so use it for nothing else.',
  }),
  role: RoleName.default('chatelaine-restore' as RoleName).meta({
    description: 'Vault role that the worker logs in with, in every configured Vault',
  }),
  issuers: IssuersSection.optional().meta({
    description:
      'Systems at which the worker replaces credentials. With the chart, set the value `worker.issuers` instead, which also installs their Jobs.',
  }),
  checks: ChecksSection.optional().meta({
    description:
      'Logins that prove that a value works. With the chart, set the value `worker.checks` instead, which also installs their Job.',
  }),
});
