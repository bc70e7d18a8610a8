// Builds Admin's navigation from ui/admin/sections.json, from which admin.go also takes the routes.
import { readFile } from "node:fs/promises";

const sections = JSON.parse(await readFile(new URL("ui/admin/sections.json", import.meta.url), "utf8"));

/** The names of the admin pages' files in ui/html and ui/pages. */
export const adminPages = sections.flatMap((section) => section.pages.map((page) => page.name));

/** The page's script shows these elements on an appliance, and where updates can be checked for. */
const condition = (page) => (page.appliance ? ' class="appliance-only" hidden' : "");

function sectionLink({ label, icon, pages }, current) {
  const names = pages.length > 1 ? pages.map((p) => `<span${condition(p)} data-t="${p.label}"></span>`) : [];
  return `<li><a href="/admin/${pages[0].name}"${current ? ' aria-current="true"' : ""}>
<svg viewBox="0 0 24 24" aria-hidden="true"><path d="${icon}"/></svg><b data-t="${label}"></b>
<small>${names.join(" ")}</small></a></li>`;
}

function tabs({ label, pages }) {
  const links = pages.map((p) => `<li${condition(p)}><a href="/admin/${p.name}" data-t="${p.label}"></a></li>`);
  return `<nav class="tabs" data-t-label="${label}"><ul>\n${links.join("\n")}\n</ul></nav>\n`;
}

/** Returns the markup of the list of sections, and of the tabs of the page's own section. */
export function adminNavigation(name) {
  const own = sections.find((section) => section.pages.some((page) => page.name === name));
  if (!own) throw new Error(`${name} is not listed in ui/admin/sections.json`);
  return `<nav class="admin-nav" data-t-label="nav.admin">
<a class="admin-exit" href="/studio" data-t="nav.studio"></a>
<ul>
${sections.map((section) => sectionLink(section, section === own)).join("\n")}
</ul>
</nav>
${own.pages.length > 1 ? tabs(own) : ""}`;
}
