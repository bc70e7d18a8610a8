// Starts an admin page that consists of several parts.
import type { Me } from "../api/session.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { isAdmin, startMyPage } from "../pages/common.ts";
import { reveal } from "../parts/reveal.ts";
import sections from "./sections.json";

interface Page {
  name: string;
  /** The place on this page of each former page. */
  replaces?: Partial<Record<string, string>>;
  /** The page to which each panel has moved. The IDs inside a panel start with its own. */
  movedPanels?: Record<string, string>;
}

const pages = sections.flatMap<Page>((section) => section.pages);

/** Turns a former URL into the current one. It keeps the query, and the fragment if there is one. */
function replaceFormerUrl(): void {
  const { pathname, search, hash } = location;
  const requested = pathname.slice("/admin/".length);
  for (const { name, replaces, movedPanels = {} } of pages) {
    const place = replaces?.[requested];
    if (place) history.replaceState(null, "", `/admin/${name}${search}${hash || `#${place}`}`);
    for (const [id, page] of Object.entries(movedPanels)) {
      if (name === requested && hash.startsWith(`#${id}`)) location.replace(`/admin/${page}${search}${hash}`);
    }
  }
}

/** A link to the current fragment fires no event, but its panel may have been closed since. */
function reopenLinkedPanel({ target }: Event): void {
  if (!(target instanceof HTMLAnchorElement) || target.href !== location.href) return;
  const linked = document.getElementById(target.hash.slice(1));
  if (linked) reveal(linked);
}

/** Loads the parts, which start themselves, once an administrator is logged in. */
export async function startAdminPage(loadParts: () => Promise<unknown>[]): Promise<Me> {
  replaceFormerUrl();
  const me = await startMyPage(isAdmin);
  const content = find("#content");
  content.hidden = true; // a form must not be sent before its part has filled it
  try {
    await Promise.all(loadParts());
  } catch (error) {
    showFailure(find("#failure"), error, () => location.reload());
    throw error;
  }
  content.hidden = false;
  content.addEventListener("click", reopenLinkedPanel);
  dispatchEvent(new Event("hashchange"));
  document.getElementById(location.hash.slice(1))?.scrollIntoView();
  return me;
}
