/** The page's panel and fault switches for the simulated Garage. */

import type { PagePanel, PageSwitch } from '../page/panels.ts';
import { booleanFault, createSwitch } from '../stand-in-switches.ts';
import type { GarageStandIn } from './garage.ts';

export function garagePanel(garage: GarageStandIn): PagePanel {
  return {
    id: 'garage',
    title: 'Garage keys (/secret rotate storage/backups)',
    // A key's ID is a value in Vault, so the rows don't use it.
    rows: () =>
      garage.keys().map(({ name, expired }, at) => ({
        id: String(at),
        label: name,
        badge: expired ? { text: 'disabled', tone: 'quiet' } : { text: 'active', tone: 'good' },
      })),
  };
}

export function garageSwitches({ faults }: GarageStandIn): readonly PageSwitch[] {
  return [
    createSwitch('garage-down', 'Garage', 'Admin API is down', booleanFault(faults, 'down')),
    createSwitch('garage-denied', 'Garage', 'Reject the admin token', booleanFault(faults, 'denied')),
  ];
}
