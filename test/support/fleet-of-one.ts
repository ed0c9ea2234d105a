/** Describes one cluster with one mount, for tests that supply their own ports. */

import { VaultMount } from '../../src/core/names/names.ts';
import { defaultView, type FleetLayout, type Viewpoint } from '../../src/core/ports/fleet.ts';
import type { Fleet, View } from '../../src/engine/operation.ts';

const main = { vault: 'main', mount: VaultMount.parse('kv'), clusters: [] };

export const layoutOfOne: FleetLayout = { clusters: [], home: undefined, mounts: [main], main };

export const viewpointOfOne: Viewpoint = { fleet: layoutOfOne, view: defaultView(layoutOfOne) };

/** Makes the ports the only view of a fleet. */
export function onlyView(ports: Omit<View, 'view' | 'fleet'>): View {
  const fleet: Fleet = { ...layoutOfOne, viewOf: () => view };
  const view: View = { ...ports, view: viewpointOfOne.view, fleet };
  return view;
}
