/* Describes what a path's metadata means. It is read apart from the product, so that a change to either is noticed. */

type Custom = Readonly<Record<string, string>>;

/** The facts of `chatelaine-values` that decide what is due, has leaked or must be revoked. */
const valueFacts = ['expires', 'leaked', 'revoked', 'revoke'];

/** The lists whose items mean the same in every run. */
const plainLists = [
  'leaked',
  'leaked-keys',
  'leaked-copies',
  'encryption-keys',
  'not-encryption-keys',
  'rereads',
  'own-values',
  'independent',
];

export interface Fact {
  readonly kind: string;
  /** What it is about, such as `shop/mail#SMTP_PASSWORD v3`. */
  readonly name: string;
  readonly value: string;
}

export function factsOf(path: string, custom: Custom): readonly Fact[] {
  const itemsOf = (list: string): readonly string[] =>
    Object.entries(custom)
      .filter(([field]) => field.replace(/-\d+$/, '') === `chatelaine-${list}`)
      .flatMap(([, text]) => text.split(','));
  return [
    ...itemsOf('values').flatMap((item) => factsOfValue(path, item)),
    ...plainLists.flatMap((kind) => itemsOf(kind).map((value) => ({ kind, name: path, value }))),
    ...itemsOf('dismissed').map((item) => ({ kind: 'dismissed', name: path, value: keyOf(item) })),
    ...Object.entries(custom).flatMap(([field, state]) => {
      const [, version, key] = /^chatelaine-old-(v\d+)-(.+)$/.exec(field) ?? [];
      return key === undefined
        ? []
        : { kind: 'old-credential', name: `${path}#${key} ${version}`, value: state };
    }),
  ];
}

/** An item has the form `token=3-5|expires:2027-03-01|replacedIn:6`. Its first version identifies the value. */
function factsOfValue(path: string, item: string): readonly Fact[] {
  const name = `${path}#${keyOf(item)} v${/=(\d+)/.exec(item)?.[1]}`;
  return [...item.matchAll(/\|(\w+):([^|]*)/g)]
    .filter(([, kind = '']) => valueFacts.includes(kind))
    .map(([, kind = '', value = '']) => ({
      kind,
      name,
      value: ['leaked', 'revoked'].includes(kind) ? 'yes' : value,
    }));
}

function keyOf(item: string): string {
  return item.replace(/=.*/, '');
}
