/** Locates the CRDs of controllers that the tests don't run. */
import { join } from 'node:path';
import { namedFiles } from './locate.ts';

/** For each CRD in `crds/`, the target whose `…_FILES` variable can replace it with the published one. */
const targetOf = {
  gitrepositories: 'flux',
  ocirepositories: 'flux',
  buckets: 'flux',
  externalartifacts: 'flux',
  helmreleases: 'helm',
  httproutes: 'helm',
  prometheusrules: 'helm',
  servicemonitors: 'helm',
} as const;

/** The path of a CRD: in the folder that the environment names, or else our minimal version. */
export function crdFile(plural: keyof typeof targetOf): string {
  return join(namedFiles(targetOf[plural]) ?? join(import.meta.dirname, 'crds'), `${plural}.yaml`);
}
