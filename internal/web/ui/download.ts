// A browser hides why a download fails, so the page first asks the server for one byte.
import { Failure, ignoreFailure } from "./api/call.ts";
import { el } from "./dom.ts";
import { explain } from "./failure.ts";
import { say } from "./i18n.ts";
import { resumeUrl } from "./player/session/seat.ts";

/** Throws a Failure unless the server admits the download. */
async function requestPlace(url: string): Promise<void> {
  const response = await fetch(url, { headers: { Range: "bytes=0-0" }, cache: "no-store" }).catch(() => {
    throw new Failure(0, "", "", 0);
  });
  if (response.ok) return response.body?.cancel();
  const problem: { code?: string } | undefined = await response.json().catch(ignoreFailure);
  await import("./words/errors.ts").catch(ignoreFailure); // without them, the status selects the message
  throw new Failure(response.status, "", problem?.code ?? "", 0);
}

/** Starts a download from the API. It throws a Failure if the server refuses it. */
export async function startDownload(url: string): Promise<void> {
  await requestPlace(url);
  el("a", { href: url, download: true }).click();
}

/** Makes a link to the API report a failed download in the page-wide notice. */
export function checkDownload(link: HTMLAnchorElement): HTMLAnchorElement {
  link.addEventListener("click", (event) => {
    event.preventDefault();
    void startDownload(link.href);
  });
  return link;
}

/** Makes the download links in an element report a refusal in another. */
export function explainRefusal(links: HTMLElement, failure: HTMLElement): void {
  let isAsking = false;
  links.addEventListener("click", async (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    if (link?.origin !== location.origin) return; // another site answers for its own videos
    event.preventDefault();
    if (isAsking) return;
    isAsking = true;
    failure.hidden = true;
    try {
      await requestPlace(link.href);
      el("a", { href: resumeUrl(link.href), download: true }).click(); // on the place just taken
    } catch (error) {
      const { key, args } = explain(error);
      say(failure, key, args);
      failure.hidden = false;
    } finally {
      isAsking = false;
    }
  });
}
