/** The version of the result format. */

/** Scripts depend on the format. Add fields and enum values freely, but raise this version to remove or redefine any. */
export const resultVersion = 1;
