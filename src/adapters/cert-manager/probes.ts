/** A harmless change with which the admission policy is tested on Certificates. */

/**
 * Each probe sets `status.renewalTime`. That would be harmless even if it were applied, because cert-manager would
 * overwrite the field.
 */
export const harmlessCertificateChange = { status: { renewalTime: '9999-12-31T23:59:59Z' } };
