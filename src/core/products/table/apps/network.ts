/** The table's rows for network services. */

import type { Product } from '../../product.ts';

export const network: readonly Product[] = [
  {
    name: 'Pi-hole',
    keys: {
      served: 'WEBPASSWORD FTLCONF_WEBSERVER_API_PASSWORD PASSWORD',
      sources: ['pi-hole/docker-pi-hole:src/bash_functions.sh'],
    },
    tokens: { page: 'Settings → Web interface / API' },
  },
  { name: 'Proxmox', aliases: 'PVE', tokens: { page: 'Datacenter → Permissions → API Tokens' } },
  { name: 'TrueNAS', tokens: { page: 'the user menu → API Keys' } },
  { name: 'UniFi', tokens: { page: 'Settings → Control Plane → Integrations' } },
  { name: 'OPNsense', tokens: { page: 'System → Access → Users' } },
  { name: 'Technitium', tokens: { page: 'Administration → Sessions' } },
  { name: 'Headscale', tokens: { page: 'its CLI, with “headscale apikeys”' } },
  { name: 'Pangolin', aliases: 'NEWT', keys: { data: 'SERVER_SECRET', issued: 'SECRET' } },
  { name: 'NetBird', keys: { issued: 'SETUP_KEY' }, tokens: { page: 'Team → Service Users' } },
  { name: 'Gluetun', restartsFirstFor: 'API_KEY CONTROL_SERVER_API_KEY' },
];
