// The name of a kind of grant. The caller loads the texts.
import { type Key, known } from "../i18n.ts";

export function kindKey(kind: string): Key {
  const key = `grants.kind.${kind.toLowerCase().replaceAll(" ", "_")}`;
  return known(key) ? key : "grants.kind.unknown";
}
