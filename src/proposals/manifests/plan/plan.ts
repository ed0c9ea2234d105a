/** Implements `Manifests` by combining the planners for each kind of change. */

import type { FetchSchema } from '../../../ports/cluster.ts';
import { encryptionProblem } from '../check-encrypted.ts';
import { describeProposal } from '../describe.ts';
import { findManifest } from '../locate.ts';
import type { ManifestSettings, Manifests } from '../manifests.ts';
import { findReferences } from '../references.ts';
import { planAddedKeys, planAdoptedPassword, planDualLogin, planRemovedKeys } from './edit.ts';
import { planCertificate, planEncryptedSecret, planExternalSecret, planWrittenFile } from './new.ts';
import { isNamespaceCreated } from './new-namespace.ts';
import { planRemovedObject } from './removal.ts';

/** Plans manifests according to the configuration, and checks them against the cluster's own schemas. */
export function createManifests(settings: ManifestSettings, schemaOf: FetchSchema): Manifests {
  return {
    newExternalSecret: (snapshot, request) => planExternalSecret(settings, schemaOf, snapshot, request),
    addKeys: (snapshot, change) => planAddedKeys(settings, snapshot, change),
    removeKeys: (snapshot, change) => planRemovedKeys(settings, snapshot, change),
    adoptPassword: (snapshot, request) => planAdoptedPassword(settings, snapshot, request),
    convertToDualLogin: (snapshot, request) => planDualLogin(settings, snapshot, request),
    newEncryptedSecret: (snapshot, request) => planEncryptedSecret(settings, snapshot, request),
    newCertificate: (snapshot, request) => planCertificate(settings, schemaOf, snapshot, request),
    find: (snapshot, name) => findManifest(settings, snapshot, name),
    createsNamespace: (snapshot, object) => isNamespaceCreated(settings, snapshot, object),
    encryptionProblem,
    references: (repository, path) => findReferences(settings, repository, path),
    writtenFile: (snapshot, object, text) => planWrittenFile(settings, snapshot, object, text),
    remove: (snapshot, name) => planRemovedObject(settings, snapshot, name),
    describe: describeProposal,
  };
}
