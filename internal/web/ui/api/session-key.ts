// A module of its own, because both the inline boot script and every page need it.

/** Where it is remembered that somebody is logged in. */
export const sessionKey = "shoal.session";
