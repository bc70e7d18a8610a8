import { el } from "../dom.ts";
import { say } from "../i18n.ts";

/**
 * Links to the section of the manual that declares a topic: a page's path, or a key such as
 * "problem.disk_low". It opens a new tab, because leaving the studio would stop a browser source.
 */
export function helpLink(topic: string, className = "help-link"): HTMLAnchorElement {
  const link = el("a", { class: className, href: `/help?${new URLSearchParams({ topic })}`, target: "_blank" });
  say(link, "site.help");
  return link;
}
