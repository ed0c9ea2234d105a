/** Lists the variables from which database servers read their own passwords. */

import { upperSnakeCase } from '../text.ts';
import { type DatabaseVariables, splitNames } from './product.ts';
import { products } from './products.ts';

type Variables = ReadonlyMap<string, DatabaseVariables['taken']>;

function variablesIn(list: 'unique' | 'common'): Variables {
  return new Map(
    products.flatMap(({ database }) =>
      database === undefined ? [] : splitNames(database[list]).map((name) => [name, database.taken] as const),
    ),
  );
}

/** These identify a server in any container. */
export const uniqueServerVariables = variablesIn('unique');

/** These count only in a database's container, because clients also use names like `POSTGRES_PASSWORD`. */
export const allServerVariables: Variables = new Map([...uniqueServerVariables, ...variablesIn('common')]);

/** Whether a key's name alone shows that it initializes a database, whichever object passes it to the server. */
export function isInitialPasswordName(key: string): boolean {
  return uniqueServerVariables.get(upperSnakeCase(key)) === 'once';
}
