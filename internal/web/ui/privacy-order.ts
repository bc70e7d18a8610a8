// Compares the audiences of two privacies.
import { type Privacy, privacy } from "./api/lives.ts";

/** Reports whether a admits any viewer that b excludes. */
export function isMorePublic(a: Privacy, b: Privacy): boolean {
  if (a === b || a === privacy.private || b === privacy.public) return false;
  return b !== privacy.unlisted || a === privacy.public;
}

export interface PrivacyEdit {
  from: Privacy;
  to: Privacy;
  hasNewPasswords: boolean;
  /** The same Save brings back a part that a trim hides. */
  restoresMedia: boolean;
}

/**
 * Returns the privacy that a video needs while its other edits are stored. The new audience must not
 * see what they remove, and the old audience must not see what they bring back.
 */
export function interimPrivacy({ from, to, hasNewPasswords, restoresMedia }: PrivacyEdit): Privacy {
  const swapsPasswords = hasNewPasswords && from === privacy.protected;
  const admits = swapsPasswords || isMorePublic(to, from);
  const excludes = swapsPasswords || isMorePublic(from, to);
  if (!admits) return to;
  return excludes && restoresMedia ? privacy.private : from;
}
