/** Names objects and Vault paths in the steps of an operation's plan. */

import { locate } from '../core/names/locate.ts';
import type { PlanStep } from '../core/plan.ts';
import { shownVaultName } from '../core/ports/fleet.ts';
import { clusterKind } from '../core/ports/other-holders.ts';
import type { View } from './operation.ts';

export type StepObject = Pick<PlanStep, 'kind' | 'name' | 'cluster' | 'isHidden'>;

export interface NamedObject {
  readonly kind: string;
  readonly namespace?: string | undefined;
  readonly name: string;
}

export function stepObject({ kind, namespace, name }: NamedObject, { view }: Pick<View, 'view'>): StepObject {
  if (namespace === undefined) return { kind, name, ...(kind === clusterKind && { cluster: name }) };
  return { kind, name: `${namespace}/${name}`, cluster: locate(view, { namespace }).cluster };
}

export function inVault(
  name: string,
  { fleet, view }: Pick<View, 'fleet' | 'view'>,
): Pick<PlanStep, 'name' | 'vault'> {
  return { name, vault: shownVaultName(fleet, view.vault) };
}
