// Links to the same admin page for each node of a cluster.
import { query } from "../api/call.ts";
import { getNodes } from "../api/nodes.ts";
import { el, find } from "../dom.ts";

/** Fills and shows a nav element if there are several nodes. Resolves to the selected node's name, or else "". */
export async function showNodeTabs(nav: HTMLElement, selected: string): Promise<string> {
  const { self, nodes } = await getNodes();
  if (nodes.length < 2) return "";
  const named = nodes
    .map((n) => ({ id: n.id, name: n.name || n.id.slice(0, 8) }))
    .sort((a, b) => a.name.localeCompare(b.name));
  const current = selected || self;
  const links = named.map(({ id, name }) => {
    const href = location.pathname + query({ node: id }) + location.hash;
    return el("li", {}, el("a", { href, "aria-current": id === current && "true" }, name));
  });
  find("ul", nav).replaceChildren(...links);
  nav.hidden = false;
  return named.find((n) => n.id === current)?.name ?? "";
}
