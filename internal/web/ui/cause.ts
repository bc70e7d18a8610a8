import { keyOfEnglish, t } from "./i18n.ts";

/**
 * Translates a cause that the server stores as English text without a code, such as why processing
 * or a delivery failed. The "cause.*" entries of the English locale repeat those texts exactly.
 */
export function translateCause(detail: string): string {
  return t(keyOfEnglish(detail) ?? "failure.cause", { detail });
}
