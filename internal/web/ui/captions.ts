// The name of a caption track.
import { language } from "./i18n.ts";

/** A language's name in the language of the page. */
export function languageName(code: string, otherwise = code): string {
  try {
    return new Intl.DisplayNames([language()], { type: "language" }).of(code) ?? otherwise;
  } catch {
    return otherwise;
  }
}
