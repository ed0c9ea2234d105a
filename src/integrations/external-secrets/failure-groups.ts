/** Maps the description of a sync failure to the key under which its incident is stored. */

/**
 * Maps the current description of a failure to its original wording, which is still used as the incident's key.
 * Released versions stored incidents under the description itself, so when you reword a description, add its original
 * text here. Otherwise the key would change with an upgrade, and the bot would close the open incident and post a
 * duplicate.
 */
const originalTexts: ReadonlyMap<string, string> = new Map([
  [
    'External Secrets reported an unrecognised error',
    'External Secrets says something that is not known here',
  ],
  ['a required key is missing in Vault', 'a key that it reads is missing in Vault'],
  ['the secret store does not exist', 'its store does not exist'],
  ['the secret store doesn’t allow this namespace', 'its store may not be used from this namespace'],
  ['a key name is not valid in a Kubernetes Secret', 'a property has a name that a Secret can’t have'],
  ['Vault is rate limiting External Secrets', 'Vault refuses more requests for now'],
  [
    'another client updated the Secret at the same time',
    'somebody else changed the Secret at the same moment',
  ],
  [
    'the target Secret doesn’t exist (creationPolicy: Merge)',
    'the Secret that it adds to doesn’t exist (creationPolicy: Merge)',
  ],
  [
    'no data was found in Vault, so the Secret was deleted (deletionPolicy: Delete)',
    'its deletionPolicy is Delete, and it deleted its Secret for want of data',
  ],
  [
    'no data was found in Vault, so the Secret was not updated',
    'it found no data, and left its Secret as it was',
  ],
]);

export function failureGroup(description: string): string {
  return originalTexts.get(description) ?? description;
}
