/** Implements `Manifests` by combining the planners for each kind of change. */

import type { FetchSchema } from '../../../../core/ports/cluster.ts';
import { encryptionProblem } from '../../../../repository/check-encrypted.ts';
import type { ManifestSettings, Manifests } from '../../../../repository/manifests.ts';
import { findReferences } from '../../../../repository/references.ts';
import { describeProposal } from '../describe.ts';
import { removeVaultKey } from '../edit/external-secret.ts';
import { warnIfGenerated } from '../generated.ts';
import { findManifest } from '../locate.ts';
import { draftExternalSecret, draftKeys } from './draft.ts';
import { planAddedKeys, planAdoptedPassword, planKeyEdits, planUserPair } from './edit.ts';
import { planCertificate, planEncryptedSecret, planExternalSecret, planWrittenFile } from './new.ts';
import { isNamespaceCreated } from './new-namespace.ts';
import { planRemovedObject } from './removal.ts';

/** Plans manifests according to the configuration, and checks them against the cluster's own schemas. */
export function createManifests(settings: ManifestSettings, schemaOf: FetchSchema): Manifests {
  return {
    newExternalSecret: (snapshot, request) =>
      warnIfGenerated(snapshot.repository, planExternalSecret(settings, schemaOf, snapshot, request)),
    draftExternalSecret: (request) => draftExternalSecret(settings, schemaOf, request),
    draftKeys: (change, hasTemplate) => draftKeys(settings, change, hasTemplate),
    addKeys: (snapshot, change) =>
      warnIfGenerated(snapshot.repository, planAddedKeys(settings, snapshot, change)),
    removeKeys: (snapshot, change) =>
      warnIfGenerated(snapshot.repository, planKeyEdits(settings, snapshot, change, removeVaultKey)),
    adoptPassword: (snapshot, request) =>
      warnIfGenerated(snapshot.repository, planAdoptedPassword(settings, snapshot, request)),
    convertToUserPair: (snapshot, request) =>
      warnIfGenerated(snapshot.repository, planUserPair(settings, snapshot, request)),
    newEncryptedSecret: (snapshot, request) =>
      warnIfGenerated(snapshot.repository, planEncryptedSecret(settings, snapshot, request)),
    newCertificate: (snapshot, request) =>
      warnIfGenerated(snapshot.repository, planCertificate(settings, schemaOf, snapshot, request)),
    find: (snapshot, name) => findManifest(settings, snapshot, name),
    createsNamespace: (snapshot, object) => isNamespaceCreated(settings, snapshot, object),
    encryptionProblem,
    references: (repository, path) => findReferences(settings, repository, path),
    writtenFile: (snapshot, object, text) => planWrittenFile(settings, snapshot, object, text),
    remove: (snapshot, name) =>
      warnIfGenerated(snapshot.repository, planRemovedObject(settings, snapshot, name)),
    describe: describeProposal,
  };
}
