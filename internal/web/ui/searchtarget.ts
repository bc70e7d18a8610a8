// The search page's choice between this instance and the fediverse.
import { call, fallBackTo, ignoreFailure } from "./api/call.ts";
import { getIndexUrl, indexPath } from "./api/searchindex.ts";
import { words } from "./buttons.ts";
import { el, find } from "./dom.ts";
import { language } from "./i18n.ts";
import "./words/searchindex.ts";

export const indexTarget = "search-index";

const indexUrl = getIndexUrl().catch(fallBackTo(""));

/** Offers the choice if the instance has a search index. asked is the page's query. */
export async function startTarget(asked: URLSearchParams): Promise<void> {
  const url = await indexUrl;
  if (!url) return;
  const choice = find<HTMLFieldSetElement>("#target");
  const showFilters = () => {
    const target = find<HTMLInputElement>("input:checked", choice).value;
    for (const row of document.querySelectorAll<HTMLElement>("[data-target]")) {
      row.hidden = row.getAttribute("data-target") !== target;
      find<HTMLInputElement>("[name]", row).disabled = row.getAttribute("data-target") !== target;
    }
  };
  if (asked.get("searchTarget") !== indexTarget) find<HTMLInputElement>("#target-local").checked = true;
  choice.addEventListener("change", showFilters);
  showFilters();
  choice.hidden = choice.disabled = false;
  if (url === location.origin + indexPath) {
    document.head.append(
      el("link", {
        rel: "search",
        type: "application/opensearchdescription+xml",
        title: location.host,
        href: `${indexPath}/opensearch.xml`,
      }),
    );
  }
  await fillLanguages(asked.get("languageOneOf") ?? "").catch(ignoreFailure); // the filter then offers only "Any"
}

async function fillLanguages(chosen: string): Promise<void> {
  const all = await call<Record<string, string>>("GET", "/api/v1/videos/languages");
  const names =
    typeof Intl.DisplayNames === "undefined"
      ? undefined
      : new Intl.DisplayNames(language(), { type: "language", fallback: "none" });
  const options = Object.entries(all).map(([value, name]) =>
    el("option", { value, selected: value === chosen }, names?.of(value) ?? name),
  );
  find("#spoken").append(...options.sort((a, b) => a.text.localeCompare(b.text, language())));
}

/** Says where results came from, given the searchTarget of the reply. */
export async function showSource(target: string | undefined): Promise<void> {
  find("#fallback").hidden = target !== "local";
  const url = await indexUrl;
  if (target !== indexTarget || !url) return;
  const about = words("a", "index.about");
  about.href = url;
  about.rel = "noreferrer";
  find("#source").replaceChildren(words("span", "index.source", { host: new URL(url).host }), " ", about);
  find("#source").hidden = false;
}
