/** Decides whether a template only has constructs whose effect the bot can follow. */

import { templateActions } from '../../../core/formats/go-template.ts';

/**
 * The functions of Go, Sprig and External Secrets whose only effect is their result. That excludes `set`, `unset` and
 * the forms of `merge`, which change their first argument, and any function that a later release adds.
 */
const pureFunctions = new Set(
  `and or not eq ne lt le gt ge len index slice print printf println html js urlquery true false nil
  trim trimAll trimall trimPrefix trimSuffix upper lower title untitle repeat substr nospace trunc abbrev abbrevboth
  initials wrap wrapWith contains hasPrefix hasSuffix quote squote cat indent nindent replace plural snakecase
  camelcase kebabcase swapcase shuffle regexMatch regexFindAll regexFind regexReplaceAll regexReplaceAllLiteral
  regexSplit regexQuoteMeta join split splitList splitn sortAlpha toString toStrings atoi int int64 float64 toDecimal
  add add1 sub div mod mul max min biggest floor ceil round addf add1f subf divf mulf maxf minf until untilStep seq
  now ago date dateInZone dateModify duration durationRound unixEpoch htmlDate htmlDateInZone toDate
  default empty coalesce all any ternary required fail fromJson toJson toPrettyJson toRawJson fromYaml toYaml
  b64enc b64dec b32enc b32dec hexdec list tuple first rest last initial append push prepend concat reverse uniq without
  has compact chunk dict get hasKey pluck dig keys pick omit values deepCopy deepEqual kindOf kindIs typeOf typeIs
  typeIsLike base dir clean ext isAbs osBase osDir osClean osExt osIsAbs urlParse urlJoin semver semverCompare
  sha1sum sha256sum sha512sum adler32sum bcrypt htpasswd derivePassword encryptAES decryptAES rsaDecrypt uuidv4
  randAlphaNum randAlpha randAscii randNumeric randBytes randInt genPrivateKey buildCustomCert genCA genCAWithKey
  genSelfSignedCert genSelfSignedCertWithKey genSignedCert genSignedCertWithKey certSANs filterPEM filterCertChain
  pkcs12key pkcs12keyPass pkcs12cert pkcs12certPass pemToPkcs12 pemToPkcs12Pass fullPemToPkcs12 fullPemToPkcs12Pass
  pemTruststoreToPKCS12 pemTruststoreToPKCS12Pass jwkPublicKeyPem jwkPrivateKeyPem getSecretKey`.split(/\s+/),
);

/** Sprig's `mustToJson` is `toJson`, except that it fails instead of returning nothing. */
export function isPureFunction(name: string): boolean {
  return pureFunctions.has(name.replace(/^must(\w)/, (_all, first: string) => first.toLowerCase()));
}

/** Two characters of punctuation, shortly before. One alone is ordinary text, as in `[.svc, .local]`. */
const opening = /(?<=([[(<%{|@#?=$!]{2})[\s\S]{0,200})/;

const valueWord = /(?:\$?\.[A-Za-z_]\w{0,252}(?!\w)|[.$](?=[\s\])>%}]))/;

/**
 * External Secrets can be started with other delimiters, which the bot can't see. Whatever they are, an action that
 * reads a value has a word that starts with `.` or `$`, and ends in punctuation, as in `[[ .token ]]` or `<% . %>`.
 */
const otherAction = new RegExp(
  String.raw`(?<=[\s[(<%{|@#?=$!])(?=[.$])${opening.source}${valueWord.source}[^\n]{0,200}?(?:[\]>%}]|([)|@#?$!~^&])\2)`,
);

/** Returns the first part of a template's literal text that may be an action with other delimiters. */
export function findOtherAction(source: string): string | undefined {
  const found = otherAction.exec(literalTextsOf(source).join('x'));
  return found === null ? undefined : `${found[1]} ${found[0]}`;
}

/** Splits a template into the text before each action, and the text after the last one. */
export function literalTextsOf(source: string): readonly string[] {
  let end = 0;
  const parts = templateActions(source).map((action) => {
    const start = source.indexOf(action, end);
    const before = source.slice(end, start);
    end = start + action.length;
    return before;
  });
  return [...parts, source.slice(end)];
}
