/** Writes the commands that tell the bot where the newly checked keys are stored, which only a person can know. */

import type { KeyFinding } from '../../discovery/finding.ts';
import { describeWarning } from '../../discovery/wording.ts';
import { findProductByLoginType } from '../../products/products.ts';
import type { WorkerChoice } from './offer.ts';

/** Whether the server takes the value from its variables at every start. */
function isSetByRestart({ check, issuer }: KeyFinding): boolean {
  const product = check?.isServers && findProductByLoginType(check.type);
  return issuer === undefined && product?.keys?.served !== undefined && product.adminPassword === undefined;
}

/** Until a key without an issuer has a location, `secret leaked` skips it, and reports the leak as open. */
export function locationSteps({ checked, findings }: WorkerChoice): readonly string[] {
  const copiesOf = ({ warnings }: KeyFinding) => warnings.filter(({ code }) => code === 'same-login');
  const restarted = checked.filter((each) => isSetByRestart(each) && copiesOf(each).length === 0);
  const copied = checked
    .filter(isSetByRestart)
    .flatMap((each) =>
      copiesOf(each).map(
        (copy) => `Don’t declare ${each.key} in ${each.path} as vault-only: ${describeWarning(copy)}`,
      ),
    );
  const plain = findings.filter((each) => each.class === 'not-secret' && isBeside(each, checked));
  const commands = [
    ...restarted.map((each) => policyCommand(each, 'vault-only')),
    ...plain.map((each) => policyCommand(each, 'not-secret')),
  ];
  if (commands.length === 0) return copied;
  const instruction =
    'Once the bot runs, tell it in Slack which of these keys are stored nowhere but in Vault, and which aren’t secret. Skip a line that isn’t true:';
  return [[instruction, ...commands].join('\n'), ...copied];
}

/** An S3 key's ID changes with its secret, and needs no location of its own. */
function isBeside({ mount, path, key }: KeyFinding, checked: readonly KeyFinding[]): boolean {
  const own = checked.filter((each) => each.mount === mount && each.path === path);
  return own.length > 0 && own.every(({ issuer }) => issuer?.idKey !== key);
}

function policyCommand({ readers: [reader], path, key }: KeyFinding, location: string): string {
  return `/secret policy ${reader} ${key}${reader === path ? '' : ` --path ${path}`} --location ${location}`;
}
