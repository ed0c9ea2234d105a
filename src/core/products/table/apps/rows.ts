/** Builds the rows that apps of several topics have in common. */

import type { Product, SourceFile } from '../../product.ts';

/** These apps encrypt stored credentials with their general-purpose secret key. */
export function secretKeyOf(image: RegExp): Product['refused'] {
  return [{ name: /^(?:(?:[A-Z]+_)?SECURITY_)?SECRET_KEY$/, image }];
}

/** A name like `FOO_APP_KEY` is usually a vendor's API key, unless the app is built on Laravel. */
export function laravel(name: string, image: RegExp): Product {
  return {
    name,
    keys: { data: 'APP_KEY' },
    formats: [
      {
        names: 'APP_KEY',
        kind: 'password',
        length: 32,
        source: 'laravel/framework:src/Illuminate/Encryption/Encrypter.php',
      },
    ],
    refused: [{ name: /_APP_KEY$/, image }],
  };
}

/** These apps only sign sessions and links with their secret key. */
export function signing(name: string, source: SourceFile): Product {
  return { name, keys: { own: 'SECRET_KEY DJANGO_SECRET_KEY APP_SECRET SECRET', sources: [source] } };
}

/** A new secret key invalidates these apps' API tokens, or the credentials that they have stored. */
export function protectingTokens(
  name: string,
  source: SourceFile,
  names = 'SECRET_KEY DJANGO_SECRET_KEY',
): Product {
  return { name, keys: { data: names, sources: [source] } };
}
