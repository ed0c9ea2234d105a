/** Describes a site: a place in the repository where the bot can be installed, and how it gets deployed from there. */

import type { Namespace } from '../../../core/names/names.ts';
import type { DeployUnit, GitBranch } from '../../../core/ports/deployer.ts';
import type { ClusterSurvey } from '../../../core/ports/survey.ts';
import type { Release } from '../chart-source.ts';
import type { Checkout, NewFile } from '../checkout.ts';
import type { ClassifiedUnit } from './unit-roles.ts';

export interface Site {
  readonly deployer: 'Flux' | 'Argo CD' | 'Helm';
  /** The bot's directory, or its only file. It identifies the site in the `location` answer. */
  readonly path: string;
  readonly namespace: Namespace;
  /**
   * The existing Flux Kustomization or Argo CD Application that will pick up the new files. Absent if none is known.
   */
  readonly unit?: DeployUnit | undefined;
  /** Set if the user applies the files with kubectl or Helm, so that neither Flux nor Argo CD has to pick them up. */
  readonly isManual?: true;
  readonly rank: (typeof ranks)[keyof typeof ranks];
  /** The number of apps that are deployed in the same way. */
  readonly apps: number;
  /** The directory for a SOPS-encrypted Secret. Absent if nothing would decrypt the file there. */
  readonly sopsFolder?: string | undefined;
  /** The directory pattern for the manifests that the bot proposes later. Absent if it can't be inferred. */
  readonly appDirectory?: string | undefined;
  plan(release: Release): SitePlan;
}

/** A lower rank is a better site. */
export const ranks = {
  /** The repository has a directory for each namespace and app, and each app has its own Flux Kustomization. */
  namespaceAndApp: 1,
  /** Next to the other apps. */
  withApps: 2,
  /** In the directory of the root Flux Kustomization, such as the one that `flux bootstrap` creates. */
  entryPoint: 3,
  /** The site would work, but the user may not want the bot there, so `init` never chooses it without asking. */
  doubtful: 4,
} as const;

/** The input for finding sites: the local clone, and the information that `init` collected from the cluster. */
export interface SiteContext {
  readonly checkout: Checkout;
  readonly survey: ClusterSurvey;
  readonly source: GitBranch | undefined;
  /** The Flux Kustomizations and Argo CD Applications in this cluster that deploy from the repository. */
  readonly units: readonly ClassifiedUnit[];
  /** Set if the bot's Flux Kustomization may only decrypt as the other apps' do, and not as its parent does. */
  readonly ignoresParentDecryption?: boolean;
}

export interface SitePlan {
  readonly changes: readonly PlannedChange[];
  readonly values: ValuesLocation;
  /** How to deploy the files once they are written. */
  readonly deploySteps: readonly string[];
  /** Problems that the user must fix before the bot can run. */
  readonly blockers?: readonly string[];
  /** Settings that were left out, and that the bot can run without. */
  readonly notes?: readonly string[];
}

/** The file that holds the chart's `config` value, and the YAML keys that lead to it. */
export interface ValuesLocation {
  readonly path: string;
  readonly keys: readonly string[];
}

/** A file to write, with a one-line reason to show the user. */
export interface PlannedChange extends NewFile {
  readonly why: string;
  /** Set if `text` was made from the file's present text, and keeps it. Otherwise, the file must not exist yet. */
  readonly isEdit?: true;
}
