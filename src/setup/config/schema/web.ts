/** The `web` section of the configuration. */

import { z } from 'zod';
import { portNumber, url } from './fields.ts';

/**
 * The URL of the one-time page. Threats: values are sent unencrypted, or an Ingress rewrites the page's path and
 * breaks its links.
 */
const publicUrl = url
  .refine(
    (text) => text.startsWith('https:') || /^http:\/\/(?:127\.0\.0\.1|localhost)(?::|\/|$)/.test(text),
    'must use https, because people submit secret values to it',
  )
  .refine((text) => !URL.canParse(text) || new URL(text).pathname === '/', 'must be a URL without a path')
  .refine((text) => !/[?#]/.test(text), 'must be a URL without a path');

export const Web = z
  .strictObject({
    port: portNumber.meta({ description: 'Port for health checks. Don’t expose it outside the cluster.' }),
    page: z
      .strictObject({
        port: portNumber
          .default(8081)
          .meta({ description: 'Dedicated port for the page. Expose it with an Ingress.' }),
        publicUrl: publicUrl.meta({
          description:
            'Public URL of the page, such as https://secrets.example.org. Terminate TLS at your ingress. Plain HTTP is only allowed for localhost.',
        }),
      })
      .optional()
      .meta({
        description:
          'Web page where users enter secret values. The `/secret set` command replies with a single-use link to this page. If unset, the reply shows a `chatelaine write` command for writing the value instead.',
      }),
    metrics: z
      .strictObject({
        port: portNumber.default(8083).meta({
          description:
            'Dedicated port for metrics. Only Prometheus should be able to reach it. The path is `/metrics`.',
        }),
      })
      .optional()
      .meta({ description: 'Prometheus metrics. If unset, no metrics are collected.' }),
  })
  .superRefine(({ port: health, page, metrics }, context) => {
    const refuse = (part: string, other: string): void =>
      context.addIssue({
        code: 'custom',
        path: [part, 'port'],
        message: `must be different from ${other}`,
      });
    if (page?.port === health) refuse('page', 'web.port');
    if (metrics?.port === health) refuse('metrics', 'web.port');
    else if (metrics !== undefined && metrics.port === page?.port) refuse('metrics', 'web.page.port');
  });
