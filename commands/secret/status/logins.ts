/** Shows the last login test of each key, for `secret status`. */

import { loginHolder } from '../../../src/changes/delivery/logins/holders.ts';
import type { Inventory } from '../../../src/changes/verdict/inventory.ts';
import type { Field, Text } from '../../../src/core/cards/card.ts';
import { appNameOf } from '../../../src/core/presets/app-names.ts';
import { describeLoginDoubt } from '../../../src/core/reasons/login-checks.ts';
import type { ResultFacts } from '../../../src/core/result/schema.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { CatalogPath } from '../../../src/keys/catalog/catalog.ts';
import type { LoginTest } from '../../../src/keys/metadata/login-tests.ts';
import { loginChecksAt, serverOf } from '../../../src/keys/selection/login-checks.ts';
import { keyStateOf, setupOf } from '../../../src/keys/state/read.ts';
import type { WorkList } from '../../../src/workflows/todo/read.ts';

export function loginFields(context: CommandContext, { path, facts }: CatalogPath): readonly Field[] {
  return loginChecksAt(context, path).map((check) => ({
    label: `Login with ${check.key}`,
    value: describeLoginTest(
      appNameOf(check.type) ?? serverOf(check),
      keyStateOf(setupOf(context, path), facts.metadata, check.key).test,
    ),
  }));
}

function describeLoginTest(server: string, test: LoginTest | undefined): Text {
  if (test === undefined) return `not tested at ${server} yet`;
  const { answer, old, at } = test;
  const time = { time: at };
  if (answer !== 'accepted' && answer !== 'refused')
    return [`unknown at ${server}, because ${describeLoginDoubt(answer)}. Tested `, time];
  const isClear = old === 'accepted' || old === 'refused';
  return [`${answer} by ${server}, tested `, time, ...(isClear ? [`. The old value was ${old}`] : [])];
}

/** A value that its check couldn't confirm isn't verified, whatever the pods show. */
export function loginHolders(context: CommandContext, { catalog }: WorkList): Inventory {
  return catalog.paths.flatMap(({ path, facts: { metadata } }) =>
    loginChecksAt(context, path).flatMap((check): Inventory => {
      const { key, test, isVendor, isUnconfirmed } = keyStateOf(setupOf(context, path), metadata, check.key);
      if (!isUnconfirmed && (test?.answer ?? 'accepted') === 'accepted') return [];
      const isExternal = isVendor || undefined;
      const holder = loginHolder({
        path,
        key,
        server: serverOf(check),
        app: appNameOf(check.type),
        version: 0,
        state: 'done',
        isExternal,
        ...test,
        // The daily test only tries the current value.
        ...(test?.answer === 'accepted' && { old: test.old ?? 'not-run' }),
      });
      // The to-do item for a refusal has the card's title and advice.
      return [holder.state === 'failing' ? { ...holder, state: 'unverifiable' } : holder];
    }),
  );
}

export function loginTestFacts(context: CommandContext, { catalog }: WorkList): ResultFacts {
  const loginChecks = catalog.paths.flatMap(({ path, facts }) =>
    loginChecksAt(context, path).map((check) => {
      const { at: testedAt, ...test } =
        keyStateOf(setupOf(context, path), facts.metadata, check.key).test ?? {};
      return { path, key: check.key, server: serverOf(check), ...test, testedAt };
    }),
  );
  return loginChecks.length === 0 ? {} : { loginChecks };
}
