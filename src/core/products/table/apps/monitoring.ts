/** The table's rows for monitoring apps. */

import { adminLogin, type Product } from '../../product.ts';
import { laravel, secretKeyOf } from './rows.ts';

export const monitoring: readonly Product[] = [
  {
    name: 'Grafana',
    aliases: 'GF',
    image: /(?:^|\/)grafana(?:-oss|-enterprise)?$/,
    sharesName: true,
    keys: { data: 'SECRET_KEY' },
    refused: secretKeyOf(/grafana\/grafana/),
    tokens: { page: 'Administration → Users and access → Service accounts' },
    adminPassword: /^GF_SECURITY_ADMIN_PASSWORD$/,
    server: {
      type: 'grafana',
      port: 3000,
      logins: [adminLogin(/^GF_SECURITY_ADMIN_PASSWORD$/, 'admin', /^(?:GF_)?SECURITY_ADMIN_USER$/)],
    },
  },
  // Both reread most `*_file` settings, but not their configuration.
  { name: 'Prometheus', mountedValue: 'mostly-reread' },
  { name: 'Alertmanager', mountedValue: 'mostly-reread' },
  // It reads a `HOMEPAGE_FILE_` variable's file whenever it loads its configuration, which it does for each request.
  { name: 'Homepage', mountedValue: 'reread' },
  {
    name: 'Healthchecks',
    keys: {
      data: 'SECRET_KEY DJANGO_SECRET_KEY',
      issued: 'UUID PING_KEY URL',
      sources: ['healthchecks/healthchecks:hc/accounts/models.py'],
    },
  },
  { name: 'Uptime Kuma', tokens: { page: 'Settings → API Keys' } },
  { name: 'Gotify', keys: { 'first-start': 'DEFAULTUSER_PASS' }, tokens: { page: 'Apps' } },
  { name: 'ntfy', keys: { login: 'TOPIC' }, tokens: { page: 'Account → Access tokens' } },
  { name: 'Graylog', keys: { data: 'PASSWORD_SECRET' } },
  // With a new key, returning visitors get new IDs. The recorded visits stay readable.
  { name: 'Umami', keys: { own: 'APP_SECRET', sources: ['umami-software/umami:src/lib/crypto.ts'] } },
  { name: 'CrowdSec', keys: { issued: 'ENROLL_KEY' }, tokens: { page: 'its CLI, with “cscli bouncers”' } },
  laravel('Speedtest Tracker', /speedtest-tracker/),
];
