// The question before an edit is applied: the space that it needs, and what happens to existing videos.
import { privacy } from "../api/lives.ts";
import type { Preview } from "../api/timeline.ts";
import { confirmed } from "../confirm.ts";
import { checkbox } from "../controls.ts";
import { el } from "../dom.ts";
import { bytes, type Key } from "../i18n.ts";
import { text } from "../studio/text.ts";

type Planned = Preview["parts"][number];

function titles(key: Key, videos: { title: string }[], ...more: (Node | false)[]): HTMLElement | false {
  const items = videos.map((video) => el("li", { dir: "auto" }, video.title));
  return items.length > 0 && el("div", { class: "notice" }, text("p", key), el("ul", {}, ...items), ...more);
}

/** Resolves to the parts that keep their audience although they gain media, or to undefined if the owner cancels. */
export async function review(preview: Preview): Promise<Planned[] | undefined> {
  const { parts, removed, copies, bytes: needed, free } = preview;
  const restricted = parts.filter((part) => part.becomesPrivate);
  const keepable = restricted.filter((part) => part.unrecorded.length === 0);
  const refused = restricted.filter((part) => part.unrecorded.length > 0);
  const untrimmed = parts.filter((part) => part.untrims);
  const returning = parts.filter((part) => part.returns);
  const renamed = parts.filter((part) => part.formerTitle);
  const offline = removed.filter((video) => video.losesAudience);
  // Such a video stays online if the owner keeps the one that it is joined into published.
  const mayStay = offline.filter((video) => keepable.some((part) => part === parts[video.into]));
  const keep = checkbox("timeline.review.keep", "keep-privacy");
  const details = el(
    "div",
    { id: "edit-review" },
    text("p", "timeline.review.private"),
    titles("timeline.review.removed", removed),
    titles(
      "timeline.review.returns",
      returning.filter((part) => part.privacy === privacy.private),
    ),
    titles(
      "timeline.review.republished",
      returning.filter((part) => part.privacy !== privacy.private),
    ),
    titles(
      "timeline.review.renamed",
      renamed.map((part) => ({ title: `${part.formerTitle} → ${part.title}` })),
    ),
    titles("timeline.review.untrims", untrimmed),
    titles("timeline.review.restricted", [...keepable, ...mayStay], keep.row),
    titles("timeline.review.refused", refused),
    titles(
      "timeline.review.offline",
      offline.filter((video) => !mayStay.includes(video)),
    ),
    titles(
      "timeline.review.copies",
      copies.map((copy) => ({ title: `${copy.title} · ${copy.account}` })),
    ),
  );
  const agreed = await confirmed({
    title: "timeline.review.title",
    text: needed > 0 ? "timeline.review.space" : "timeline.review.noSpace",
    args: { needed: bytes(needed), free: bytes(free) },
    yes: "timeline.apply",
    harmless: true,
    details,
  });
  if (!agreed) return undefined;
  return keep.input.checked ? keepable : [];
}
