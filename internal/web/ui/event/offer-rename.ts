// Loads the button that names an event only for those who are logged in.
import { knownSession } from "../api/session.ts";
import { reportOutage } from "../failure-notice.ts";
import type { NamedEvent } from "./rename.ts";

/** Returns a function that receives the page's event whenever that may have changed. */
export function offerRename(place: HTMLElement, onSaved: () => Promise<void>): (event: NamedEvent | undefined) => void {
  if (!knownSession()) return () => undefined;
  const loaded = import("./rename.ts").then(({ renameButton }) => renameButton(place, onSaved)).catch(reportOutage);
  return (event) => void loaded.then((show) => show?.(event));
}
