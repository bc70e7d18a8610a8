// The manual's navigation and search field, at /help and on the static site.
import { ignoreFailure } from "../api/call.ts";
import { el, find } from "../dom.ts";
import { excerpt, type Section, search } from "./search.ts";

interface Page {
  title: string;
  url: string;
  html: string;
}

const input = find<HTMLInputElement>("#manual-search");
const results = find("#manual-results");
let loading: Promise<Section[]> | undefined;

function sectionsOf([name, page]: [string, Page]): Section[] {
  // A template does not load the page's images.
  const template = el("template");
  template.innerHTML = page.html;
  const guide = !name.startsWith("design-");
  let section = { url: page.url, title: page.title, text: "", guide };
  const sections = [section];
  for (const block of template.content.children) {
    if (block.matches("h2, h3, h4")) {
      section = { url: `${page.url}#${block.id}`, title: `${page.title} › ${block.textContent}`, text: "", guide };
      sections.push(section);
    } else if (!block.matches("h1")) {
      section.text += `${block.textContent} `;
    }
  }
  return sections;
}

async function loadSections(): Promise<Section[]> {
  const response = await fetch(input.getAttribute("data-index") ?? "");
  const { pages }: { pages: Record<string, Page> } = await response.json();
  return Object.entries(pages)
    .filter(([name]) => name !== "index")
    .flatMap(sectionsOf);
}

function showResults(sections: Section[]): void {
  const query = input.value.trim();
  const found = search(sections, query);
  const item = (section: Section) =>
    el("li", {}, el("a", { href: section.url }, section.title), el("p", { class: "hint" }, excerpt(section, query)));
  results.replaceChildren(...found.map(item));
  find("#manual-found").hidden = found.length === 0;
  find("#manual-none").hidden = query === "" || found.length > 0;
  find("#manual-article").hidden = query !== "";
}

input.addEventListener("input", async () => {
  loading ??= loadSections();
  const sections = await loading.catch(ignoreFailure);
  find("#manual-failed").hidden = sections !== undefined;
  if (sections) showResults(sections);
  else loading = undefined;
});

// A link to a section of this page loads nothing, so the article must come back.
results.addEventListener("click", ({ target }) => {
  if (!(target instanceof HTMLAnchorElement) || target.pathname !== location.pathname) return;
  input.value = "";
  showResults([]);
});

const contents = find<HTMLDetailsElement>("#manual-contents");
const wide = matchMedia("(min-width: 56rem)");
contents.open = wide.matches;
wide.addEventListener("change", () => {
  contents.open = wide.matches;
});
for (const link of contents.querySelectorAll("a")) {
  if (link.pathname === location.pathname) link.setAttribute("aria-current", "page");
}
