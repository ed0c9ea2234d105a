/** The `proxy` section of the configuration. */

import { z } from 'zod';
import { secretSource, url } from './fields.ts';

export const ProxySection = z.strictObject({
  url: url.meta({
    description: 'URL of the proxy, such as `http://proxy.example.org:3128`. It must support `CONNECT`.',
  }),
  credentials: secretSource.optional().meta({
    description: 'Source of `USERNAME:PASSWORD` for the proxy: `file: /path` or `env: NAME`.',
  }),
  for: z
    .array(z.enum(['slack', 'git', 'vault', 'issuers', 'alertmanager']))
    .min(1)
    .default(['slack', 'git'])
    .meta({
      description:
        'The connections that use the proxy. Addresses of Kubernetes Services (`.svc`) never do. If you add `vault` or `issuers`, a proxy that inspects TLS can see secret values, and so can any proxy if the server’s URL starts with `http://`.',
    }),
});

export type ProxySection = z.infer<typeof ProxySection>;
